"""A restore into a cluster that is only seconds old."""

from types import SimpleNamespace
from unittest.mock import Mock

from messaging.admin.timed_reads import ReadError
from messaging.operations.backup import restoring


def test_a_restore_waits_for_the_coordinators_of_a_new_cluster():
    answers = [ReadError("NotCoordinator"), ReadError("NotCoordinator"), {("a", 0): "7 1000", ("b", 0): "8"}]

    found = restoring.interrupted(SimpleNamespace(notes=Mock(side_effect=answers)))

    assert found == {("a", 0): 1000, ("b", 0): None}
