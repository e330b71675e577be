"""Which changes keep messages, offsets, metrics or backups for a shorter time, and so delete some. Pure.

How many messages that would delete depends on their age and number, which only a broker knows.
"""

import math
import re
import time
from collections.abc import Mapping
from typing import Any

from messaging.texts.text import counted

LESS = "shorter retention: "
"""The beginning of a provider's message about such a change, which the values of a step may not show."""
LESS_OF_BACKUP = f"{LESS}backup.keep "
BY_HAND = ". Kafka has that value from outside this stack; to keep it, declare it"
"""Ends a provider's message about a topic whose retention the state does not have."""
BY_HAND_PATTERN = re.compile(rf"messages of (\S+){re.escape(BY_HAND)}")
UNKNOWN = "the cluster's default"
"""Stands for an inherited value that is not known."""

_POLICY = "cleanup.policy"
_REMOTE = "remote.storage.enable"
_LIMITS = {"retention.ms": "604800000", "retention.bytes": "-1"}
"""Settings that limit retention, with Kafka's defaults."""
_COMPACTION_LIMITS = {"delete.retention.ms": "86400000", "min.compaction.lag.ms": "0"}
"""The same for tombstones and for replaced values."""
OF_BROKERS = {
    _POLICY: "log.cleanup.policy",
    **{name: f"log.{name}" for name in _LIMITS},
    **{name: f"log.cleaner.{name}" for name in _COMPACTION_LIMITS},
}
"""The brokers' settings for topics that do not have their own."""
OF_TOPICS = (*OF_BROKERS, _REMOTE)
"""All settings of a topic whose change can delete messages."""
_OF_CONTAINERS = (
    ("monitoring.retention", r"--storage\.tsdb\.retention\.time=(\d+)s", 0, "older metrics"),
    ("monitoring.disk", r"--storage\.tsdb\.retention\.size=(\d+)MB", 0, "the oldest metrics beyond it"),
    ("offsets.retention.minutes", r"KAFKA_OFFSETS_RETENTION_MINUTES=(\d+)", 10_080, "idle groups' offsets"),
)
"""Each key with its pattern in a container's command or variables, its default, and what it limits."""


Settings = Mapping[str, Any]


def shortened(before: Settings, after: Settings, brokers: tuple[Settings, Settings] | None) -> list[str]:
    """Return the settings of a topic whose change deletes what would have stayed.

    `brokers` are their settings before and after. Without them, an inherited value may be any.
    """
    changed = {name for name in {*before, *after} if before.get(name) != after.get(name)}
    return [name for name in _shortening(*_effective(before, after, brokers)) if name in changed]


def shortened_of_brokers(before: Settings, after: Settings) -> list[str]:
    """Return the cluster-wide broker settings whose change shortens retention."""
    return [OF_BROKERS[name] for name in _shortening(*_effective({}, {}, (before, after)), are_all=True)]


def topic_warning(
    topic: str, before: Settings, after: Settings, brokers: tuple[Settings, Settings] | None
) -> str:
    """Say which new settings of a topic delete messages; empty if none does."""
    old, new = _effective(before, after, brokers)
    names = shortened(before, after, brokers)
    changes = ", ".join(_change(name, old, new) for name in names)
    verb = "deletes" if {*names} - {_REMOTE} <= old.keys() & new.keys() else "may delete"
    return f"{LESS}{changes} {verb} messages of {topic}" if names else ""


def topic_override(
    topic: str, before: Settings, after: Settings, brokers: tuple[Settings, Settings] | None
) -> str:
    """Return the name of the override that confirms a topic's shorter retention; empty if it has none.

    The name has the new values, so that it confirms no other ones.
    """
    names = shortened(before, after, brokers)
    return f"{topic} {_confirmed(names, *_effective(before, after, brokers))}" if names else ""


def brokers_override(before: Settings, after: Settings) -> str:
    """Return the name of the override that confirms a shorter default retention; empty if there is none."""
    old, new = inherited(before), inherited(after)
    return _confirmed(_shortening(old, new, are_all=True), old, new, OF_BROKERS)


def inherited(brokers: Settings) -> dict[str, Any]:
    """Return the values that topics take from brokers with these settings, by the names of topic settings."""
    defaults = {_POLICY: "delete", **_LIMITS, **_COMPACTION_LIMITS}
    return {name: brokers.get(OF_BROKERS[name], value) for name, value in defaults.items()}


def _confirmed(
    names: list[str], old: Settings, new: Settings, spelled: Mapping[str, str] | None = None
) -> str:
    """List the changes. Limits that only the new cleanup policy brings into effect count as changes, too."""
    if _POLICY in names and "delete" not in _policies(old.get(_POLICY, "delete")):
        names = [*dict.fromkeys([*names, *(name for name in _LIMITS if old.get(name) != new.get(name))])]
    changes = ", ".join(_change(name, old, new, (spelled or {}).get(name, name)) for name in names)
    return changes.replace(UNKNOWN, "default")  # an override's name is printed in single quotes


def _change(name: str, old: Settings, new: Settings, label: str = "") -> str:
    return f"{label or name} {_shown(name, old)} -> {_shown(name, new)}"


def _effective(
    before: Settings, after: Settings, brokers: tuple[Settings, Settings] | None
) -> list[Settings]:
    if brokers is None:
        return [before, after]
    return [{**inherited(common), **own} for own, common in zip((before, after), brokers, strict=True)]


def _shortening(before: Settings, after: Settings, *, are_all: bool = False) -> list[str]:
    """Return the settings that shorten retention. For a missing value, assume the worst case."""
    old_policies = _policies(before.get(_POLICY, ""))
    new_policies = _policies(after.get(_POLICY, "compact,delete"))
    limits = [
        *(_LIMITS if "delete" in new_policies else ()),
        *(_COMPACTION_LIMITS if are_all or "compact" in new_policies else ()),
    ]
    names = [name for name in limits if _limit(after.get(name, 0)) < _limit(before.get(name, -1))]
    is_remote = [str(side.get(_REMOTE)).lower() == "true" for side in (before, after)]
    return [*[_POLICY] * bool(new_policies - old_policies), *names, *[_REMOTE] * (is_remote == [True, False])]


def container_warning(before: Mapping[str, Any], after: Mapping[str, Any]) -> str:
    """Say which new inputs of Prometheus's or a broker's container delete data; empty if none does."""
    texts = [
        " ".join(map(str, [*(side.get("command") or ()), *(side.get("envs") or ())]))
        for side in (before, after)
    ]
    changes = []
    for key, pattern, default, limited in _OF_CONTAINERS:
        old, new = (int(match[1]) if (match := re.search(pattern, text)) else default for text in texts)
        if new < old:
            shown = {"monitoring.retention": _duration, "monitoring.disk": "{}m".format}.get(key, str)
            changes.append(f"{key} {shown(old)} -> {shown(new)} deletes {limited}")
    return f"{LESS}{'; '.join(changes)}" if changes else ""


def shorter_keep(before: float, after: float, newest: float | None = None) -> str:
    """Say which points of the backup a shorter `keep` deletes, given the newest one's time in ms."""
    points = f"the restore points that are more than {_duration(after)} older than the newest"
    if newest:
        limit = time.strftime("%Y-%m-%d %H:%M:%S", time.gmtime(newest / 1000 - after))
        points = f"any restore points before {limit} UTC, except the last of them"
    return f"{LESS_OF_BACKUP}{_duration(before)} -> {_duration(after)} deletes {points}"


def _duration(seconds: float) -> str:
    """Keep this spelling: users write it into the names of their overrides."""
    units = (("day", 86_400), ("hour", 3600), ("minute", 60), ("second", 1))
    return next(counted(int(seconds) // length, unit) for unit, length in units if not int(seconds) % length)


def _shown(name: str, settings: Mapping[str, Any]) -> str:
    text = str(settings.get(name, UNKNOWN))
    if name.endswith(".ms") and re.fullmatch(r"[1-9]\d*000", text):
        return _duration(int(text) // 1000)
    return "unlimited" if text == "-1" else text


def _policies(text: object) -> set[str]:
    return {word.strip() for word in str(text).split(",")}


def _limit(text: Any) -> float:
    try:
        value = float(text)
    except (TypeError, ValueError):  # not known in this preview
        return -math.inf
    return math.inf if value == -1 else value
