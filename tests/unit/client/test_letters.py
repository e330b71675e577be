"""A dead letter follows the contract in docs/reference/dead-letters.md."""

import re

import pytest

from messaging.client import InvalidMessage, Unprocessable, letters
from messaging.client.errors import Unreadable
from messaging.streams.model import HEADERS_BYTES
from tests.unit.client.conftest import ROOT


class Record:
    """A stand-in for a record of confluent-kafka."""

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


def raised(error):
    try:
        raise error  # noqa: TRY301
    except Exception:  # noqa: BLE001 - only for its traceback
        return error


def test_a_dead_letter_has_the_original_headers_in_order_and_all_documented_ones():
    contract = (ROOT / "docs/reference/dead-letters.md").read_text()
    documented = set(re.findall(r"(?m)^\| `(dlq\.[\w.]+)` \|", contract))
    original = [("b", b"1"), ("a", None), ("b", b"\xfe"), ("dlq.replays", b"2")]

    letter = letters.dead_letter(
        Record(headers=original), raised(ValueError("no\ud800 such")), 5, "billing", "biller"
    )

    assert letter["topic"] == "readings.dlq.processing_error"
    assert (letter["key"], letter["value"]) == (b"\0\xff", b"")
    assert letter["headers"][:4] == original
    added = dict(letter["headers"][4:])
    assert added.keys() == documented
    assert added.pop("dlq.error.traceback").endswith(b"ValueError: no? such")
    assert added == {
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


def test_a_message_that_has_the_headers_of_an_earlier_failure_gets_new_ones():
    first = letters.dead_letter(Record(), raised(KeyError("x")), 5, "billing", "")

    again = letters.dead_letter(Record(headers=first["headers"]), InvalidMessage("y"), 2, "mending", "")

    assert [value for name, value in again["headers"] if name == "dlq.attempt"] == [b"2"]
    assert "dlq.error.traceback" not in dict(again["headers"])


def traceback_of(error):
    return dict(letters.dead_letter(Record(), error, 1, "billing", "")["headers"]).get("dlq.error.traceback")


def test_the_traceback_names_functions_and_causes_but_has_no_source_code():
    error = raised(ValueError("outer"))
    error.__cause__ = raised(KeyError("inner"))

    text = traceback_of(error).decode()

    assert ("in raised" in text, "KeyError: 'inner'" in text, "raise error" in text) == (True, True, False)


@pytest.mark.parametrize("verdict", [InvalidMessage, Unprocessable, Unreadable])
def test_an_error_that_judges_the_message_has_no_traceback(verdict):
    assert traceback_of(raised(verdict("no"))) is None


def test_the_added_headers_fit_into_the_queue_and_keep_the_last_frame():
    error = None
    for _ in range(50):
        error, cause = raised(ValueError("\U0001f321" * 100_000)), error
        error.__cause__ = cause

    headers = letters.dead_letter(Record("t" * 220), error, 1, "g" * 255, "s" * 255)["headers"]

    assert sum(len(name) + len(value) + 10 for name, value in headers) < HEADERS_BYTES
    assert "in raised" in traceback_of(error).decode().splitlines()[-2]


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
def test_the_type_of_the_error_decides_the_dead_letter_class(error, expected):
    assert letters.class_of(error) == expected


def test_a_long_error_message_is_truncated_in_the_header():
    letter = letters.dead_letter(Record(), ValueError("x" * 10_000), 1, "billing", "")

    assert len(dict(letter["headers"])["dlq.error.message"]) == letters.LONGEST_REASON
