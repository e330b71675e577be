"""States of platforms that have lost a data volume, and a fake of their remaining Kafka cluster."""

from messaging.kafka import cluster
from messaging.kafka.model import NO_BROKER, Broker, Partition, Quorum, View
from messaging.kafka.protocol import Address, NodeError
from messaging.stack.containers import StackContainers
from tests.fakes.pulumi_cli import CONTAINER, DYNAMIC, TOPIC, VOLUME, docker, resource


def state_of(*brokers, copies, voters=3):
    """A state with one topic and one subject; it knows all nodes, their volumes and the registry."""
    numbered = dict(enumerate(brokers, 1))
    quorum = [f"{number}@{name}:9093" for number, name in numbered.items()][:voters]
    volumes = [f"{name}-data" for name in brokers]
    identity = {"brokers": {str(number): name for number, name in numbered.items()}, "voters": quorum}
    subject = {"subject": "readings-value", "registryUrl": "http://registry"}
    return [
        *(docker(CONTAINER, name, "broker") for name in brokers),
        *(docker(VOLUME, name, "data") for name in volumes),
        docker(CONTAINER, "schema-registry-dev", "schema-registry"),
        resource(f"{DYNAMIC}:ClusterIdentity", "identity", **identity, topics={"readings": {}}),
        resource(f"{DYNAMIC}:Preflight", "preflight", engine="here"),
        resource(f"{DYNAMIC}:ClusterReady", "ready"),
        resource(TOPIC, "readings", replicationFactor=copies),
        resource(f"{DYNAMIC}:Subject", "readings-value", **subject),
    ]


class Kafka:
    """A cluster of which one broker answers. It records leader elections, and each of them succeeds."""

    def __init__(self, monkeypatch, *brokers):
        self.calls = []
        self.partitions = {}
        self.brokers = brokers
        self.answers = True
        monkeypatch.setattr(StackContainers, "nodes", lambda *_, **__: self)
        monkeypatch.setattr(cluster, "elect", lambda _, partitions, unclean: self._elect(partitions))
        monkeypatch.setattr(cluster, "eligible", lambda *_: {})
        quorum = Quorum(leader_id=brokers[0], voters=dict.fromkeys(brokers, 0))
        monkeypatch.setattr(cluster, "quorum", lambda _: quorum)

    def have(self, topic, *replicas, in_sync=()):
        self.partitions[topic] = Partition(
            topic=topic,
            number=0,
            leader=in_sync[0] if in_sync else NO_BROKER,
            replicas=replicas,
            in_sync=in_sync,
            min_in_sync=1,
        )

    @property
    def is_led(self):
        return all(partition.leader != NO_BROKER for partition in self.partitions.values())

    def look(self):
        if not self.answers:
            raise NodeError("localhost:9092 does not answer")
        brokers = tuple(Broker(id=broker, rack=None) for broker in self.brokers)
        view = View(cluster_id="", brokers=brokers, partitions=tuple(self.partitions.values()))
        return Address(host="localhost", port=9092), view

    def _elect(self, partitions):
        self.calls.append(("elect", partitions))
        for topic, _ in partitions:
            self.have(topic, *self.partitions[topic].replicas, in_sync=self.brokers[:1])
