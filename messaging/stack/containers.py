"""What a stack has on its Docker hosts, found by its labels: all is stopped, started and removed in order.

Two checkouts of the project give the same labels. Nothing is stopped or started that this one's state does
not know.
"""

import logging
import time
from collections import Counter
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from typing import Any

from messaging import naming
from messaging.cli.output import options
from messaging.docker_engine import health
from messaging.errors import CommandError
from messaging.kafka import cluster, observe
from messaging.kafka.cluster import View
from messaging.kafka.protocol import Address, NodeError, first
from messaging.kafka.roll import MISSING, Container, Fact
from messaging.stack import state as states
from messaging.stack.engines import Engine, connected_to, engines_of
from messaging.stack.project import owner_of, runs_elsewhere
from messaging.stack.state import Item, State

log = logging.getLogger(__name__)

START_ORDER = (
    (naming.CONTROLLER, naming.BROKER),
    (naming.SCHEMA_REGISTRY,),
    (naming.LOAD_BALANCER,),
    (naming.UI, naming.MONITORING),
)
"""Groups of roles; each needs those before it. Kafka's nodes are one: a quorum forms only together. The load
balancer looks for all of its servers' names before it starts, which takes long for one that nobody knows yet.
"""
_ROLES = tuple(role for group in START_ORDER for role in group)
"""The order within groups, too; stopping goes the other way round."""
HEALTHY_SECONDS = 180.0
PAUSE_SECONDS = 0.5
_RUNNING = "running"
GRACE_SECONDS = 60
"""For a container that does not say itself how long it may take to stop."""


@dataclass(frozen=True, kw_only=True, slots=True)
class KafkaNodes:
    """All nodes of a stack, by the names of their containers."""

    ids: Mapping[str, int]
    containers: Mapping[str, Container]

    @property
    def addresses(self) -> dict[str, Address]:
        """Where clients on the host find the brokers."""
        return {name: one.advertised for name, one in self.containers.items() if one.advertised}

    @property
    def brokers(self) -> dict[str, int]:
        """Ids of the brokers."""
        return {name: self.ids[name] for name in self.addresses}

    def facts(self, missing: Iterable[str] = (), unknown: Mapping[str, str] | None = None) -> dict[str, Fact]:
        """What the nodes say now; those that are missing have no container.

        Of nodes that are ``unknown``, nobody can say more than why they are.
        """
        gone = {name: Container(state=MISSING, built_from="") for name in missing}
        containers = {**self.containers, **gone}
        addresses = {name: (address,) for name, address in self.addresses.items()}
        facts = observe.facts(addresses, containers, containers)
        return facts | {
            name: Fact(container=None, view=why, quorum=why) for name, why in (unknown or {}).items()
        }

    def anyone(self) -> Address:
        """A broker that answers; an error if there is none."""
        return self.look()[0]

    def look(self) -> tuple[Address, View]:
        """A broker that answers, and how it sees the cluster; a NodeError if there is none."""
        return first(self.addresses.values(), lambda address: (address, cluster.look(address)))

    def leads(self) -> dict[str, int]:
        """How many partitions each broker leads."""
        led = Counter(partition.leader for partition in self.look()[1].partitions)
        return {name: led[broker] for name, broker in self.brokers.items()}


@contextmanager
def on_host(*, partly: bool = False) -> Iterator["StackOnHost"]:
    """The stack that the command is about, on its Docker hosts; an error if its brokers run elsewhere.

    It is an error, too, if a host does not answer, unless the command can do its work ``partly``.
    """
    owner = owner_of(options.stack)
    if runs_elsewhere(options.stack):
        raise CommandError(
            f"the brokers of the stack {options.stack} are run by somebody else (messaging:kafka.brokers). "
            "Who runs them does this; here, `messaging health` shows how they are"
        )
    with connected_to(engines_of(options.stack)) as (engines, silent):
        if silent and not partly:
            raise CommandError("; ".join(unanswered(silent)))
        yield StackOnHost(engines, owner, silent, options.stack)


def unanswered(silent: Mapping[str, str]) -> list[str]:
    """Which hosts do not answer, and why, as sentences without a full stop."""
    return [f"the Docker host {host} does not answer: {why}" for host, why in silent.items()]


class StackOnHost:
    """The objects of one stack on its Docker hosts."""

    def __init__(
        self,
        engines: Sequence[Engine],
        owner: naming.Owner,
        silent: Mapping[str, str] | None = None,
        stack: str = "",
    ) -> None:
        self.engines = {engine.host: engine for engine in engines}
        """Those that answer, by host."""
        self.owner = owner
        self.stack = stack or owner.stack
        """The name by which Pulumi finds the stack: it may include organization and project."""
        self.silent = silent or {}
        """Hosts whose engines do not answer, and why. What is there is unknown."""
        self._is_known = False
        self._places: dict[str, Engine] = {}

    def items(self) -> list[Item]:
        """Everything that carries the stack's labels."""
        return sorted(item for engine in self.engines.values() for item in self._items(engine))

    def _items(self, engine: Engine) -> Iterator[Item]:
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
            yield Item(kind=kind, name=name, role=role, id=details.get("Id", ""), host=engine.host)
            # A node that moves may be on two hosts: then the one that runs counts.
            if kind == "container" and (name not in self._places or details.get("State") == _RUNNING):
                self._places[name] = engine

    def engine(self, container: str) -> Engine:
        """The engine that has a container: no two of a stack have the same name."""
        if len(self.engines) == 1:
            return next(iter(self.engines.values()))
        if container not in self._places:
            self.items()
        return self._places[container]

    def run(self, container: str, command: Sequence[str], variables: Any = None) -> str:
        """What a command prints that runs in a container."""
        client = self.engine(container).client
        started = client.exec_create(container, command, environment=variables)
        return str(client.exec_start(started["Id"]).decode(errors="replace"))

    def nodes(self, *, broker: bool = True) -> KafkaNodes:
        """Kafka's nodes, running or not; an error if there is no broker and must be."""
        names = _ordered(self.items(), (naming.BROKER, naming.CONTROLLER))
        details = {name: self._details(name) for name in names}
        ids = {name: int(_variables(found)["KAFKA_NODE_ID"]) for name, found in details.items()}
        containers = {
            name: observe.container(details[name], self.engine(name).address)
            for name in sorted(names, key=ids.__getitem__)
        }
        nodes = KafkaNodes(ids=ids, containers=observe.prefer_operator_listener(containers))
        if broker and not nodes.addresses:
            stack = self.stack
            raise CommandError(f"the stack {stack} has no broker here. Make it: `pulumi up --stack {stack}`")
        return nodes

    def unknown_nodes(self, state: State) -> dict[str, str]:
        """Kafka's nodes on hosts that do not answer, and why nobody knows how they are."""
        return {
            item.name: f"its Docker host {item.host} does not answer"
            for item in state.objects
            if item.kind == "container"
            and item.role in {naming.BROKER, naming.CONTROLLER}
            and item.host in self.silent
        }

    def confirm(self, state: states.State | None = None) -> None:
        """Makes sure, once, that this checkout made what is there: its state must know of it."""
        stack = self.stack
        items = [] if self._is_known else self.items()
        names = [item.name for item in items if item.kind == "container"]
        if names and not (state or states.read(stack)).made({item.id for item in items if item.id}):
            raise CommandError(
                f"{', '.join(names)} are not in this checkout's state. If another checkout created "
                "them, run the command there, and choose other names here: `pulumi config set "
                f"messaging:instance NAME --stack {stack}`. If their state was lost, restore it, or "
                f"stop them: `docker stop {' '.join(names)}`"
            )
        self._is_known = True

    def stop(self, host: str = "") -> list[str]:
        """Stops the running containers, those that others need last; their names. Of one host, if named."""
        self.confirm()
        return self._stop([item for item in self.items() if host in {"", item.host}])

    def start(self, host: str = "") -> list[str]:
        """Starts the containers, each group when the one before is healthy; those that did not run."""
        before = self.states(host)
        self.wake(before)
        return [name for name, status in before.items() if status != _RUNNING]

    def restart(self, names: Collection[str]) -> None:
        """Stops containers and starts them again, so that they forget what they only remember."""
        self.confirm()
        self._stop([item for item in self.items() if item.name in names])
        self.wake(names)

    def states(self, host: str = "") -> dict[str, str]:
        """What each of the stack's containers is, in Docker's words, by name, in the order of starting."""
        items = [item for item in self.items() if host in {"", item.host}]
        names = _ordered(items, (*_ROLES, *_unknown(items)))
        return {name: str(self._state(name)["Status"]) for name in names}

    def is_stopped(self) -> bool:
        """Whether all of the stack's containers have ended, as `messaging stop` leaves them."""
        return {*self.states().values()} == {"exited"}

    def wake(self, names: Collection[str], *, wait: bool = True) -> None:
        """Starts containers that were stopped or paused, group after group; `wait` until each is healthy."""
        self.confirm()
        items = self.items()
        for roles in (*START_ORDER, _unknown(items)):
            group = [name for name in _ordered(items, roles) if name in names]
            for name in group:
                state = self._state(name)
                if state["Status"] == _RUNNING:
                    continue
                log.info("starting %s", name)
                client = self.engine(name).client
                if state["Paused"]:
                    client.unpause(name)
                client.start(name)
            if wait:
                self.wait_for(group)

    def wait_for(self, names: Sequence[str]) -> None:
        """Waits until containers are healthy."""
        end = time.monotonic() + HEALTHY_SECONDS
        while others := {name: how for name in names if (how := self._health(name)) != "healthy"}:
            if time.monotonic() > end:
                listed = [f"\n  {one} is {how}: docker logs {one} --tail 50" for one, how in others.items()]
                raise CommandError(f"not healthy after {HEALTHY_SECONDS:.0f} s:{''.join(listed)}")
            time.sleep(PAUSE_SECONDS)

    def remove(self, items: Sequence[Item]) -> None:
        """Removes objects: all containers gracefully, then what they used, volumes with their data."""
        self._stop(items)
        for item in sorted(items):
            client = self.engines[item.host].client
            if item.kind == "container":
                client.remove_container(item.name, v=True)
            elif item.kind == "network":
                client.remove_network(item.name)
            else:
                client.remove_volume(item.name)

    def _stop(self, items: Sequence[Item]) -> list[str]:
        """Stops what runs of these, one role after another, each with its own grace; their names."""
        stopped: list[str] = []
        for role in (*_unknown(items), *reversed(_ROLES)):
            details = {name: self._details(name) for name in _ordered(items, [role])}
            voters = [
                name
                for name, found in details.items()
                if role == naming.BROKER and "controller" in _variables(found)["KAFKA_PROCESS_ROLES"]
            ]
            running = [name for name, found in details.items() if found["State"]["Running"]]
            quorum = [name for name in running if name in voters]
            if len(quorum) > 1:
                with suppress(CommandError, NodeError):  # then nobody says who leads
                    leads = self.nodes().leads()
                    quorum.sort(key=lambda name: -leads.get(name, 0))
            # What is no voter needs the quorum, and the quorum does not need it.
            others = [name for name in running if name not in voters]
            for batch in (others, *batches(quorum, voters=len(voters))):
                for name in batch:
                    log.info("stopping %s", name)
                graces = [details[name]["Config"].get("StopTimeout") or GRACE_SECONDS for name in batch]
                clients = [self.engine(name).client for name in batch]
                with ThreadPoolExecutor(len(batch) + 1) as pool:
                    list(pool.map(lambda client, *how: client.stop(*how), clients, batch, graces))
                stopped += batch
        return stopped

    def _details(self, name: str) -> Mapping[str, Any]:
        found: Mapping[str, Any] = self.engine(name).client.inspect_container(name)
        return found

    def _state(self, name: str) -> Mapping[str, Any]:
        found: Mapping[str, Any] = self._details(name)["State"]
        return found

    def _health(self, name: str) -> str:
        state = self._state(name)
        if not state["Running"]:
            return f"ended with exit code {state['ExitCode']}"
        return health(self.engine(name).client, name) or "healthy"


def batches(running: Sequence[str], *, voters: int) -> list[Sequence[str]]:
    """Which members of a quorum are stopped together: one by one while the others are one, then the rest.

    A broker that is left without a quorum waits in vain to be let go, is killed when its grace is over, and
    must read its logs again at the next start. Therefore the last ones go at once. That does not do for all:
    of three, those that lead nothing are gone a second later, and the one that leads most partitions may need
    longer to hand them over. Stopped first, it leaves something to lead to each of the others, which then
    need about the same time: two or three of their heartbeats, while a broker that was let go needs about a
    second to end.
    """
    spare = max(len(running) - (voters // 2 + 1), 0)
    return [*([name] for name in running[:spare]), *([running[spare:]] if running else [])]


def _variables(details: Mapping[str, Any]) -> dict[str, str]:
    return dict(entry.partition("=")[::2] for entry in details["Config"]["Env"] or ())


def _unknown(items: Iterable[Item]) -> list[str]:
    """Roles that another release of the platform has: they start last, and stop first."""
    return sorted({item.role for item in items} - set(_ROLES))


def _ordered(items: Sequence[Item], roles: Iterable[str]) -> list[str]:
    """Names of the containers with these roles, in the roles' order."""
    return [item.name for role in roles for item in items if (item.kind, item.role) == ("container", role)]
