"""Preflight: what a stack claims of its Docker hosts, checked in every preview before anything is made.

A preview may run where no Docker engine is, to look at a change: then it says that nothing could be checked.
An update needs the engine.

A resource, because only a resource's check is given the old inputs: they tell this stack's own containers and
ports from a stranger's, and a state that was lost from one that never was. It makes nothing itself, but
an update pulls the missing images here: Pulumi's own docker plugin would pull without `docker login`.

Each host has one. The first host's checks all of them and has their claims among its inputs: Pulumi ends with
the first resource that is refused, and everything that is wrong is to be said at once.
"""

from __future__ import annotations

import threading
from collections.abc import Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, replace
from typing import Any

from pulumi.dynamic import ReadResult

from components.dynamic import preflight_facts, preflight_probe
from components.dynamic.provider import (
    FROM_SITE,
    PREVIEWING,
    DynamicResource,
    EmptyProvider,
    Refusal,
    tell,
    without_traceback,
)
from components.plan import host_requirements
from components.plan.host_requirements import HostFacts
from messaging import stack_engine
from messaging.config import site
from messaging.docker_engine import WITHOUT_REGISTRY, EngineError, NoAnswerError
from messaging.kafka import protocol
from messaging.stack_engine import Finding, StackEngine

CHECKED_WITH = "checkedWith"
"""An input of the other hosts': the host whose preflight checks theirs."""
_LOOKED_AT = ("dockerHost", "published", "volumes", "reached", "address")
"""What of a claim takes a container to check, on another machine."""
_PULLS = 8
"""How many images are pulled at the same time."""


@dataclass(frozen=True, slots=True)
class _Host:
    """One host in a check."""

    claim: dict[str, Any]
    held: Mapping[str, Any] | None
    images: list[str]
    probe: str
    """The image that looks around there; empty if nobody does."""

    @classmethod
    def of(cls, claim: dict[str, Any], olds: dict[str, Any]) -> _Host:
        """Takes from a claim what is not kept, as it says nothing of the claim."""
        images, probe = claim.pop("images", []), claim.pop("probe", "")
        held = host_requirements.held_claim(claim, olds)
        # A preview may run where the engine is not: what is known of it stays known.
        claim["engine"] = (held or {}).get("engine", "")
        return cls(claim, held, images, probe)

    @property
    def name(self) -> str:
        """Empty for the only one of a stack."""
        return str(self.claim.get("host", ""))

    @property
    def is_changed(self) -> bool:
        """Whether the stack wants something else of it than before."""
        held = self.held or {}
        return any(self.claim.get(key) != held.get(key) for key in _LOOKED_AT)

    def told(self, sentence: str) -> str:
        """A sentence about it, which names it where there are several."""
        return f"host {self.name}: {sentence}" if self.name else sentence


class PreflightProvider(EmptyProvider):
    """Looks at the hosts in its check and in a refresh; the other operations only remember the claim."""

    called = "{project}-{stack}"

    def faults(self, olds: dict[str, Any], news: dict[str, Any]) -> list[str]:
        """What the hosts cannot give."""
        previewing = bool(news.pop(PREVIEWING, False))
        if refusal := _retagged(olds, news.pop(FROM_SITE, {})):
            return [refusal]
        hosts = [_Host.of(claim, olds) for claim in (news, *news.get("others", ()))]
        if CHECKED_WITH in news:
            news["engine"] = news["engine"] or preflight_facts.engine(news["dockerHost"])
            return []
        # A container takes a second or two, which only some previews are worth.
        probes = not previewing or any(host.is_changed for host in hosts)
        with ThreadPoolExecutor(len(hosts)) as pool:
            answers = list(pool.map(lambda host: _observe(host, probes=probes, pulls=not previewing), hosts))
        # Most others speak to Kafka, and load what they need for it while other plugins start.
        threading.Thread(target=protocol.load, daemon=True).start()
        if not olds:
            hosts = _known(hosts, answers)
        found: list[str] = []
        seen: list[tuple[_Host, HostFacts]] = []
        for host, facts in zip(hosts, answers, strict=True):
            if isinstance(facts, HostFacts):
                seen.append((host, facts))
                found += map(host.told, _faults(host, facts, previewing=previewing))
            elif isinstance(facts, NoAnswerError) and previewing:
                where = f"host {host.name}" if host.name else "the Docker host"
                tell(f"{facts}. So this preview cannot check {where}")
            elif isinstance(facts, NoAnswerError) and host.name and not host.is_changed:
                # The others go on, and so must changes of topics. Whatever needs this one waits, or fails.
                tell(host.told(f"{facts}. Nothing can be checked or changed there"))
            else:
                found.append(host.told(str(facts)))
        if len(hosts) > 1:
            found += _between(seen)
        return found if found or previewing else _pull(seen)

    @without_traceback
    def read(self, id_: str, props: dict[str, Any]) -> ReadResult:
        """Fails a refresh on another engine in its preview, before the state has lost anything."""
        if CHECKED_WITH not in props:
            engines = [StackEngine.of(claim) for claim in (props, *props.get("others", ()))]
            if refusals := stack_engine.check(engines, must_answer=True):
                raise Refusal("; ".join(refusals))
        return ReadResult(id_, props)


class Preflight(DynamicResource, provider=PreflightProvider):
    """The claim of one stack on one Docker host, with all ``images`` that containers are made from."""


def _retagged(olds: Mapping[str, Any], from_site: Mapping[str, str]) -> str:
    """Why this machine's builds must not replace the deployed ones; empty if they would not."""
    images = {image for claim in (olds, *olds.get("others", ())) for image in claim.get("localImages", ())}
    deployed = site.deployed_images(from_site, images)
    return site.refusal(from_site, deployed, olds["stack"]) if deployed else ""


def _pull(seen: list[tuple[_Host, HostFacts]]) -> list[str]:
    """Pulls what the hosts lack, and returns what could not be pulled."""

    def pull(host: _Host, image: str) -> str:
        tell(host.told(f"pulling {image}"))
        try:
            preflight_facts.pull(host.claim["dockerHost"], image)
        except EngineError as error:
            return host.told(str(error))
        return ""

    with ThreadPoolExecutor(_PULLS) as pool:
        pulls = [
            pool.submit(pull, host, image) for host, facts in seen for image in sorted(facts.missing_images)
        ]
    return [fault for done in pulls if (fault := done.result())]


def _observe(host: _Host, *, probes: bool, pulls: bool) -> HostFacts | EngineError:
    probe = host.probe if probes else ""
    try:
        return preflight_facts.observe(host.claim, host.images, probe=probe, pulls=pulls)
    except EngineError as error:
        return error


def _known(hosts: list[_Host], answers: list[HostFacts | EngineError]) -> list[_Host]:
    """Hosts without old inputs: the stack is new, its state is lost, or a repair replaces this very resource.

    It does so for a first host that was lost itself. Then the state does know what the others have.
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


def _faults(host: _Host, facts: HostFacts, *, previewing: bool) -> list[str]:
    """What one host cannot give; notes its engine in the claim."""
    claim = host.claim
    found = host_requirements.faults(claim, host.held, facts)
    is_new = stack_engine.is_given_up(claim["stack"]) or not claim["engine"]
    claim["engine"] = facts.engine if is_new else claim["engine"]
    if facts.unseen:
        tell(host.told(f"cannot check its ports and its free disk space: {facts.unseen}"))
    if host_requirements.was_replaced(claim, host.held, facts):
        tell(
            host.told(
                "its Docker engine is not the one that it had, and has nothing of this stack. If the machine "
                "was replaced: `messaging repair`"
            )
        )
    missing = sorted(facts.missing_images.difference(claim["localImages"]))
    if previewing and missing:
        tell(
            f"not on {f'host {host.name}' if host.name else 'the Docker host'} yet: {', '.join(missing)}. "
            f"`pulumi up` pulls each. Where it cannot, {WITHOUT_REGISTRY}"
        )
    return found


def _between(seen: list[tuple[_Host, HostFacts]]) -> Iterator[str]:
    """What is wrong between the hosts that answer."""
    if all(host_requirements.was_replaced(host.claim, host.held, facts) for host, facts in seen):
        yield from stack_engine.refusals({StackEngine.of(host.claim): Finding.EMPTY for host, _ in seen})
    clocks = {host.name: facts.clock for host, facts in seen if facts.clock}
    refused, warned = host_requirements.clocks_apart(clocks)
    for warning in warned:
        tell(warning)
    yield from refused
    probing = {host.name: (host, facts) for host, facts in seen if facts.can_probe}
    if not any(host.is_changed for host, _ in probing.values()):
        return
    reaches = {
        host.name: preflight_probe.Reach(
            engine=host.claim["dockerHost"],
            free=tuple(port for port in facts.free if port.number in host.claim["reached"]),
            places=tuple(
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
    except EngineError as error:
        tell(f"cannot check whether the hosts reach each other's ports: {error}")
    else:
        yield from host_requirements.unreached([host.claim for host, _ in seen], filtered)
