"""A cluster that grows and shrinks while it is used.

Takes Docker, 12 GB of memory and a quarter of an hour.
"""

import json
import re
from collections import Counter

import requests

from messaging.kafka import cluster as kafka
from messaging.kafka import configs
from tests.support import harness
from tests.support.cluster import CONTAINERS, UP_SECONDS, assert_unnoticed, broker, killed

NEW_TOPIC = """
topics:
  door-events:
    owner: facilities
    purpose: Doors that open and close.
    environments:
      dev: { partitions: 1, retention: 7d }
      prod: { partitions: 12, retention: 7d }
"""


def partitions(workspace):
    return kafka.read_view(broker(workspace, 1)).partitions


def replicas_on(workspace, number):
    """Counts a broker's replicas, without the canary's."""
    return sum(number in partition.replicas for partition in partitions(workspace) if not partition.is_canary)


def throttles(workspace):
    """Topics and brokers whose replication is throttled."""
    topics = {partition.topic for partition in partitions(workspace)}
    settings = kafka.configuration(broker(workspace, 1), configs.TOPIC, topics, dynamic=True)
    for number in (1, 2, 3):
        settings |= kafka.configuration(
            broker(workspace, number), configs.BROKER, [str(number)], dynamic=True
        )
    return [name for name, values in settings.items() if any("throttled" in key for key in values)]


def started(workspace):
    """Start times of the containers that scaling must not restart."""
    return [workspace.container(name).attrs["State"]["StartedAt"] for name in (*CONTAINERS, "prometheus")]


def scraped(workspace):
    address = f"http://localhost:{workspace.port(9090)}/api/v1/targets"
    targets = requests.get(address, timeout=10).json()["data"]["activeTargets"]
    return sum(target["labels"]["job"] == "kafka" for target in targets)


def assert_even(workspace, brokers):
    now = partitions(workspace)
    assert {len(partition.replicas) for partition in now} == {3}
    replicas = Counter(replica for partition in now for replica in partition.replicas)
    for counts in (replicas, Counter(partition.leader for partition in now)):
        print(dict(counts))  # noqa: T201 - to be reported
        share = counts.total() / brokers
        assert sorted(counts) == list(range(1, brokers + 1))
        assert all(abs(count - share) <= share / 10 for count in counts.values()), counts
    assert throttles(workspace) == []
    harness.wait_for(lambda: scraped(workspace) == brokers, "Prometheus to know the brokers", 60)


def test_new_brokers_get_their_share_although_the_run_is_killed(production, traffic):
    before = started(production)
    production.change_settings("cluster", {"brokers": 5})
    preview = production.pulumi("preview")
    assert re.search(r"moving [1-9]\d+ partitions \([1-9]", preview.text), preview.text

    with traffic.stretch() as stretch:
        run = production.start("pulumi", "up", "--yes", "--skip-preview", "--stack", "prod")
        with killed(run, lambda: replicas_on(production, 4), "a first partition on its way"):
            pass
        assert throttles(production)
        production.pulumi("cancel", "--yes")
        print(production.up("--skip-preview", timeout=UP_SECONDS).text)  # noqa: T201 - to be reported

    assert_unnoticed(stretch, nodes=0)
    assert_even(production, 5)
    assert started(production) == before


def test_removing_a_broker_with_replicas_is_refused_if_replica_moves_are_disabled(production):
    production.change_settings("cluster", {"brokers": 4, "moveReplicas": False})
    refused = production.pulumi("preview", check=False)
    production.change_settings("cluster", {"brokers": 5, "moveReplicas": True})

    assert refused.code != 0
    command = re.search(r"`(messaging rebalance [^`]*)`", refused.text)[1].replace(" --execute", "")
    planned = production.command(*command.replace(production.name(""), "").split(), "--output=json").json()
    assert planned["moves"]
    assert not any(5 in move["after"] for move in planned["moves"])


def test_leaving_brokers_are_emptied_and_get_no_new_topic(production, traffic):
    before = started(production)
    volumes = [production.name(f"kafka-{number}-data") for number in (4, 5)]
    production.change_settings("cluster", {"brokers": 3})
    with (production.root / "schemas" / "streams.yaml").open("a") as catalogue:
        catalogue.write(NEW_TOPIC)

    with traffic.stretch() as stretch:
        run = production.up(timeout=UP_SECONDS)

    print(run.text)  # noqa: T201 - to be reported
    assert re.search(r"moving [1-9]\d+ partitions \([1-9]", run.text)
    assert_unnoticed(stretch, nodes=0)
    assert traffic.gone() == 0
    assert "door-events" in {partition.topic for partition in partitions(production)}
    assert_even(production, 3)
    assert started(production) == before
    assert sorted(name for name in production.remains() if re.search("-kafka-[45]", name)) == volumes
    kept = production.command("messaging", "reclaim", "--stack", "prod", "--output=json").json()["kept"]
    assert [volume["name"] for volume in kept] == volumes
    production.pulumi("preview", "--expect-no-changes")


def test_a_broker_that_is_added_again_gets_no_replicas_until_a_manual_rebalance(production):
    production.change_settings("cluster", {"brokers": 4, "moveReplicas": False})
    production.up("--skip-preview", timeout=UP_SECONDS)
    assert replicas_on(production, 4) == 0

    production.command("messaging", "rebalance", "--stack", "prod", "--execute", timeout=UP_SECONDS)

    assert_even(production, 4)


def test_a_throttle_that_was_left_behind_is_removed(production):
    kafka.configure(
        broker(production, 2), configs.BROKER, {"2": {"leader.replication.throttled.rate": "1000"}}
    )
    harness.wait_for(lambda: throttles(production), "the throttle")

    assert production.change() == [("update", "kafka-rebalance")]
    assert throttles(production) == []


def as_an_earlier_release_left_it(deployment):
    """A state without the resources that move replicas, in which each broker's volume is protected."""
    newer = (":BrokerDrain", ":Rebalance", ":KeptVolumes", ":RetainedVolume")
    resources = deployment["deployment"]["resources"]
    dropped = {resource["urn"]: resource for resource in resources if resource["type"].endswith(newer)}
    resources[:] = [resource for resource in resources if resource["urn"] not in dropped]
    for resource in resources:
        resource["dependencies"] = [urn for urn in resource.get("dependencies", ()) if urn not in dropped]
        if holder := dropped.get(resource.get("parent")):
            resource |= {"parent": holder["parent"], "protect": True, "retainOnDelete": False, "aliases": []}
        for values in (resource.get("inputs", {}), resource.get("outputs", {})):
            values.pop("retained", None)
    return json.dumps(deployment).replace("messaging:index:RetainedVolume$", "")


def test_a_broker_of_an_earlier_release_leaves_although_its_volume_is_protected(production, tmp_path):
    state = tmp_path / "state.json"
    state.write_text(as_an_earlier_release_left_it(production.pulumi("stack", "export").json()))
    production.pulumi("stack", "import", "--file", str(state))
    production.change_settings("cluster", {"brokers": 3, "moveReplicas": True})

    production.up(timeout=UP_SECONDS)

    assert_even(production, 3)
    assert ("delete", "kafka-4-data") in production.change()
    assert production.name("kafka-4-data") in production.remains()


def test_destroy_removes_the_volumes_of_current_and_former_brokers_only_after_unprotect(production):
    before = production.remains()
    assert production.pulumi("destroy", "--yes", check=False).code != 0
    assert sorted(production.remains()) == sorted(before)

    production.pulumi("state", "unprotect", "--all", "--yes")
    production.pulumi("destroy", "--yes", "--skip-preview", timeout=UP_SECONDS)
    assert production.remains() == []
