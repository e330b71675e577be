"""The newest values do not depend on the order in which partitions are read."""

from hypothesis import given, settings
from hypothesis import strategies as st

from messaging.kafka.newest_values import KEY_BYTES, NewestValues

RECORDS = st.lists(
    st.tuples(st.sampled_from([b"a", b"b"]), st.sampled_from([None, b"", b"value"]), st.integers(0, 2)),
    max_size=12,
)


@settings(max_examples=100)
@given(RECORDS, st.randoms(), st.integers(0, 4))
def test_each_key_has_its_last_written_value_that_kafka_still_has(written, random, start):
    logs = [
        [(at, *record) for at, record in enumerate(written) if record[2] == number] for number in range(3)
    ]
    turns = [number for _, _, number in written]
    random.shuffle(turns)
    values = NewestValues()

    for number in turns:
        at, key, value, _ = logs[number].pop(0)
        values.put(key, value, number, at, at)
    values.trim({0: start})

    kept = {key: value for at, (key, value, number) in enumerate(written) if number or at >= start}
    expected = {key: value for key, value in kept.items() if value is not None}
    assert {key: entry.value for key, entry in values.entries()} == expected
    values.trim(dict.fromkeys(range(3), len(written)))
    values.forget_tombstones(0, 1)
    assert (len(values), values.size) == (0, 0)


def test_a_tombstone_is_kept_until_all_earlier_writes_are_read():
    values = NewestValues()
    values.put(b"moved", None, 1, 0, 200)
    values.put(b"gone", None, 1, 1, 200)

    values.forget_tombstones(now=10, read_until=5)
    values.put(b"moved", b"old", 0, 0, 100)
    values.forget_tombstones(now=20, read_until=15)

    assert values.get(b"moved") is None
    assert values.size == 2 * (KEY_BYTES + len(b"moved")) + len(b"old")
