"""The command line on a cluster of Kafka 3.5, the oldest release that it works with.

Takes built images, Maven, 50 MB of downloads and three minutes.
"""

import subprocess
from typing import TYPE_CHECKING

import pytest
from confluent_kafka import Consumer

from messaging.kafka.cluster import METADATA_VERSION, features
from messaging.kafka.protocol import Address
from tests.support import foreign_cluster, harness

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

    from tests.support.foreign_cluster import ForeignCluster

pytestmark = harness.needs("mvn")

RELEASE = "3.5.2"
METADATA_LEVEL = 11
"""3.5-IV2, the highest that this release supports. Kafka does not report its release to clients."""
PROJECT = f"""
<project>
  <modelVersion>4.0.0</modelVersion>
  <groupId>tests</groupId><artifactId>earlier-kafka</artifactId><version>1</version><packaging>pom</packaging>
  <dependencies>
    <dependency>
      <groupId>org.apache.kafka</groupId><artifactId>kafka_2.13</artifactId><version>{RELEASE}</version>
    </dependency>
  </dependencies>
</project>
"""
GOAL = "org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy-dependencies"


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[ForeignCluster]:
    """A broker that runs Kafka RELEASE."""
    folder = tmp_path_factory.mktemp("release")
    (folder / "pom.xml").write_text(PROJECT)
    libraries = folder / "libraries"
    repository = harness.ROOT / ".cache" / "maven"
    options = (f"-Dmaven.repo.local={repository}", f"-DoutputDirectory={libraries}")
    subprocess.run(["mvn", "--batch-mode", "--quiet", *options, GOAL], cwd=folder, check=True)
    folder.chmod(0o755)
    with foreign_cluster.running(libraries) as running:
        supported = features(Address(host="localhost", port=running.ports["open"])).supported
        assert supported[METADATA_VERSION] == METADATA_LEVEL, f"the broker is not Kafka {RELEASE}"
        yield running


def test_the_age_limit_has_its_former_name(cluster: ForeignCluster, tmp_path: Path) -> None:
    outside = harness.Workspace(root=tmp_path, instance="", offset=0)
    topic = ("messaging", "--brokers", cluster.brokers("open"), "topic")

    outside.command(*topic, "create", "drafts", "-c", "retention.ms=1000")
    outside.command(*topic, "config", "drafts", "--set", "retention.ms=5000", "--yes")

    settings = outside.command(*topic, "config", "drafts", "-o", "json").json()
    outside.command(*topic, "delete", "drafts", "--yes")
    assert {row["setting"]: row["value"] for row in settings}["message.timestamp.difference.max.ms"] == "5000"


def test_groups_and_backups_work_while_a_consumer_reads(cluster: ForeignCluster, tmp_path: Path) -> None:
    outside = harness.Workspace(root=tmp_path, instance="", offset=0)
    brokers = ("messaging", "--brokers", cluster.brokers("open"))
    outside.command(*brokers, "topic", "create", "orders")
    outside.command(*brokers, "topic", "produce", "orders", "--raw", text="one\ntwo\n")
    settings = cluster.settings("scram") | {"group.id": "billing", "auto.offset.reset": "earliest"}
    consumer = Consumer(settings)
    consumer.subscribe(["orders"])
    harness.wait_for(lambda: consumer.poll(1).value() == b"two", "reading")
    consumer.commit(asynchronous=False)

    (group,) = outside.command(*brokers, "-o", "json", "group", "describe", "billing").json()
    assert (group["state"], group["lag"], group["members"][0]["partitions"]) == ("stable", 0, ["orders-0"])
    reset = (*brokers, "group", "reset-offsets", "billing", "--to", "start", "--execute")
    refused = outside.command(*reset, check=False)
    assert (refused.code, group["members"][0]["client"] in refused.err) == (1, True), refused.text
    consumer.close()
    outside.command(*reset)

    outside.command(*brokers, "backup", "create", "orders.backup", "--records")
    kept = outside.command(*brokers, "-o", "json", "backup", "inspect", "orders.backup").json()
    assert ([entry["topic"] for entry in kept["topics"]], kept["groups"]) == (["orders"], ["billing"])
