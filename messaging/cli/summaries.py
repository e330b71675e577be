"""Reads the help text of a command from its module's source. To import all commands takes half a second."""

import ast
from functools import cache
from pathlib import Path


@cache
def of_module(module: str) -> dict[str, str]:
    """Return the help texts of the commands and groups in a module of this package, by their names."""
    texts = {}
    for statement in ast.parse(Path(__file__).with_name(f"{module}.py").read_bytes()).body:
        match statement:
            case ast.Assign(value=ast.Call(ast.Name("verbs"), [ast.Constant(name), ast.Constant(text)])):
                texts[str(name)] = str(text)
            case ast.FunctionDef(decorator_list=[ast.Call(ast.Attribute(attr="command")) as call]):
                given = [*call.args, *(keyword.value for keyword in call.keywords if keyword.arg == "name")]
                name = ast.literal_eval(given[0]) if given else statement.name.replace("_", "-")
                texts[str(name)] = ast.get_docstring(statement) or ""
    return texts
