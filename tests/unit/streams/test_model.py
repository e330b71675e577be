"""The stream catalogue: what its entries become."""

import json
from pathlib import Path
from typing import TYPE_CHECKING

import pytest

from messaging.streams import model
from messaging.streams.catalogue import loading
from tests.unit.streams.catalogues import ENTRY, changed, write

if TYPE_CHECKING:
    from messaging.streams.model import StreamEntry, TopicSpec

SCHEMAS = Path(__file__).resolve().parents[3] / "schemas"
DAY_MS = 24 * 3_600_000


def topics(stream: StreamEntry, environment: str = "prod", *, minimum: int = 2) -> tuple[TopicSpec, ...]:
    return model.topics(stream, environment, min_insync_replicas=minimum, replication_factor=3)


def test_the_projects_own_catalogue_has_seven_streams_and_35_topics() -> None:
    ours = loading.load(SCHEMAS).streams

    names = [topic.name for stream in ours for topic in topics(stream, "dev")]
    assert [stream.name for stream in ours] == [
        "sensor-data",
        "device-events",
        "system-logs",
        "user-activity",
        "notifications",
        "metrics",
        "audit-logs",
    ]
    assert len(set(names)) == 35


@pytest.mark.parametrize(("environment", "partitions", "days"), [("dev", 1, 7), ("prod", 6, 30)])
def test_the_projects_own_streams_have_the_size_of_their_environment(
    environment: str, partitions: int, days: int
) -> None:
    for stream in loading.load(SCHEMAS).streams:
        own, *dlq = topics(stream, environment)

        assert own.config["retention.ms"] == str(days * DAY_MS)
        assert own.config["compression.type"] == "snappy"
        assert {topic.partitions for topic in (own, *dlq)} == {partitions}
        assert all(int(topic.config["retention.ms"]) > days * DAY_MS for topic in dlq)


def test_sensor_data_schema_keeps_its_released_name_and_fields() -> None:
    sensor_data = loading.load(SCHEMAS).streams[0]

    _, subject = sensor_data.subjects
    schema = json.loads(subject.schema.text)
    assert subject.name == "sensor-data-value"
    assert subject.schema.name == "com.iotplatform.messaging.SensorData"
    assert {field["name"]: field["type"] for field in schema["fields"]} == {
        "sensor_id": "string",
        "timestamp": "long",
        "value": "double",
        "unit": "string",
        "location": ["null", "string"],
        "metadata": ["null", {"type": "map", "values": "string"}],
    }
    assert [field["default"] for field in schema["fields"] if "default" in field] == [None, None]


def test_a_stream_becomes_its_topic_and_four_dead_letter_queues(folder: Path) -> None:
    write(folder, {"readings": ENTRY})

    (stream,) = loading.load(folder).streams

    assert [topic.name for topic in topics(stream)] == [
        "readings",
        "readings.dlq",
        "readings.dlq.validation_error",
        "readings.dlq.processing_error",
        "readings.dlq.poison",
    ]


def test_topic_and_dead_letter_queue_get_explicit_settings(folder: Path) -> None:
    write(folder, {"readings": ENTRY})
    (stream,) = loading.load(folder).streams

    own, dlq, *_ = topics(stream)

    assert own.config == {
        "cleanup.policy": "delete",
        "compression.type": "snappy",
        "message.timestamp.before.max.ms": str(30 * DAY_MS),
        "min.insync.replicas": "2",
        "retention.ms": str(30 * DAY_MS),
        "segment.ms": str(DAY_MS),
    }
    shared = {name: value for name, value in own.config.items() if name != "message.timestamp.before.max.ms"}
    assert dlq.config == shared | {
        "max.message.bytes": str(model.LARGEST_BYTES + model.HEADERS_BYTES),
        "message.timestamp.type": "LogAppendTime",
        "retention.ms": str(60 * DAY_MS),
    }


def test_high_volume_stream_sets_segment_ms_only_on_its_queues(folder: Path) -> None:
    write(folder, {"readings": changed("volume", value="high")})
    (stream,) = loading.load(folder).streams

    own, dlq, *_ = topics(stream, "dev", minimum=1)

    assert "segment.ms" not in own.config
    assert "segment.ms" in dlq.config


def test_a_key_with_a_schema_has_a_subject_too(folder: Path) -> None:
    write(folder, {"readings": changed("key", value="readings.avsc")})

    (stream,) = loading.load(folder).streams

    assert [subject.name for subject in stream.subjects] == ["readings-key", "readings-value"]


def test_every_type_and_field_of_the_projects_schemas_has_a_doc() -> None:
    for subject in loading.load(SCHEMAS).subjects:
        for name, type_ in subject.schema.types.items():
            assert type_["doc"], f"{subject.file}: {name}"
            for field in type_.get("fields", ()):
                assert field["doc"], f"{subject.file}: {name}.{field['name']}"


def test_compacted_stream_has_no_retention_and_its_queues_are_not_compacted(folder: Path) -> None:
    write(folder, {"readings": ENTRY | {"cleanup": "compact"}})
    (stream,) = loading.load(folder).streams

    own, dlq, *_ = topics(stream)

    assert own.config["cleanup.policy"] == "compact"
    assert "retention.ms" not in own.config
    assert dlq.config["cleanup.policy"] == "delete", "dead letters have keys of their originals"


def test_a_stream_may_state_further_settings_of_its_own_topic(folder: Path) -> None:
    write(
        folder, {"readings": ENTRY | {"settings": {"max.message.bytes": 2_000_000, "segment.ms": "3600000"}}}
    )
    (stream,) = loading.load(folder).streams

    own, dlq, *_ = topics(stream)

    assert own.config["max.message.bytes"] == "2000000"
    assert own.config["segment.ms"] == "3600000"
    assert "segment.ms" in dlq.config


@pytest.mark.parametrize(
    ("name", "stated", "kept"),
    [
        ("min.cleanable.dirty.ratio", 1, "1.0"),
        ("min.cleanable.dirty.ratio", "1.0", "1.0"),
        ("min.cleanable.dirty.ratio", 0, "0.0"),
        ("min.cleanable.dirty.ratio", 0.50, "0.5"),
        ("min.cleanable.dirty.ratio", 0.0001, "1.0E-4"),
        ("min.cleanable.dirty.ratio", "0.000025", "2.5E-5"),
        ("segment.bytes", 2e6, "2000000"),
        ("segment.bytes", "02000000", "2000000"),
    ],
)
def test_topic_setting_is_normalized_to_kafkas_spelling(
    folder: Path, name: str, stated: object, kept: str
) -> None:
    write(folder, {"readings": ENTRY | {"settings": {name: stated}}})
    (stream,) = loading.load(folder).streams

    assert topics(stream)[0].config[name] == kept


@pytest.mark.parametrize(
    ("stated", "least"),
    [(None, 1_048_588 + 4096), (10_485_760, 10_485_760 + 4096), (2**31 - 1, 2**31 - 1)],
)
def test_size_limit_of_queues_leaves_room_for_dead_letter_headers(
    folder: Path, stated: int | None, least: int
) -> None:
    write(folder, {"pictures": ENTRY | {"settings": {"max.message.bytes": stated} if stated else {}}})
    (stream,) = loading.load(folder).streams

    own, *dlq = topics(stream)

    assert own.config.get("max.message.bytes") == (str(stated) if stated else None)
    assert all(least <= int(queue.config["max.message.bytes"]) < 2**31 for queue in dlq)


def test_replicas_of_a_stream_override_the_environments_default(folder: Path) -> None:
    write(folder, {"readings": changed("environments", "prod", "replicas", value=2)})
    (stream,) = loading.load(folder).streams

    assert {topic.replication_factor for topic in topics(stream, "prod")} == {2}
    assert {topic.replication_factor for topic in topics(stream, "dev")} == {3}


def test_quota_is_converted_to_kafkas_byte_rate(folder: Path) -> None:
    write(folder, {"readings": ENTRY | {"quotas": {"gateway": {"produce": "5m"}}}})
    (stream,) = loading.load(folder).streams

    assert [(quota.client, quota.config) for quota in stream.quotas] == [
        ("gateway", {"producer_byte_rate": "5242880"})
    ]
