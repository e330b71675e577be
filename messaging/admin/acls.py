"""Reads a cluster's ACLs and its users with passwords."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

from messaging.admin.cluster import KafkaReader
from messaging.admin.timed_reads import Deadline
from messaging.errors import CommandError
from messaging.kafka.protocol import Address, UnknownRequestError, call, error_name, first_answer

_SECONDS = 20.0
_ANY = 1
_PREFIXED = 4
_ALLOW = 3
_NOT_AUTHORIZED = 31
_NO_AUTHORIZER = 54
_TYPES = dict(enumerate(("Topic", "Group", "Cluster", "TransactionalID", "DelegationToken", "User"), 2))
_OPERATIONS = {
    2: "All",
    3: "Read",
    4: "Write",
    5: "Create",
    6: "Delete",
    7: "Alter",
    8: "Describe",
    9: "ClusterAction",
    10: "DescribeConfigs",
    11: "AlterConfigs",
    12: "IdempotentWrite",
    13: "CreateTokens",
    14: "DescribeTokens",
    15: "TwoPhaseCommit",
}


class HiddenAclsError(CommandError):
    """The login may not list ACLs."""


@dataclass(frozen=True, kw_only=True, slots=True, order=True)
class Acl:
    """One ACL, with values spelled as in Pulumi's Kafka provider."""

    principal: str
    type: str
    name: str
    is_prefix: bool
    operation: str
    permission: str
    host: str

    def covers(self, type_: str, name: str) -> bool:
        """Whether Kafka applies it to a resource: by name, by prefix or by the wildcard."""
        fits = name.startswith(self.name) if self.is_prefix else self.name in {name, "*"}
        return self.type == type_ and fits


def read_acls(cluster: KafkaReader, broker: Address | None = None) -> set[Acl] | None:
    """Return all ACLs, as any broker or this one has them; None if the cluster has no authorizer."""
    answer = _ask(
        [broker] if broker else cluster.addresses(Deadline(_SECONDS)),
        "DescribeAcls",
        version=1,
        resource_type_filter=_ANY,
        resource_name_filter=None,
        pattern_type_filter=_ANY,
        principal_filter=None,
        host_filter=None,
        operation=_ANY,
        permission_type=_ANY,
    )
    if answer.error_code == _NO_AUTHORIZER:
        return None
    if answer.error_code == _NOT_AUTHORIZED:
        raise HiddenAclsError(
            "Kafka does not show its ACLs to this login: that takes the right Describe on the cluster. Ask "
            "the cluster's operator for it, or use the stack that runs the brokers"
        )
    if answer.error_code:
        raise CommandError(
            f"the ACLs cannot be read: {answer.error_message or error_name(answer.error_code)}"
        )
    return {
        Acl(
            principal=acl.principal,
            type=_TYPES.get(resource.resource_type, str(resource.resource_type)),
            name=resource.resource_name,
            is_prefix=resource.pattern_type == _PREFIXED,
            operation=_OPERATIONS.get(acl.operation, str(acl.operation)),
            permission="Allow" if acl.permission_type == _ALLOW else "Deny",
            host=acl.host,
        )
        for resource in answer.resources
        for acl in resource.acls
    }


def read_scram_users(cluster: KafkaReader) -> set[str] | None:
    """Return the users that have a SCRAM password; None if the cluster does not tell."""
    try:
        answer = _ask(
            cluster.addresses(Deadline(_SECONDS)), "DescribeUserScramCredentials", version=0, users=None
        )
    except UnknownRequestError:
        return None
    return None if answer.error_code else {result.user for result in answer.results}


def _ask(addresses: Sequence[Address], request: str, **fields: Any) -> Any:
    return first_answer(addresses, lambda address: call(address, request, timeout=_SECONDS, **fields))
