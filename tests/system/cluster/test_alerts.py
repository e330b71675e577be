"""Each alert is caused on a real cluster, and is either delivered or inhibited by the alert for its cause.

Takes half an hour, mostly because a condition must last for minutes before its alert fires.
"""

import json
import threading

import pytest
import requests
from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

from tests.support import cluster, harness, site_images

LISTENER = """
import http.server, sys
class Told(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        told = self.rfile.read(int(self.headers["Content-Length"])).decode().strip() + "\\n"
        print(told, end="", flush=True)  # in one piece: several are told at once
        self.send_response(200); self.end_headers()
    def log_message(self, *_): pass
http.server.ThreadingHTTPServer(("", 8000), Told).serve_forever()
"""
pytestmark = pytest.mark.timeout(2400)


@pytest.fixture(scope="module")
def production(tmp_path_factory):
    with cluster.make(tmp_path_factory.mktemp("alerts")) as workspace:
        workspace.change_settings(
            "monitoring",
            {
                "lag": "1m",
                "freeDisk": 90,
                "receivers": {
                    "team": {"kind": "webhook"},
                    "heartbeat": {"kind": "webhook", "alerts": "watchdog"},
                },
            },
        )
        workspace.change_settings("ui", {"product": "console"})  # it measures lag, and a test stops it
        for name in ("team", "heartbeat"):
            address = f"http://{workspace.name('listener')}:8000/"
            workspace.pulumi(
                "config", "set", "--secret", "--path", f"messaging:receiverSecrets.{name}", address
            )
        workspace.up(timeout=cluster.UP_SECONDS)
        harness.client().containers.run(
            site_images.python_image(),
            ["-c", LISTENER],
            entrypoint=["python3"],
            name=workspace.name("listener"),
            network=workspace.name("iot-platform-prod"),
            detach=True,
        )
        yield workspace


def messages(production):
    """The notifications that the webhook has received."""
    return [json.loads(line) for line in production.container("listener").logs().decode().splitlines()]


def delivered(production):
    """The names of all alerts that the webhook has received."""
    return {alert["labels"]["alertname"] for message in messages(production) for alert in message["alerts"]}


def firing(production):
    """The names of the firing alerts, including the inhibited ones."""
    address = f"http://localhost:{production.port(9090)}/api/v1/alerts"
    alerts = requests.get(address, timeout=10).json()["data"]["alerts"]
    return {alert["labels"]["alertname"] for alert in alerts if alert["state"] == "firing"}


def wait_for(production, *names, minutes, held_back=False):
    """Waits until all these alerts are delivered or, with `held_back`, until they fire."""
    known = firing if held_back else delivered
    missing = set(names)

    def all_there():
        missing.difference_update(known(production))
        return not missing

    try:
        harness.wait_for(all_there, "alerts", minutes * 60, pause=5)
    except AssertionError:
        raise AssertionError(f"{missing} did not come; there were {known(production)}") from None


def wait_for_pages(production, *texts):
    """Waits until the console's first page and its overview both have these texts."""

    def have_them():
        for path in ("/", f"/clusters/{production.name('iot-platform-prod')}"):
            page = requests.get(f"http://localhost:{production.port(8080)}{path}", timeout=30).text
            assert [text for text in texts if text not in page] == [], path
        return True

    harness.wait_for(have_them, "the console's verdict", 90, pause=2)


@pytest.fixture
def consumers(production):
    """A stalled consumer group, a slow one, and a producer for their topics."""
    kafka = {"bootstrap.servers": cluster.bootstrap(production), "log_level": 0}
    stop = threading.Event()
    producer = Producer(kafka)

    def write():
        while not stop.wait(0.05):
            producer.produce("metrics", b"1", partition=0)
            producer.produce("user-activity", b"1", partition=0)
            producer.poll(0)

    def read():
        slow = Consumer(kafka | {"group.id": "slow", "enable.auto.commit": False})
        still = Consumer(kafka | {"group.id": "still", "enable.auto.commit": False})
        still.commit(offsets=[TopicPartition("metrics", 0, 1)], asynchronous=False)
        offset = 0
        while not stop.wait(5):
            offset += 1
            slow.commit(offsets=[TopicPartition("user-activity", 0, offset)], asynchronous=False)
        slow.close()
        still.close()

    threads = [threading.Thread(target=work, daemon=True) for work in (write, read)]
    for thread in threads:
        thread.start()
    yield
    stop.set()
    for thread in threads:
        thread.join(30)


@pytest.mark.usefixtures("consumers")
def test_alerts_for_watchdog_dead_letters_disk_and_lag_are_delivered_with_working_links(production):
    producer = Producer({"bootstrap.servers": cluster.entry(production)})
    producer.produce("sensor-data.dlq.poison", b"no Avro")
    assert producer.flush(30) == 0

    wait_for(production, "Watchdog", "DeadLetters", "DiskNearlyFull", minutes=8)
    first = messages(production)[0]
    for link in (first["externalURL"], first["alerts"][0]["generatorURL"]):
        assert requests.get(link, timeout=10).ok, link
    for alert in (alert for message in messages(production) for alert in message["alerts"]):
        runbook = requests.get(alert["annotations"]["runbook_url"], timeout=10)
        assert f"<code>{alert['labels']['alertname']}</code>" in runbook.text
    wait_for(production, "ConsumerStalled", "ConsumerBehind", minutes=15)


def test_a_hanging_broker_raises_its_alerts_and_inhibits_those_for_its_consequences(production):
    admin = AdminClient({"bootstrap.servers": cluster.bootstrap(production)})
    strict = {"min.insync.replicas": "3"}
    wanted = [NewTopic("alone", 3, 1), NewTopic("strict", 1, 3, config=strict)]
    for future in admin.create_topics(wanted).values():
        future.result(30)
    production.container("kafka-3").pause()
    try:
        wait_for(production, "KafkaBrokerDown", "KafkaOfflinePartitions", "KafkaUnderMinIsr", minutes=6)
        follows = {"KafkaUnderReplicated", "KafkaFencedBroker", "LoadBalancerServerDown"}
        wait_for(production, *follows, minutes=12, held_back=True)
        assert not follows & delivered(production), "what follows from it is no news"
        wait_for_pages(production, "Broker 3 is down", "partitions offline", "alerts firing")
    finally:
        production.container("kafka-3").unpause()
    harness.wait_for(lambda: "KafkaBrokerDown" not in firing(production), "the end of it", 300, pause=5)


def test_a_lost_quorum_and_an_unclean_election_raise_their_alerts(production):
    admin = AdminClient({"bootstrap.servers": cluster.bootstrap(production)})
    careless = {"unclean.leader.election.enable": "true", "min.insync.replicas": "1"}
    topic = NewTopic("careless", replica_assignment=[[1, 2]], config=careless, num_partitions=1)
    admin.create_topics([topic])["careless"].result(30)
    production.container("kafka-2").kill()
    producer = Producer({"bootstrap.servers": cluster.bootstrap(production), "log_level": 0})

    def write():
        producer.produce("careless", b"only on the first")
        return producer.flush(10) == 0

    def in_sync():
        return admin.list_topics("careless", timeout=10).topics["careless"].partitions[0].isrs

    harness.wait_for(lambda: in_sync() == [1], "the second copy out of sync", 60)
    assert write(), "a record on one broker alone"
    production.container("kafka-1").kill()
    wait_for(production, "KafkaNoActiveController", minutes=5)

    production.container("kafka-2").start()
    wait_for(production, "KafkaUncleanElection", minutes=5)
    production.container("kafka-1").start()


def test_stopping_the_registries_and_the_console_raises_their_alerts(production):
    for name in ("schema-registry-1", "schema-registry-2"):
        production.container(name).stop()
    wait_for_pages(production, "The Schema Registry is down")
    production.container("kafka-ui").stop()
    wait_for(production, "SchemaRegistryDown", minutes=5)
    health = production.command("messaging", "health", "--stack", "prod", check=False)
    assert "monitoring is blind" in health.text
    wait_for(production, "MonitoringBlind", minutes=8)
