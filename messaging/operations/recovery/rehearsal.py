"""Previews a recovery's update before the state is replaced, so that the plan finds what would stop it."""

import json
import tempfile
from collections.abc import Iterator, Mapping
from contextlib import chdir, contextmanager
from pathlib import Path
from typing import Any, NamedTuple

from messaging.conventions import tokens
from messaging.conventions.naming import OUTLINE_FILE, RECOVERING
from messaging.errors import CommandError
from messaging.operations.recovery import first_state, stack_file
from messaging.report.preview import Preview, Step
from messaging.stack import Stack, pulumi_cli
from messaging.stack.outline import Outline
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
            without_platforms(stack.name)
        return
    with refusal_explained(), stack.scratch() as name:
        with first_state.undecryptable_explained():
            pulumi_cli.import_state(name, state)
        if not stack.component:
            stack_file.write(stack, planned, name=name)
            copy = Path(stack.file.name).resolve()
            with chdir(stack.folder):
                pulumi_cli.preview(name, "--config-file", str(copy), **{RECOVERING: "yes"})


class ProgramRun(NamedTuple):
    """What a program has declared in a preview."""

    outlines: list[Outline]
    steps: list[Step]
    """Those of the resources that need no platform."""
    withheld: dict[str, str]
    """The URNs of all other resources, each with the ``name`` under which it would be created."""


def without_platforms(stack: str) -> ProgramRun:
    """Run the program as for a new stack. Pulumi sees none of the platforms' resources: they are lost."""
    # Only its owner can read this folder, which gets the store's keys.
    with refusal_explained(), tempfile.TemporaryDirectory() as folder:
        outlines = Path(folder, "platforms")
        listing = Path(f"{outlines}.withheld")

        def preview(*urns: str) -> Preview:
            for file in (outlines, listing):
                file.write_bytes(b"")
            patterns = (f"**{tokens.COMPONENT_PREFIX}**", f"**{tokens.DYNAMIC_PREFIX}**", *urns)
            options = [*(f"--exclude={pattern}" for pattern in patterns), "--exclude-dependents"]
            return pulumi_cli.preview(stack, *options, **{OUTLINE_FILE: str(outlines)})

        try:
            previewed = preview()
        except PulumiError as error:
            # Pulumi takes a withheld resource for a deleted one, and refuses that if it is protected.
            if not (protected := [urn for urn, _ in map(json.loads, _lines(listing)) if urn in str(error)]):
                raise
            previewed = preview(*protected)
        withheld = dict(map(json.loads, _lines(listing)))
        steps = [step for step in previewed.steps if step.urn not in withheld]
        return ProgramRun([*map(Outline.of_line, _lines(outlines))], steps, withheld)


def _lines(file: Path) -> list[str]:
    return file.read_text(encoding="utf-8").splitlines()


@contextmanager
def refusal_explained() -> Iterator[None]:
    """Say that Pulumi's error would have stopped the recovery."""
    try:
        yield
    except PulumiError as error:
        raise CommandError(
            f"nothing was changed, because the update would fail: {pulumi_cli.with_passphrase_advice(error)}"
        ) from None
