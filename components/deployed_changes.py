"""Tells the checks what the state has and what this update changes, so that they can find drift."""

import os
from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import replace
from functools import partial
from typing import Any

from messaging.components import judges
from messaging.components.dynamic.catalogue import PENDING
from messaging.components.dynamic.docker_drift import DECLARED
from messaging.components.dynamic.kafka_drift import CHANGES
from messaging.components.dynamic.stopped import KEPT
from messaging.components.dynamic.subject import is_edited
from messaging.components.plan.blueprint import Blueprint, arguments, built_from
from messaging.components.plan.platform import PlatformPlan
from messaging.components.runtime import deployed
from messaging.config.settings import Settings
from messaging.conventions import kafka_objects, tokens
from messaging.conventions.naming import (
    BROKER,
    BUILT_FROM_LABEL,
    LOAD_BALANCER,
    RECOVERING,
    REPAIRING,
    SCHEMA_REGISTRY,
    Owner,
)
from messaging.registry.check import subject_to_inputs
from messaging.registry.subject import Subject
from messaging.report import retention
from messaging.streams.dead_letters import DeadLetterClass, queue_names
from messaging.streams.model import TopicSpec


def without_adoptions_in_repair(settings: Settings) -> Settings:
    """Returns the settings without adoptions in a repair or recovery, which creates lost topics again."""
    is_lost = os.environ.get(REPAIRING) or os.environ.get(RECOVERING)
    return replace(settings, adopted=()) if is_lost else settings


def docker_objects(plan: PlatformPlan) -> dict[str, Any]:
    """Returns the input by which the preflight check compares the hosts with the state."""
    if not deployed.is_known():
        return {}
    containers = _containers()
    objects = []
    for blueprint in plan.containers:
        item: dict[str, Any] = {"kind": "container", "name": blueprint.name, "role": blueprint.role}
        if known := containers.get(blueprint.name):
            item |= {"builtFrom": _fingerprint(known), "stays": _stays(blueprint, plan.settings.owner, known)}
            item |= {"id": known["id"]} if "id" in known else {}
        objects.append(item | {"isRecorded": bool(known)})
    for kind, token, names in (
        ("network", tokens.NETWORK, [plan.topology.network]),
        ("volume", tokens.VOLUME, sorted({name for each in plan.containers for name in _volumes(each)})),
    ):
        recorded = {outputs.get("name") for outputs in deployed.all_of(token)}
        objects += [
            {"kind": kind, "name": name, "role": "", "isRecorded": name in recorded} for name in names
        ]
    return {DECLARED: {"stack": deployed.stack_name(), "objects": objects}}


def unchanged_broker_containers(nodes: Sequence[Blueprint], owner: Owner) -> dict[str, Any]:
    """Returns the input that names the brokers, if this update leaves all nodes alone."""
    brokers = [node.reference for node in nodes if node.role == BROKER]
    return {KEPT: [{"containers": brokers}]} if _all_stay(nodes, owner) else {}


def unchanged_registry_containers(plan: PlatformPlan) -> dict[str, Any]:
    """Returns the input that names the containers through which this update reaches the registry."""
    owner = plan.settings.owner
    first_host = plan.settings.host.name
    balancers = [each for each in plan.containers_of(LOAD_BALANCER) if each.host.name == first_host]
    may_recover = not _all_stay(plan.nodes, owner)
    groups = [
        {"containers": [each.reference for each in group], "mayRecover": may_recover}
        for group in (plan.containers_of(SCHEMA_REGISTRY), balancers)
        if _all_stay(group, owner)
    ]
    return {KEPT: groups} if groups else {}


def in_kafka(
    topics: Iterable[TopicSpec],
    prefix: str,
    *,
    adopted: Sequence[str] = (),
    deleted: Collection[str] = (),
    quotas: Iterable[str] = (),
    with_logins: bool = False,
) -> dict[str, Any]:
    """Returns the input that says which topics this update changes. ``deleted`` are the confirmed names."""
    if not deployed.is_known():
        return {}
    changes: dict[str, Any] = {"created": [], "adopted": {}, "updated": [], "retention": {}}
    in_state = partial(judges.current().moves.outputs_of, prefix=prefix)
    new = []
    for topic in topics:
        if not (known := in_state(kafka_objects.topic(topic.name))):
            new.append(topic)
            continue
        settings = known.get("config") or {}
        changes["retention"][topic.name] = {
            key: settings[key] for key in retention.OF_TOPICS if key in settings
        }
        if (settings, known.get("partitions")) != (dict(topic.config), topic.partitions):
            changes["updated"].append(topic.name)
    for topic in new:
        if topic.name in adopted:
            changes["adopted"][topic.name] = topic.replication_factor
        else:
            changes["created"].append(topic.name)
    leaving = (topic for name in deleted for topic in (name, *queue_names(name, DeadLetterClass)))
    changes["deleted"] = [name for name in leaving if in_state(kafka_objects.topic(name))]
    changes["quotas"] = [client for client in quotas if in_state(kafka_objects.client_quota(client))]
    users = (outputs.get("username") for outputs in deployed.all_of(tokens.CREDENTIAL) if with_logins)
    changes["logins"] = [
        user for user in users if deployed.has(tokens.CREDENTIAL, f"{prefix}{user}-credential")
    ]
    return {CHANGES: changes | {"toAdopt": list(adopted)}}


def of_known_topics(topics: Iterable[TopicSpec], prefix: str) -> dict[str, Any]:
    """Returns the part of :func:`in_kafka` that is about changes of deployed topics."""
    changes = in_kafka(topics, prefix).get(CHANGES, {})
    return {CHANGES: {key: changes[key] for key in ("updated", "retention")}} if changes else {}


def pending_subjects(subjects: Iterable[Subject], prefix: str) -> dict[str, Any]:
    """Returns the input that names the subjects which the state lacks, or has with another schema or level.

    A check's own old inputs do not tell: an update may have failed after the check.
    """
    if not deployed.is_known():
        return {}
    pending = {}
    for subject in subjects:
        names = (f"{prefix}{kind}{subject.name}-subject" for kind in ("", "types-"))
        known = next(filter(None, (deployed.outputs(tokens.SUBJECT, name) for name in names)), {})
        edited = bool(known) and is_edited(known, subject_to_inputs(subject))
        if edited or known.get("compatibility") != subject.compatibility:
            pending[subject.name] = {"isEdited": edited}
    return {PENDING: pending} if pending else {}


def _containers() -> dict[str, dict[str, Any]]:
    return {str(outputs.get("name")): outputs for outputs in deployed.all_of(tokens.CONTAINER)}


def _fingerprint(outputs: dict[str, Any]) -> str:
    labels = outputs.get("labels") or ()
    return next((label["value"] for label in labels if label["label"] == BUILT_FROM_LABEL), "")


def _stays(blueprint: Blueprint, owner: Owner, outputs: dict[str, Any]) -> bool:
    return _fingerprint(outputs) == built_from(arguments(blueprint, owner))


def _all_stay(blueprints: Sequence[Blueprint], owner: Owner) -> bool:
    """Whether there are containers, and this update replaces none of them."""
    containers = _containers()
    return bool(blueprints) and all(_stays(each, owner, containers.get(each.name, {})) for each in blueprints)


def _volumes(blueprint: Blueprint) -> Iterator[str]:
    secrets = blueprint.secrets_volume if blueprint.user else ""
    return filter(None, (blueprint.data_volume, blueprint.names_volume, secrets))
