"""Finds the options that a command line repeats. Of those with one value, the parser keeps only the last."""

from collections.abc import Iterator, Sequence
from copy import copy
from typing import Any

import typer
from typer.core import TyperOption

from messaging.texts.text import visible

_SETTINGS = frozenset({"--config", "--set", "--property"})
"""These options take several NAME=VALUE, but one value for each name."""
_EARLIER = "messaging.earlier_options"


def check(ctx: Any, words: Sequence[str]) -> None:
    """Refuse different values for one option of the context's command.

    A global option may override its value from before the command, as that of a shell's alias: this gets a
    warning. No message shows a value, because an address may contain a password.
    """
    if ctx.resilient_parsing:  # the shell asks for completions
        return
    given: dict[str, str] = {}
    for option, value in _single_values(ctx, words):
        if given.setdefault(option, value) != value:
            ctx.fail(f"{option} takes one value, but is repeated with another. Give it once.")
    earlier = ctx.meta.setdefault(_EARLIER, {})
    for option, value in given.items():
        if value:
            if earlier.get(option, value) != value:
                typer.echo(f"warning: {option} after the command overrides {option} before it", err=True)
            earlier[option] = value


def _single_values(ctx: Any, words: Sequence[str]) -> Iterator[tuple[str, str]]:
    """Yield each use of an option with one value, under its first spelling."""
    options = [param for param in ctx.command.params if isinstance(param, TyperOption) and not param.is_flag]
    collecting = copy(ctx.command)
    collecting.params = [_repeatable(param) if param in options else param for param in ctx.command.params]
    values, _, _ = collecting.make_parser(ctx).parse_args([*words])
    for option in options:
        flag = option.opts[0]
        for value in values.get(option.name, ()):
            if not option.multiple:
                yield flag, value
            elif flag in _SETTINGS and "=" in value:
                yield f"{flag} {visible(value.partition('=')[0])}", value


def _repeatable(option: TyperOption) -> TyperOption:
    repeatable = copy(option)
    repeatable.multiple = True
    return repeatable
