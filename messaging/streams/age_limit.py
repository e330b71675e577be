"""The topic setting by which Kafka refuses a message that is already past the topic's retention. Pure.

Retention counts from a message's timestamp, so without this limit Kafka acknowledges an old message and
deletes it minutes later. The brokers have no such default: it would also apply to topics that keep messages
longer, such as the changelogs of Kafka Streams.
"""

from collections.abc import Collection, Mapping

SETTING = "message.timestamp.before.max.ms"
FORMER_SETTING = "message.timestamp.difference.max.ms"
"""Its name before Kafka 3.6, which Kafka 4 no longer has."""
_POLICY = "cleanup.policy"
_RETENTION = "retention.ms"
_STAMPS = "message.timestamp.type"
_CAUSES = (_POLICY, _RETENTION, _STAMPS)
SETTINGS = (*_CAUSES, SETTING, FORMER_SETTING)
"""All settings that the functions here read."""

Settings = Mapping[str, str]


def of_brokers(settings: Settings) -> dict[str, str]:
    """Return what topics inherit from brokers that have Kafka's defaults, except for these `settings`."""
    stated = {name: settings[f"log.{name}"] for name in SETTINGS if f"log.{name}" in settings}
    return {_POLICY: "delete", _RETENTION: "604800000", **stated}


def expiry_ms(settings: Settings) -> int | None:
    """Return the age at which retention deletes a new message; None if its timestamp does not matter."""
    if "delete" not in settings.get(_POLICY, "delete") or settings.get(_STAMPS) == "LogAppendTime":
        return None
    retention = _number(settings.get(_RETENTION))
    return retention if retention is not None and retention >= 0 else None


def missing(effective: Settings) -> dict[str, str]:
    """Return the limit that a topic with these settings needs; nothing if it has one that is low enough."""
    name = _name(effective)
    expiry = expiry_ms(effective)
    limit = _number(effective.get(name))
    return {} if expiry is None or (limit is not None and limit <= expiry) else {name: str(expiry)}


def following(own: Settings, defaults: Settings, changes: Mapping[str, str | None]) -> dict[str, str | None]:
    """Return the change of the limit that must accompany `changes` of a topic. None resets a setting.

    A limit that equals the retention follows it in both directions. A lower one was chosen, and stays.
    """
    before = {**defaults, **own}
    name = _name(before)
    if name in changes or changes.keys().isdisjoint(_CAUSES):
        return {}
    after = {key: value for key, value in {**own, **changes}.items() if value is not None}
    if own.get(name) == str(expiry_ms(before)):
        del after[name]
    limit = (after | missing({**defaults, **after})).get(name)
    return {} if limit == own.get(name) else {name: limit}


def for_cluster(config: Settings, without: Collection[str]) -> dict[str, str]:
    """Leave out the settings that a cluster lacks. If it lacks the limit, use the limit's former name."""
    names = {SETTING: FORMER_SETTING} if SETTING in without else {}
    renamed = {names.get(name, name): value for name, value in config.items()}
    return {name: value for name, value in renamed.items() if name not in without}


def _name(settings: Settings) -> str:
    return FORMER_SETTING if FORMER_SETTING in settings and SETTING not in settings else SETTING


def _number(text: str | None) -> int | None:
    """Return None for a value that is missing, or that Kafka will refuse."""
    try:
        return int(text or "")
    except ValueError:
        return None
