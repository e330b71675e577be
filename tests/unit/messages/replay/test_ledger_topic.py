"""The topic of ledgers is created on services that lack or refuse settings."""

from concurrent.futures import Future
from types import SimpleNamespace

import pytest
from confluent_kafka import KafkaError, KafkaException

from messaging.admin.alter import ledger_topic
from messaging.admin.ledger import ReplayError
from messaging.admin.model import ConfigEntry
from messaging.conventions.naming import REPLAYS_TOPIC

IN_SYNC = "min.insync.replicas"
LIMIT = "max.message.bytes"
CLEANUP = "cleanup.policy"
OWN = "dynamic topic config"
DEFAULT = "default config"


def created(monkeypatch, sources, refused=()):
    """The settings of the topic, for a queue whose settings have these sources."""
    topics = []

    def create_topics(new, **_):
        answer = Future()
        if new[0].config.keys() & set(refused):
            answer.set_exception(KafkaException(KafkaError(KafkaError.POLICY_VIOLATION, "not here")))
        else:
            answer.set_result(topics.extend(new))
        return {REPLAYS_TOPIC: answer}

    entries = [
        ConfigEntry(name=name, value="2", source=source, default=source != OWN, read_only=False)
        for name, source in sources.items()
    ]
    cluster = SimpleNamespace(
        metadata=lambda *_, **__: SimpleNamespace(topics={}), topic_config=lambda *_: entries, client={}
    )
    monkeypatch.setattr(ledger_topic, "AdminClient", lambda _: SimpleNamespace(create_topics=create_topics))
    ledger_topic.create(cluster, SimpleNamespace(name="orders.dlq", replication=3))
    (topic,) = topics
    return topic.config


@pytest.mark.parametrize(
    ("sources", "refused", "names"),
    [
        ({IN_SYNC: OWN, LIMIT: OWN}, (), {IN_SYNC, LIMIT}),
        ({LIMIT: OWN}, (), {LIMIT}),
        ({IN_SYNC: DEFAULT, LIMIT: DEFAULT}, (), set()),
        ({IN_SYNC: OWN, LIMIT: OWN}, [IN_SYNC], {LIMIT}),
        ({IN_SYNC: OWN, LIMIT: OWN}, [LIMIT], {IN_SYNC}),
    ],
    ids=["Kafka", "Redpanda", "kafka.without", "in-sync replicas refused", "size refused"],
)
def test_ledger_topic_gets_only_the_settings_that_the_cluster_accepts(monkeypatch, sources, refused, names):
    config = created(monkeypatch, sources, refused)

    assert config.keys() == {CLEANUP, *names}
    assert config.get(IN_SYNC, "2") == "2"
    assert int(config.get(LIMIT, 0)) <= 8 * 1024 * 1024, "the limit of MSK Serverless"


def test_creating_the_ledger_topic_fails_if_compaction_is_refused(monkeypatch):
    with pytest.raises(ReplayError, match="not here"):
        created(monkeypatch, {IN_SYNC: OWN}, [CLEANUP])
