"""Finds the ACLs and quotas that a stack has deployed, and that Kafka lacks."""

import logging
from collections.abc import Callable, Iterator, Mapping
from itertools import groupby
from typing import Any

from messaging.admin import lookup
from messaging.admin.acls import Acl, HiddenAclsError, read_acls
from messaging.conventions import tokens
from messaging.kafka import cluster
from messaging.kafka.findings import Finding
from messaging.kafka.protocol import UnknownRequestError, first_answer
from messaging.operations.acls import acl_of, user_of
from messaging.operations.health.answers import Answers, QuotaLimit
from messaging.stack.connection import ClusterConnection
from messaging.stack.platforms import Resources
from messaging.texts.text import counted, short_list

log = logging.getLogger(__name__)

KINDS = ("missing-acl", "missing-quota")


def missing_acls(connect: Callable[[], ClusterConnection], resources: Resources) -> list[Acl]:
    """Asks Kafka for the state's ACLs. A cluster without an authorizer needs none."""
    declared = {acl_of(inputs) for inputs in _inputs(resources, tokens.ACL)}
    try:
        actual = read_acls(connect().cluster) if declared else None
    except (HiddenAclsError, UnknownRequestError):
        log.info("missing ACLs cannot be detected: Kafka does not show ACLs to this login")
        return []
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
        log.info("missing quotas cannot be detected: Kafka does not show quotas to this login")
        return []
    return sorted(declared - actual)


def judge(answers: Answers) -> Iterator[Finding]:
    """Yields a finding for each user that lacks ACLs, and for each quota that lacks limits."""
    cure = f"pulumi up --stack {answers.stack} --refresh"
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
    """Yields the readable inputs of a type. A provider of the user's own may point at another cluster."""
    for resource in resources:
        is_on_platform = tokens.COMPONENT_PREFIX in resource.get("provider", "")
        if resource["type"] == kind and is_on_platform and not resource.get("delete"):
            inputs = resource.get("inputs") or {}
            if inputs and not any(map(_is_secret, inputs.values())):
                yield inputs


def _is_secret(value: object) -> bool:
    return isinstance(value, dict) and not value.keys().isdisjoint({"ciphertext", "plaintext"})
