"""ACLs, which are created and deleted, but never changed."""

import re
from typing import Any

from messaging.plugins.kafka.cluster import Entry
from messaging.plugins.provider.values import Values

_ID = (
    "aclPrincipal",
    "aclHost",
    "aclOperation",
    "aclPermissionType",
    "aclResourceType",
    "aclResourceName",
    "resourcePatternTypeFilter",
)
"""The parts of an id, in the official provider's order."""
_OPEN = "SECURITY_DISABLED"
"""The error of brokers without an authorizer, which ignore ACLs, and cannot delete any."""


class Acl(Entry):
    """The resource ``kafka:index/acl:Acl``."""

    def identify(self, inputs: Values) -> str:
        """Joins all properties of the ACL into its id."""
        return "|".join(inputs[part] for part in _ID)

    def request_change(self, olds: Values, news: Values) -> None:  # noqa: ARG002 - every change replaces the ACL
        """Creates the ACL; does nothing if it exists."""
        from confluent_kafka.admin import AclBinding  # not needed by previews

        rule = AclBinding(*_arguments(news))
        self.system.ask(f"cannot create the ACL {self.identify(news)}", "create_acls", [rule])

    def read(self, identifier: str, known: Values) -> Values | None:  # noqa: ARG002 - the id is enough
        """Looks for exactly this ACL."""
        rule = dict(zip(_ID, identifier.split("|"), strict=True))
        rules = self.system.ask("cannot look for an ACL", "describe_acls", _filter(rule), unless=_OPEN)
        return rule if rules else None

    def request_deletion(self, identifier: str, outputs: Values) -> None:
        """Deletes the ACL. Like the official plugin, this fails on brokers without an authorizer."""
        problem = f"cannot remove the ACL {identifier}"
        self.system.ask(problem, "delete_acls", [_filter(outputs)])


def _filter(rule: Values) -> Any:
    from confluent_kafka.admin import AclBindingFilter

    return AclBindingFilter(*_arguments(rule))


def _arguments(rule: Values) -> tuple[Any, ...]:
    from confluent_kafka.admin import AclOperation, AclPermissionType, ResourcePatternType, ResourceType

    kind = rule["aclResourceType"]
    return (
        ResourceType.BROKER if kind == "Cluster" else ResourceType[_constant(kind)],
        rule["aclResourceName"],
        ResourcePatternType[_constant(rule["resourcePatternTypeFilter"])],
        rule["aclPrincipal"],
        rule["aclHost"],
        AclOperation[_constant(rule["aclOperation"])],
        AclPermissionType[_constant(rule["aclPermissionType"])],
    )


def _constant(word: str) -> str:
    """The client library's name of a constant: ``DESCRIBE_CONFIGS`` for DescribeConfigs."""
    return re.sub(r"(?<=[a-z])(?=[A-Z])", "_", word).upper()
