"""Previews a recovery's update before the state is replaced, so that the plan finds what would stop it."""

import os
from collections.abc import Iterator, Mapping
from contextlib import chdir, contextmanager
from pathlib import Path
from typing import Any

from messaging.conventions import tokens
from messaging.conventions.naming import OUTLINE_FILE, RECOVERING
from messaging.errors import CommandError
from messaging.operations.recovery import first_state, stack_file
from messaging.report.preview import Preview
from messaging.stack import Stack, pulumi_cli
from messaging.stack.pulumi_cli import PulumiError
from messaging.stack.recovery import Recovery

_CLOUD_KEY = "service"
"""The secrets provider of a stack that Pulumi Cloud encrypts. No other backend can open such a state."""


def check(stack: Stack, planned: Recovery, state: Mapping[str, Any]) -> None:
    """Raise an error if Pulumi cannot decrypt this first state, or refuses the update. Changes nothing.

    A user's program has run already, and may refer to other stacks that a temporary backend lacks.
    """
    if (state["deployment"].get("secrets_providers") or {}).get("type") == _CLOUD_KEY:
        if not stack.component:
            without_platforms(stack.name, Path(os.devnull))
        return
    with refusal_explained(), stack.scratch() as name:
        with first_state.undecryptable_explained():
            pulumi_cli.import_state(name, state)
        if not stack.component:
            stack_file.write(stack, planned, name=name)
            copy = Path(stack.file.name).resolve()
            with chdir(stack.folder):
                pulumi_cli.preview(name, "--config-file", str(copy), **{RECOVERING: "yes"})


def without_platforms(stack: str, outlines: Path) -> Preview:
    """Run the program as for a new stack. Pulumi checks none of the platform's resources: they are lost."""
    options = ("--exclude", f"**{tokens.COMPONENT_PREFIX}**", "--exclude-dependents")
    with refusal_explained():
        return pulumi_cli.preview(stack, *options, **{OUTLINE_FILE: str(outlines)})


@contextmanager
def refusal_explained() -> Iterator[None]:
    """Say that Pulumi's error would have stopped the recovery."""
    try:
        yield
    except PulumiError as error:
        raise CommandError(
            f"nothing was changed, because the update would fail: {pulumi_cli.with_passphrase_advice(error)}"
        ) from None
