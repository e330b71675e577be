"""What a repair does and refuses where no data is lost."""

import pytest

from messaging.errors import CommandError
from messaging.operations.repair.plan import Start
from messaging.stack import containers
from tests.fakes.docker_containers import STOPPED
from tests.fakes.pulumi_cli import CONTAINER, DYNAMIC, docker, resource, step
from tests.support.repairs import names, repair


@pytest.fixture
def host(engine, pulumi, monkeypatch):
    """Three nodes that are healthy together, and a registry; the state knows them."""
    monkeypatch.setattr(containers, "HEALTHY_SECONDS", 0.0)
    engine.lose("kafka-dev")
    engine.lose("kafka-ui-dev")
    engine.quorum = {"kafka-1", "kafka-2", "kafka-3"}
    for name in sorted(engine.quorum):
        engine.have(name, "broker")
    pulumi.knows(
        docker(CONTAINER, "schema-registry-dev", "schema-registry"),
        *(docker(CONTAINER, name, "broker") for name in sorted(engine.quorum)),
    )
    return engine


def test_repair_starts_a_stopped_container_without_pulumi(host, pulumi):
    assert repair(host) == []
    host.states["kafka-2"] = STOPPED

    assert repair(host) == [Start({"kafka-2": "exited"}, wait=True)]
    assert (host.calls, pulumi.commands) == ([("start", "kafka-2")], [])


@pytest.mark.parametrize(
    ("error", "started"),
    [
        ("", ["kafka-2"]),
        (
            "failed to mount local volume: mount /mnt/k:/v: no such file or directory",
            ["kafka-2", "node-exporter"],
        ),
    ],
)
def test_repair_restarts_the_node_exporter_only_if_a_node_has_lacked_its_disk(host, pulumi, error, started):
    inspect = host.inspect_container

    def with_disk(name):
        details = inspect(name)
        details["State"]["Error"] = error
        mount = "/disks/mnt/.messaging-monitoring" if name == "node-exporter" else "/data"
        return details | {"Mounts": [{"Destination": mount}]}

    host.inspect_container = with_disk
    host.have("node-exporter", "monitoring")
    host.have("prometheus", "monitoring")
    host.states["kafka-2"] = STOPPED
    folder = {"volume": "kafka-2-data", "path": "/mnt/k", "clusterId": "id", "image": "kafka"}
    pulumi.knows(
        docker(CONTAINER, "kafka-2", "broker"),
        resource(f"{DYNAMIC}:DataFolder", "folder") | {"inputs": folder},
    )

    repair(host)

    assert [call[1] for call in host.calls if call[0] == "start"] == started


def test_repair_refreshes_only_the_missing_container_and_recreates_it(host, pulumi):
    host.lose("schema-registry-dev")

    assert [names(step) for step in repair(host)] == [["schema-registry-dev"]]
    assert pulumi.commands == [
        "preview --json --stack dev",
        "refresh --yes --skip-preview --target urn:schema-registry-dev --stack dev",
        "up --yes --skip-preview --suppress-outputs --stack dev",
    ]


def test_a_checkout_with_changes_that_are_not_deployed_is_refused(host, pulumi):
    host.lose("kafka-3")
    host.states["kafka-2"] = STOPPED
    pulumi.will_say(
        step("same", CONTAINER, "kafka-3-container"),
        step("replace", CONTAINER, "kafka-1-container", {"image": "a"}, {"image": "b"}),
        step("update", f"{DYNAMIC}:ClusterSettings", "kafka-settings", {"settings": {"a": 1}}, {}),
    )

    with pytest.raises(CommandError) as refused:
        repair(host)

    assert "replace kafka-1-container, update kafka-settings. " in str(refused.value)
    refresh = "pulumi refresh --yes --skip-preview --target urn:kafka-3 --stack dev"
    assert f"`{refresh}`, then `pulumi up --stack dev`" in str(refused.value)
    assert (pulumi.verbs, host.calls) == (["preview"], [])


@pytest.mark.parametrize(
    "found",
    [
        step("update", f"{DYNAMIC}:BrokerGate", "kafka-3-gate", {"previous": ["a"]}, {"previous": ["b"]}),
        step("update", f"{DYNAMIC}:LoadBalancerConfig", "config", {"config": "a"}, {"config": "a"}),
        step("refresh", CONTAINER, "kafka-3-container", {"name": "kafka-3"}),
    ],
)
def test_repair_goes_ahead_if_the_preview_shows_only_drift_or_gate_updates(host, pulumi, found):
    host.lose("schema-registry-dev")
    pulumi.will_say(found)

    repair(host)

    assert pulumi.verbs == ["preview", "refresh", "up"]


@pytest.mark.parametrize("error", ["", "error: port 9092 is taken"])
def test_repair_stops_with_the_previews_error_if_the_preview_fails(host, pulumi, error):
    host.lose("kafka-3")
    events = [] if error else [{"diagnosticEvent": {"message": "port 9092 is taken", "severity": "error"}}]
    pulumi.will_say(*events, code=1, error=error)

    with pytest.raises(CommandError, match=r"`pulumi preview` ended with code 1:\n.*port 9092 is taken"):
        repair(host)

    assert pulumi.verbs == ["preview"]


def test_repair_recreates_missing_nodes_before_it_waits_for_stopped_ones(host, pulumi):
    host.states["kafka-1"] = STOPPED
    host.lose("kafka-2")

    with pytest.raises(CommandError, match="kafka-1 is unhealthy"):
        repair(host)

    assert pulumi.verbs == ["preview", "refresh", "up"], "only then is kafka-1 waited for"


def test_repair_is_refused_if_the_stack_has_no_state(host, pulumi):
    host.states["kafka-1"] = STOPPED
    (pulumi.folder / "state").unlink()

    with pytest.raises(CommandError, match=r"Pulumi knows no stack dev, so .*`messaging start --stack dev`"):
        repair(host)

    assert host.calls == []


def claims(*names):
    return resource(f"{DYNAMIC}:Preflight", "preflight", containers=names)


def test_repair_creates_a_declared_service_that_an_interrupted_repair_took_out_of_the_state(host, pulumi):
    host.lose("schema-registry-dev")
    pulumi.knows(claims("schema-registry-dev"), *(docker(CONTAINER, name, "broker") for name in host.quorum))

    assert [names(step) for step in repair(host)] == [["schema-registry-dev"]]
    assert pulumi.verbs == ["preview", "up"]


def test_repair_removes_a_declared_container_that_the_state_lacks_but_none_of_another_checkout(host, pulumi):
    pulumi.knows(claims("schema-registry-dev"), *(docker(CONTAINER, name, "broker") for name in host.quorum))
    assert [names(step) for step in repair(host, dry_run=True)] == [["schema-registry-dev"]]

    pulumi.knows(claims("schema-registry-dev"))
    with pytest.raises(CommandError, match="another checkout"):
        repair(host)


def test_repair_removes_no_node_if_the_state_is_older_than_several_of_them(host, pulumi):
    older = [docker(CONTAINER, name, "broker") | {"id": f"old-{name}"} for name in host.quorum]
    pulumi.knows(claims(*host.quorum), docker(CONTAINER, "schema-registry-dev", "schema-registry"), *older)

    assert repair(host) == []
    assert host.calls == []


def test_a_service_that_a_failed_update_never_created_keeps_no_broker_from_being_started(host, pulumi):
    pulumi.knows(claims("backup"), *(docker(CONTAINER, name, "broker") for name in host.quorum))
    pulumi.will_say(step("replace", CONTAINER, "kafka-3"))
    host.states["kafka-2"] = STOPPED

    assert repair(host) == [Start({"kafka-2": "exited"}, wait=True)]
