"""Topics without schemas and dead letters in the catalogue, and streams with fewer queues."""

from typing import TYPE_CHECKING, Any

import pytest
import yaml

from messaging.errors import MessagingError
from messaging.streams import model
from messaging.streams.catalogue import loading
from messaging.streams.topics import TopicConstraints, plan
from tests.unit.streams.catalogues import ENTRY, changed, refusal

if TYPE_CHECKING:
    from pathlib import Path

PLAIN = {key: ENTRY[key] for key in ("owner", "purpose", "environments")}
BARE = {"dev": {"partitions": 1}, "prod": {"partitions": 1}}
THREE_BROKERS = TopicConstraints(brokers=3, replication_factor=3, min_insync_replicas=2, is_durable=True)


def load(folder: Path, **content: Any) -> model.Catalogue:
    (folder / loading.FILE).write_text(yaml.safe_dump(content))
    if "streams" not in content:
        (folder / "readings.avsc").unlink()
    return loading.load(folder)


def size(**values: Any) -> dict[str, Any]:
    """A plain topic with another size in production."""
    sizes = PLAIN["environments"]
    return PLAIN | {"environments": sizes | {"prod": sizes["prod"] | values}}


@pytest.mark.parametrize("name", ["Team_1_Legacy1", "orders", "a.B-c_9", "_internal"])
def test_plain_topic_becomes_one_topic_with_the_platforms_settings(folder: Path, name: str) -> None:
    loaded = load(folder, topics={name: PLAIN})

    assert loaded.subjects == ()
    ((topic,),) = plan(loaded.entries, "prod", THREE_BROKERS).values()
    assert (topic.name, topic.partitions, topic.replication_factor) == (name, 6, 3)
    assert topic.config == {
        "cleanup.policy": "delete",
        "compression.type": "snappy",
        "message.timestamp.before.max.ms": str(30 * 24 * 3_600_000),
        "min.insync.replicas": "2",
        "retention.ms": str(30 * 24 * 3_600_000),
    }


def test_inherited_settings_are_left_out_of_the_topic(folder: Path) -> None:
    inherited = ["cleanup.policy", "compression.type", "min.insync.replicas", "retention.ms"]
    entry = PLAIN | {"inherit": inherited, "settings": {"preallocate": True, "segment.ms": 60_000}}

    loaded = load(folder, topics={"orders": entry})

    ((topic,),) = plan(loaded.entries, "prod", THREE_BROKERS).values()
    assert topic.config == {"preallocate": "true", "segment.ms": "60000"}


def test_retention_forever_becomes_minus_one(folder: Path) -> None:
    loaded = load(folder, topics={"orders": size(retention="forever")})

    ((topic,),) = plan(loaded.entries, "prod", THREE_BROKERS).values()
    assert topic.config["retention.ms"] == "-1"


@pytest.mark.parametrize("name", ["..", "a b", "a/b", "ä", "x" * 250])
def test_a_name_that_kafka_refuses_is_refused(folder: Path, name: str) -> None:
    with pytest.raises(loading.CatalogueError, match="name for a topic"):
        load(folder, topics={name: PLAIN})


@pytest.mark.parametrize(
    ("content", "words"),
    [
        ({"streams": {"orders": ENTRY}, "topics": {"orders": PLAIN}}, "topics.orders has the topic orders"),
        ({"streams": {"orders": ENTRY}, "topics": {"orders.dlq": PLAIN}}, "and so has orders"),
        ({"topics": {"Orders": PLAIN}, "deleted": ["Orders"]}, "still among the topics"),
        ({"streams": {"orders": ENTRY}, "deleted": ["orders.dlq.poison"]}, "still among the streams"),
        ({"topics": {"orders": size(replicas=2, minInsyncReplicas=3)}}, "minInsyncReplicas is 3"),
        ({"streams": {"x" * 229: ENTRY}}, "has 250 characters"),
        ({"streams": {"Orders": ENTRY, "orders": ENTRY}}, "only in case"),
        ({"streams": {"orders": ENTRY | {"value": "order.xsd"}}}, "under `topics`"),
        (
            {"topics": {"orders": PLAIN | {"settings": {"retention.ms": 0}}}},
            "overruled by settings.retention.ms",
        ),
        ({"topics": {"orders": PLAIN | {"environments": BARE}}}, "dev.retention is missing"),
        ({"topics": {"orders": PLAIN | {"value": "orders.avsc"}}}, "topics.orders.value is not known"),
        (
            {"streams": {"orders": changed("environments", "prod", "retention", value="forever")}},
            "prod is shorter",
        ),
    ],
)
def test_conflicting_or_incomplete_entries_are_refused(
    folder: Path, content: dict[str, Any], words: str
) -> None:
    (folder / loading.FILE).write_text(yaml.safe_dump(content))

    assert words in refusal(folder)


def test_too_many_replicas_or_no_spare_replica_is_refused_in_production(folder: Path) -> None:
    loaded = load(folder, topics={"Orders": size(minInsyncReplicas=3), "bills": size(replicas=4)})

    with pytest.raises(MessagingError, match=r"bills \(4\)"):
        plan(loaded.entries, "prod", THREE_BROKERS)
    with pytest.raises(MessagingError, match=r"Orders \(3"):
        plan([entry for entry in loaded.entries if entry.name == "Orders"], "prod", THREE_BROKERS)


@pytest.mark.parametrize(
    ("letters", "queues"),
    [
        ({"partitions": 1}, [".dlq", ".dlq.validation_error", ".dlq.processing_error", ".dlq.poison"]),
        ({"queues": "general", "partitions": 2}, [".dlq"]),
        ({"queues": "none"}, []),
    ],
)
def test_a_stream_has_the_queues_that_it_asks_for(
    folder: Path, letters: dict[str, Any], queues: list[str]
) -> None:
    loaded = load(folder, streams={"readings": ENTRY | {"deadLetters": letters}})

    ((own, *dead),) = plan(loaded.entries, "prod", THREE_BROKERS).values()
    assert own.partitions == 6
    assert [topic.name for topic in dead] == [f"readings{queue}" for queue in queues]
    assert {topic.partitions for topic in dead} <= {letters.get("partitions")}
    assert {topic.config["retention.ms"] for topic in dead} <= {own.config["retention.ms"]}


@pytest.mark.parametrize("name", ["db.shop.order_items", "PAGEVIEWS", "007", "on", "-x", "x" * 228])
def test_a_stream_has_any_name_that_kafka_allows(folder: Path, name: str) -> None:
    (stream,) = load(folder, streams={name: ENTRY}).streams

    assert (stream.name, stream.subjects[0].name) == (name, f"{name}-value")


@pytest.mark.parametrize("name", ["0x1F", "on", "null", "1_000", "1.10"])
def test_a_name_that_yaml_would_change_needs_quotes(folder: Path, name: str) -> None:
    text = yaml.safe_dump({"streams": {"NAME": ENTRY}})
    (folder / loading.FILE).write_text(text.replace("NAME", name))

    assert f"streams.{name} is read by YAML as" in refusal(folder)


def test_names_that_collide_in_kafka_are_refused_before_any_is_created(folder: Path) -> None:
    loaded = load(folder, streams={"a.b": ENTRY}, topics={"a_b_dlq": PLAIN})

    with pytest.raises(MessagingError, match=r"a\.b\.dlq and a_b_dlq"):
        plan(loaded.entries, "prod", THREE_BROKERS)


@pytest.mark.parametrize(
    ("more", "own", "queue"),
    [
        ({"inherit": ["retention.ms"]}, None, None),
        ({"settings": {"retention.ms": 86_700_500}}, "86700500", "86700500"),
        ({"settings": {"retention.ms": 0}, "cleanup": "compact"}, "0", None),
    ],
)
def test_queue_retention_follows_the_stream_if_the_key_retention_is_omitted(
    folder: Path, more: dict[str, Any], own: str | None, queue: str | None
) -> None:
    entry = ENTRY | {"environments": BARE, "deadLetters": {"queues": "general"}} | more

    (topics,) = plan(load(folder, streams={"readings": entry}).entries, "prod", THREE_BROKERS).values()

    assert [topic.config.get("retention.ms") for topic in topics] == [own, queue]


def test_a_stated_number_of_in_sync_replicas_wins_over_inherit(folder: Path) -> None:
    loaded = load(folder, topics={"orders": size(minInsyncReplicas=1) | {"inherit": ["min.insync.replicas"]}})

    assert plan(loaded.entries, "prod", THREE_BROKERS)["orders"][0].config["min.insync.replicas"] == "1"
