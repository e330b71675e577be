"""Finds the modules of tests/ that a shard's tests use."""

import ast
import re
from collections.abc import Iterator, Sequence
from functools import cache
from pathlib import Path


def used_by(root: Path, paths: Sequence[str]) -> set[str]:
    """These tests, their conftests, and all that they import.

    What a conftest imports for a fixture counts only if that fixture is requested.
    """
    files = {file for path in paths for file in (root / path, *(root / path).rglob("*.py"))}
    files |= {root / folder / "conftest.py" for path in paths for folder in Path(path).parents}
    requested: set[str] = set()
    known = None
    while known != (len(files), len(requested)):
        known = len(files), len(requested)
        for file in [*filter(_is_module, files)]:
            imports, parts = _read(file.read_text(encoding="utf-8"), is_conftest=file.name == "conftest.py")
            for fixture, names, requests in parts:
                if not fixture or fixture in requested:
                    requested |= requests
                    files.update(root / module for name in names & imports.keys() for module in imports[name])
    return {file.relative_to(root).as_posix() for file in files if _is_module(file)}


def _is_module(file: Path) -> bool:
    return file.suffix == ".py" and file.is_file() and "runner" not in file.parts[-2:]


@cache
def _read(text: str, *, is_conftest: bool) -> tuple[dict[str, list[str]], list[tuple[str, set, set]]]:
    """A module's imports by name, and its parts: each with its fixture, used names and requests."""
    imports: dict[str, list[str]] = {}
    running = re.sub(r"(?m)^if TYPE_CHECKING:\n(?: .*\n|\n)*", "", text)
    for module, imported in re.findall(r"from (tests[\w.]*) import (\([^)]*|.*)", running):
        place = module.replace(".", "/")
        for name, alias in re.findall(r"(\w+)(?: as (\w+))?", imported):
            imports.setdefault(alias or name, []).extend([f"{place}.py", f"{place}/{name}.py"])
    tree = ast.parse(text)
    if not is_conftest:
        return imports, [("", {*imports}, {*_requests(tree)})]
    parts = [
        (
            _fixture(part),
            {node.id for node in ast.walk(part) if isinstance(node, ast.Name)},
            {*_requests(part)},
        )
        for part in tree.body
    ]
    # A name that the conftest only imports may be a fixture itself.
    return imports, [*parts, ("", {*imports}.difference(*(names for _, names, _ in parts)), set())]


def _fixture(statement: ast.stmt) -> str:
    """The name of a fixture that runs only on request; empty for anything else."""
    decorators = " ".join(map(ast.unparse, getattr(statement, "decorator_list", ())))
    is_on_request = "fixture" in decorators and not re.search("autouse|name=", decorators)
    return statement.name if is_on_request else ""


def _requests(tree: ast.AST) -> Iterator[str]:
    """The fixtures that code may request: its parameters, and names in calls such as `usefixtures`."""
    for node in ast.walk(tree):
        if isinstance(node, ast.arg):
            yield node.arg
        elif isinstance(node, ast.Call) and re.search("fixture|parametrize", getattr(node.func, "attr", "")):
            yield from (str(part.value) for part in ast.walk(node) if isinstance(part, ast.Constant))
