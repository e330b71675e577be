"""Tests that a topic stays the same resource when its entry becomes a stream."""

from dataclasses import replace

import pulumi_kafka as kafka

from messaging.components import judges
from messaging.components.event_stream import StreamCatalogue, StreamTarget, make_streams
from messaging.config.settings import RegistryAccess
from messaging.conventions import tokens
from messaging.streams.catalogue import loading
from messaging.streams.model import Catalogue
from messaging.streams.topics import TopicConstraints, plan
from tests.support.harness import ROOT

STREAM = loading.load(ROOT / "schemas").streams[0]
PLAIN = replace(STREAM, subjects=(), queues=())
REGISTRY = RegistryAccess(url="http://registry:8081")


def declare(engine, wanted):
    """Declares a catalogue's streams, and returns the engine that has recorded them."""

    def program():
        judges.current().moves.add_platform(
            "", "", tokens.KAFKA_CLUSTER, cluster_id="", streams=lambda: wanted.entries, deleted=()
        )
        StreamCatalogue("streams", wanted, REGISTRY)
        provider = kafka.Provider("kafka", bootstrap_servers=["localhost:9092"])
        target = StreamTarget(
            provider=provider, registry=REGISTRY, identity=None, depends_on=[], protect_data=True
        )
        promises = TopicConstraints(brokers=1, replication_factor=1, min_insync_replicas=1)
        make_streams(wanted, plan(wanted.entries, "dev", promises), target)

    engine.run(program)
    return engine


def topic_of(engine):
    """Returns the topic's inputs, and the type, name and parent that identify it in a state."""
    topic = engine.named(f"{STREAM.name}-topic")
    return topic.type, topic.name, topic.parent, topic.parent_type, topic.inputs


def test_a_plain_topic_is_protected_like_a_stream(engine):
    declare(engine, Catalogue(streams=(), topics=(PLAIN,)))

    (topic,) = engine.of_type("topic:Topic")
    assert topic.options["protect"] is True
    assert engine.named("streams-check").inputs["streams"] == [PLAIN.name]
    assert not engine.of_type("messaging:Subject")


def test_a_topic_that_becomes_a_stream_is_the_same_resource(recording_engine):
    before = topic_of(declare(recording_engine("dev"), Catalogue(streams=(), topics=(PLAIN,))))
    after = topic_of(declare(recording_engine("dev"), Catalogue(streams=(STREAM,))))

    assert before == after, "another one would be made, and this one deleted with its messages"
