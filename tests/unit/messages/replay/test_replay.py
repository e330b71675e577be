"""The ledger of replayed dead letters, and the messages that dead letters are replayed as."""

import random
from collections import Counter

import pytest

from messaging.admin.ledger import Ledger
from messaging.admin.model import Record
from messaging.errors import CommandError
from messaging.messages.replay.dead_letter_text import keys_text
from messaging.messages.replay.filters import Filter
from messaging.messages.replay.messages import message, needed_limit, replays


def replay_chosen(ledger, letters, chosen):
    """Replays the chosen dead letters that were not replayed yet, and returns their offsets."""
    replayed = []
    for offset in letters:
        if offset < ledger.first:
            continue
        is_due = offset in chosen and not ledger.was_replayed(offset)
        ledger.mark(offset, done=is_due or ledger.was_replayed(offset))
        replayed += [offset] if is_due else []
    return replayed


def test_each_dead_letter_is_replayed_once_despite_filters_and_interruptions():
    chance = random.Random(7)  # noqa: S311 - the same each time
    for _ in range(200):
        letters = sorted(chance.sample(range(100), 40))
        committed = letters[0]
        note = ""
        replayed = []
        for _ in range(5):
            ledger = Ledger(committed, note)
            cut = letters[: chance.randrange(41)]
            replayed += replay_chosen(ledger, cut, {offset for offset in letters if chance.random() < 0.5})
            committed, note = ledger.summary()
        ledger = Ledger(committed, note)
        replayed += replay_chosen(ledger, letters, set(letters))

        assert sorted(replayed) == letters
        assert ledger.summary() == (letters[-1] + 1, "")


def test_replayed_message_is_the_original_with_a_replay_count():
    headers = (
        ("trace", b"1"),
        ("dlq.error.message", b"no"),
        ("dlq.source.partition", b"2"),
        ("dlq.replays", b"1"),
    )
    letter = Record(topic="t.dlq", partition=0, offset=5, timestamp=1, key=b"k", value=None, headers=headers)

    assert replays(letter) == 1
    assert message(letter, 6) == {
        "key": b"k",
        "value": None,
        "headers": [("trace", b"1"), ("dlq.replays", b"2")],
        "partition": 2,
    }
    assert "partition" not in message(letter, 1), "the stream was made anew with fewer"


def test_replay_targets_the_failed_group_only_if_it_still_reads_the_stream():
    target = (("dlq.group", b"billing"), ("dlq.source.topic", b"t"))
    letter = Record(topic="t.dlq", partition=0, offset=5, headers=(*target, ("dlq.error.class", b"general")))

    assert message(letter, 1, ["billing"])["headers"] == [*target, ("dlq.replays", b"1")]
    assert message(letter, 1, ["billing-2"])["headers"] == [("dlq.replays", b"1")]


@pytest.mark.parametrize(
    ("value", "most"),
    [(b"x" * 100, 1000), (random.Random(1).randbytes(2000), 3072), (b"x" * 5000, 1000)],  # noqa: S311
    ids=["small", "large", "large, and small once it is compressed"],
)
def test_size_limit_is_raised_only_if_the_compressed_message_exceeds_it(value, most):
    headers = [("dlq.replays", b"1"), ("none", None)]

    needed = needed_limit({"key": None, "value": value, "headers": headers}, 1000)

    assert 1000 <= needed <= most
    assert needed == 1000 or needed > len(value)


def test_key_selects_by_a_part_and_exact_key_by_the_whole():
    keys = ["s1", {"sensor_id": "s1"}, "s10", {"sensor_id": "s10"}, None]

    assert [key for key in keys if Filter(keys=["s1"])({"key": key})] == keys[:4]
    assert [key for key in keys if Filter(exact_keys=["s1"])({"key": key})] == keys[:2]
    assert [key for key in "abc" if Filter(keys=["a", "c"])({"key": key})] == ["a", "c"]


@pytest.mark.parametrize(
    ("option", "name"), [("exact-key", "exact_keys"), ("key", "keys"), ("where", "errors")]
)
def test_an_empty_text_is_refused_instead_of_selecting_everything(option, name):
    with pytest.raises(CommandError, match=f"--{option} is empty"):
        Filter(**{name: ["s1", ""]})


def test_a_long_list_of_keys_begins_with_the_most_frequent_and_counts_the_rest():
    text = keys_text(Counter({f"s{number}": number for number in range(1, 26)}))

    assert text.startswith("s25 (25), s24 (24), ")
    assert text.endswith("s6 (6), and 5 more")
