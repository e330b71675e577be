"""Faults in the stream catalogue and its schemas are reported at once, with their lines."""

import json
from typing import TYPE_CHECKING, Any

import pytest
import yaml

from messaging.streams.catalogue import loading
from tests.unit.streams.catalogues import ENTRY, changed, refusal, write

if TYPE_CHECKING:
    from pathlib import Path


@pytest.mark.parametrize(
    ("name", "given", "allowed"),
    [
        ("segment.bytes", "much", "a whole number"),
        ("segment.bytes", 1_000_000, "1048576"),
        ("max.message.bytes", 2**31, "2147483647"),
        ("retention.bytes", True, "a whole number"),
        ("delete.retention.ms", "\u0663", "a whole number"),
        ("min.cleanable.dirty.ratio", None, "a number from 0 to 1"),
        ("min.cleanable.dirty.ratio", 1.5, "a number from 0 to 1"),
        ("min.cleanable.dirty.ratio", "half", "a number from 0 to 1"),
        ("message.timestamp.type", "CreationTime", "one of CreateTime, LogAppendTime"),
    ],
)
def test_invalid_topic_setting_is_reported_with_the_allowed_values(
    folder: Path, name: str, given: object, allowed: str
) -> None:
    write(folder, {"readings": ENTRY | {"settings": {name: given}}})

    message = refusal(folder)

    assert "has 1 fault" in message
    assert f"readings.settings.{name} is " in message
    assert allowed in message


@pytest.mark.parametrize(
    ("entry", "words"),
    [
        (changed("owner", value=...), ("readings.owner", "is missing")),
        (changed("volume", value="huge"), ("readings.volume", "'huge'", "low, high")),
        (changed("compatibility", value="backwards"), ("'backwards'", "BACKWARD_TRANSITIVE")),
        (changed("retention", value="7d"), ("readings.retention", "not known", "environments")),
        (changed("environments", "dev", "partitions", value=0), ("environments.dev.partitions", "1 to 1000")),
        (changed("environments", "prod", value=...), ("environments.prod.partitions", "is missing")),
        (changed("environments", "prd", value={}), ("environments.prd", "Did you mean prod?")),
        (changed("deadLetters", "retention", "dev", value="1d"), ("deadLetters.retention.dev", "shorter")),
        (changed("value", value="other.avsc"), ("readings.value", "no schemas/other.avsc")),
        (changed("value", value="../readings.avsc"), ("readings.value", "'../readings.avsc'")),
        (changed("value", value=7), ("readings.value", "7")),
        (changed("value", value=...), ("readings.value", "is missing", ".avsc")),
        (changed("key", value="text"), ("readings.key", "'text'", "string")),
        (changed("owner", value="Team A"), ("readings.owner", "'Team A'", "such as telemetry")),
        (changed("cleanup", value="keep"), ("readings.cleanup", "compact,delete")),
        (
            changed("settings", value={"cleanup.policy": "compact"}),
            ("cleanup.policy", "the key cleanup "),
        ),
        (changed("settings", value={"colour": "red"}), ("colour", "not known", "max.message.bytes")),
        (changed("settings", value={"max.message.bytes": "much"}), ("max.message.bytes", "'much'")),
        (changed("quotas", value={"a b": {"produce": "1m"}}), ("quotas.a b", "client id")),
        (changed("quotas", value={"a": {}}), ("quotas.a", "produce or consume")),
        (changed("quotas", value={"a": {"produce": 5}}), ("quotas.a.produce", "a size")),
    ],
)
def test_invalid_entry_is_reported_with_key_and_problem(
    folder: Path, entry: dict[str, Any], words: tuple[str, ...]
) -> None:
    write(folder, {"readings": entry})

    message = refusal(folder)

    for word in words:
        assert word in message


def test_schema_with_invalid_json_is_refused_with_line_and_column(folder: Path) -> None:
    (folder / "readings.avsc").write_text('{\n  "type": oops\n}')
    write(folder, {"readings": ENTRY})

    message = refusal(folder)

    assert "schemas/readings.avsc" in message
    assert "readings.avsc:2: column 11" in message


def test_all_faults_are_reported_at_once(folder: Path) -> None:
    write(folder, {"readings": changed("volume", value="x"), "Bad Name": changed("owner", value=...)})

    message = refusal(folder)

    assert "the stream catalogue has 3 faults" in message
    assert "Bad Name" in message


def test_invalid_value_is_reported_with_its_line(folder: Path) -> None:
    write(folder, {"readings": ENTRY, "others": changed("volume", value="x")})
    lines = (folder / loading.FILE).read_text().splitlines()

    assert (
        f"schemas/streams.yaml:{lines.index('    volume: x') + 1}: streams.others.volume is 'x'"
        in refusal(folder)
    )


def test_missing_key_is_reported_with_the_line_of_its_entry(folder: Path) -> None:
    write(folder, {"readings": ENTRY, "others": changed("owner", value=...)})
    lines = (folder / loading.FILE).read_text().splitlines()

    assert f"schemas/streams.yaml:{lines.index('  others:') + 1}: streams.others.owner is missing" in refusal(
        folder
    )


def test_invalid_schema_is_reported_with_file_and_line(folder: Path) -> None:
    union = {"name": "place", "type": ["null", "string"], "default": 5}
    text = json.dumps({"type": "record", "name": "Reading", "fields": [union]}, indent=1)
    (folder / "readings.avsc").write_text(text)
    write(folder, {"readings": ENTRY})

    message = refusal(folder)

    assert "schemas/readings.avsc:6: not Avro: field place has the default 5" in message


def test_unused_schema_file_is_refused(folder: Path) -> None:
    (folder / "left-over.avsc").write_text("{}")
    write(folder, {"readings": ENTRY})

    assert "schemas/left-over.avsc:1: is used by no stream" in refusal(folder)


def test_second_quota_of_a_client_is_refused(folder: Path) -> None:
    limited = ENTRY | {"quotas": {"gateway": {"produce": "5m"}}}
    write(folder, {"a-readings": limited, "others": limited})

    assert "streams.others.quotas.gateway has its quota in the stream a-readings already" in refusal(folder)


@pytest.mark.parametrize(
    ("deleted", "words"),
    [
        (["readings"], "deleted has readings, which is still among the streams"),
        (["a", "a"], "deleted is ['a', 'a']"),
        (["A B"], "deleted is ['A B']"),
        (7, "deleted is 7. It must be a list"),
    ],
)
def test_invalid_deleted_list_is_refused(folder: Path, deleted: object, words: str) -> None:
    (folder / loading.FILE).write_text(yaml.safe_dump({"streams": {"readings": ENTRY}, "deleted": deleted}))

    assert words in refusal(folder)


def test_stream_given_twice_is_refused(folder: Path) -> None:
    write(folder, {"readings": ENTRY})
    path = folder / loading.FILE
    path.write_text(path.read_text() + "  readings: {}\n")

    assert "the key 'readings' is given twice" in refusal(folder)


@pytest.mark.parametrize("text", ["", "streams: {}", "streams: [a]", "streams:\n\t- x", "- a"])
def test_empty_or_malformed_catalogue_is_refused_with_the_files_name(folder: Path, text: str) -> None:
    (folder / loading.FILE).write_text(text)

    assert "schemas/streams.yaml" in refusal(folder)


def test_a_missing_catalogue_is_named(tmp_path: Path) -> None:
    assert "streams.yaml:1: cannot be read" in refusal(tmp_path)


def test_the_refusal_of_an_owner_states_the_allowed_characters(folder: Path) -> None:
    write(folder, {"readings": changed("owner", value="Data Platform")})

    assert "a-z, 0-9 and -" in refusal(folder)
