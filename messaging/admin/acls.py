"""Reads a cluster's ACLs and its users with passwords."""

from messaging.admin.cluster import KafkaReader
from messaging.admin.timed_reads import Deadline
from messaging.errors import CommandError
from messaging.kafka import access
from messaging.kafka.access import Acl
from messaging.kafka.protocol import Address, Node, UnknownRequestError, first_answer

_SECONDS = 20.0
_NOT_AUTHORIZED = 31
_NO_AUTHORIZER = 54


class HiddenAclsError(CommandError):
    """The login may not list ACLs."""


def read_acls(cluster: KafkaReader, broker: Address | None = None) -> set[Acl] | None:
    """Return all ACLs, as any broker or this one has them; None if the cluster has no authorizer."""
    brokers = [broker] if broker else cluster.addresses(Deadline(_SECONDS))
    answer = first_answer(brokers, lambda address: access.describe_acls(Node.at(address, _SECONDS)))
    if answer.code == _NO_AUTHORIZER:
        return None
    if answer.code == _NOT_AUTHORIZED:
        raise HiddenAclsError(
            "Kafka does not show its ACLs to this login: that takes the right Describe on the cluster. Ask "
            "the cluster's operator for it, or use the stack that runs the brokers"
        )
    if answer.code:
        raise CommandError(f"the ACLs cannot be read: {answer.reason}")
    return answer.value


def read_scram_users(cluster: KafkaReader) -> set[str] | None:
    """Return the users that have a SCRAM password; None if the cluster does not tell."""
    brokers = cluster.addresses(Deadline(_SECONDS))
    try:
        answer = first_answer(brokers, lambda address: access.scram_users(Node.at(address, _SECONDS)))
    except UnknownRequestError:
        return None
    return None if answer.code else set(answer.value)
