"""A full disk is found at any moment of a node's crash loop."""

from contextlib import nullcontext

import docker
import pytest

from messaging.cluster.node_findings import judge_container, not_ready
from messaging.cluster.roll import NodeContainer
from messaging.conventions.naming import BROKER
from messaging.operations.health import hosts
from messaging.stack import engines

ENDED_AT = 1_800_000_000
ENDS = None
"""In place of the free KiB: the node ends before it can be asked."""


class Engine:
    """A Docker engine with one node that does not listen, and logged a full disk before its last exit."""

    def __init__(self, free):
        self._free = free

    def exec_create(self, *_, **__):
        if self._free is ENDS:
            raise docker.errors.APIError("the container is restarting")
        return {"Id": "1"}

    def exec_start(self, _):
        return f"disk 9000000 1 {self._free} 1% /data".encode()

    def exec_inspect(self, _):
        return {"ExitCode": 1}

    def logs(self, _, since):
        return b"java.io.IOException: No space left on device" if since < ENDED_AT else b""


@pytest.mark.parametrize(
    ("state", "restarts", "free", "is_full"),
    [
        ("running", 0, 0, True),
        ("restarting", 3, ENDS, True),
        ("exited", 0, ENDS, True),
        pytest.param("running", 3, ENDS, True, id="it crashes again just now"),
        pytest.param("running", 3, 20_000, True, id="it has deleted some files"),
        pytest.param("running", 3, 400_000, False, id="somebody has made room"),
        pytest.param("running", 0, 20_000, False, id="somebody has started it"),
    ],
)
def test_a_node_is_out_of_disk_until_it_has_room(monkeypatch, state, restarts, free, is_full):
    monkeypatch.setattr(engines, "client_of", lambda _: nullcontext(Engine(free)))
    container = NodeContainer(state=state, built_from="", restarts=restarts)
    inspected = hosts.InspectedContainer(
        name="k", role=BROKER, host="", container=container, check=["check"], ended_at=ENDED_AT
    )

    assert hosts.examine(inspected, "", timeout=8).container.is_out_of_disk == is_full


def test_node_that_waits_for_room_is_out_of_disk_and_says_what_it_lacks(monkeypatch):
    engine = Engine(400_000)
    engine.exec_start = lambda _: b"disk 9000000 1 400000 1% /data\nwaits 3 inodes are free\n"
    monkeypatch.setattr(engines, "client_of", lambda _: nullcontext(engine))
    container = NodeContainer(state="running", built_from="", restarts=1)
    inspected = hosts.InspectedContainer(name="k", role=BROKER, host="", container=container, check=["check"])

    finding = judge_container("k", hosts.examine(inspected, "", timeout=8).container, "repair")

    assert (finding.kind, finding.cause) == ("out-of-disk", "k is out of disk space: 3 inodes are free")


def test_node_that_starts_after_it_has_waited_for_room_has_not_crashed(monkeypatch):
    engine = Engine(400_000)
    engine.exec_start = lambda _: b"disk 9000000 1 400000 1% /data\nwaits \n"
    monkeypatch.setattr(engines, "client_of", lambda _: nullcontext(engine))
    container = NodeContainer(state="running", built_from="", restarts=1)
    inspected = hosts.InspectedContainer(name="k", role=BROKER, host="", container=container, check=["check"])

    examined = hosts.examine(inspected, "", timeout=8).container

    assert (judge_container("k", examined, "repair"), not_ready("k", examined).kind) == (None, "starting")
