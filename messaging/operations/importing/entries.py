"""Describes existing topics as catalogue entries whose deployment changes nothing. Pure.

An entry has the topic's own settings, and leaves all others to the cluster.
"""

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Any

from messaging.config.environments import ENVIRONMENT_DEFAULTS
from messaging.config.rules import FOREVER, RETENTION
from messaging.conventions.naming import THROTTLES
from messaging.registry.subject import Subject
from messaging.streams import age_limit
from messaging.streams.catalogue import loading
from messaging.streams.catalogue.keys import ENVIRONMENTS, INHERITABLE, NO_QUEUE, SETTING_NAMES, STRING_KEY
from messaging.streams.model import topics
from messaging.texts.spellings import DURATION_MS, format_amount

_CLEANUP, _, _MIN_INSYNC, _RETENTION, _AGE_LIMIT = INHERITABLE
_LEAST_INSYNC = 2
_LEAST_RETENTION_MS = 86_400_000


@dataclass(frozen=True, kw_only=True, slots=True)
class FoundTopic:
    """A topic as it exists in the cluster."""

    name: str
    partitions: int
    replicas: int
    stated: Mapping[str, str]
    """The topic's own settings, by Kafka's names."""
    in_force: Mapping[str, str]
    """Effective values of settings that an entry may leave to the cluster."""


def topic_entry(topic: FoundTopic, owner: str, environment: str) -> dict[str, Any]:
    """Return the entry below `topics`; it states the number of replicas for the given environment only."""
    effective = {name: topic.in_force[name] for name in (_CLEANUP, _RETENTION)} | dict(topic.stated)
    cleanup = topic.in_force[_CLEANUP]
    retention = "" if cleanup == "compact" else _duration(int(topic.in_force[_RETENTION]))
    sizes: dict[str, dict[str, Any]] = {
        name: {"partitions": topic.partitions} | ({"retention": retention} if retention else {})
        for name in ENVIRONMENTS
    }
    sizes[environment]["replicas"] = topic.replicas
    if _MIN_INSYNC in topic.stated:
        sizes[environment]["minInsyncReplicas"] = int(topic.stated[_MIN_INSYNC])
    elsewhere = {_CLEANUP, _MIN_INSYNC, *THROTTLES, *([_RETENTION] if retention else [])}
    if topic.stated.get(_AGE_LIMIT) == topic.stated.get(_RETENTION) == str(age_limit.expiry_ms(effective)):
        elsewhere.add(_AGE_LIMIT)  # it follows the retention
    inherited = [name for name in INHERITABLE if name not in (*topic.stated, _AGE_LIMIT)]
    if age_limit.missing(effective):
        inherited.append(_AGE_LIMIT)  # or the update would set it
    settings = {name: _plain(value) for name, value in topic.stated.items() if name not in elsewhere}
    entry = {
        "owner": owner,
        "purpose": "Imported. Say here what it is for.",
        "cleanup": "" if cleanup == "delete" else cleanup,
        "settings": settings,
        "inherit": inherited,
        "environments": sizes,
    }
    return {key: value for key, value in entry.items() if value}


def stream_entry(entry: Mapping[str, Any], key: Subject | None, value: Subject) -> dict[str, Any]:
    """The entry below `streams` with its schemas, without dead letter queues, which would be new topics."""
    schemas = {"key": key.file if key else STRING_KEY, "value": value.file} | (
        {"message": value.message} if value.message else {}
    )
    levels = {"compatibility": value.compatibility} | ({"keyCompatibility": key.compatibility} if key else {})
    head = {name: entry[name] for name in ("owner", "purpose")}
    return {**head, **schemas, **levels, "volume": "high", **entry, "deadLetters": {"queues": NO_QUEUE}}


def obstacles(topic: FoundTopic, entry: Mapping[str, Any], environment: str) -> Iterator[str]:
    """Yield why the catalogue cannot describe a topic as it is."""
    settings = entry.get("settings", {})
    if unknown := sorted(settings.keys() - SETTING_NAMES):
        yield (
            f"the catalogue has no setting {', '.join(unknown)}. Unset it, or leave it to the cluster with "
            "messaging:kafka.without"
        )
    known = {name: value for name, value in settings.items() if name in SETTING_NAMES}
    described, faults = loading.plain_topic(topic.name, {**entry, "settings": known})
    yield from faults
    defaults = ENVIRONMENT_DEFAULTS[environment]
    needed = int(topic.stated.get(_MIN_INSYNC, defaults.min_insync_replicas))
    if defaults.durable and topic.replicas <= needed:
        yield f"it has {topic.replicas} replicas, and {environment} needs more than {needed}"
    (planned,) = topics(described, environment, min_insync_replicas=needed, replication_factor=topic.replicas)
    for name, value in planned.config.items():
        if not faults and topic.stated.get(name) != value:
            yield f"the catalogue cannot express {name}={topic.stated.get(name)!r}"


def policy_remark(topic: FoundTopic, environment: str) -> str:
    """The topic's values that production's policies refuse at their default thresholds; empty for none."""
    values = {**topic.in_force, **topic.stated}
    is_deleted = values[_CLEANUP] != "compact"
    is_refused = {
        _MIN_INSYNC: int(values.get(_MIN_INSYNC, _LEAST_INSYNC)) < _LEAST_INSYNC,
        _RETENTION: is_deleted and 0 <= int(values[_RETENTION]) < _LEAST_RETENTION_MS,
        "retention.bytes": is_deleted and values.get("retention.bytes", "-1") != "-1",
        "unclean.leader.election.enable": values.get("unclean.leader.election.enable") == "true",
    }
    refused = ", ".join(f"{name}={values[name]}" for name in is_refused if is_refused[name])
    if not refused or not ENVIRONMENT_DEFAULTS[environment].durable:
        return ""
    return (
        f"by default, the policies of {environment} refuse {refused}: change the entry, or add an exception"
    )


def _duration(milliseconds: int) -> str:
    """Return a time as a value of `retention`; empty if that key cannot express it."""
    if milliseconds == FOREVER:
        return "forever"
    text = format_amount(milliseconds, DURATION_MS)
    return text if re.fullmatch(RETENTION.schema["pattern"], text) else ""


def _plain(value: str) -> int | bool | str:
    """Return a setting's value in YAML."""
    if value in ("true", "false"):
        return value == "true"
    return int(value) if value.lstrip("-").isdecimal() else value
