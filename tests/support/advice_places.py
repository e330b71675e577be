"""Finds the places in the source whose messages name a command that changes or deletes something."""

import ast
import re
from collections.abc import Iterator
from pathlib import Path

from tests.support.commands import CHANGING

PACKAGES = ("components", "messaging", "policies")
_OURS = "|".join(map(re.escape, CHANGING))
_COMMAND = re.compile(
    rf"(?:`|^|Run: )messaging (?:{_OURS})(?![\w-])"
    r"|`MESSAGING_\w+=\w+ messaging ready"
    r"|(?:`|^)pulumi (?:up|refresh|destroy|cancel|import|state|config (?:set|rm)|stack (?:rm|import))\b"
    r"|(?:`|^)(?:docker|\{\})(?:\{\})? (?:\{\} |volume |network )?(?:rm|stop|start|restart|rename|load) "
    r"|(?:`|^)docker (?:\{\} )?(?:rm|load)\b"
    r"|pulumi config set"
    r"|\w.* --(?:accept-loss|force|keep-old|skip-damaged)\b"
)
_BUILT = re.compile(rf"(?:{_OURS})(?![\w-])")
"""The first argument of a function `command`, which puts `messaging` before it."""


def in_source(root: Path) -> dict[str, list[str]]:
    """Returns the advising texts by place: `file::function`, `file::CONSTANT`, or a TypeScript file."""
    places: dict[str, list[str]] = {}
    for file in sorted(file for package in PACKAGES for file in (root / package).rglob("*.py")):
        for name, text in in_python(file.read_text()):
            places.setdefault(f"{file.relative_to(root)}::{name}", []).append(text)
    for file in sorted((root / "clients" / "node" / "src").glob("*.ts")):
        code = re.sub(r"(?s)/\*.*?\*/|(?<!\S)//[^\n]*", "", file.read_text())
        if lines := [line.strip() for line in code.splitlines() if _COMMAND.search(line)]:
            places[str(file.relative_to(root))] = lines
    return places


def in_python(source: str) -> Iterator[tuple[str, str]]:
    """Yields each advising text with the name of its outermost function or constant."""
    for statement in ast.parse(source).body:
        for member in statement.body if isinstance(statement, ast.ClassDef) else [statement]:
            if name := _name(member):
                yield from ((name, text) for text in _advice(member))


def _name(statement: ast.stmt) -> str:
    match statement:
        case ast.FunctionDef(name=name) | ast.AsyncFunctionDef(name=name):
            return name
        case ast.Assign(targets=[target, *_]) | ast.AnnAssign(target=target):
            return ast.unparse(target)
    return ""


def _advice(node: ast.AST) -> Iterator[str]:
    match node:
        case ast.Expr(value=ast.Constant()):  # a docstring
            return
        case ast.Call(func=ast.Name(id="command") | ast.Attribute(attr="command"), args=[words, *_]):
            if _BUILT.match(_text(words)):
                yield f"messaging {_text(words)}"
        case ast.Constant() | ast.JoinedStr() if _COMMAND.search(_text(node)):
            yield _text(node)
            return
    for child in ast.iter_child_nodes(node):
        yield from _advice(child)


def _text(node: ast.AST) -> str:
    """A string's text, with {} for each value in it."""
    match node:
        case ast.Constant(value=str(text)):
            return text
        case ast.JoinedStr(values=parts):
            return "".join(_text(part) if isinstance(part, ast.Constant) else "{}" for part in parts)
    return ""
