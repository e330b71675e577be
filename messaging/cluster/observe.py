"""Observes the nodes of a cluster: their listeners and their containers."""

import re
from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor, as_completed, wait
from contextlib import suppress
from dataclasses import replace
from typing import Any

from messaging.cluster.node_findings import outdated_partitions
from messaging.cluster.roll import MISSING, NodeContainer, NodeFacts
from messaging.conventions.naming import BUILT_FROM_LABEL
from messaging.docker.data_folders import missing_folder
from messaging.docker.docker_engine import DockerEngineError, address_of, connected
from messaging.kafka import cluster
from messaging.kafka.model import View
from messaging.kafka.protocol import Address, NodeError, NotListeningError, SlowError
from messaging.security.credentials import Login

_NANO = 10**9
_STRAGGLER_SECONDS = 0.5
_NO_LISTENER = "it has no listener for clients"
_ADVERTISED = re.compile(r"(EXTERNAL|CLIENT|OPERATOR)://([^:,]+):(\d+)")


def facts(
    addresses: Mapping[str, Sequence[Address]],
    containers: Mapping[str, NodeContainer | None] | None,
    names: Iterable[str],
    *,
    cluster_id: str = "",
) -> dict[str, NodeFacts]:
    """Ask all nodes in parallel what they know about the cluster.

    Of a broker's addresses, the first at which a node of this cluster answers is used.
    """
    with ThreadPoolExecutor(max(len(addresses), 1)) as pool:
        responses = pool.map(lambda candidates: _ask(candidates, cluster_id), addresses.values())
        answers = dict(zip(addresses, responses, strict=True))
    unasked = NodeFacts(container=None, view=_NO_LISTENER, quorum=_NO_LISTENER)
    return {
        name: replace(answers.get(name, unasked), container=containers[name] if containers else None)
        for name in names
    }


def _ask(candidates: Sequence[Address], cluster_id: str) -> NodeFacts:
    errors = []
    for address in candidates:
        try:
            view = cluster.read_view(address, cluster_id=cluster_id)
        except NodeError as error:
            errors.append(error)
            continue
        try:
            return NodeFacts(container=None, view=view, quorum=cluster.quorum(address), address=address)
        except NodeError as error:
            return NodeFacts(container=None, view=view, quorum=str(error), address=address)
    reason = "; ".join(map(str, errors)) or "another node uses its declared address"
    is_closed = any(isinstance(error, NotListeningError) for error in errors)
    is_slow = any(isinstance(error, SlowError) for error in errors)
    return NodeFacts(container=None, view=reason, quorum=reason, is_closed=is_closed, is_slow=is_slow)


def newest_view(addresses: Mapping[str, Address]) -> tuple[Address, View]:
    """Returns the first broker with the most recent view, and that view; raises a NodeError without one.

    A broker that is cut off from its peers still answers, with what it knew before. So most must answer.
    """
    pool = ThreadPoolExecutor(len(addresses) + 1)
    asked = {name: pool.submit(cluster.read_view, address) for name, address in addresses.items()}
    pool.shutdown(wait=False)
    answered = 0
    for question in as_completed(asked.values()):
        answered += question.exception() is None
        if 2 * answered > len(asked):
            wait(asked.values(), _STRAGGLER_SECONDS)
            break
    views = {}
    errors = []
    for name in (name for name in asked if asked[name].done()):
        try:
            views[name] = asked[name].result()
        except NodeError as error:
            errors.append(str(error))
    if not views:
        raise NodeError("; ".join(errors))
    best = min(views, key=outdated_partitions(views).__getitem__)
    return addresses[best], views[best]


def candidate_addresses(
    wanted: Mapping[str, Address], containers: Mapping[str, NodeContainer | None] | None
) -> dict[str, tuple[Address, ...]]:
    """Return the possible addresses of each broker, the most likely one first.

    A running container still uses the address that it was created with, which may differ from the declared
    one. If the load balancer in front of it has already changed, only its address on the Docker network
    works.
    """
    containers = containers or {}
    in_use = {state.advertised: name for name, state in containers.items() if state and state.runs}
    addresses: dict[str, tuple[Address, ...]] = {}
    for name, address in wanted.items():
        if not (state := containers.get(name)):
            addresses[name] = (address,)
            continue
        # Another broker may use that address now, and would answer instead.
        free = address if in_use.get(address, name) == name else None
        candidates = (state.advertised, free, state.inside) if state.runs else (free,)
        addresses[name] = tuple(dict.fromkeys(address for address in candidates if address))
    return addresses


def advertised(details: Mapping[str, Any]) -> dict[str, Address]:
    """Return the addresses that a broker's container advertises, by listener; empty for other nodes."""
    listeners = _ADVERTISED.findall(_variables(details).get("KAFKA_ADVERTISED_LISTENERS", ""))
    return {name: Address(host=host, port=int(port)) for name, host, port in listeners}


def _variables(details: Mapping[str, Any]) -> dict[str, str]:
    return dict(entry.partition("=")[::2] for entry in details["Config"].get("Env") or ())


def containers(engines: Mapping[str, Sequence[str]]) -> dict[str, NodeContainer | None]:
    """Containers by name, each from the Docker engine that has it; None if the engines do not answer.

    A node that is being moved may be on both hosts: then the running container counts.
    """
    names: dict[str, list[str]] = defaultdict(list)
    for name, addresses in engines.items():
        for engine in dict.fromkeys(addresses):
            names[engine].append(name)
    with ThreadPoolExecutor(max(len(names), 1)) as pool:
        answers = dict(zip(names, pool.map(_on_engine, names, names.values()), strict=True))
    states: dict[str, NodeContainer | None] = {}
    for name, addresses in engines.items():
        responses = [answers[engine] for engine in addresses]
        present = [known[name] for known in responses if known is not None and known[name].state != MISSING]
        missing = None if None in responses else NodeContainer(state=MISSING, built_from="")
        states[name] = next((state for state in present if state.runs), present[0] if present else missing)
    return states | prefer_operator_listener({name: state for name, state in states.items() if state})


def _on_engine(docker_host: str, names: Iterable[str]) -> dict[str, NodeContainer] | None:
    import docker  # loads slowly, and most updates restart nothing

    is_local = address_of(docker_host).startswith("unix://")
    states = {}
    try:
        with connected(docker_host) as client:
            for name in names:
                try:
                    details = client.inspect_container(name)
                except docker.errors.NotFound:
                    states[name] = NodeContainer(state=MISSING, built_from="")
                    continue
                states[name] = container(details, docker_host, is_local=is_local)
    except DockerEngineError:
        return None
    return states


def prefer_operator_listener(containers: dict[str, NodeContainer]) -> dict[str, NodeContainer]:
    """Use the operators' listener once all brokers have it: its metadata lists only those that do."""
    brokers = [container for container in containers.values() if container.advertised and container.runs]
    if not all(broker.operators for broker in brokers):
        return containers
    return {
        name: replace(container, advertised=container.operators or container.advertised)
        for name, container in containers.items()
    }


def container(details: Mapping[str, Any], docker_host: str = "", *, is_local: bool = False) -> NodeContainer:
    """A container as the Docker engine describes it; `is_local` if it runs on this machine."""
    listeners = advertised(details)
    operators = listeners.get("OPERATOR")
    if operators:
        login = Login(docker_host=docker_host, container=details["Name"].removeprefix("/"))
        operators = replace(operators, login=login)
    networks = (details.get("NetworkSettings") or {}).get("Networks") or {}
    ips = [network["IPAddress"] for network in networks.values() if network.get("IPAddress")]
    client = listeners.get("CLIENT")
    state = details["State"]
    return NodeContainer(
        state=str(state["Status"]),
        built_from=str((details["Config"].get("Labels") or {}).get(BUILT_FROM_LABEL, "")),
        cpus=details["HostConfig"].get("NanoCpus", 0) / _NANO,
        advertised=listeners.get("EXTERNAL", operators),
        operators=operators,
        settings={
            "image": details["Config"].get("Image", ""),
            "command": " ".join(details["Config"].get("Cmd") or ()),
            **_variables(details),
        },
        inside=Address(host=ips[0], port=client.port) if client and ips and is_local else None,
        is_off_network=state["Status"] == "running" and "NetworkSettings" in details and not networks,
        health=str((state.get("Health") or {}).get("Status", "")),
        exit_code=state.get("ExitCode", 0),
        missing_folder=missing_folder(state.get("Error") or ""),
        restarts=details.get("RestartCount", 0),
        exceeded_memory=details["HostConfig"].get("Memory", 0) // 2**20 if state.get("OOMKilled") else 0,
    )


def bytes_behind(addresses: Mapping[int, Address], views: Iterable[View]) -> int:
    """Bytes that replicas out of sync still have to fetch, as far as nodes answer."""
    view = next(iter(views), None)
    if view is None:
        return 0
    lagging = [(part.topic, part.number, part.leader, part.missing) for part in view.partitions]
    sizes: dict[tuple[int, str, int], int] = defaultdict(int)
    brokers = {broker for *_, leader, missing in lagging if missing for broker in (leader, *missing)}
    for broker in brokers & set(addresses):
        with suppress(NodeError):
            sizes |= {(broker, *key): size for key, size in cluster.log_sizes(addresses[broker]).items()}
    return sum(
        max(0, sizes[leader, topic, number] - sizes[broker, topic, number])
        for topic, number, leader, missing in lagging
        for broker in missing
    )
