"""``messaging health``: what Kafka's nodes, the Schema Registry, the disk and the load balancer say."""

import csv
import io
import re
from collections.abc import Iterator, Mapping
from contextlib import closing, suppress
from dataclasses import replace
from typing import Any

import requests
import typer

from messaging.admin import formats, groups
from messaging.admin.prometheus import Prometheus
from messaging.admin.timed_reads import Deadline, ReadError
from messaging.cli import output
from messaging.cli.output import Watch, note, options
from messaging.errors import CommandError, MessagingError
from messaging.kafka import cluster, observe
from messaging.kafka.cluster import METADATA_VERSION
from messaging.kafka.protocol import Address, NodeError
from messaging.kafka.release import unfinished
from messaging.naming import BROKER, CONTROLLER, SCHEMA_REGISTRY
from messaging.operations.health.cluster import Problem, Report, Schemas, Status, judge
from messaging.registry.client import RegistryClient, RegistryError
from messaging.security.credentials import Login
from messaging.security.http import session
from messaging.stack import connection, project
from messaging.stack import state as states
from messaging.stack.containers import KafkaNodes, StackOnHost, on_host, unanswered
from messaging.stack.project import Platform
from messaging.stack.state import State

EXIT_CODES = {Status.HEALTHY: 0, Status.DEGRADED: 3, Status.CRITICAL: 4}
"""What ``messaging health`` ends with."""
DATA_FOLDER = "/var/lib/kafka/data"
LEAST_FREE = 0.1
"""Of a disk; a broker that finds no room stops."""
_SOON_DAYS = 14
_ANSWER_SECONDS = 5
_SHOWN = 5
_NOTES = ("messaging-replay.", "messaging-restore", "messaging-setting.")
"""Groups in which replays and restores note how far they are: nobody reads with them."""
_UNSEEN = "max_over_time(up[2m]) == 0 and count_over_time(up[2m]) > 6"

app = typer.Typer(add_completion=False)

_ASK = ["kafka-features", "--bootstrap-server", "localhost:29092", "version-mapping"]
_TOOL_JVM = {
    "KAFKA_HEAP_OPTS": "-Xmx64m",
    "KAFKA_JVM_PERFORMANCE_OPTS": "-XX:+UseSerialGC -XX:TieredStopAtLevel=1",
}
"""The tool runs beside a broker. Public images add a collector of their own unless the second one is set."""
_KEPT = "kraft.version"
"""Stays as a new cluster has it: with 1, a controller that lost its volume would come back without a vote."""


@app.command()
def health(watch: Watch = None) -> None:
    """Show how the platform is. Exit code 0: healthy, 3: less in reserve, 4: something is not served."""
    code = 0

    def look() -> None:
        nonlocal code
        if project.runs_elsewhere(options.stack):
            found = report_elsewhere(options.stack)
        else:
            with on_host(partly=True) as host:
                found = report(host)
        code = EXIT_CODES[found.status]
        output.show_result("\n".join(lines(found)), stack=options.stack, **found.plain())

    output.repeat(look, watch)
    raise typer.Exit(code)


def report(host: StackOnHost) -> Report:
    """How a stack is; a line is told where what is gone would not be missed, for nobody knows of it."""
    stack = host.stack
    # While a run is under way this is what was last written: enough to notice that a node is missing.
    try:
        state, why = states.read(stack), f"Pulumi knows no stack {stack}"
    except CommandError as error:
        state, why = states.State(), str(error)
    if not state.there:
        note(f"missing nodes, topics and subjects cannot be detected: {why}")
    known = state.names("container", BROKER, CONTROLLER)
    nodes = host.nodes(broker=not known)
    unknown = host.unknown_nodes(state)
    missing = set(known) - nodes.ids.keys() - unknown.keys()
    if not missing and not host.silent and host.is_stopped():
        text = f"the platform is stopped. Start it: `messaging start --stack {stack}`"
        silent = judge(nodes.facts(), nodes.brokers, stack=stack)
        return replace(silent, problems=(Problem(status=Status.CRITICAL, text=text),))
    features: dict[str, cluster.Features] = {}
    moving: dict[tuple[str, int], tuple[int, ...]] = {}
    for name, address in nodes.addresses.items():
        with suppress(NodeError):
            features[name] = cluster.features(address)
            moving = cluster.moving(address)
    released: dict[str, int] = {}
    try:
        released = released_levels(host, features)
    except CommandError as error:
        note(f"an unfinished upgrade may go unnoticed: {error}")
    brokers = {name: number for number, name in state.declared.brokers.items() if name in unknown}
    found = judge(
        nodes.facts(missing, unknown),
        {**nodes.brokers, **brokers},
        stack=stack,
        features=[*features.values()],
        released=released,
        moving=[f"{topic}-{number}" for topic, number in sorted(moving)],
        declared=state.declared,
        schemas=_schemas(state),
    )
    beside = [*_beside(host, nodes, state)]
    texts = [*unanswered(host.silent), *(text for _, _, text in beside if text)]
    problems = [Problem(status=Status.DEGRADED, text=text) for text in texts]
    facts = {about: known for about, known, _ in beside}
    if len(host.engines) + len(host.silent) > 1:
        facts["hosts"] = [{"name": name, "answers": name in host.engines} for name in sorted(state.hosts)]
        facts["nodes"] = [
            node | ({"container": "unknown"} if node["name"] in unknown else {})
            for node in found.facts["nodes"]
        ]
    return replace(found, problems=(*found.problems, *problems), facts={**found.facts, **facts})


def report_elsewhere(stack: str) -> Report:
    """How a cluster is that somebody else runs: what its clients notice, and what the stack has there."""
    platform, reader = connection.connect()
    state = states.read(stack)
    known = {
        f"{broker.host}:{broker.port}": broker for broker in reader.metadata(connection.deadline()).brokers
    }
    places = {
        name: (Address(host=one.host, port=one.port, login=reader.login),) for name, one in known.items()
    }
    found = judge(
        observe.facts(places, None, places, cluster_id=platform.cluster_id),
        {name: one.id for name, one in known.items()},
        stack=stack,
        declared=state.declared,
        schemas=_schemas_elsewhere(platform),
        is_own=False,
    )
    facts, problems = {**found.facts, "lag": _lag()}, [*found.problems]
    for about, known, text in _watched(state, None, "`docker ps --all` shows whether its container runs"):
        facts[about] = known
        problems += [Problem(status=Status.DEGRADED, text=text)] if text else []
    return replace(found, facts=facts, problems=tuple(problems))


def _schemas_elsewhere(platform: Platform) -> Schemas | None:
    try:
        with project.registry_of(platform) as registry:
            return Schemas(subjects=registry.subjects()) if registry else None
    except RegistryError as error:
        return Schemas(silence=str(error))


def _lag() -> dict[str, int]:
    """The consumer groups with the most lag."""
    _, reader = connection.connect()
    found = groups.list_groups(reader, connection.deadline(), most=10_000).rows
    behind = {
        one.group.id: one.lag
        for one in found
        if one.lag and not one.internal and not one.group.id.startswith(_NOTES)
    }
    return dict(sorted(behind.items(), key=lambda one: -one[1])[:_SHOWN])


def _schemas(state: State) -> Schemas | None:
    """What the Schema Registry says; None if the stack registers nothing, or nobody here can ask."""
    declared, address = state.declared, state.declared.registry
    if not address:
        return None
    if declared.registry_user:
        note(f"missing subjects cannot be detected: {address} asks for a password")
        return None
    keepers = tuple(state.names("container", SCHEMA_REGISTRY))
    try:
        with closing(RegistryClient(address, login=declared.registry_login)) as registry:
            return Schemas(subjects=registry.subjects(), keepers=keepers)
    except RegistryError as error:
        return Schemas(silence=str(error), keepers=keepers)


def _beside(host: StackOnHost, nodes: KafkaNodes, state: State) -> Iterator[tuple[str, Any, str]]:
    """What something is called, its facts, and what is wrong with it. What cannot be asked is left out."""
    if disk := _disk(host, nodes):
        free, size, place = disk
        where = f" on host {place}" if place else ""
        problem = f"the brokers' disk{where} has {formats.size(free)} of {formats.size(size)} left"
        facts = {"freeBytes": free, "bytes": size} | ({"host": place} if place else {})
        yield "disk", facts, problem if free < LEAST_FREE * size else ""
    with suppress(MessagingError):
        yield "lag", _lag(), ""
    login = Login.of(state.outputs.get("operators"))
    if address := project.page("loadBalancerUrl", state.outputs):
        down = _down(address, login)
        problem = f"the load balancer has marked {', '.join(down)} as down" if down else ""
        silence = "" if down is not None else f"the load balancer does not answer at {address}"
        yield "loadBalancer", {"down": down or [], "answers": not silence}, silence or problem
    if state.there and (left := _days_left(host.stack)):
        days, holder = left
        problem = f"the certificate of {holder} expires in {days} days: `pulumi up` renews it"
        yield "certificates", {"holder": holder, "days": days}, problem if days <= _SOON_DAYS else ""
    yield from _watched(state, login, "`messaging repair` brings it back")


def _watched(state: State, login: Login | None, way_out: str) -> Iterator[tuple[str, Any, str]]:
    """The same for Prometheus and what it cannot scrape."""
    if address := project.page("prometheusUrl", state.outputs):
        blind = _monitoring(address, login, way_out)
        yield "monitoring", {"blind": blind}, f"monitoring is blind: {blind}" if blind else ""


def _days_left(stack: str) -> tuple[int, str] | None:
    """The certificate that ends first: in how many days, and whose it is. None for an open platform."""
    from messaging.security import certificates  # who has none does not wait for it to load

    found = [
        (certificates.days_left(one["outputs"]["certificate"]), str(one["id"]))
        for one in project.resources_of(stack)
        if one["type"].endswith("/messaging:Certificate")
    ]
    return min(found, default=None)


def _disk(host: StackOnHost, nodes: KafkaNodes) -> tuple[int, int, str] | None:
    """Bytes that are free where brokers keep their data, all, and the host: of several, the fullest."""
    running = [name for name, container in nodes.containers.items() if container.state == "running"]
    disks = {}
    for name in running:
        place = host.engine(name).host
        if place not in disks and (
            found := re.search(r"(\d+) +\d+ +(\d+) +\d+%", host.run(name, ["df", "-Pk", DATA_FOLDER]))
        ):
            disks[place] = int(found[2]) * 1024, int(found[1]) * 1024, place
    return min(disks.values(), key=lambda disk: disk[0] / disk[1], default=None)


def _down(address: str, login: Login | None) -> list[str] | None:
    """The servers that a load balancer sends nobody to; None if it does not answer."""
    try:
        answer = session(login).get(f"{address};csv", timeout=_ANSWER_SECONDS)
        answer.raise_for_status()
    except requests.RequestException:
        return None
    rows = csv.DictReader(io.StringIO(answer.text.removeprefix("# ")))
    return sorted({row["svname"] for row in rows if row["status"].startswith("DOWN")} - {"BACKEND"})


def _monitoring(address: str, login: Login | None, way_out: str) -> str:
    """What it does not see; empty if it sees all. What it missed for a moment does not count."""
    try:
        unseen = Prometheus(address, login).now(_UNSEEN, Deadline(_ANSWER_SECONDS))
    except ReadError as error:
        return f"{error}. {way_out}"
    names = sorted({one["metric"]["instance"] for one in unseen})
    return f"Prometheus got no metrics from {', '.join(names)} for 2 minutes" if names else ""


def lines(found: Report) -> Iterator[str]:
    """The report for people."""
    facts = found.facts
    if first := facts.get("certificates"):
        yield f"certificates: the next to expire is that of {first['holder']}, in {first['days']} days"
    if disk := facts.get("disk"):
        yield f"disk: {formats.size(disk['freeBytes'])} of {formats.size(disk['bytes'])} free"
    if behind := facts.get("lag"):
        yield f"consumer lag: {', '.join(f'{name} {lag:,}' for name, lag in behind.items())}"
    for node in facts["nodes"]:
        role = "" if node["broker"] is None else f", broker {node['broker']}"
        leads = facts["quorumLeader"] is not None and node["broker"] == facts["quorumLeader"]
        leader = ", active controller" if leads else ""
        state = node["container"] or ("answers" if node["answers"] else "does not answer")
        yield f"{node['name']}: {state}{role}{leader}"
    if any(node["answers"] for node in facts["nodes"]):
        partitions = facts["partitions"]
        yield f"{partitions['total']} partitions, {len(partitions['underReplicated'])} under-replicated"
    yield from (f"{problem.status.name.lower()}: {problem.text}" for problem in found.problems)
    if not found.problems:
        yield "healthy"


@app.command(name="upgrade-metadata")
def upgrade_metadata(dry_run: output.DryRun = False) -> None:
    """Finish an upgrade: let the cluster use what its version of Kafka can do. Do not count on a way back."""
    with on_host() as host:
        if not dry_run:
            host.confirm()
        done = finish(host, host.nodes(), dry_run=dry_run)
    word = "would go" if dry_run else "went"
    told = [f"{name} {word} from {one['before']} to {one['after']}" for name, one in done["features"].items()]
    output.show_result(
        "\n".join(told) or "nothing to finish: the cluster uses all that its release brings", **done
    )


def finish(host: StackOnHost, nodes: KafkaNodes, *, dry_run: bool) -> dict[str, Any]:
    """Raises all features to the levels of the release that every broker runs; what was and would be."""
    # Every broker must answer, so that nothing is agreed which one of them does not know.
    known = {name: cluster.features(address) for name, address in nodes.addresses.items()}
    levels = unfinished([*known.values()], released_levels(host, known))
    if levels:
        wanted = {name: then for name, (_, then) in levels.items()}
        cluster.finalize(nodes.anyone(), wanted, dry_run=dry_run)
    before = max(one.finalized[METADATA_VERSION] for one in known.values())
    features = {name: {"before": now, "after": then} for name, (now, then) in levels.items()}
    after = levels.get(METADATA_VERSION, (before, before))[1]
    return {"before": before, "after": after, "dryRun": dry_run, "features": features}


def released_levels(host: StackOnHost, known: Mapping[str, cluster.Features]) -> dict[str, int]:
    """The level of each feature in the oldest release that a broker runs: a new cluster has them.

    Kafka's own tool is asked for it in that broker's container, and only where a broker could do more than is
    agreed. It is a CommandError if the tool does not say it.
    """
    if not any(
        one.finalized.get(name, 0) < level
        for one in known.values()
        for name, level in one.supported.items()
        if name != _KEPT
    ):
        return {}
    oldest = min(known, key=lambda name: known[name].supported[METADATA_VERSION])
    said = host.run(oldest, _ASK, _TOOL_JVM)
    brought = dict(re.findall(r"^([a-z.]+)=(\d+)", said, re.MULTILINE))
    if not brought:
        raise CommandError(f"{oldest} does not say what its release of Kafka brings: {said.strip()}")
    return {name: int(level) for name, level in brought.items() if name != _KEPT}
