"""Which topics a restore holds, and what it advises for those that have other messages."""

import pytest

from messaging.backup.restore import occupied
from messaging.backup.restore.held_topics import Scope
from messaging.backup.restore.selection import PARTS, choice
from messaging.conventions import holds

QUEUE = "a.dlq.validation_error"
WRITTEN = {"a", QUEUE, "b"}


def scope(*chosen, parts=PARTS, is_whole=False):
    return Scope(names=choice(chosen), parts=parts, is_whole=is_whole)


@pytest.mark.parametrize(
    ("run", "unfilled", "held"),
    [
        (scope("a"), WRITTEN, {"a", QUEUE}),
        (scope("a"), (), {"a"}),
        (scope(QUEUE), WRITTEN, {"a", QUEUE}),
        (scope("a", parts=["schemas"], is_whole=True), WRITTEN, WRITTEN),
        (scope("a:beside"), WRITTEN, set()),
        (scope("other"), WRITTEN, set()),
        (scope("a", parts=["offsets", "quotas"]), WRITTEN, set()),
    ],
)
def test_restore_holds_the_topics_that_it_fills_or_makes_writable_while_unfilled(run, unfilled, held):
    assert run.to_hold(WRITTEN, unfilled) == held


@pytest.mark.parametrize(
    ("run", "newly_held", "unfilled", "resumed"),
    [
        (scope("a"), {QUEUE}, {QUEUE}, {"a"}),
        (scope("a", parts=["topics"]), {"a"}, {"a"}, set()),
        (scope("a", parts=["schemas"]), {"a"}, (), {"a"}),
        (scope("a", parts=["schemas"]), (), (), set()),
        (scope("a:beside"), (), (), {"a"}),
        (scope("a:beside"), (), {"a"}, set()),
    ],
)
def test_a_hold_ends_only_when_no_saved_messages_are_to_come(run, newly_held, unfilled, resumed):
    assert run.to_resume(newly_held, unfilled) == resumed


@pytest.mark.parametrize(
    ("run", "rest"),
    [
        (scope("a"), []),
        (scope("a", "b:c"), ["  restore 'my file' -t b:c --execute"]),
        (scope("a", "b", is_whole=True), ["  restore 'my file' --exclude x --exclude a --execute"]),
    ],
)
def test_advice_restores_the_rest_first_and_an_occupied_topic_under_a_free_name(run, rest):
    text = occupied.advice(["restore", "my file"], run, {"a"}, existing={"a-restored"}, excluded=["x"])

    assert text.splitlines()[1:] == [*rest, "  restore 'my file' -t a:a-restored-2 --execute"]


def test_hold_file_counts_if_it_is_unreadable_but_not_if_it_is_empty(tmp_path):
    assert holds.read(tmp_path) == {}
    (tmp_path / holds.FOLDER / "unreadable").mkdir(parents=True)
    (tmp_path / holds.FOLDER / "held").write_text("why")
    (tmp_path / holds.FOLDER / "resumed").touch()

    assert holds.read(tmp_path).keys() == {"held", "unreadable"}
