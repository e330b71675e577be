"""A restore keeps applications from writing until a topic is filled, and removes only its own ACLs."""

from concurrent.futures import Future
from unittest.mock import Mock

import pytest

from messaging.admin.alter import write_blocks
from messaging.kafka.access import Acl
from messaging.kafka.protocol import NodeError
from tests.unit.guards.saved import MESSAGES, save


def acl(topic, principal, operation, permission):
    rule = {"principal": principal, "operation": operation.title(), "permission": permission.title()}
    return Acl(type="Topic", name=topic, is_prefix=False, host="*", **rule)


DENIAL = acl("orders", "User:*", "Write", "Deny")


@pytest.fixture
def acls(kafka, store, monkeypatch):
    """The ACLs of a cluster with an authorizer."""
    present = set()

    def change(apply, bindings):
        for binding in bindings:
            apply(acl(binding.name, binding.principal, binding.operation.name, binding.permission_type.name))
        done = Future()
        done.set_result(None)
        return dict.fromkeys(bindings, done)

    kafka.create_acls = lambda bindings: change(present.add, bindings)
    kafka.delete_acls = lambda bindings: change(present.discard, bindings)
    monkeypatch.setattr(write_blocks, "read_acls", lambda *_: {*present})
    save(store)
    return present


def test_writers_are_blocked_during_each_write_of_a_restore_and_no_longer(restore, kafka, acls):
    was_blocked = []
    kafka.before_write = lambda _: was_blocked.append(DENIAL in acls)

    restore("--execute", is_super_user=True)

    assert was_blocked == [True] * len(MESSAGES)
    assert not acls


def test_writers_stay_blocked_until_an_interrupted_restore_is_finished(restore, kafka, acls):
    kafka.before_write = Mock(side_effect=[None, NodeError("Kafka is away"), None, None])
    with pytest.raises(NodeError):
        restore("--execute", is_super_user=True)
    assert DENIAL in acls

    restore("--execute", is_super_user=True)

    assert not acls


def test_somebody_elses_denial_outlasts_a_restore(restore, acls):
    acls.add(DENIAL)

    restore("--execute", is_super_user=True)

    assert acls == {DENIAL}
