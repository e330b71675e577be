"""Asks a user's program for its platforms and its other resources."""

import shlex
from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import contextmanager, nullcontext
from dataclasses import dataclass, field

from messaging.conventions import tokens
from messaging.conventions.naming import WITHOUT_PLATFORM
from messaging.conventions.urns import Urn
from messaging.docker.stack_engine import LOST
from messaging.errors import CommandError
from messaging.operations.recovery import rehearsal
from messaging.report.preview import CREATE, DELETE, REPLACE, UPDATE, Step
from messaging.stack import Stack, platforms, pulumi_cli, state_edits
from messaging.stack.project import StackFiles, declares_platform
from messaging.stack.state_edits import Deployment, is_ours
from messaging.texts.text import short_list


@dataclass(frozen=True, kw_only=True, slots=True)
class Program:
    """What a stack's program declares now."""

    platforms: Sequence[Stack]
    """The stack, once for each platform."""
    changes: Sequence[Step] = ()
    """What an update would do to those of the user's resources that need no platform."""
    applications: Mapping[str, str] = field(default_factory=dict)
    """The user's resources that wait for a platform's messages: each URN with its ``name``, if any."""


def read(stack: Stack, deployment: Deployment | None) -> Program:
    """Return the program of a stack. `deployment` is its state, or None. It contacts no platform."""
    resources = (deployment or {}).get("resources") or ()
    files = StackFiles(stack.folder, stack.name)
    is_own = declares_platform(stack.folder) or platforms.names(resources)
    if deployment is None or not is_own:
        files.require_file()
    if not is_own and "environment" in files.config:
        return Program(platforms=[stack])
    with _empty_state(stack) if deployment is None else nullcontext():
        outlines, steps, withheld = rehearsal.without_platforms(stack.name)
    if not outlines:
        raise CommandError(
            f"the program of the stack {stack.name} has no KafkaPlatform. Run this command in the project "
            "that has the platform"
        )
    changes = [step for step in steps if step.operation in {CREATE, UPDATE, REPLACE, DELETE}]
    # The preview plans nothing for a resource that needed the platform, also if the program has dropped it.
    declared = {*withheld, *(step.former_urn for step in steps)}
    lost = state_edits.lost_with(deployment or {})
    changes += (
        Step(operation=DELETE, urn=item["urn"], type=item["type"])
        for item in users_resources(deployment or {})
        if item["urn"] not in declared | lost
    )
    program = Program(
        platforms=[*map(stack.outlined, outlines)],
        changes=[step for step in changes if _is_worth_naming(step.type) and not is_ours(step.urn)],
        applications={urn: withheld[urn] for urn in _applications(withheld)},
    )
    if unknown := [name for outline in outlines for name in outline.unknown]:
        raise CommandError(
            f"nothing was changed: the program does not know {short_list(unknown)} yet. "
            f"{deploy_first(stack, program, deployment or {})}"
        )
    return program


def _applications(withheld: Collection[str]) -> list[str]:
    """Topics are created before the restore, and so are the providers and parents that they need."""
    types = {urn: Urn(urn).types for urn in withheld}
    early = {urn for urn in withheld if is_ours(urn) or types[urn][-1] == tokens.TOPIC}
    parents = {kind for urn in early for kind in types[urn][:-1]}
    later = (urn for urn in withheld if urn not in early and types[urn][-1] not in parents)
    return sorted(urn for urn in later if _is_worth_naming(types[urn][-1]))


def deploy_first(stack: Stack, program: Program, deployment: Deployment) -> str:
    """Say how to deploy the program's changes without its platform."""
    if not program.changes:
        return "Deploy the stack that this comes from, and recover then"
    if any(is_ours(item["urn"]) for item in deployment.get("resources") or ()):
        targets = shlex.join(word for step in program.changes for word in ("--target", step.urn))
        command = f"{LOST}={stack.name} pulumi up {targets}"
    else:
        command = f"pulumi stack select --create {stack.name} && {WITHOUT_PLATFORM}=yes pulumi up"
    return f"Deploy your resources without the platform, and recover then: `{command} --stack {stack.name}`"


@contextmanager
def _empty_state(stack: Stack) -> Iterator[None]:
    """Let the stack exist for a preview. It is in the real backend, where its references are."""
    content = stack.file.read_bytes()
    with rehearsal.refusal_explained():
        stack.create()
    try:
        yield
    finally:
        pulumi_cli.ask("stack", "rm", "--yes", "--preserve-config", "--stack", stack.name)
        stack.file.write_bytes(content)


def users_resources(deployment: Deployment) -> list[Deployment]:
    """Return the resources of a state that the user has declared."""
    return [
        item
        for item in deployment.get("resources") or ()
        if item.get("custom")
        and _is_worth_naming(item["type"])
        and not is_ours(item["urn"])
        and not item.get("external")
    ]


def _is_worth_naming(kind: str) -> bool:
    return kind != tokens.STACK and not kind.startswith(tokens.PROVIDER_PREFIX)
