"""A share group keeps its backlog, or is named: what is saved of it, and what a restore says."""

import pytest

from messaging.backup import share_groups
from messaging.backup.restore import points
from messaging.backup.restore.recent import History
from messaging.backup.store import Notes
from messaging.kafka.model import Group, ShareStart
from messaging.operations.recovery import plan
from tests.unit.guards.saved import MESSAGES, save

EARLIEST = {"share.auto.offset.reset": "earliest"}
ROWS = [["orders", 0, 2]]


def save_with(store, **workers):
    notes = {Notes.SHARE_GROUPS: {"workers": workers} if workers else {}}
    return save(store, config={"retention.ms": str(10**13)}, notes=notes)


@pytest.mark.parametrize(
    ("settings", "rows"), [({}, []), (EARLIEST, [["orders", 1, 0]]), (None, [["orders", 1, 0]])]
)
def test_a_partition_without_a_start_offset_is_unread_unless_the_group_begins_at_the_end(
    kafka, settings, rows
):
    starts = {("orders", 0): 2, ("orders", 1): None, ("other", 0): 1}
    kafka.share_starts["workers"] = {at: ShareStart(offset=start, lag=None) for at, start in starts.items()}
    kafka.settings_of_groups = {} if settings is None else {"workers": settings}

    saved, problems = share_groups.read(kafka, ["workers"], ["orders"], {}, 1)

    assert saved == {"workers": {"offsets": ROWS + rows, "settings": settings}}
    assert any("DescribeConfigs" in text for text in problems) == (settings is None)


@pytest.mark.parametrize("answer", [{}, {"workers": None}], ids=["silent", "too old"])
def test_what_cannot_be_read_stays_as_before_or_is_saved_as_unknown(kafka, answer):
    kafka.share_offsets = lambda *_: answer
    before = {"workers": {"offsets": ROWS, "settings": EARLIEST}}

    kept, problems = share_groups.read(kafka, [], ["orders"], before, 1)
    unknown, _ = share_groups.read(kafka, ["workers"], ["orders"], {}, 1)

    assert kept == ({} if answer else before), "a broker without share groups has answered that it has none"
    assert answer or "the offsets of the share group workers are not backed up" in problems[0]
    assert unknown == {"workers": {"offsets": None, "settings": None}}


@pytest.mark.parametrize(("offsets", "starts"), [([], 3), (ROWS, 2), (None, None)])
def test_recent_leaves_nothing_behind_that_a_share_group_may_need(store, offsets, starts):
    point = save_with(store, offsets=offsets, settings={})

    assert History(store, point).cut(0).starts.get(("orders", 0)) == starts


@pytest.mark.parametrize(
    ("offsets", "text"), [(None, "may skip its unread messages"), ([], "lacks its settings")]
)
def test_a_share_group_that_was_not_saved_in_full_is_named_with_exit_code_3(
    restore, store, kafka, offsets, text
):
    point = save_with(store, offsets=offsets, settings=None)

    done = restore("--execute")

    assert done.exit_code == 3
    assert f"incomplete: the share group workers {text}" in done.output
    assert kafka.values("orders") == MESSAGES
    assert text in next(plan.lost_share_groups(points.source(store, point)))


def test_a_restore_of_an_earlier_versions_point_names_the_share_groups_of_the_cluster(restore, store, kafka):
    point = save(store)
    kafka.found_groups.append(Group(id="workers", state="empty", kind="share"))

    done = restore("--execute")

    assert (done.exit_code, "the share group workers may skip" in done.output) == (3, True)
    assert "an earlier version" in next(plan.lost_share_groups(points.source(store, point)))


@pytest.mark.parametrize("options", ["-t orders:copy", "--only topics,records"])
def test_a_restore_without_offsets_does_not_concern_share_groups(restore, store, options):
    save_with(store, offsets=None, settings=None)

    assert restore(*options.split(), "--execute").exit_code == 0
