"""A dead letter follows the contract in docs/streams.md."""

import re

import pytest

from messaging.client import InvalidMessage, Unprocessable, letters
from messaging.client.errors import Unreadable
from tests.unit.client.conftest import ROOT


class Record:
    """As confluent-kafka gives it."""

    def __init__(self, topic="readings", headers=None):
        self._topic = topic
        self._headers = headers

    def topic(self):
        return self._topic

    def partition(self):
        return 3

    def offset(self):
        return 41

    def timestamp(self):
        return 1, 1_700_000_000_000

    def key(self):
        return b"\0\xff"

    def value(self):
        return b""

    def headers(self):
        return self._headers


def test_it_has_every_header_of_the_contract_and_the_originals_in_their_order():
    contract = (ROOT / "docs" / "streams.md").read_text()
    promised = set(re.findall(r"(?m)^\| `(dlq\.[\w.]+)` \|", contract))
    own = [("b", b"1"), ("a", None), ("b", b"\xfe"), ("dlq.replays", b"2")]

    made = letters.dead_letter(Record(headers=own), ValueError("no\ud800 such"), 5, "billing", "biller")

    assert made["topic"] == "readings.dlq.processing_error"
    assert (made["key"], made["value"]) == (b"\0\xff", b"")
    assert made["headers"][:4] == own
    said = dict(made["headers"][4:])
    assert said.keys() == promised
    assert said == {
        "dlq.error.class": b"processing_error",
        "dlq.error.message": b"ValueError: no? such",
        "dlq.source.topic": b"readings",
        "dlq.source.partition": b"3",
        "dlq.source.offset": b"41",
        "dlq.source.timestamp": b"1700000000000",
        "dlq.attempt": b"5",
        "dlq.group": b"billing",
        "dlq.service": b"biller",
    }


def test_a_letter_that_fails_again_keeps_where_it_came_from_and_counts_on():
    first = letters.dead_letter(Record(headers=[("a", b"1")]), Unprocessable("x"), 5, "billing", "")

    again = letters.dead_letter(
        Record(first["topic"], first["headers"]), InvalidMessage("y"), 2, "mending", ""
    )

    assert again["topic"] == "readings.dlq.validation_error"
    said = dict(again["headers"])
    assert said["dlq.source.topic"] == b"readings"
    assert (said["dlq.attempt"], said["dlq.group"]) == (b"7", b"mending")
    assert len(again["headers"]) == len(first["headers"])


@pytest.mark.parametrize(
    ("error", "expected"),
    [
        (InvalidMessage("x"), "validation_error"),
        (Unprocessable("x"), "processing_error"),
        (KeyError("x"), "processing_error"),
        (Unreadable("x"), "poison"),
        (RecursionError(), "poison"),
        (SystemExit(1), "poison"),
    ],
    ids=repr,
)
def test_what_was_raised_decides_the_class(error, expected):
    assert letters.class_of(error) == expected


def test_a_long_reason_is_cut():
    made = letters.dead_letter(Record(), ValueError("x" * 10_000), 1, "billing", "")

    assert len(dict(made["headers"])["dlq.error.message"]) == letters.LONGEST_REASON
