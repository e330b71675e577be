"""Builds Python functions from templates, so that a record's fields need no call each.

No text of a schema becomes code: the templates are literals of this package, and all other values enter a
function as numbered constants. A function is compiled at its first call, so unused types cost little.
"""

import re
from collections.abc import Callable, Sequence
from functools import lru_cache
from types import CodeType, FunctionType
from typing import Any, LiteralString, NamedTuple

MOST_UNROLLED = 400
"""How many fields of a schema get lines of their own. Each takes about 0.2 ms to compile."""
_PLACEHOLDER = re.compile(r"(^ +)?\$(\w+)", re.MULTILINE)


class Source:
    """A template in which each `$name` stands for another source or for a constant."""

    __slots__ = ("_parts", "_template")

    def __init__(self, template: LiteralString, **parts: object) -> None:
        self._template = template
        self._parts = parts

    def text(self, constants: dict[str, object]) -> str:
        """Returns the code, and adds the constants that it names."""

        def fill(placeholder: re.Match[str]) -> str:
            indent = placeholder[1] or ""
            part = self._parts[placeholder[2]]
            if isinstance(part, Source):
                return indent + part.text(constants).replace("\n", f"\n{indent}")
            name = f"c{len(constants)}"
            constants[name] = part
            return indent + name

        return _PLACEHOLDER.sub(fill, self._template)


class Lines(Source):
    """Several sources below each other."""

    __slots__ = ("_sources",)

    def __init__(self, sources: Sequence[Source]) -> None:
        self._sources = sources

    def text(self, constants: dict[str, object]) -> str:
        """Returns the code of all, and adds the constants that they name."""
        return "\n".join([source.text(constants) for source in self._sources])


class Later(Source):
    """A source that is built only when a function needs it."""

    __slots__ = ("_build",)

    def __init__(self, build: Callable[[], Source]) -> None:
        self._build = build

    def text(self, constants: dict[str, object]) -> str:
        """Builds the source, and returns its code."""
        return self._build().text(constants)


class Case(NamedTuple):
    """A condition, and the statements that follow from it."""

    condition: Source
    statements: Source


def first_of(cases: Sequence[Case], otherwise: Source) -> Source:
    """Returns the statements of the first case whose condition holds, or else `otherwise`."""
    tests = [
        Source(
            "elif $condition:\n    $statements" if number else "if $condition:\n    $statements",
            **case._asdict(),
        )
        for number, case in enumerate(cases)
    ]
    return Lines([*tests, Source("else:\n    $otherwise", otherwise=otherwise)]) if cases else otherwise


class Unrolling:
    """Limits the time for compiling one schema: past the limit, records loop over their fields."""

    def __init__(self) -> None:
        self._left = MOST_UNROLLED

    def take(self, fields: int) -> bool:
        """Returns whether so many more fields may be unrolled, and if so counts them."""
        if fields > self._left:
            return False
        self._left -= fields
        return True


def function(definition: Callable[[], Source]) -> Callable[..., Any]:
    """Returns the function that `definition` will define, when it is first called."""

    def compile_now() -> FunctionType:
        constants: dict[str, object] = {}
        code = _compiled(definition().text(constants))
        # Of several threads that come here at once, all use the first one's code and constants.
        code, constants = names.setdefault("compiled", (code, constants))
        names.update(constants)
        result.__code__ = code.replace()  # a copy, which Python specializes for these constants
        return result

    names: dict[str, Any] = {"compile_now": compile_now}
    result = FunctionType(_FIRST_CALL, names)
    return result


@lru_cache(256)
def _compiled(definition: str) -> CodeType:
    module = compile(definition, "<coder>", "exec")
    return next(constant for constant in module.co_consts if isinstance(constant, CodeType))


_FIRST_CALL = _compiled("def first_call(*arguments): return compile_now()(*arguments)")
