"""Compares the users and ACLs of a cluster with those that its stack has deployed. Pure."""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from collections.abc import Set as AbstractSet
from dataclasses import dataclass, replace
from enum import StrEnum
from typing import Any

from messaging.conventions import tokens
from messaging.kafka.access import Acl
from messaging.security.own_users import ANCHOR
from messaging.stack.platforms import Resources

_USER = "User:"
_ID_PARTS = {
    tokens.ACL: (
        *("aclPrincipal", "aclHost", "aclOperation", "aclPermissionType"),
        *("aclResourceType", "aclResourceName", "resourcePatternTypeFilter"),
    ),
    tokens.CREDENTIAL: ("username", "scramMechanism"),
    tokens.QUOTA: ("entityName", "entityType"),
}
_SUPER_USERS = "KAFKA_SUPER_USERS="


class RightStatus(StrEnum):
    """How a right relates to the stack."""

    DECLARED = "declared"
    UNDECLARED = "undeclared"
    """The cluster has it, but the stack does not."""
    MISSING = "missing"
    """The stack has it, but the cluster does not."""


@dataclass(frozen=True, kw_only=True, slots=True)
class Right:
    """What a user may do, or is denied, on one resource."""

    user: str
    acl: Acl | None = None
    """Its resource, permission and host; None if it stands for the user's password."""
    operations: tuple[str, ...] = ()
    status: RightStatus | None
    """None without a stack."""


def compare(
    acls: AbstractSet[Acl], scram_users: AbstractSet[str] | None, resources: Resources | None
) -> list[Right]:
    """Compare the cluster's ACLs with the stack's. Also list passwords that are missing or have no ACL."""
    declared = {acl_of(inputs) for inputs in _inputs(resources, tokens.ACL)}
    declared_users = {inputs["username"] for inputs in _inputs(resources, tokens.CREDENTIAL)}

    def status(item: object, actual: AbstractSet[object], wanted: AbstractSet[object]) -> RightStatus | None:
        if resources is None:
            return None
        if item not in actual:
            return RightStatus.MISSING
        return RightStatus.DECLARED if item in wanted else RightStatus.UNDECLARED

    operations: dict[tuple[Acl, RightStatus | None], list[str]] = defaultdict(list)
    for acl in sorted(acls | declared):
        operations[replace(acl, operation=""), status(acl, acls, declared)].append(acl.operation)
    rights = [
        Right(user=user_of(acl.principal), acl=acl, operations=tuple(names), status=state)
        for (acl, state), names in operations.items()
    ]
    if scram_users is not None:
        without_acls = scram_users - {ANCHOR, *(right.user for right in rights)}
        rights += [
            Right(user=user, status=status(user, scram_users, declared_users))
            for user in without_acls | (declared_users - scram_users)
        ]
    return sorted(rights, key=lambda right: right.user)


def select(rights: Iterable[Right], *, user: str, topic: str, group: str) -> list[Right]:
    """Return the rights that apply to a user, and to a topic or a group. An empty name selects all."""
    named = [(type_, name) for type_, name in (("Topic", topic), ("Group", group)) if name]
    return [
        right
        for right in rights
        if not user or right.user in {user_of(user), "*"}
        if not named or (right.acl and any(right.acl.covers(*resource) for resource in named))
    ]


def super_users(resources: Resources | None) -> list[str]:
    """Return the `super.users` of a stack's own brokers, who may do everything."""
    variables = (entry for inputs in _inputs(resources, tokens.CONTAINER) for entry in inputs.get("envs", ()))
    lists = (
        entry.removeprefix(_SUPER_USERS) for entry in map(str, variables) if entry.startswith(_SUPER_USERS)
    )
    return sorted({user_of(principal) for principals in lists for principal in principals.split(";")})


def user_of(principal: str) -> str:
    """Return a user's name. A principal of another type, such as a group, keeps its type."""
    return principal.removeprefix(_USER)


def _inputs(resources: Resources | None, type_: str) -> Iterator[Mapping[str, Any]]:
    current = (item for item in resources or () if item["type"] == type_ and not item.get("delete"))
    return map(readable_inputs, current)


def readable_inputs(resource: Mapping[str, Any]) -> dict[str, Any]:
    """Return a resource's inputs. A state encrypts secret ones, but the id has those that identify it."""
    inputs = resource.get("inputs") or {}
    in_id = zip(_ID_PARTS.get(resource["type"], ()), str(resource.get("id", "")).split("|"), strict=False)
    return {**inputs, **{key: value for key, value in in_id if isinstance(inputs.get(key), dict)}}


def acl_of(inputs: Mapping[str, Any]) -> Acl:
    """Return the ACL that a resource's inputs declare."""
    return Acl(
        principal=inputs["aclPrincipal"],
        type=inputs["aclResourceType"],
        name=inputs["aclResourceName"],
        is_prefix=inputs.get("resourcePatternTypeFilter") == "Prefixed",
        operation=inputs["aclOperation"],
        permission=inputs["aclPermissionType"],
        host=inputs["aclHost"],
    )
