"""Policies for rights that reach beyond one stream: prefixes of topics, and further consumer groups."""

from collections import defaultdict
from collections.abc import Iterable

from messaging.guardrails.reading import ACL, Findings, Resource, streams
from messaging.guardrails.rule import policy

_TEAM = "messaging:index:Team"
_GRANTORS = ("messaging:index:Users", "messaging:index:Rights", "messaging:index:Client")
"""The components that declare the ACLs of services."""


@policy("acl-prefix-one-owner", fix="Use a longer prefix, or name the service in the access of each stream.")
def _prefix_one_owner(resources: list[Resource]) -> Findings:
    """A right to write on a prefix covers the topics of one owner only."""
    writes = _acls(resources, "Topic", "Write")
    prefixes = [acl for acl in writes if _is_child_of(acl, *_GRANTORS) and _name(acl).endswith("*")]
    owners = {_name(acl): _name(acl).removesuffix(".*") for acl in writes if _is_child_of(acl, _TEAM)}
    owners |= {name: str(stream.props.get("owner")) for name, stream in streams(resources).items()}
    # The Schema Registry writes on a prefix of internal topics, which no service can be given.
    for acl in (acl for acl in prefixes if not _name(acl).startswith("_")):
        covered = {owner: name for name, owner in owners.items() if _overlap(_name(acl), name)}
        if len(covered) > 1:
            examples = ", ".join(f"{name} of {owner}" for owner, name in sorted(covered.items()))
            yield acl, f"{_user(acl)} may write to {_name(acl)}, which covers {examples}."


@policy("acl-group-one-service", fix="Give each service groups of its own, or use a longer prefix.")
def _group_one_service(resources: list[Resource]) -> Findings:
    """A consumer group that is given to a service belongs to no other service."""
    acls = _acls(resources, "Group", "Read")
    groups: dict[str, set[str]] = defaultdict(set)
    for acl in acls:
        groups[_user(acl)].add(_name(acl))
    for acl in (acl for acl in acls if _is_child_of(acl, *_GRANTORS)):
        user = _user(acl)
        if _name(acl) not in _extra_groups(user, groups[user]):
            continue
        # Users with the same groups are logins of the same service.
        others = sorted(
            other
            for other, names in groups.items()
            if names != groups[user] and any(_overlap(_name(acl), name) for name in names)
        )
        if others:
            yield acl, f"With the group {_name(acl)}, {user} can commit offsets for {', '.join(others)}."


def _extra_groups(user: str, groups: set[str]) -> set[str]:
    """A service's extra groups, beyond its default NAME and NAME-*; empty for a user without that pair."""
    services = {name for name in groups if f"{name}-*" in groups}
    own = services & {user} or services
    return groups - own - {f"{name}-*" for name in own} if own else set()


def _acls(resources: Iterable[Resource], kind: str, operation: str) -> list[Resource]:
    return [
        resource
        for resource in resources
        if resource.type == ACL
        and _is_child_of(resource, _TEAM, *_GRANTORS)
        and resource.props.get("aclResourceType") == kind
        and resource.props.get("aclOperation") == operation
    ]


def _is_child_of(acl: Resource, *components: str) -> bool:
    return any(f"{component}${ACL}::" in acl.urn for component in components)


def _user(acl: Resource) -> str:
    return str(acl.props["aclPrincipal"]).removeprefix("User:")


def _name(acl: Resource) -> str:
    """The name of the ACL's topic or group; a prefix ends with `*`."""
    star = "*" if acl.props.get("resourcePatternTypeFilter") == "Prefixed" else ""
    return f"{acl.props['aclResourceName']}{star}"


def _overlap(first: str, second: str) -> bool:
    return first == second or any(
        prefix.endswith("*") and name.startswith(prefix[:-1])
        for prefix, name in ((first, second), (second, first))
    )
