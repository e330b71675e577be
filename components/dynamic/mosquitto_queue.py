"""Lets the deployed bridge empty the queue of a stack's Mosquitto, and then stops both.

The bridge catches up while devices publish. Then Mosquitto stops, which saves its queue, and a temporary
Mosquitto gives the rest to the bridge, on a network that no device reaches. That one only reads the volume,
so a run that was killed can start again from the beginning. It may then repeat messages, but loses none.
"""

import json
import math
import time
from collections.abc import Iterator, Mapping
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from functools import partial
from typing import Any, NamedTuple, NoReturn

from docker import APIClient
from docker.errors import APIError, NotFound

from messaging.components.dynamic.advice import docker
from messaging.components.dynamic.provider import Refusal
from messaging.conventions import ports
from messaging.docker.commands import get_page, run_in
from messaging.docker.docker_engine import DockerEngineError, connected
from messaging.docker.helpers import helper_container, remove_abandoned
from messaging.waiting import until

_STALLED_SECONDS = 60
_SERVING_SECONDS = 300
"""Devices that publish faster than the bridge writes are cut off after so long."""
_CAUGHT_UP_SECONDS = 2
_ROUNDS = 5
_PAGES = "http://127.0.0.1:8080"
_DATA = "/mosquitto/data"
_CONFIG = f"""listener {ports.MQTT}
allow_anonymous true
max_queued_messages 0
persistence true
persistence_location {_DATA}/
autosave_interval 0
"""
_START = 'echo "$1" >/tmp/rest.conf && mosquitto -d -c /tmp/rest.conf'
_EMPTY, _NOT_EMPTY = "d0", "3"
# Resumes the bridge's session and pings. Mosquitto first sends all that is queued or not acknowledged, so the
# packet after CONNACK is PINGRESP only if there is none. This client acknowledges nothing.
_FIRST_PACKET = f"""
import socket, struct, sys
name = sys.argv[1].encode()
body = b"\\0\\4MQTT\\4\\0\\0\\x3c" + struct.pack("!H", len(name)) + name
size, length = len(body), b""
while size:
    size, digit = divmod(size, 128)
    length += bytes([digit | (128 if size else 0)])
with socket.create_connection(("127.0.0.1", {ports.MQTT}), 30) as broker:
    broker.sendall(b"\\x10" + length + body + b"\\xc0\\0")
    print(broker.makefile("rb").read(5)[4:].hex())
"""


@dataclass(frozen=True, kw_only=True, slots=True)
class Deployment:
    """What an earlier release has deployed, by the names in Docker."""

    engine: str
    network: str
    network_labels: Mapping[str, str]
    mosquitto: str
    volume: str
    bridge: str
    client_id: str
    python_image: str


class _BridgeStatus(NamedTuple):
    finished: float = 0
    """How many messages it has acknowledged since its start."""
    is_caught_up: bool = False
    is_held: bool = False
    problem: str = "it serves no status"


def refusal(deployment: Deployment) -> str:
    """Returns why there is nothing to empty the queue with; empty if there is, or if Docker cannot tell."""
    with suppress(DockerEngineError), connected(deployment.engine) as client:
        client.inspect_volume(deployment.volume)  # without it, there is no queue
        if gone := [name for name in (deployment.mosquitto, deployment.bridge) if not _exists(client, name)]:
            return (
                f"Docker no longer has {' and '.join(gone)}, and {deployment.volume} may hold messages that "
                "are not in Kafka. Before you upgrade, run `messaging repair` of the release that has "
                f"deployed the stack. {_to_give_up(deployment)}"
            )
    return ""


def empty(deployment: Deployment) -> None:
    """Returns when Mosquitto has stopped with an empty queue. If this raises, it serves devices again."""
    with connected(deployment.engine) as client:
        if _exists(client, deployment.mosquitto):
            _HandOver(client, deployment).run()


def _exists(client: APIClient, container: str) -> bool:
    with suppress(NotFound):
        return bool(client.inspect_container(container))
    return False


def _to_give_up(deployment: Deployment) -> str:
    command = docker(deployment.engine)
    return (
        f"To lose those messages instead: `{command} rm -f {deployment.mosquitto}; {command} volume rm "
        f"{deployment.volume}`, then `pulumi up --refresh`"
    )


class _HandOver:
    def __init__(self, client: APIClient, deployment: Deployment) -> None:
        self._client: Any = client
        self._deployment = deployment
        self._mosquitto = deployment.mosquitto
        self._bridge = deployment.bridge
        self._private = f"{deployment.mosquitto}-hand-over"

    def run(self) -> None:
        self._serve_devices()
        self._wait_for_bridge(_SERVING_SECONDS)
        try:
            self._client.stop(
                self._bridge
            )  # it acknowledges what Kafka has, so its next start repeats nothing
            labels = dict(self._deployment.network_labels)
            self._client.create_network(self._private, internal=True, labels=labels)
            self._client.connect_container_to_network(self._bridge, self._private)
            self._client.stop(self._mosquitto)
            with self._temporary_mosquitto() as temporary:
                self._empty_queue(temporary)
            self._remove_private_network()
        except BaseException:
            self._serve_devices()
            raise
        # If the update fails later and somebody starts Mosquitto, it must not take messages.
        self._client.disconnect_container_from_network(self._mosquitto, self._deployment.network)

    def _serve_devices(self) -> None:
        """Puts Mosquitto and the bridge back as they were deployed, and starts them."""
        if self._deployment.network not in self._networks(self._mosquitto):
            self._client.connect_container_to_network(self._mosquitto, self._deployment.network)
        self._start(self._mosquitto)
        if self._private in self._networks(self._bridge):
            self._client.stop(self._bridge)  # it would notice only after minutes that its connection is gone
        self._remove_private_network()
        self._start(self._bridge)

    @contextmanager
    def _temporary_mosquitto(self) -> Iterator[str]:
        client = self._client
        deployed = client.inspect_container(self._mosquitto)
        endpoint = client.create_endpoint_config(aliases=[self._mosquitto])
        with helper_container(
            client,
            deployed["Image"],
            "mosquitto",
            host={"network_mode": self._private, "binds": [f"{self._deployment.volume}:{_DATA}:ro"]},
            networking_config=client.create_networking_config({self._private: endpoint}),
            user=deployed["Config"]["User"],
        ) as helper:
            if (started := run_in(client, helper, ["sh", "-c", _START, "sh", _CONFIG])).code:
                self._refuse(f"a temporary Mosquitto does not start: {started.output.strip()}")
            yield helper

    def _empty_queue(self, temporary: str) -> None:
        for _ in range(_ROUNDS):
            if self._is_queue_empty(temporary):
                return
            self._start(self._bridge)
            self._wait_for_bridge(math.inf)
            self._client.stop(self._bridge)
        self._refuse("the bridge leaves messages in it")

    def _is_queue_empty(self, temporary: str) -> bool:
        """The bridge must be stopped, because this takes its session."""
        command = ["python3", "-c", _FIRST_PACKET, self._deployment.client_id]
        beside = {"network_mode": f"container:{temporary}"}
        with helper_container(self._client, self._deployment.python_image, "queue", host=beside) as helper:
            ask = partial(run_in, self._client, helper, command, stderr=False)
            # Mosquitto may still be loading its queue.
            packet = until(ask, done=lambda result: result.code == 0, seconds=_STALLED_SECONDS).output.strip()
        if packet != _EMPTY and not packet.startswith(_NOT_EMPTY):
            self._refuse("a temporary Mosquitto does not answer")
        return packet == _EMPTY

    def _wait_for_bridge(self, seconds: float) -> None:
        """Waits until the bridge has caught up, or for `seconds`. Refuses if it makes no progress."""
        finished, progress_at = 0.0, time.monotonic()

        def is_stalled(status: _BridgeStatus, _waited: float) -> bool:
            nonlocal finished, progress_at
            if status.finished != finished:
                finished, progress_at = status.finished, time.monotonic()
            return status.is_held or time.monotonic() - progress_at > _STALLED_SECONDS

        # Several times in a row: a bridge that has just started counts as caught up.
        status = until(
            self._status,
            done=lambda status: status.is_caught_up,
            times=7,
            seconds=seconds,
            give_up=is_stalled,
        )
        if not status.is_caught_up and is_stalled(status, 0):
            self._refuse(f"the bridge makes no progress: {status.problem}")

    def _status(self) -> _BridgeStatus:
        with suppress(APIError, ValueError):  # it restarts, or does not listen yet
            status = json.loads(get_page(self._client, self._bridge, f"{_PAGES}/status", seconds=20))
            counters = get_page(
                self._client,
                self._bridge,
                f"{_PAGES}/metrics",
                seconds=20,
                only_lines="messaging_bridge_messages_total",
            )
            held = ", ".join(status.get("held", ()))
            return _BridgeStatus(
                finished=sum(float(line.split()[-1]) for line in counters.splitlines()),
                is_caught_up=status["connected"] and status["behindSeconds"] <= _CAUGHT_UP_SECONDS,
                is_held=bool(held and status["connected"]),
                problem=f"it holds {held}, until a restore ends or you run `messaging resume`"
                if held
                else status["problem"] or "it gives no reason",
            )
        return _BridgeStatus()

    def _refuse(self, reason: str) -> NoReturn:
        raise Refusal(
            f"{self._mosquitto} was not replaced by RabbitMQ, because its queue cannot be emptied: {reason}. "
            "Mosquitto keeps its messages, and serves devices. Run `pulumi up` again when `messaging health` "
            f"finds no fault of Kafka or the bridge. {_to_give_up(self._deployment)}"
        )

    def _remove_private_network(self) -> None:
        if self._private in self._networks(self._bridge):
            self._client.disconnect_container_from_network(self._bridge, self._private)
        remove_abandoned(self._client, volume=self._deployment.volume)
        with suppress(NotFound):
            self._client.remove_network(self._private)

    def _start(self, name: str) -> None:
        is_paused = self._client.inspect_container(name)["State"]["Paused"]
        (self._client.unpause if is_paused else self._client.start)(name)

    def _networks(self, name: str) -> set[str]:
        return set(self._client.inspect_container(name)["NetworkSettings"]["Networks"] or ())
