"""Parses the parts of a ``pulumi`` command line on which the project's defaults depend."""

import argparse
import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

UPDATING = frozenset({"up", "update"})
PREVIEWING = frozenset({"preview", "pre"})
DESTROYING = frozenset({"destroy", "down", "dn"})
_CREATING = ("init", "new", "create")
_NAMING = (*_CREATING, "select", "rm", "remove", "delete")
"""Subcommands of `pulumi stack` that take a stack's name."""
_WITH_VALUE = (
    *("--color", "--memprofilerate", "--otel-traces", "--profiling", "--tracing", "--verbose", "-v"),
    *("--copy-config-from", "--secrets-provider", "--target", "--teams"),
    *("--exclude", "--replace", "--target-replace"),
)
"""Flags whose values could be mistaken for a command or for a stack's name."""
_SWITCHES = "dejQry"
"""Short flags that take no value in any command."""


@dataclass(frozen=True, kw_only=True, slots=True)
class Request:
    """A command line of the Pulumi CLI."""

    command: str
    folder: Path
    stack: str
    """The stack that arguments or environment name; empty for the selected one."""
    secrets_provider: str
    """The value of ``--secrets-provider``, if any."""
    must_create: bool
    may_create: bool
    selects: bool
    lists: bool
    logs_in: bool
    is_about_backends: bool
    """Whether the command applies to the chosen backend, even if the selected stack is in another."""


def read(arguments: Sequence[str], environment: Mapping[str, str]) -> Request:
    """Reads a command line; the CLI reports its mistakes."""
    flags = argparse.ArgumentParser(add_help=False, allow_abbrev=False)
    flags.add_argument("-s", "--stack", nargs="?")
    flags.add_argument("-C", "--cwd", nargs="?", default=environment.get("PULUMI_OPTION_CWD"))
    for flag in _WITH_VALUE:
        flags.add_argument(flag, nargs="?")
    options, others = flags.parse_known_args([*with_single_flags(arguments)])
    command, verb, first, second, *_ = [word for word in others if not word.startswith("-")] + [""] * 4
    verb = verb if command == "stack" else ""
    named = ""
    if verb in _NAMING:
        named = first
    elif verb == "migrate":
        named = second
    default = environment.get("PULUMI_OPTION_STACK") or environment.get("PULUMI_STACK") or ""
    return Request(
        command=command,
        folder=Path(options.cwd or ".").resolve(),
        stack=named or options.stack or default,
        secrets_provider=options.secrets_provider or "",
        must_create=verb in _CREATING,
        may_create=verb in _CREATING or (verb == "select" and not {"--create", "-c"}.isdisjoint(others)),
        selects=verb in {*_CREATING, "select"} and "--no-select" not in others,
        lists=verb in {"ls", "list"},
        logs_in=command == "login",
        is_about_backends=command in {"login", "logout"} or verb == "migrate",
    )


def with_single_flags(arguments: Sequence[str]) -> Iterator[str]:
    """Splits combined short flags as the CLI does: ``-ys`` becomes ``-y`` and ``-s``."""
    # -c takes a value except in `stack select`, and -f takes one in `import`.
    switches = _SWITCHES + ("c" if "select" in arguments else "") + ("" if "import" in arguments else "f")
    for word in arguments:
        if combined := re.fullmatch(f"-([{switches}]+)([a-zA-Z].*)", word):
            yield from (f"-{flag}" for flag in (*combined[1], combined[2]))
        else:
            yield word
