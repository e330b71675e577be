"""Keeps a recovery from deleting or forgetting what a user's program has beside its platform."""

import shlex
from collections.abc import Collection, Iterable, Iterator

from messaging.conventions import tokens
from messaging.conventions.urns import Urn
from messaging.docker.data_folders import find_volume
from messaging.errors import CommandError
from messaging.operations.recovery.own_program import Program, deploy_first, users_resources
from messaging.report.preview import CREATE, DELETE, REPLACE, UPDATE
from messaging.stack import Stack, state_edits
from messaging.stack.containers import StackContainers
from messaging.stack.engines import DockerEngine
from messaging.stack.state_edits import Deployment, provider_of
from messaging.texts.text import short_list


def lost(program: Program, stack: Stack, containers: StackContainers, deployment: Deployment) -> set[str]:
    """Return the URNs that leave the state. Raise an error if that could harm one of the user's resources."""
    resources = {item["urn"]: item for item in deployment.get("resources") or ()}
    with_platform = state_edits.lost_with(deployment, stack.component, stack.owner)
    leaving = {*with_platform}
    faults = [
        *_program_faults(program, stack, deployment, with_platform),
        *_taken_names(program, containers, resources),
    ]
    for item in (item for item in users_resources(deployment) if item["urn"] in with_platform):
        provider = provider_of(item)
        engine = _engine_with(containers, item["type"], item["id"])
        if not engine and provider in with_platform:
            continue
        address = (resources.get(provider, {}).get("inputs") or {}).get("host") or ""
        if engine and _is_in_platforms_network(item, engine, containers):
            faults.append(
                f"{_listed([item['urn']])} runs in the platform's network, which is created anew. Remove "
                f"it, and the recovery creates it again: `{_docker(engine)} rm -f {item['id'][:12]}`"
            )
        elif engine and engine.address in {"", address} and item.get("parent") not in leaving:
            leaving -= {item["urn"], provider}
        else:
            faults.append(
                f"{_listed([item['urn']])} would leave the state with the platform, but may still exist. To "
                "keep it as it is, take it out of the program and of the state: `pulumi state delete "
                f"{shlex.quote(item['urn'])} --target-dependents --stack {stack.name}`"
            )
    if faults:
        raise CommandError("\n  ".join(("nothing was changed:", *faults)))
    return leaving


def describe(
    program: Program, stack: Stack, deployment: Deployment, leaving: Collection[str]
) -> Iterator[str]:
    """Yield the plan's sentences about the user's resources."""
    theirs = [item["urn"] for item in users_resources(deployment)]
    if kept := [urn for urn in theirs if urn not in leaving]:
        yield (
            f"the state keeps {_listed(kept)}. If the disaster has hit any of that, run "
            f"`pulumi up --refresh --stack {stack.name}` afterwards"
        )
    if again := [urn for urn in theirs if urn in leaving]:
        yield f"lost with the platform, and created again: {_listed(again)}"
    known = {item["urn"] for item in deployment.get("resources") or ()}
    if new := [urn for urn in program.applications if urn not in known]:
        yield f"not in the state, and created once the messages are back: {_listed(new)}"
    for operation in (CREATE, UPDATE):
        if urns := [step.urn for step in program.changes if step.operation == operation]:
            yield f"the program {operation}s {_listed(urns)}, too"


def _program_faults(
    program: Program, stack: Stack, deployment: Deployment, leaving: Collection[str]
) -> Iterator[str]:
    if harmed := [step.urn for step in program.changes if step.operation in {REPLACE, DELETE}]:
        yield (
            f"the program would replace or delete {_listed(harmed)}, and a recovery shows no preview. "
            f"{deploy_first(stack, program, deployment)}"
        )
    left = (item["type"] for item in deployment.get("resources") or () if item["urn"] not in leaving)
    if len(program.platforms) == 1 and tokens.CLUSTER_IDENTITY in left:
        yield (
            "the state has a platform that the program does not declare, and the update would delete it. "
            "Recover with the program as it was last deployed, and change only its hosts"
        )


def _taken_names(program: Program, containers: StackContainers, known: Collection[str]) -> Iterator[str]:
    for urn, name in program.applications.items():
        if name and urn not in known and _engine_with(containers, Urn(urn).type, name):
            yield (
                f"the state lacks {_listed([urn])}, but a host still has {name}, so the update could not "
                "create it. To keep it, leave it out of the program until the recovery has ended. "
                "Otherwise remove it from that host"
            )


def _engine_with(containers: StackContainers, kind: str, name_or_id: str) -> DockerEngine | None:
    """Return the host that has this container, network or volume."""

    def has(engine: DockerEngine) -> bool:
        if kind == tokens.CONTAINER:
            listed = engine.client.containers(all=True)
            return any(name_or_id == each["Id"] or f"/{name_or_id}" in each["Names"] for each in listed)
        if kind == tokens.NETWORK:
            return any(name_or_id in {each["Id"], each["Name"]} for each in engine.client.networks())
        return kind == tokens.VOLUME and bool(find_volume(engine.client, name_or_id))

    return next(filter(has, containers.engines.values()), None)


def _is_in_platforms_network(item: Deployment, engine: DockerEngine, containers: StackContainers) -> bool:
    """A network that is gone counts, too: the container cannot start without it."""
    if item["type"] != tokens.CONTAINER:
        return False
    joined = engine.client.inspect_container(item["id"])["NetworkSettings"]["Networks"] or {}
    own = {each.name for each in containers.items() if each.kind == "network"}
    return bool(joined.keys() - ({each["Name"] for each in engine.client.networks()} - own))


def _docker(engine: DockerEngine) -> str:
    return f"docker -H {engine.address}" if engine.address else "docker"


def _listed(urns: Iterable[str]) -> str:
    return short_list([f"{urn.name} ({urn.type.rpartition(':')[2]})" for urn in map(Urn, urns)])
