"""Finds the ACLs, quotas and passwords that a stack has deployed, and that Kafka lacks."""

from collections.abc import Callable, Iterator, Mapping
from itertools import groupby
from typing import Any

from messaging.admin import lookup
from messaging.admin.acls import HiddenAclsError, read_acls
from messaging.cluster.findings import Finding, Severity
from messaging.conventions import tokens
from messaging.conventions.kafka_objects import addresses_in, servers_in
from messaging.conventions.urns import Urn
from messaging.kafka import cluster
from messaging.kafka.access import Acl
from messaging.kafka.protocol import Address, UnknownRequestError, first_answer
from messaging.operations.acls import acl_of, readable_inputs, user_of
from messaging.operations.health.answers import Answers, QuotaLimit
from messaging.operations.health.questions import NotShownError
from messaging.security.own_users import ANCHOR
from messaging.stack.connection import ClusterConnection
from messaging.stack.platforms import Resources
from messaging.stack.state_file import outputs_in
from messaging.texts.text import counted, short_list

KINDS = ("missing-acl", "missing-quota", "missing-login")
_UNTIL_A_SNAPSHOT = (
    "Once the passwords are back, restart no Kafka node for an hour: each then saves them for good"
)
"""An anchor that is newer than other users may come after them, until a snapshot of the metadata has it."""


def missing_acls(connect: Callable[[], ClusterConnection], resources: Resources) -> list[Acl]:
    """Asks Kafka for the state's ACLs. A cluster without an authorizer needs none."""
    declared = {acl_of(inputs) for inputs in _inputs(resources, tokens.ACL)}
    try:
        actual = read_acls(connect().cluster) if declared else None
    except (HiddenAclsError, UnknownRequestError):
        raise NotShownError("Kafka does not show them to this login") from None
    return [] if actual is None else sorted(declared - actual)


def missing_quotas(connect: Callable[[], ClusterConnection], resources: Resources) -> list[QuotaLimit]:
    """Asks Kafka for each limit of the state's quotas."""
    declared = {
        QuotaLimit(inputs["entityType"], inputs.get("entityName") or "", key)
        for inputs in _inputs(resources, tokens.QUOTA)
        for key in inputs.get("config") or ()
        if key != "__defaults"
    }
    if not declared:
        return []
    actual = first_answer(connect().cluster.addresses(lookup.deadline()), cluster.quota_limits)
    if actual is None:
        raise NotShownError("Kafka does not show them to this login")
    return sorted(declared - actual)


def missing_logins(broker: Address, resources: Resources) -> set[str]:
    """Asks one broker for the state's SCRAM users. Each broker can lose them by itself, at its start."""
    declared = {readable_inputs(item)["username"] for item in resources if item["type"] == tokens.CREDENTIAL}
    return declared and declared - cluster.users_with_password(broker)


def count_encrypted(resources: Resources) -> int:
    """Counts the ACLs and quotas that cannot be compared, because the state has them as secrets."""
    kinds = (tokens.ACL, tokens.QUOTA)
    return sum(
        any(map(_is_secret, readable_inputs(item).values())) for item in resources if item["type"] in kinds
    )


def managed_prefixes(resources: Resources) -> tuple[str, ...]:
    """Returns the prefixes under which services may create topics. A team declares its topics' replicas."""
    return tuple(
        acl.name
        for acl in map(acl_of, _inputs(resources, tokens.ACL))
        if (acl.permission, acl.operation, acl.type, acl.is_prefix) == ("Allow", "Create", "Topic", True)
        and acl.name.startswith(f"{user_of(acl.principal)}-")
    )


def in_cluster(all_resources: Resources, platform: Resources) -> Resources:
    """Returns the resources on a platform's Kafka provider, and on users' providers with its addresses."""
    servers = {
        item["urn"]: addresses_in((item.get("inputs") or {}).get("bootstrapServers"))
        for item in all_resources
        if item["type"] == tokens.KAFKA_PROVIDER
    }
    own = {
        item["urn"] for item in platform if item["urn"] in servers and tokens.COMPONENT_PREFIX in item["urn"]
    }
    addresses = servers_in(outputs_in(platform)).union(*(servers[urn] for urn in own))
    own |= {urn for urn in servers if servers[urn] & addresses}
    current = (item for item in all_resources if not item.get("delete"))
    return [item for item in current if Urn.of_provider(item.get("provider")) in own]


def judge(answers: Answers) -> Iterator[Finding]:
    """Yields a finding for each user that lacks its password or ACLs, and each quota that lacks limits."""
    cure = f"pulumi up --stack {answers.stack} --refresh"
    for user in sorted({user for users in answers.missing_logins.values() for user in users}):
        brokers = sorted(name for name, users in answers.missing_logins.items() if user in users)
        effect = (
            "so a restart can lose the other passwords" if user == ANCHOR else "so it cannot log in there"
        )
        yield Finding(
            kind="missing-login",
            subject=user,
            cause=f"the password of {user} is missing on {short_list(brokers)}, {effect}",
            status=Severity.DEGRADED if user == ANCHOR else Severity.CRITICAL,
            # If no broker has it, somebody may have revoked it: a repair must not bring it back unasked.
            cure=cure if len(brokers) == len(answers.missing_logins) else answers.command("repair"),
            advice=_UNTIL_A_SNAPSHOT if user == ANCHOR else "",
        )
    for user, acls in groupby(answers.missing_acls, lambda acl: user_of(acl.principal)):
        rights = [*map(_described, acls)]
        cause = f"Kafka lacks {counted(len(rights), 'declared ACL')} of {user}: {short_list(rights)}"
        yield Finding(kind="missing-acl", subject=user, cause=cause, cure=cure)
    for (kind, name), limits in groupby(answers.missing_quotas, lambda limit: limit[:2]):
        entity = f"{kind} {name}" if name else f"default {kind}"
        cause = f"Kafka lacks the declared quota of the {entity}: {', '.join(limit.key for limit in limits)}"
        yield Finding(kind="missing-quota", subject=name or entity, cause=cause, cure=cure)


def _described(acl: Acl) -> str:
    denial = "" if acl.permission == "Allow" else "Deny "
    return f"{denial}{acl.operation} on {acl.type} {acl.name}{'*' if acl.is_prefix else ''}"


def _inputs(resources: Resources, kind: str) -> Iterator[Mapping[str, Any]]:
    """Yields the readable inputs of a type."""
    for resource in resources:
        if resource["type"] == kind:
            inputs = readable_inputs(resource)
            if inputs and not any(map(_is_secret, inputs.values())):
                yield inputs


def _is_secret(value: object) -> bool:
    return isinstance(value, dict) and not value.keys().isdisjoint({"ciphertext", "plaintext"})
