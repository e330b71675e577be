"""An update stops at Docker objects that were removed or renamed by hand, or that the state lacks."""

import pytest

from messaging.components.dynamic import docker_drift
from messaging.components.plan.host_requirements import HostFacts
from messaging.conventions.naming import BUILT_FROM_LABEL, REPAIRING
from messaging.errors import CommandError
from messaging.stack import state
from messaging.stack.state import DockerObject, StackState
from tests.fakes.docker_containers import OWNER

BROKER = "container", "kafka-1"
VOLUME = "volume", "kafka-1-data"


@pytest.fixture
def refusals(monkeypatch):
    """Returns the refusals for a state with one broker, and a host with these objects and ids."""

    def refusals(present, *, refreshed=False, stays=True, is_being_replaced=False, built_from="old"):
        broker = {"name": "kafka-1", "role": "broker", "builtFrom": "old", "stays": stays}
        objects = [broker | {"kind": "container"}, {"kind": "volume", "name": "kafka-1-data", "role": ""}]
        recorded = [
            DockerObject(
                kind=kind,
                name=name,
                role="",
                id=name,
                urn=f"urn:pulumi:dev::shop::any:index:Type::{name}",
                is_being_replaced=flag,
            )
            for (kind, name), flag in ((BROKER, is_being_replaced), (VOLUME, False))
        ]
        monkeypatch.setattr(state, "read", lambda _: refusals.export(recorded))
        monkeypatch.setattr(docker_drift, "has_refreshed", lambda: refreshed)
        labels = {
            key: OWNER.labels() | ({BUILT_FROM_LABEL: built_from} if key[0] == "container" else {})
            for key in present
        }
        declared = {"stack": "dev", "objects": [item | {"isRecorded": True} for item in objects]}
        return docker_drift.refusals(declared, OWNER, [HostFacts(labels=labels, ids=present)])

    refusals.export = lambda objects: StackState(objects=objects)
    return refusals


def test_a_host_that_matches_the_state_passes_without_an_export(refusals):
    refusals.export = pytest.fail

    assert refusals({BROKER: "kafka-1", VOLUME: ""}) == []


def test_a_removed_container_is_refused_with_the_refresh_that_forgets_it(refusals):
    (reason,) = refusals({VOLUME: ""})

    assert "`messaging repair`" in reason
    assert "--target '**::kafka-1'" in reason


@pytest.mark.parametrize("run", [{"refreshed": True}, {"stays": False}, {"is_being_replaced": True}])
def test_a_removed_container_passes_if_the_update_creates_it(refusals, run):
    assert refusals({VOLUME: ""}, **run) == []


@pytest.mark.parametrize("run", [{}, {"refreshed": True}, {"stays": False}])
def test_a_nodes_lost_volume_stops_every_update_but_that_of_a_repair(refusals, monkeypatch, run):
    (reason,) = refusals({}, **run)
    monkeypatch.setenv(REPAIRING, "yes")

    assert "kafka-1-data" in reason
    assert "pulumi refresh" not in reason
    assert refusals({}, **run) == []


def test_a_renamed_node_stops_even_an_update_that_would_replace_it(refusals):
    (reason,) = refusals({("container", "old"): "kafka-1", VOLUME: ""}, stays=False, refreshed=True)

    assert "`docker rename old kafka-1`" in reason


def test_a_container_that_a_killed_run_has_created_is_refused(refusals):
    (reason,) = refusals({BROKER: "another id", VOLUME: ""}, built_from="new", is_being_replaced=True)

    assert "killed run" in reason


def test_a_suspicion_is_a_warning_if_the_state_cannot_be_exported(refusals, capsys):
    def refuse(_objects):
        raise CommandError("no passphrase")

    refusals.export = refuse

    assert refusals({VOLUME: ""}) == []
    assert "kafka-1" in "".join(capsys.readouterr())
