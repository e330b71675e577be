"""Preflight: checks that the Docker hosts have what a stack needs, before anything is created.

It is a resource because only a resource's check gets the old inputs. They distinguish the stack's own
containers and ports from others', and a lost state from a new one. A preview without a Docker engine reports
that it checked nothing. An update pulls missing images here, because Pulumi's own docker plugin ignores
`docker login`. With public images, it also builds the project's own image on each host that needs it.

Each host has a Preflight. The first one checks all hosts, because Pulumi stops at the first refusal.
"""

import os
import threading
from collections.abc import Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import dataclass, replace
from typing import Any, Self

from pulumi.dynamic import ReadResult

from messaging.components.dynamic import docker_drift, preflight_facts, preflight_folders, preflight_probe
from messaging.components.dynamic.identity import RENAME_REFUSAL, has_data
from messaging.components.dynamic.provider import (
    FROM_SITE,
    PREVIEWING,
    TO_BUILD,
    DynamicResource,
    EmptyProvider,
    Refusal,
    notify,
    without_traceback,
)
from messaging.components.plan import host_requirements, hosts_together
from messaging.components.plan.host_requirements import HostFacts
from messaging.config import site
from messaging.conventions.naming import BROKER, RECOVERING, ROLE_LABEL, data_volume
from messaging.docker import stack_engine
from messaging.docker.docker_engine import WITHOUT_REGISTRY, DockerEngineError, NoAnswerError
from messaging.docker.stack_engine import EngineMatch, StackEngine
from messaging.kafka import protocol
from messaging.texts.phrases import join_phrases, phrase
from messaging.texts.text import short_list

CHECKED_WITH = "checkedWith"
"""An input of the other hosts: the host whose preflight checks them."""
ADVISES = "advises"
"""A check-only input: whether this is a preview of production's own brokers."""
REUSES_VOLUMES = "reusesVolumes"
"""A check-only input: whether a stack without a state may start on the volumes that it has left."""
_PROBED = ("dockerHost", "published", "volumes", "folders", "reached", "address")
"""The parts of a claim that need a probe container on a remote host."""
_PULLS = 8
"""How many images are pulled at the same time."""


@dataclass(frozen=True, slots=True)
class _Host:
    """One host in a check."""

    claim: dict[str, Any]
    held: Mapping[str, Any] | None
    """The host's claim in the state. None for a new stack, and empty for a new host."""
    images: list[str]
    probe: str
    """The image of the probe container; empty for no probe."""
    joining: frozenset[str] = frozenset()
    """This host's Kafka nodes that are new to the stack, not moved from another host."""

    @classmethod
    def of(cls, claim: dict[str, Any], olds: dict[str, Any]) -> Self:
        """Move the check-only inputs out of a claim."""
        images = claim.pop("images", [])
        probe = claim.pop("probe", "")
        held = host_requirements.held_claim(claim, olds)
        # A preview may not reach the Docker engine, so keep the engine's id from the state.
        claim["engine"] = (held or {}).get("engine", "")
        before = {name for old in (olds, *olds.get("others", ())) for name in old.get("containers", ())}
        return cls(claim, held, images, probe, frozenset(claim.get("nodes", ())) - before)

    @property
    def name(self) -> str:
        """The host's name; empty if the stack has only one host."""
        return str(self.claim.get("host", ""))

    @property
    def is_changed(self) -> bool:
        """Whether a part of the claim that needs a probe differs from the state."""
        held = self.held or {}
        return any(self.claim.get(key) != held.get(key) for key in _PROBED)

    def prefixed(self, message: str) -> str:
        """Prefix a message with the host's name, if there are several."""
        return phrase(f"host {self.name}: ", message) if self.name else message


class PreflightProvider(EmptyProvider):
    """Inspects the hosts in its check and in a refresh."""

    id_format = "{project}-{stack}"
    check_only = (
        PREVIEWING,
        ADVISES,
        REUSES_VOLUMES,
        FROM_SITE,
        TO_BUILD,
        "overrides",
        docker_drift.DECLARED,
    )

    def check_inputs(self, olds: dict[str, Any], news: dict[str, Any]) -> list[str]:
        """Return what the hosts lack, and fill in their engines' ids."""
        previewing = bool(news.get(PREVIEWING, False))
        to_build = news.get(TO_BUILD, {})
        built = {image for claim in (olds, *olds.get("others", ())) for image in claim.get("localImages", ())}
        if deployed := site.deployed_images(news.get(FROM_SITE, {}), built):
            return [site.refusal(news[FROM_SITE], deployed, olds["stack"])]
        hosts = [_Host.of(claim, olds) for claim in (news, *news.get("others", ()))]
        if CHECKED_WITH in news:
            news["engine"] = news["engine"] or preflight_facts.engine(news["dockerHost"])
            return []
        if reassigned := list(host_requirements.reassigned(olds, news)):
            return reassigned
        # A probe takes a second or two, so a preview runs one only if a claim has changed.
        probes = not previewing or any(host.is_changed for host in hosts)
        with ThreadPoolExecutor(len(hosts)) as pool:
            answers = list(pool.map(lambda host: _observe(host, probes=probes, pulls=not previewing), hosts))
        # Most other providers talk to Kafka: import its client while other plugins start.
        threading.Thread(target=protocol.import_library, daemon=True).start()
        if not olds:
            hosts = _claim_survivors(hosts, answers)
            if news.get(REUSES_VOLUMES):
                hosts = list(map(_claim_volumes, hosts, answers, strict=True))
        if any(map(_renames_data, hosts, answers, strict=True)):
            return [RENAME_REFUSAL]
        faults: list[str] = []
        seen: list[tuple[_Host, HostFacts]] = []
        for host, facts in zip(hosts, answers, strict=True):
            if isinstance(facts, HostFacts):
                seen.append((host, facts))
                others = [other for other in answers if isinstance(other, HostFacts) and other is not facts]
                faults += map(host.prefixed, _faults(host, facts, others, to_build, previewing=previewing))
                of_folders = preflight_folders.faults(
                    host.claim,
                    host.held or {},
                    facts,
                    image=host.probe,
                    overrides=news.get("overrides", {}),
                    previewing=previewing,
                )
                faults += map(host.prefixed, of_folders)
            elif isinstance(facts, NoAnswerError) and previewing:
                where = f"host {host.name}" if host.name else "the Docker host"
                notify(f"{facts}. So this preview cannot check {where}")
            elif isinstance(facts, NoAnswerError) and host.name and not host.is_changed:
                # Changes of topics and of other hosts must still work while this host is down.
                notify(host.prefixed(f"{facts}. Nothing can be checked or changed there"))
            else:
                faults.append(host.prefixed(str(facts)))
        _advise_live_restore(seen if news.get(ADVISES) else [])
        if len(hosts) > 1:
            faults += _faults_between(seen)
        if not faults and len(seen) == len(hosts) and all(_is_as_before(*pair) for pair in seen):
            owner = StackEngine.of(news).owner
            faults += docker_drift.refusals(news.get(docker_drift.DECLARED, {}), owner, [f for _, f in seen])
        return faults if faults or previewing else _pull(seen, to_build)

    @without_traceback
    def read(self, id_: str, props: dict[str, Any]) -> ReadResult:
        """Fails the preview of a refresh on the wrong Docker engine, before the state loses resources."""
        if CHECKED_WITH not in props:
            engines = [StackEngine.of(claim) for claim in (props, *props.get("others", ()))]
            if refusals := stack_engine.check(engines, must_answer=True):
                raise Refusal(join_phrases("; ", refusals))
            _report_stopped(props)
        return ReadResult(id_, props)


class Preflight(DynamicResource, provider=PreflightProvider):
    """The claim of one stack on one Docker host, with all ``images`` that containers are made from."""


def _report_stopped(props: Mapping[str, Any]) -> None:
    """Say how to go on if a refresh fails for want of a broker or a registry. The plugins cannot know."""
    stopped: list[str] = []
    for claim in (props, *props.get("others", ())):
        with suppress(DockerEngineError):
            stopped += sorted({*claim["containers"]} - preflight_facts.observe(claim).running)
    if stopped:
        notify(
            f"stopped, gone or off the network: {short_list(stopped)}. If the refresh fails because of "
            f"that, run `messaging repair --stack {props['stack']}` first"
        )


def _advise_live_restore(seen: list[tuple[_Host, HostFacts]]) -> None:
    if names := [host.name for host, facts in seen if facts.lacks_live_restore]:
        where = ", ".join(f"host {name}" if name else "the Docker host" for name in names)
        notify(
            f"live-restore is off on {where}: each restart or upgrade of Docker stops all containers there. "
            'Set "live-restore": true in /etc/docker/daemon.json, and reload Docker'
        )


def _is_as_before(host: _Host, facts: HostFacts) -> bool:
    """Whether the stack has been on this very engine. Other checks judge new and replaced ones."""
    is_given_up = stack_engine.is_given_up(host.claim["stack"])
    return bool(host.held and host_requirements.is_at_home(host.held, facts) and not is_given_up)


def _pull(seen: list[tuple[_Host, HostFacts]], to_build: Mapping[str, str]) -> list[str]:
    """Pulls or builds what the hosts lack, and returns the failures."""

    def pull(host: _Host, image: str) -> str:
        try:
            if image in to_build:
                notify(host.prefixed(f"building {image} on {to_build[image]}"))
                preflight_facts.build(host.claim["dockerHost"], to_build[image])
            else:
                notify(host.prefixed(f"pulling {image}"))
                preflight_facts.pull(host.claim["dockerHost"], image)
        except DockerEngineError as error:
            return host.prefixed(str(error))
        return ""

    with ThreadPoolExecutor(_PULLS) as pool:
        pulls = [
            pool.submit(pull, host, image) for host, facts in seen for image in sorted(facts.missing_images)
        ]
    return [fault for done in pulls if (fault := done.result())]


def _observe(host: _Host, *, probes: bool, pulls: bool) -> HostFacts | DockerEngineError:
    probe = host.probe if probes else ""
    try:
        return preflight_facts.observe(host.claim, host.images, probe=probe, pulls=pulls)
    except DockerEngineError as error:
        return error


def _renames_data(host: _Host, facts: HostFacts | DockerEngineError) -> bool:
    """Whether the update changes the instance name of brokers that have data.

    The identity refuses that, too, but only after this claim is in the state. The next check would then take
    the stack's own containers for those of another stack.
    """
    held = host.held
    if not held or held["instance"] == host.claim["instance"] or not isinstance(facts, HostFacts):
        return False
    owner = StackEngine.of(held).owner
    volumes = {
        data_volume(name)
        for (_, name), labels in facts.labels.items()
        if owner.owns(labels) and labels.get(ROLE_LABEL) == BROKER
    }
    return bool(volumes) and ("folders" in held or has_data(volumes, host.claim["dockerHost"]))


def _claim_survivors(hosts: list[_Host], answers: list[HostFacts | DockerEngineError]) -> list[_Host]:
    """Without old inputs, treat what the other hosts have as the stack's own if the first host is empty.

    That happens when a repair replaces this resource because the first host was lost.
    """
    used = [
        isinstance(facts, HostFacts) and host_requirements.has_any(host.claim, facts)
        for host, facts in zip(hosts, answers, strict=True)
    ]
    if used[0]:
        return hosts
    return [
        replace(host, held=host.claim) if is_used else host for host, is_used in zip(hosts, used, strict=True)
    ]


def _claim_volumes(host: _Host, facts: HostFacts | DockerEngineError) -> _Host:
    """Treat the host as known to the stack if nothing but the stack's volumes is left there, and say so."""
    volumes = host_requirements.volumes_left(host.claim, facts) if isinstance(facts, HostFacts) else []
    if not volumes:
        return host
    notify(
        f"the platform starts with the data that an earlier deployment has left in {', '.join(volumes)}. "
        f"To start empty, remove it first: `messaging reclaim --stack {host.claim['stack']} --volumes`"
    )
    return replace(host, held={})


def _faults(
    host: _Host, facts: HostFacts, others: list[HostFacts], to_build: Mapping[str, str], *, previewing: bool
) -> list[str]:
    """Return what one host lacks, and record its engine's id in the claim."""
    claim = host.claim
    # A recovery has made sure that no Kafka node has data. It takes over the volumes that services have left.
    held = {} if host.held is None and os.environ.get(RECOVERING) else host.held
    faults = host_requirements.faults(claim, held, facts, joining=host.joining, others=others)
    is_new = stack_engine.is_given_up(claim["stack"]) or not claim["engine"]
    claim["engine"] = facts.engine if is_new else claim["engine"]
    if facts.unseen:
        notify(host.prefixed(f"cannot check its ports and its free disk space: {facts.unseen}"))
    if host.held and host_requirements.was_replaced(claim, host.held, facts):
        problem = "its Docker engine is not the one that it had, and has nothing of this stack"
        former = host.held["dockerHost"]
        if former != claim["dockerHost"] and preflight_facts.engine(former) == host.held["engine"]:
            faults.append(f"{problem}, while {former} still runs. Add the new machine under a new name")
        else:
            notify(host.prefixed(f"{problem}. If the machine was replaced: `messaging repair`"))
    missing = sorted(facts.missing_images.difference(claim["localImages"], to_build))
    absent = f"not on {f'host {host.name}' if host.name else 'the Docker host'} yet"
    if previewing and missing:
        notify(f"{absent}: {', '.join(missing)}. `pulumi up` pulls each. Where it cannot, {WITHOUT_REGISTRY}")
    if previewing:
        for image in facts.missing_images.intersection(to_build):
            notify(f"{absent}: {image}. `pulumi up` builds it there, on {to_build[image]}")
    return faults


def _faults_between(seen: list[tuple[_Host, HostFacts]]) -> Iterator[str]:
    """Yield the problems between the hosts that answer: clocks and firewalls."""
    if all(host_requirements.was_replaced(host.claim, host.held, facts) for host, facts in seen):
        yield from stack_engine.refusals({StackEngine.of(host.claim): EngineMatch.EMPTY for host, _ in seen})
    clocks = {host.name: facts.clock for host, facts in seen if facts.clock}
    refused, warned = hosts_together.clocks_apart(clocks)
    for warning in warned:
        notify(warning)
    yield from refused
    probing = {host.name: (host, facts) for host, facts in seen if facts.can_probe}
    if not any(host.is_changed for host, _ in probing.values()):
        return
    reaches = {
        host.name: preflight_probe.Reach(
            engine=host.claim["dockerHost"],
            free=tuple(port for port in facts.free if port.number in host.claim["reached"]),
            targets=tuple(
                (other.claim["address"], int(port))
                for other, others_facts in probing.values()
                if other is not host
                for port in other.claim["reached"]
                if port in host_requirements.open_ports(others_facts)
            ),
        )
        for host, facts in probing.values()
    }
    try:
        filtered = preflight_probe.unanswered(reaches, next(iter(probing.values()))[0].probe)
    except DockerEngineError as error:
        notify(f"cannot check whether the hosts reach each other's ports: {error}")
    else:
        yield from hosts_together.unreached([host.claim for host, _ in seen], filtered)
