"""Judges a program's own ``kafka.Acl`` resources, which Kafka itself would see only in the update."""

from collections.abc import Mapping
from typing import Any

import pulumi
from pulumi.runtime import rpc

from messaging.components.dynamic.provider import has_stand_in
from messaging.components.runtime.registration import Registration
from messaging.conventions import tokens
from messaging.errors import MessagingError

_CLUSTER = "kafka-cluster"


class AclError(MessagingError):
    """Kafka would refuse an ACL."""


def check(resource: Registration) -> None:
    """Refuses an ACL that Kafka would refuse, and warns of one that matches nothing."""
    if resource.urn.type != tokens.ACL:
        return
    acl = {
        name: value
        for name, value in resource.inputs.items()
        if value != rpc.UNKNOWN and not has_stand_in(value)
    }
    shown = {name for name, value in acl.items() if resource.values[name] == value}
    if reasons := refusals(acl):
        raise AclError(f"Kafka would refuse the ACL {resource.urn.name}: {'; '.join(reasons)}")
    if "aclResourceName" in shown and (remark := wildcard_remark(acl)):
        pulumi.log.warn(f"the ACL {resource.urn.name} {remark}")
    if "aclPrincipal" in shown and (remark := principal_remark(str(acl["aclPrincipal"]))):
        pulumi.log.warn(f"the ACL {resource.urn.name} {remark}")


def refusals(acl: Mapping[str, Any]) -> list[str]:
    """Returns why Kafka refuses an ACL with these known inputs. They may be secrets, so none is quoted."""
    reasons = []
    if acl.get("aclResourceType") == "Cluster" and acl.get("aclResourceName", _CLUSTER) != _CLUSTER:
        reasons.append(f'a cluster has only one name in ACLs. Set acl_resource_name="{_CLUSTER}"')
    if ":" not in str(acl.get("aclPrincipal", ":")):
        reasons.append('its principal has no type. Write it as acl_principal="User:NAME"')
    return reasons


def wildcard_remark(acl: Mapping[str, Any]) -> str:
    """Returns a remark on a name that uses * as a pattern; empty for any other."""
    name = str(acl.get("aclResourceName", ""))
    if name == "*" and acl.get("resourcePatternTypeFilter") == "Prefixed":
        return 'matches only names that start with *. For all, set resource_pattern_type_filter="Literal"'
    if "*" not in name or name == "*":
        return ""
    prefix = name.partition("*")[0]
    remark = f"matches only the exact text {name}: * is a wildcard only when it stands alone"
    if not prefix:
        return f"{remark}. Kafka matches whole names and prefixes, so declare an ACL for each name"
    return (
        f'{remark}. For all names that start with {prefix}, set acl_resource_name="{prefix}" and '
        'resource_pattern_type_filter="Prefixed"'
    )


def principal_remark(principal: str) -> str:
    """Returns a remark on a principal that is not a user; empty for any other."""
    kind, _, name = principal.partition(":")
    if kind != "User" and kind.lower() == "user":
        return f'applies to nobody: Kafka tells upper from lower case. Write acl_principal="User:{name}"'
    if "*" in name and name != "*":
        return f"applies only to a user with the exact name {name}. Declare an ACL for each user"
    return ""
