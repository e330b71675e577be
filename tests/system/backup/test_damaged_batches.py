"""One bit changes in the log of a real broker, or did so before an earlier release saved it."""

import struct
from contextlib import closing, contextmanager

import pytest

from messaging.backup.log import reader
from messaging.backup.store import Notes
from tests.support import harness
from tests.support.faults import files
from tests.support.rounds import Site, numbered, span_of

pytestmark = [
    harness.needs(root=True),
    pytest.mark.filterwarnings("ignore:(read|open)_text is deprecated"),  # kafka-python's
]
VALUES = numbered(0, 20, size=1000)
ONE_A_BATCH = {"batch.num.messages": 1}
MASKS = {
    "value": (200, 1),
    "checksum": (18, 1),
    "magic": (16, 2),
    "longer": (10, 8),
    "beyond-the-file": (8, 1),
    "shorter": (10, 4),
    "negative": (8, 128),
    "next-offset": (7, 4),
    "far-offset": (3, 1),
    "earlier-offset": (7, 8),
}
"""A byte of a batch, and the bit to change in it."""


@pytest.fixture
def site(platform, tmp_path, monkeypatch):
    monkeypatch.setattr(reader, "DAMAGED_SECONDS", 0)
    (tmp_path / "store").mkdir()
    with closing(Site(f"localhost:{platform.port(9092)}", tmp_path / "store")) as opened:
        yield opened


@contextmanager
def changed(platform, topic, offset, place, mask):
    """Changes a bit of the batch at an offset, and puts it right again, as a rebuilt replica would be."""
    stored = files.batches(platform.container("kafka-dev"), f"{topic}-0")
    batch = next(each for each in stored if offset in each.offsets)

    def invert():
        with batch.segment.open("r+b", buffering=0) as content:
            content.seek(batch.position + place)
            (byte,) = content.read(1)
            content.seek(batch.position + place)
            content.write(bytes([byte ^ mask]))

    invert()
    try:
        yield
    finally:
        invert()


def filled(site, suffix="", settings=None):
    topic = site.topic(suffix, {"compression.type": "uncompressed"} | (settings or {}))
    site.write(topic, VALUES, ONE_A_BATCH)
    return topic


@pytest.mark.parametrize("offset", [9, 19])
@pytest.mark.parametrize("fault", MASKS)
def test_rounds_stop_one_partition_at_a_damaged_batch_until_it_is_intact(platform, site, fault, offset):
    topic = filled(site)
    other = filled(site, "-other")
    rounds = site.start()

    with changed(platform, topic, offset, *MASKS[fault]):
        for _ in range(2):
            outcome = rounds.take()
            (text,) = outcome.point.notes[Notes.DAMAGED_BATCHES]
            assert f"{topic}-0 is damaged at offset {offset} on broker 1" in text
            assert [text in problem for problem in outcome.problems] == [True]
            assert site.values(outcome.point, topic) == VALUES[:offset]
            assert not span_of(outcome.point, topic).complete_at
            assert site.values(outcome.point, other) == VALUES
            assert span_of(outcome.point, other).complete_at == outcome.point.time
    outcome = rounds.take()

    assert (outcome.problems, outcome.point.gaps, outcome.point.notes[Notes.DAMAGED_BATCHES]) == ([], (), [])
    assert site.values(outcome.point, topic) == VALUES
    assert not site.damage()


@pytest.mark.parametrize("fault", ["beyond-the-file", "far-offset", "earlier-offset"])
def test_rounds_notice_that_the_broker_skips_to_the_next_segment(platform, site, fault):
    topic = site.topic("", {"compression.type": "uncompressed", "segment.bytes": str(1 << 20)})
    values = site.write(topic, numbered(0, 90, size=100_000), ONE_A_BATCH)
    rounds = site.start()

    with changed(platform, topic, 9, *MASKS[fault]):  # the last of its segment
        for _ in range(2):
            point = rounds.take().point
            assert site.values(point, topic) == values[:9]
            assert "offset 9" in point.notes[Notes.DAMAGED_BATCHES][0]

    assert site.values(rounds.take().point, topic) == values


@pytest.mark.parametrize("fault", [MASKS["checksum"], (15, 4)], ids=["checksum", "leader-epoch"])
def test_rounds_report_no_loss_for_damage_that_costs_no_message(platform, site, fault):
    topic = filled(site)
    if fault == MASKS["checksum"]:
        site.start().take()

    with changed(platform, topic, 19, *fault):
        site.start().take()
        later = site.write(topic, [b"later"])
        outcome = site.start().take()

    assert (outcome.problems, outcome.point.gaps) == ([], ())
    assert site.values(outcome.point, topic) == VALUES + later


@pytest.mark.parametrize("fault", ["value", "far-offset", "beyond-the-file"])
def test_an_archive_stops_at_a_damaged_batch_or_names_what_it_skips(platform, site, tmp_path, fault):
    topic = filled(site)
    create = f"messaging backup create --records -t {topic} {tmp_path}"

    with changed(platform, topic, 9, *MASKS[fault]):
        for name in ("skipping", "waiting"):
            refused = platform.shell(f"{create}/{name}", check=False)
            assert refused.code == 1
            assert f"{topic}-0 is damaged at offset 9 on broker 1" in refused.err
        assert platform.shell(f"{create}/skipping --skip-damaged", check=False).code == 3
    platform.shell(f"{create}/waiting")

    assert not platform.shell(f"messaging backup inspect {tmp_path}/waiting -o json").json()["lost"]
    (gap,) = platform.shell(f"messaging backup inspect {tmp_path}/skipping -o json").json()["lost"]
    assert (gap["from"], gap["damagedOnBroker"]) == (9, 1)
    assert gap["to"] == 9 or (fault == "beyond-the-file" and gap["to"] < 15)
    copy = site.topic("-copy")
    platform.shell(f"messaging restore {tmp_path}/skipping -t {topic}:{copy} --execute")
    assert site.values(site.start().take().point, copy) == VALUES[:9] + VALUES[gap["to"] + 1 :]


def test_a_restore_gets_past_a_saved_batch_that_cannot_be_decompressed(platform, site):
    topic = site.topic("", {"compression.type": "snappy"})
    site.write(topic, VALUES, ONE_A_BATCH)
    span = span_of(site.start().take().point, topic)
    (piece,) = site.store.pieces(span)
    data = bytearray(site.store.read(piece))
    at = 0
    for _ in range(9):
        at += 12 + struct.unpack_from(">i", data, at + 8)[0]
    data[at + 61 + 20] ^= 1  # the length that snappy's block announces
    site.store.objects.delete([piece.name])
    site.store.add_piece(span.folder, piece.first, piece.next, piece.records, bytes(data))
    copy = site.topic("-copy")
    restore = f"messaging restore {site.store.location.to} -t {topic}:{copy} --execute"

    verified = platform.shell(f"messaging backup verify --deep {site.store.location.to}", check=False)
    refused = platform.shell(restore, check=False)
    skipping = platform.shell(f"{restore} --skip-damaged", check=False)

    assert (verified.code, refused.code, skipping.code) == (4, 1, 3), skipping.text
    assert all(f"{topic}-0" in run.text and "offset" in run.text for run in (verified, refused, skipping))
    assert "--skip-damaged" in refused.err
    assert "Traceback" not in refused.text
    assert "up to 1 message" in skipping.err
    assert site.values(site.start().take().point, copy) == VALUES[:9] + VALUES[10:]
