"""Finds a stack's Docker objects by their labels, and stops, starts and removes them in order.

Two checkouts of the project use the same labels, so containers are changed only if this state knows them.
"""

import logging
from collections import Counter
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import dataclass, replace
from time import sleep
from typing import Any

from messaging.cluster import observe
from messaging.cluster.held_nodes import held_on, waits_for_repair
from messaging.cluster.node_findings import MOUNT_ADVICE, not_started
from messaging.cluster.roll import MISSING, NodeContainer, NodeFacts
from messaging.conventions import naming
from messaging.conventions.service_table import SERVICES, Stage
from messaging.docker import data_folders
from messaging.docker.commands import health, run_in
from messaging.docker.docker_engine import DockerEngineError
from messaging.docker.node_files import NodeFiles
from messaging.errors import CommandError
from messaging.kafka.model import View
from messaging.kafka.protocol import Address, NodeError
from messaging.stack import state as states
from messaging.stack import stop_order, taken_ports
from messaging.stack.engines import DockerEngine
from messaging.stack.state import DockerObject, StackState
from messaging.waiting import until

log = logging.getLogger(__name__)

START_ORDER = (
    (naming.CONTROLLER, naming.BROKER),
    *(tuple(entry.role for entry in SERVICES if entry.stage == stage) for stage in Stage),
)
"""Groups of roles; each needs those before it. Kafka's nodes start together, to form a quorum."""
_ROLES = tuple(role for group in START_ORDER for role in group)
"""All roles in the order of starting; they stop in reverse."""
KAFKA_ROLES = (naming.BROKER, naming.CONTROLLER)
HEALTHY_SECONDS = 180.0
_RUNNING = "running"
GRACE_SECONDS = 60
"""For containers without a stop timeout."""
_HEARTBEAT = "KAFKA_BROKER_HEARTBEAT_INTERVAL_MS"
_DEFAULT_HEARTBEAT_MS = "2000"

LogLine = tuple[str, str, str]
"""Time, container and text."""


@dataclass(frozen=True, kw_only=True, slots=True)
class KafkaNodes:
    """All nodes of a stack, by the names of their containers."""

    ids: Mapping[str, int]
    containers: Mapping[str, NodeContainer]

    @property
    def addresses(self) -> dict[str, Address]:
        """The advertised address of each broker."""
        return {name: node.advertised for name, node in self.containers.items() if node.advertised}

    @property
    def brokers(self) -> dict[str, int]:
        """Ids of the brokers."""
        return {name: self.ids[name] for name in self.addresses}

    def facts(
        self, missing: Iterable[str] = (), unknown: Mapping[str, str] | None = None
    ) -> dict[str, NodeFacts]:
        """Asks the nodes for their status; `unknown` says why some of them cannot be asked."""
        gone = {name: NodeContainer(state=MISSING, built_from="") for name in missing}
        containers = {**self.containers, **gone}
        addresses = {name: (address,) for name, address in self.addresses.items()}
        facts = observe.facts(addresses, containers, containers)
        return facts | {
            name: NodeFacts(container=None, view=why, quorum=why) for name, why in (unknown or {}).items()
        }

    def anyone(self) -> Address:
        """Returns a broker that answers; raises a NodeError if there is none."""
        return self.look()[0]

    def look(self) -> tuple[Address, View]:
        """Returns a broker with the most recent view of the cluster, and that view; or raises a NodeError."""
        return observe.newest_view(self.addresses)

    def patient(self, seconds: float) -> "KafkaNodes":
        """Returns these nodes with addresses at which each answer may take so long."""
        containers = {
            name: replace(node, advertised=node.advertised and replace(node.advertised, patience=seconds))
            for name, node in self.containers.items()
        }
        return replace(self, containers=containers)

    def leads(self) -> dict[str, int]:
        """Counts the partitions that each broker leads."""
        led = Counter(partition.leader for partition in self.look()[1].partitions)
        return {name: led[broker] for name, broker in self.brokers.items()}


def unanswered(silent: Mapping[str, str]) -> list[str]:
    """Describes each host that does not answer."""
    return [f"the Docker host {host} does not answer: {why}" for host, why in silent.items()]


class StackContainers:
    """The objects of one stack on its Docker hosts."""

    def __init__(
        self,
        engines: Sequence[DockerEngine],
        owner: naming.Owner,
        silent: Mapping[str, str] | None = None,
        stack: str = "",
    ) -> None:
        self.engines = {engine.host: engine for engine in engines}
        """The engines that answer, by host."""
        self.owner = owner
        self.stack = stack or owner.stack
        """The name by which Pulumi finds the stack: it may include organization and project."""
        self.silent = silent or {}
        """Hosts whose engines do not answer, and why."""
        self._is_confirmed = False
        self._engine_of: dict[str, DockerEngine] = {}

    def items(self, host: str = "") -> list[DockerObject]:
        """Lists all objects that carry the stack's labels, on all hosts or on one."""
        items = [item for engine in self.engines.values() for item in self._items(engine)]
        return sorted(item for item in items if host in {"", item.host})

    def _items(self, engine: DockerEngine) -> Iterator[DockerObject]:
        wanted = {"label": [f"{name}={value}" for name, value in self.owner.labels().items()]}
        client = engine.client
        containers = client.containers(all=True, filters=wanted)
        objects: list[tuple[str, str, dict[str, Any]]] = [
            *(("container", container["Names"][0][1:], container) for container in containers),
            *(("network", network["Name"], network) for network in client.networks(filters=wanted)),
            *(("volume", volume["Name"], volume) for volume in client.volumes(wanted)["Volumes"] or ()),
        ]
        for kind, name, details in objects:
            if not self.owner.owns(details["Labels"]):
                continue
            role = details["Labels"].get(naming.ROLE_LABEL, "")
            yield DockerObject(kind=kind, name=name, role=role, id=details.get("Id", ""), host=engine.host)
            # A node that moves may be on two hosts: then the one that runs counts.
            if kind == "container" and (name not in self._engine_of or details.get("State") == _RUNNING):
                self._engine_of[name] = engine

    def engine(self, container: str) -> DockerEngine:
        """Returns the engine that has a container; names are unique in a stack."""
        if len(self.engines) == 1:
            return next(iter(self.engines.values()))
        if container not in self._engine_of:
            self.items()
        return self._engine_of[container]

    def run(self, container: str, command: Sequence[str], variables: Any = None) -> str:
        """Runs a command in a container, and returns its output."""
        return run_in(self.engine(container).client, container, command, environment=variables).output

    def kafka_nodes(self, host: str = "") -> list[str]:
        """Returns the names of the brokers and controllers, of all hosts or of one."""
        return _ordered(self.items(host), KAFKA_ROLES)

    def nodes(self, *, broker: bool = True) -> KafkaNodes:
        """Returns Kafka's nodes, running or not; raises an error if a `broker` is required and missing."""
        names = self.kafka_nodes()
        details = {name: self._details(name) for name in names}
        ids = {name: int(_variables(details[name])["KAFKA_NODE_ID"]) for name in names}
        containers = {
            name: observe.container(details[name], self.engine(name).address)
            for name in sorted(names, key=ids.__getitem__)
        }
        nodes = KafkaNodes(ids=ids, containers=observe.prefer_operator_listener(containers))
        if broker and not nodes.addresses:
            stack = self.stack
            raise CommandError(f"the stack {stack} has no broker here. Make it: `pulumi up --stack {stack}`")
        return nodes

    def unknown_nodes(self, state: StackState) -> dict[str, str]:
        """Returns Kafka's nodes on hosts that do not answer, each with that reason."""
        return {
            item.name: f"its Docker host {item.host} does not answer"
            for item in state.objects
            if item.kind == "container" and item.role in KAFKA_ROLES and item.host in self.silent
        }

    def confirm(self, state: states.StackState | None = None) -> None:
        """Raises an error unless this checkout's state knows the containers. Checks only once."""
        stack = self.stack
        items = [] if self._is_confirmed else self.items()
        names = [item.name for item in items if item.kind == "container"]
        if names and not (state or states.read(stack)).made({item.id for item in items if item.id}):
            raise CommandError(
                f"{', '.join(names)} are not in this checkout's state. If another checkout created "
                "them, run the command there, and choose other names here: `pulumi config set "
                f"messaging:instance NAME --stack {stack}`. If their state was lost, see "
                f"docs/runbooks/state.md#the-state-was-lost. To stop them: `docker stop {' '.join(names)}`"
            )
        self._is_confirmed = True

    def stop(self, host: str = "") -> list[str]:
        """Stops the running containers of the stack, or of one host, and returns their names."""
        self.confirm()
        return self._stop(self.items(host))

    def restart(self, names: Collection[str]) -> None:
        """Restarts containers, which clears what they hold in memory."""
        self.confirm()
        self._stop([item for item in self.items() if item.name in names])
        self.start(names)

    def states(self, host: str = "") -> dict[str, str]:
        """Returns Docker's status of each container, in the order of starting."""
        items = self.items(host)
        names = _ordered(items, (*_ROLES, *_other_roles(items)))
        return {name: str(self._details(name)["State"]["Status"]) for name in names}

    def start(self, names: Collection[str], *, wait: bool = True) -> None:
        """Starts containers that were stopped or paused, group after group; `wait` until each is healthy."""
        self.confirm()
        items = self.items()
        without_disk: list[str] = []
        for roles in (*START_ORDER, _other_roles(items)):
            group = [name for name in _ordered(items, roles) if name in names]
            without_disk += [not_started(name, folder) for name in group if (folder := self._start(name))]
            # The others start all the same, but may not get healthy without that node.
            if wait and not without_disk:
                self.wait_for(group)
        if without_disk:
            raise CommandError(f"{'; '.join(without_disk)}. {MOUNT_ADVICE}. Then run this command again")

    def _start(self, name: str) -> str:
        """Starts a container unless it runs. Returns its data folder if that is missing."""
        import docker  # loads slowly

        state = self._details(name)["State"]
        if state["Status"] == _RUNNING:
            return ""
        log.info("starting %s", name)
        client = self.engine(name).client
        if state["Paused"]:
            client.unpause(name)
        try:
            client.start(name)
        except docker.errors.APIError as error:
            if folder := data_folders.missing_folder(str(error.explanation)):
                return folder
            if problem := taken_ports.problem(client, name, str(error.explanation), self.engine(name).host):
                raise CommandError(problem) from None
            raise
        return ""

    def unhealthy(self, names: Iterable[str]) -> dict[str, str]:
        """Returns the status of those containers that are not healthy."""
        return {name: status for name in names if (status := self._health(name)) != "healthy"}

    def wait_for(self, names: Sequence[str]) -> None:
        """Waits until containers are healthy; raises an error as soon as a node waits for a repair."""

        def refuse_held(*_: object) -> None:
            states = self.states()
            nodes = self.unhealthy(node for node in self.kafka_nodes() if states[node] == _RUNNING)
            with suppress(DockerEngineError):  # it has just ended
                if held := [node for node in nodes if held_on(NodeFiles(self.engine(node).client, node))]:
                    raise CommandError(waits_for_repair(held, self.stack))

        if late := until(
            lambda: self.unhealthy(names),
            seconds=HEALTHY_SECONDS,
            done=lambda late: not late,
            progress=refuse_held,
        ):
            lines = [f"\n  {name} is {status}: docker logs {name} --tail 50" for name, status in late.items()]
            raise CommandError(f"not healthy after {HEALTHY_SECONDS:.0f} s:{''.join(lines)}")

    def logs(self, names: Sequence[str], *, since: int, follow: bool) -> dict[str, Iterator[LogLine]]:
        """Returns the log of each named container, or of all Kafka nodes."""
        roles = {item.name: item.role for item in self.items() if item.kind == "container"}
        names = [self.owner.full_name(name, roles) for name in names]
        if unknown := sorted(set(names) - roles.keys()):
            raise CommandError(f"there is no container {', '.join(unknown)}. There are: {', '.join(roles)}")
        if not (names := names or [name for name in roles if roles[name] in KAFKA_ROLES]):
            raise CommandError(f"found no Kafka node here. `messaging health --stack {self.stack}` says why")

        def lines(name: str) -> Iterator[LogLine]:
            client = self.engine(name).client
            for line in client.logs(name, stream=True, follow=follow, timestamps=True, since=since):
                time, _, text = line.decode(errors="replace").rstrip("\n").partition(" ")
                yield time, name, text

        return {name: lines(name) for name in names}

    def remove(self, items: Sequence[DockerObject]) -> None:
        """Removes objects: all containers gracefully, then what they used, volumes with their data."""
        self._stop(items)
        for item in sorted(items):
            client = self.engines[item.host].client
            if item.kind == "container":
                client.remove_container(item.name, v=True)
            elif item.kind == "network":
                client.remove_network(item.name)
            elif volume := data_folders.find_volume(client, item.name):
                data_folders.remove_volume(client, volume)

    def _stop(self, items: Sequence[DockerObject]) -> list[str]:
        """Stops the running containers among these, role by role, and returns their names."""
        stopped: list[str] = []
        for role in (*_other_roles(items), *reversed(_ROLES)):
            details = {name: self._details(name) for name in _ordered(items, [role])}
            voters = [
                name
                for name in details
                if role == naming.BROKER and "controller" in _variables(details[name])["KAFKA_PROCESS_ROLES"]
            ]
            running = [name for name in details if details[name]["State"]["Running"]]
            quorum = [name for name in running if name in voters]
            if len(quorum) > 1:
                quorum.sort(key=self._leads(quorum).__getitem__, reverse=True)
            # Brokers without a vote stop first: they need the quorum.
            others = [name for name in running if name not in voters]
            self._stop_together(others, {})
            for batch in stop_order.batches(quorum, voters=len(voters)):
                self._stop_together(batch, self._delays(batch))
            stopped += [*others, *quorum]
        return stopped

    def _leads(self, brokers: Sequence[str]) -> dict[str, int]:
        """Counts the partitions that these brokers lead; all counts are 0 if no broker answers."""
        leads: dict[str, int] = {}
        with suppress(CommandError, NodeError):
            leads = self.nodes().leads()
        return {name: leads.get(name, 0) for name in brokers}

    def _delays(self, voters: Sequence[str]) -> dict[str, float]:
        if len(voters) == 1:
            return {}
        heartbeat_ms = _variables(self._details(voters[0])).get(_HEARTBEAT, _DEFAULT_HEARTBEAT_MS)
        return stop_order.delays(self._leads(voters), heartbeat=int(heartbeat_ms) / 1000)

    def _stop_together(self, names: Sequence[str], delays: Mapping[str, float]) -> None:
        """Stops containers in parallel, some after a delay in seconds."""
        graces = {name: self._details(name)["Config"].get("StopTimeout") or GRACE_SECONDS for name in names}

        def stop(name: str) -> None:
            sleep(delays.get(name, 0))
            self.engine(name).client.stop(name, graces[name])

        for name in names:
            log.info("stopping %s", name)
        with ThreadPoolExecutor(len(names) + 1) as pool:
            list(pool.map(stop, names))

    def _details(self, name: str) -> Mapping[str, Any]:
        return dict(self.engine(name).client.inspect_container(name))

    def _health(self, name: str) -> str:
        state = self._details(name)["State"]
        if not state["Running"]:
            return f"stopped, with exit code {state['ExitCode']}"
        return health(self.engine(name).client, name) or "healthy"


def _variables(details: Mapping[str, Any]) -> dict[str, str]:
    return dict(entry.partition("=")[::2] for entry in details["Config"]["Env"] or ())


def _other_roles(items: Iterable[DockerObject]) -> list[str]:
    """Roles that another release of the platform has: they start last, and stop first."""
    return sorted({item.role for item in items} - set(_ROLES))


def _ordered(items: Sequence[DockerObject], roles: Iterable[str]) -> list[str]:
    """Names of the containers with these roles, in the roles' order."""
    return [item.name for role in roles for item in items if (item.kind, item.role) == ("container", role)]
