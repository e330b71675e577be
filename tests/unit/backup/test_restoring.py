"""How a restore parses its choice of topics, and reads its checkpoints."""

from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from messaging.admin.timed_reads import ReadError
from messaging.backup import checkpoints
from messaging.backup.restore import selection
from messaging.conventions.naming import RESTORE_GROUP
from messaging.errors import MessagingError


def test_checkpoints_of_an_earlier_release_are_read_once_the_cluster_has_coordinators():
    answers = [ReadError("NotCoordinator"), ReadError("NotCoordinator"), {("a", 0): "7 1000", ("b", 0): "8"}]
    start_offsets = {RESTORE_GROUP: {("a", 0): 0, ("b", 0): 5}}

    found = checkpoints.read(
        SimpleNamespace(notes=Mock(side_effect=answers), committed=lambda *_: start_offsets)
    )

    assert found == {
        ("a", 0): checkpoints.RestoreCheckpoint(start_offset=0, producer=7, moment=1000),
        ("b", 0): checkpoints.RestoreCheckpoint(start_offset=5, producer=8, moment=None),
    }


def test_topic_can_be_chosen_under_both_its_own_and_a_new_name():
    assert selection.choice(["a", "a:a.old", "a", "b:b"]) == {"a": "a", "a.old": "a", "b": "b"}


@pytest.mark.parametrize(
    "chosen", [["a:"], ["a:b c"], ["a:b:c"], ["a:.."], ["a:_schemas"], ["a:c", "b:c"], ["a:b", "b"]]
)
def test_a_new_name_that_cannot_be_used_is_refused(chosen):
    with pytest.raises(MessagingError, match=chosen[-1]):
        selection.choice(chosen)
