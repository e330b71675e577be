"""Keeps all but super users from writing to a topic, with an ACL that denies it.

A second ACL, for a user that nobody can be, marks the block as ours. Somebody else's denial is left alone.

No setting of a topic refuses other writers and admits a restore. On an existing cluster, the stack's user is
no super user, so this ACL would lock the restore out, too.
"""

from collections.abc import Collection, Iterable
from contextlib import suppress

from confluent_kafka import admin as kafka

from messaging.admin.acls import read_acls
from messaging.admin.alter.results import SECONDS, answer
from messaging.admin.cluster import KafkaReader
from messaging.admin.timed_reads import Deadline
from messaging.errors import MessagingError
from messaging.kafka.access import Acl
from messaging.kafka.protocol import NodeError
from messaging.waiting import until

_MARK = ("User:messaging.restore", "Describe", "Allow")
_DENIAL = ("User:*", "Write", "Deny")


def blocked(cluster: KafkaReader) -> set[str]:
    """Return the topics that are blocked; none if the cluster has no authorizer."""
    return _topics_with(_MARK, read_acls(cluster) or ())


def block(cluster: KafkaReader, admin: kafka.AdminClient, topics: Collection[str]) -> set[str]:
    """Block topics, which need not exist, and wait until the brokers refuse writes.

    Return the topics that it has blocked: none if the cluster has no authorizer.
    """
    acls = read_acls(cluster) if topics else None
    if acls is None:
        return set()
    names = {*topics} - (_topics_with(_DENIAL, acls) - _topics_with(_MARK, acls))
    if names:
        for rule in (_MARK, _DENIAL):  # in this order, so that a killed run leaves no bare denial
            created = admin.create_acls([kafka.AclBinding(*_arguments(rule, name)) for name in names])
            for future in created.values():
                answer(future, "applications cannot be kept from writing")
    _wait_for_brokers(cluster, names, is_denied=True)
    return names


def unblock(cluster: KafkaReader, admin: kafka.AdminClient, topics: Collection[str]) -> None:
    """End the blocks of topics that `blocked` or `block` has named."""
    if topics:
        for rule in (_DENIAL, _MARK):
            deleted = admin.delete_acls([kafka.AclBindingFilter(*_arguments(rule, name)) for name in topics])
            for future in deleted.values():
                answer(future, "applications are still kept from writing")
    _wait_for_brokers(cluster, {*topics}, is_denied=False)


def _topics_with(rule: tuple[str, str, str], acls: Iterable[Acl]) -> set[str]:
    return {
        acl.name
        for acl in acls
        if (acl.principal, acl.operation, acl.permission) == rule
        and (acl.type, acl.is_prefix, acl.host) == ("Topic", False, "*")
    }


def _arguments(rule: tuple[str, str, str], topic: str) -> tuple[str, ...]:
    principal, operation, permission = rule
    return "TOPIC", topic, "LITERAL", principal, "*", operation.upper(), permission.upper()


def _wait_for_brokers(cluster: KafkaReader, topics: set[str], *, is_denied: bool) -> None:
    """Wait until each broker that answers has the change. One that returns gets it before it serves."""

    def is_known() -> bool:
        for broker in cluster.addresses(Deadline(SECONDS)):
            with suppress(NodeError):
                denied = _topics_with(_DENIAL, read_acls(cluster, broker) or ()) & topics
                if denied != (topics if is_denied else set()):
                    return False
        return True

    if topics and not until(is_known, seconds=SECONDS, pause=0.1):
        raise MessagingError("not all brokers know the topics' new ACLs yet. Run the same command again")
