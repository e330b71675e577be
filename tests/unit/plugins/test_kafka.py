"""The checks and diffs of the kafka plugin that need no cluster."""

from unittest.mock import Mock

import pytest
from pulumi.runtime.proto import provider_pb2

from messaging.plugins.kafka.cluster import Cluster
from messaging.plugins.kafka.package import KafkaPackage
from messaging.plugins.kafka.topic import Topic
from messaging.plugins.provider.resource import AS_OFFICIAL, ProviderError
from messaging.plugins.provider.service import Service
from messaging.plugins.provider.values import from_struct, to_struct

TOPIC = {"name": "orders", "partitions": 2, "replicationFactor": 1}


def test_a_topic_that_was_given_partitions_elsewhere_is_not_replaced(monkeypatch):
    urn = "urn:pulumi:dev::project::kafka:index/topic:Topic::orders"
    grown = TOPIC | {"partitions": 6}
    service = Service(KafkaPackage())
    monkeypatch.setattr(Topic, "read", lambda *_: grown)
    known = {"properties": to_struct(TOPIC), "inputs": to_struct(TOPIC)}
    refreshed = service.Read(provider_pb2.ReadRequest(urn=urn, id="orders", **known), Mock())

    seen = provider_pb2.DiffRequest(
        urn=urn, olds=refreshed.properties, old_inputs=refreshed.inputs, news=to_struct(TOPIC)
    )
    assert service.Diff(seen, Mock()).diffs == ["partitions"], "a refresh shows what it has found"

    def preview(partitions, before=refreshed.inputs):
        context = Mock(abort=Mock(side_effect=InterruptedError))
        news = to_struct(TOPIC | {"partitions": partitions})
        service.Check(provider_pb2.CheckRequest(urn=urn, olds=before, news=news), context)
        request = provider_pb2.DiffRequest(urn=urn, olds=refreshed.properties, old_inputs=before, news=news)
        try:
            return list(service.Diff(request, context).replaces)
        except InterruptedError:
            return context.abort.call_args.args[1]

    assert "schemas/streams.yaml to 6" in preview(2)
    assert preview(6) == preview(8) == []
    assert preview(2, to_struct(grown)) == ["partitions"], "the program's own change is judged elsewhere"


def test_like_the_official_plugin_it_replaces_a_topic_that_was_given_partitions_elsewhere(monkeypatch):
    monkeypatch.setenv(AS_OFFICIAL, "yes")
    monkeypatch.setattr(Topic, "read", lambda *_: TOPIC | {"partitions": 6})
    urn = "urn:pulumi:dev::project::kafka:index/topic:Topic::orders"
    service = Service(KafkaPackage())
    declared = to_struct(TOPIC)
    read = provider_pb2.ReadRequest(urn=urn, id="orders", properties=declared, inputs=declared)
    refreshed = service.Read(read, Mock())
    service.Check(provider_pb2.CheckRequest(urn=urn, news=declared), Mock())

    diff = provider_pb2.DiffRequest(urn=urn, olds=refreshed.properties, old_inputs=declared, news=declared)
    assert service.Diff(diff, Mock()).replaces == ["partitions"]
    assert from_struct(refreshed.inputs)["partitions"] == 6


@pytest.mark.parametrize("replicas", [1, 3])
def test_a_new_replication_factor_is_an_update_in_place_as_with_the_official_plugin(replicas):
    topic = KafkaPackage().resources["kafka:index/topic:Topic"]
    old = TOPIC | {"replicationFactor": 2}
    new = TOPIC | {"replicationFactor": replicas}

    assert topic.diff(old, new) == {"replicationFactor": False}


def test_a_cluster_that_does_not_answer_is_asked_once_for_all_topics_of_a_refresh(monkeypatch):
    attempts = []

    def connect(cluster):
        attempts.append(cluster)
        raise ProviderError("no Kafka broker answers")

    monkeypatch.setattr(Cluster, "_connect", connect)
    topic = KafkaPackage().resources["kafka:index/topic:Topic"]
    for name in ("orders", "returns"):
        with pytest.raises(ProviderError, match="no Kafka broker answers"):
            topic.read(name, TOPIC)

    assert len(attempts) == 1
