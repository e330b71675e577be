"""A cluster that grows, shrinks and is upgraded while it is used.

Takes Docker, 12 GB of memory and a quarter of an hour.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from confluent_kafka.admin import AdminClient, NewTopic

from messaging.kafka import cluster as kafka
from tests.support import harness
from tests.support.cluster import (
    INSIDE,
    UP_SECONDS,
    assert_unnoticed,
    bootstrap,
    broker,
    change,
    ids,
    is_healthy,
    killed,
)
from tests.support.traffic import QUIET

if TYPE_CHECKING:
    from tests.support.harness import Workspace
    from tests.support.traffic import Traffic


def replicas_on(workspace: Workspace, number: int) -> int:
    return sum(number in one.replicas for one in kafka.look(broker(workspace, 1)).partitions)


def braked(workspace: Workspace) -> list[str]:
    """Topics whose replication is still slowed down."""
    topics = {one.topic for one in kafka.look(broker(workspace, 1)).partitions}
    found = kafka.configuration(broker(workspace, 1), kafka.TOPIC, topics, dynamic=True)
    return [name for name, values in found.items() if any("throttled" in key for key in values)]


def test_a_new_broker_gets_its_share_also_if_that_is_interrupted(
    production: Workspace, traffic: Traffic
) -> None:
    before = ids(production)
    rebalance = ("messaging", "rebalance", "--stack", "prod")
    change(production, "cluster", {"brokers": 4})

    with traffic.stretch() as stretch:
        production.up(timeout=UP_SECONDS)
        production.command(*rebalance)
        assert replicas_on(production, 4) == 0, "a plan moves nothing"
        run = production.start(*rebalance, "--execute")
        with killed(run, lambda: replicas_on(production, 4), "a first partition on its way"):
            production.command(*rebalance, "--execute", timeout=UP_SECONDS)

    assert_unnoticed(stretch, nodes=0)
    assert ids(production) == before, "quorum and old brokers were not touched"
    assert replicas_on(production, 4) > 20
    assert {len(one.replicas) for one in kafka.look(broker(production, 1)).partitions} == {3}
    assert braked(production) == []


def test_a_broker_goes_once_it_holds_nothing(production: Workspace, traffic: Traffic) -> None:
    before, fourth = ids(production), production.name("kafka-4")
    change(production, "cluster", {"brokers": 3})
    refused = production.pulumi("preview", check=False)

    with traffic.stretch() as stretch:
        production.command(
            "messaging", "rebalance", "--stack", "prod", "--without", fourth, "--execute", timeout=UP_SECONDS
        )
        resources = production.pulumi("stack", "export").json()["deployment"]["resources"]
        volume = next(one["urn"] for one in resources if one["urn"].endswith("::kafka-4-data"))
        production.pulumi("state", "unprotect", volume, "--yes")
        production.up(timeout=UP_SECONDS)

    assert refused.code != 0
    assert fourth in refused.text
    assert_unnoticed(stretch, nodes=0)
    assert [name for name in production.remains() if name.startswith(fourth)] == []
    assert ids(production) == before
    admin = AdminClient({"bootstrap.servers": bootstrap(production)} | QUIET)
    admin.create_topics([NewTopic("afterwards", 12, 3)])["afterwards"].result(30)
    assert replicas_on(production, 4) == 0, "Kafka has forgotten it: nothing new is placed on it"


def test_an_upgrade_is_finished_by_one_command(production: Workspace) -> None:
    """The image has one version of Kafka, so the cluster is first taken back to an older metadata version."""

    def level() -> int:
        return int(kafka.features(broker(production, 1)).finalized[kafka.METADATA_VERSION])

    newest = level()
    older = ("downgrade", "--feature", f"metadata.version={newest - 1}")
    production.execute("kafka-1", "kafka-features", *INSIDE, *older)
    sick = production.command("messaging", "health", "--stack", "prod", check=False)
    production.command("messaging", "upgrade-metadata", "--stack", "prod", "--dry-run")
    tried = level()
    production.command("messaging", "upgrade-metadata", "--stack", "prod")

    assert (sick.code, tried, level()) == (3, newest - 1, newest)
    harness.wait_for(lambda: is_healthy(production), "a healthy cluster", 30)
