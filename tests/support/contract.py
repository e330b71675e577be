"""The behaviour that both clients share, and that their fake producers share with them.

A message is a dict with any of `key`, `headers`, `partition`, `timestamp` and `date`, which becomes a
datetime or a Date. With `bytes`, it goes through `send_bytes`. Each gets its number as a header.
"""

import json
import os
import subprocess
import sys
import time
from datetime import datetime, timedelta, timezone
from typing import NamedTuple

from tests.support import harness
from tests.support.course import PARTITIONS, build_node_client

APPLICATIONS = harness.ROOT / "tests" / "applications"
COMMANDS = {
    "python": [sys.executable, APPLICATIONS / "contract.py"],
    "node": ["node", APPLICATIONS / "contract.js"],
}
HOUR = 3_600_000


class Stored(NamedTuple):
    partition: int
    offset: int
    timestamp: int
    headers: list

    @property
    def number(self):
        return int(dict(self.headers)["number"])


def now():
    return time.time_ns() // 1_000_000


def run(language, action, job, variables=None):
    """Runs `contract.py` or `contract.js`, and returns what it prints."""
    if language == "node":
        build_node_client()
    done = subprocess.run(
        [*COMMANDS[language], action],
        input=json.dumps(job),
        env=os.environ | (variables or {}),
        capture_output=True,
        text=True,
        timeout=100,
        check=False,
    )
    assert done.returncode == 0, done.stderr
    return json.loads(done.stdout)


def sending(topic, bursts, *, schemas="", kafka=None, inject=None):
    """The job to send lists of messages, each when the one before is answered; with `schemas`, to a fake."""
    return {
        "topic": topic,
        "bursts": bursts,
        "schemas": str(schemas),
        "kafka": kafka or {},
        "inject": inject or {},
    }


def errors_of(results):
    """The name of each result's error; None for an offset."""
    return [result["error"] if isinstance(result, dict) else None for result in results]


class ProducerContract:
    """Tests of a producer for a topic of six partitions with the schemas of sensor-data.

    A subclass has the fixture `send`: it takes the arguments of `sending` without the topic, and returns each
    message's result, and the stored records by number.
    """

    def test_message_is_stored_with_the_given_partition_and_timestamp(self, send):
        earlier = now() - HOUR
        soon = now() + HOUR // 2
        date = datetime.fromtimestamp(earlier // 1000, timezone(timedelta(hours=1))).replace(
            microsecond=123_000
        )
        messages = [
            {"partition": 5, "timestamp": earlier},
            {"partition": 0, "timestamp": soon, "key": "other"},
            {"partition": 5, "date": date.isoformat(timespec="milliseconds")},
            {"partition": 2, "timestamp": earlier + 0.9},
        ]

        results, records = send([messages])

        assert results == [0, 0, 1, 0]
        assert [record[:3] for record in records] == [
            (5, 0, earlier),
            (0, 0, soon),
            (5, 1, earlier // 1000 * 1000 + 123),
            (2, 0, earlier),
        ]

    def test_message_without_them_has_its_keys_partition_and_the_present_time(self, send):
        began = now()

        _, records = send([[{}, {"partition": None, "timestamp": None}]])

        assert records[0].partition == records[1].partition
        assert all(began <= record.timestamp <= now() for record in records)

    def test_bad_partition_or_timestamp_is_refused_with_its_cause_and_not_written(self, send):
        cases = [
            ({"timestamp": 1_769_860_800}, "InvalidMessage", "seconds in the place of milliseconds"),
            ({"timestamp": 1_769_860_800.5}, "InvalidMessage", "seconds in the place of milliseconds"),
            ({"date": "1970-01-21T11:37:40+00:00"}, "InvalidMessage", "1970-01-21"),
            ({"timestamp": 1_769_860_800_000_000}, "InvalidMessage", "microseconds"),
            ({"timestamp": 0}, "InvalidMessage", "timestamp"),
            ({"timestamp": -1}, "InvalidMessage", "-1"),
            ({"timestamp": "1769860800000"}, "TypeError", "1769860800000"),
            ({"timestamp": True}, "TypeError", "timestamp"),
            ({"timestamp": now() + 2 * HOUR}, "InvalidMessage", "message.timestamp.after.max.ms"),
            ({"partition": -1}, "InvalidMessage", "-1"),
            ({"partition": 2**32}, "InvalidMessage", str(2**32)),
            ({"partition": 1.5}, "TypeError", "1.5"),
            ({"partition": "1"}, "TypeError", "partition"),
            ({"partition": True}, "TypeError", "partition"),
            ({"partition": PARTITIONS}, "SettingsError", f"no partition {PARTITIONS}"),
        ]
        cases += [(message | {"bytes": "raw"}, error, cause) for message, error, cause in cases]

        results, records = send([*([message] for message, _, _ in cases), [{}]])

        assert errors_of(results) == [*(error for _, error, _ in cases), None]
        for (_, _, cause), result in zip(cases, results, strict=False):
            assert cause in result["text"]
        assert [record.number for record in records] == [len(cases)]

    def test_injected_header_replaces_the_one_of_its_name(self, send):
        _, (record,) = send([[{"headers": {"traceparent": "old", "a": "1"}}]], inject={"traceparent": "new"})

        assert sorted(map(tuple, record.headers)) == [("a", "1"), ("number", "0"), ("traceparent", "new")]
