"""The requests for ACLs and for users with passwords."""

from dataclasses import dataclass

from messaging.kafka.protocol import Node, Reply
from messaging.kafka.raw import call, reply

_ANY = 1
_PREFIXED = 4
_ALLOW = 3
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


def describe_acls(node: Node) -> Reply[set[Acl]]:
    """Return all ACLs."""
    answer = call(
        node,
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
    acls = {
        Acl(
            principal=acl.principal,
            type=_TYPES.get(resource.resource_type, str(resource.resource_type)),
            name=resource.resource_name,
            is_prefix=resource.pattern_type == _PREFIXED,
            operation=_OPERATIONS.get(acl.operation, str(acl.operation)),
            permission="Allow" if acl.permission_type == _ALLOW else "Deny",
            host=acl.host,
        )
        for resource in answer.resources or ()
        for acl in resource.acls
    }
    return reply(answer, acls)


def scram_users(node: Node) -> Reply[dict[str, bool]]:
    """Return the users that the node lists, and whether it shows a SCRAM credential of each."""
    answer = call(node, "DescribeUserScramCredentials", users=None, version=0)
    return reply(answer, {result.user: bool(result.credential_infos) for result in answer.results or ()})
