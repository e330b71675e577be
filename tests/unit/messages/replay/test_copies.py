"""A replay writes an original once for each group that failed on it in the stream."""

import pytest

from messaging.admin.model import Record
from messaging.messages.replay.copies import Copies, Readers
from messaging.messages.replay.messages import Fate

READERS = Readers(of_stream={"billing", "alerting", "both"}, of_queues={"archive", "mending", "both"})
GOES, COPY, STAYS = Fate.REPLAYED, Fate.COPY, Fate.COPY_OF_UNCHOSEN


def record(offset, value=b"1", **headers):
    pairs = [(f"dlq.{name.replace('_', '.')}", str(text).encode()) for name, text in headers.items()]
    return Record(topic="orders.dlq", partition=0, offset=offset, timestamp=9, value=value, headers=pairs)


def letter(group, attempt, *, topic="orders", at=7, value=b"1"):
    source = {"source_topic": topic, "source_partition": 0, "source_offset": at, "source_timestamp": 9}
    return record(100, value, group=group, attempt=attempt, **source)


def fates(chosen, *, done=(), unchosen=()):
    served = [(each, True) for each in (*done, *chosen)]
    copies = Copies(READERS, lambda: [*served, *((each, False) for each in unchosen)])
    copies.prepare(chosen)
    results = []
    for each in chosen:
        results.append(copies.fate(each) or GOES)
        if results[-1] is GOES:
            copies.note_replayed(each)
    return results


CASES = {
    "two groups": ([letter("billing", 1), letter("alerting", 5)], [GOES, GOES]),
    "a group that is gone": ([letter("billing", 1), letter("gone", 5)], [GOES, GOES]),
    "two originals": ([letter("billing", 1), letter("billing", 1, at=8)], [GOES, GOES]),
    "a reused offset": ([letter("billing", 1), letter("billing", 1, value=b"2")], [GOES, GOES]),
    "a crash before the commit": ([letter("billing", 5), letter("billing", 5)], [GOES, COPY]),
    "a queue's consumer": (
        [letter("billing", 1), letter("archive", 2), letter("archive", 3)],
        [GOES, COPY, COPY],
    ),
    "the copy comes first": ([letter("archive", 2), letter("billing", 1)], [COPY, GOES]),
    "a consumer of both": ([letter("both", 10), letter("both", 5), letter("both", 15)], [COPY, GOES, COPY]),
    "a deleted consumer": ([letter("gone", 2), letter("gone", 3), letter("gone", 4)], [GOES, COPY, COPY]),
    "only copies are left": (
        [letter("archive", 2), letter("mending", 2), letter("mending", 3)],
        [GOES, COPY, COPY],
    ),
    "equal MQTT payloads": ([record(3), record(4)], [GOES, GOES]),
    "a payload's copy": ([record(3), letter("gone", 1, topic="orders.dlq", at=3)], [GOES, COPY]),
}


@pytest.mark.parametrize(("chosen", "expected"), CASES.values(), ids=CASES)
def test_an_original_is_written_once_for_each_group(chosen, expected):
    assert fates(chosen) == expected


@pytest.mark.parametrize("first", [letter("billing", 1), letter("archive", 2)])
def test_a_later_replay_does_not_write_the_copies_of_an_earlier_one(first):
    assert fates([letter("archive", 3)], done=[first]) == [COPY]


def test_a_copy_stays_while_its_original_waits():
    assert fates([letter("archive", 2)], unchosen=[letter("billing", 1)]) == [STAYS]


def test_a_duplicate_is_replayed_if_the_other_one_was_dismissed():
    assert fates([letter("billing", 5)], done=[letter("billing", 1)]) == [GOES]


def test_the_other_queues_are_not_read_for_dead_letters_of_the_streams_consumers():
    Copies(READERS, pytest.fail).prepare([letter("billing", 5), record(3)])


def test_an_original_that_was_written_for_all_groups_is_not_written_again():
    copies = Copies(READERS, list)

    copies.note_replayed(letter("billing", 1), is_for_all=True)

    assert (copies.fate(letter("alerting", 1)), copies.fate(letter("alerting", 1, at=8))) == (COPY, None)
