"""Asks a user's program for its platforms, and keeps a recovery away from the program's other resources."""

import shlex
from collections.abc import Collection, Iterable, Iterator, Sequence
from contextlib import contextmanager, nullcontext
from dataclasses import dataclass

from messaging.conventions import tokens
from messaging.conventions.naming import WITHOUT_PLATFORM
from messaging.engine.data_folders import find_volume
from messaging.engine.stack_engine import LOST
from messaging.errors import CommandError
from messaging.operations.recovery import rehearsal
from messaging.report.preview import CREATE, DELETE, REPLACE, UPDATE, Step
from messaging.stack import Stack, platforms, pulumi_cli, state_edits
from messaging.stack.containers import StackContainers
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
    applications: Sequence[str] = ()
    """The URNs of the user's resources that need a platform. They wait until its messages are back."""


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
        for item in _theirs(deployment or {})
        if item["urn"] not in declared | lost
    )
    program = Program(
        platforms=[*map(stack.outlined, outlines)],
        changes=[step for step in changes if _is_worth_naming(step.type) and not is_ours(step.urn)],
        applications=_applications(withheld),
    )
    if unknown := [name for outline in outlines for name in outline.unknown]:
        raise CommandError(
            f"nothing was changed: the program does not know {short_list(unknown)} yet. "
            f"{_deploy_first(stack, program, deployment or {})}"
        )
    return program


def refuse_harm(program: Program, stack: Stack, containers: StackContainers, deployment: Deployment) -> None:
    """Raise an error if a recovery would delete or forget one of the user's resources that may exist."""
    if harmed := _names(step for step in program.changes if step.operation in {REPLACE, DELETE}):
        raise CommandError(
            f"nothing was changed: the program would replace or delete {short_list(harmed)}, and a recovery "
            f"shows no preview. {_deploy_first(stack, program, deployment)}"
        )
    lost = state_edits.lost_with(deployment, stack.component, stack.owner)
    left = [item for item in deployment.get("resources") or () if item["urn"] not in lost]
    if len(program.platforms) == 1 and any(item["type"] == tokens.CLUSTER_IDENTITY for item in left):
        raise CommandError(
            "nothing was changed: the state has a platform that the program does not declare, and the update "
            "would delete it. Recover with the program as it was last deployed, and change only its hosts"
        )
    theirs = _theirs(deployment)
    surviving = [
        item["urn"]
        for item in theirs
        if item["urn"] in lost
        if state_edits.provider_of(item) not in lost or _exists(item, containers)
    ]
    if surviving:
        targets = shlex.join(word for urn in surviving for word in ("--target", urn))
        raise CommandError(
            f"nothing was changed: {short_list([*map(_name, surviving)])} would leave the state with the "
            f"platform, but may still exist. Delete that first: `pulumi destroy {targets} --stack "
            f"{stack.name}`. To keep it, take it out of the program and of the state: `pulumi state delete "
            f"{shlex.quote(surviving[-1])} --stack {stack.name}`"
        )


def other_resources(program: Program, stack: Stack, deployment: Deployment) -> Iterator[str]:
    """Yield the plan's sentences about the user's resources."""
    lost = state_edits.lost_with(deployment, stack.component, stack.owner)
    theirs = [item["urn"] for item in _theirs(deployment)]
    if kept := [_name(urn) for urn in theirs if urn not in lost]:
        yield (
            f"the state keeps {short_list(kept)}. If the disaster has hit any of that, run "
            f"`pulumi up --refresh --stack {stack.name}` afterwards"
        )
    if again := [_name(urn) for urn in theirs if urn in lost]:
        yield f"lost with the platform, and created again: {short_list(again)}"
    known = {item["urn"] for item in deployment.get("resources") or ()}
    if new := [_name(urn) for urn in program.applications if urn not in known]:
        yield f"not in the state, and created once the messages are back: {short_list(new)}"
    for operation in (CREATE, UPDATE):
        if names := _names(step for step in program.changes if step.operation == operation):
            yield f"the program {operation}s {short_list(names)}, too"


def _applications(withheld: Collection[str]) -> list[str]:
    """Topics are created before the restore, and so are the providers and parents that they need."""
    types = {urn: urn.split("::")[2].split("$") for urn in withheld}
    early = {urn for urn in withheld if is_ours(urn) or types[urn][-1] == tokens.TOPIC}
    parents = {kind for urn in early for kind in types[urn][:-1]}
    later = (urn for urn in withheld if urn not in early and types[urn][-1] not in parents)
    return sorted(urn for urn in later if _is_worth_naming(types[urn][-1]))


def _deploy_first(stack: Stack, program: Program, deployment: Deployment) -> str:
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


def _theirs(deployment: Deployment) -> list[Deployment]:
    return [
        item
        for item in deployment.get("resources") or ()
        if item.get("custom")
        and _is_worth_naming(item["type"])
        and not is_ours(item["urn"])
        and not item.get("external")
    ]


def _exists(item: Deployment, containers: StackContainers) -> bool:
    """Whether one of the platform's hosts has this container, network or volume."""
    clients = [engine.client for engine in containers.engines.values()]
    if item["type"] == tokens.CONTAINER:
        return any(client.containers(all=True, filters={"id": item["id"]}) for client in clients)
    if item["type"] == tokens.NETWORK:
        return any(client.networks(ids=[item["id"]]) for client in clients)
    return item["type"] == tokens.VOLUME and any(find_volume(client, item["id"]) for client in clients)


def _is_worth_naming(kind: str) -> bool:
    return kind != tokens.STACK and not kind.startswith(tokens.PROVIDER_PREFIX)


def _names(steps: Iterable[Step]) -> list[str]:
    return [step.name for step in steps]


def _name(urn: str) -> str:
    return urn.split("::", 3)[3]
