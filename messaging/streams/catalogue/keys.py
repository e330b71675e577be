"""The keys of the stream catalogue, each with its meaning, rule and default. Pure.

This is the only model of ``schemas/streams.yaml``: the reader, the JSON schema for editors and the reference
in the manual follow from it.
"""

import json
import re
from dataclasses import replace
from decimal import Decimal
from functools import cache
from typing import Any
from zoneinfo import available_timezones

from messaging.config.fields import Fields
from messaging.config.rules import (
    RETENTION,
    TRUTH,
    Key,
    ValueRule,
    choice,
    integer,
    mapping_of,
    scalar,
    section,
    size,
    text,
    texts,
)
from messaging.conventions.naming import LONGEST_TOPIC, SERVICE_RULE, TOPIC_RULE
from messaging.languages import FILE, KEY_FILE
from messaging.languages.compatibility import LEVELS
from messaging.streams import age_limit
from messaging.streams.catalogue import patterns
from messaging.streams.catalogue.schema_paths import HERE
from messaging.streams.catalogue.service_rights import DEPTHS, GROUP, GROUPS, PREFIX, PREFIXES, TOPIC, TOPICS
from messaging.texts import slips

ENVIRONMENTS = ("dev", "prod")
"""The environments. A stack that the catalogue does not name counts as its environment."""
_STACK_RULE = r"[A-Za-z0-9_.-]{1,100}"
STRING_KEY = "string"
"""The key is UTF-8 text without a schema."""
ALL_QUEUES = "all"
GENERAL_QUEUE = "general"
NO_QUEUE = "none"
FOR_ANCHORS = "x-"
"""How a top-level key begins that only holds YAML anchors, as in a Compose file."""
UNSET = "unset"
"""In place of a setting's value: the topic is as if no entry and no default had the setting."""


def _ratio(value: Any) -> str | None:
    """A ratio in Kafka's own spelling: the official kafka plugin waits until it reads the same text."""
    try:
        number = float(str(value))
    except ValueError:
        return None
    if not 0 <= number <= 1:
        return None
    if number == 0 or number >= _LEAST_DECIMAL:
        return str(abs(number))
    digits, _, exponent = f"{Decimal(str(number)).normalize():E}".partition("E")
    return f"{digits if '.' in digits else digits + '.0'}E{int(exponent)}"


def _json(value: Any) -> Any:
    """Refuses what JSON lacks, such as YAML's dates."""
    try:
        return json.loads(json.dumps(value, allow_nan=False, ensure_ascii=False).encode())
    except (TypeError, ValueError, RecursionError):
        return None


@cache
def _zones() -> dict[str, str]:
    """The time zones by their names in lower case. `localtime` would be another one in the bridge."""
    return {name.lower(): name for name in available_timezones() - {"localtime"}}


def _zone(value: Any) -> str | None:
    return _zones().get(value.lower()) if value and isinstance(value, str) else None


def _meant_zones(given: Any) -> list[str]:
    """The zones with this city, such as Europe/Berlin for Berlin."""
    city = slips.squashed(str(given).rpartition("/")[2])
    return sorted(name for name in _zones().values() if slips.squashed(name.rpartition("/")[2]) == city)


def is_unset(value: object) -> bool:
    """Whether a setting's value leaves the setting out."""
    return str(value).lower() == UNSET


def _or_unset(rule: ValueRule) -> ValueRule:
    def read_setting(fields: Fields, key: str, default: Any) -> Any:
        if not fields.has(key):
            return default
        return UNSET if fields.value(key, None, is_unset, UNSET, False) else rule.read(fields, key, default)

    return replace(rule, read=read_setting, schema={"anyOf": [rule.schema, {"const": UNSET}]})


_CONSTANT = scalar("text, a number, true, false, a list or a mapping; put a date in quotes", _json, {}, None)
_ZONE = scalar(
    "a time zone of the IANA database", _zone, {"type": "string"}, "", "Europe/Berlin", spelled=_meant_zones
)
_LEAST_DECIMAL = 0.001
"""Java writes smaller numbers with an exponent, such as ``1.0E-4``."""
_RATIO = scalar("a number from 0 to 1", _ratio, {"type": "number", "minimum": 0, "maximum": 1}, "")
_LARGEST_SIZE = 2**31 - 1
"""The largest 32-bit number, for sizes."""
_SETTINGS = {
    "compression.gzip.level": integer(-1, 9),
    "compression.lz4.level": integer(1, 17),
    "compression.type": choice("uncompressed", "gzip", "lz4", "snappy", "zstd", "producer"),
    "compression.zstd.level": integer(-131_072, 22),
    "delete.retention.ms": integer(0),
    "errors.deadletterqueue.group.enable": TRUTH,
    "file.delete.delay.ms": integer(0),
    "flush.messages": integer(1),
    "flush.ms": integer(0),
    "index.interval.bytes": integer(0, _LARGEST_SIZE),
    "local.retention.bytes": integer(-2),
    "local.retention.ms": integer(-2),
    "max.compaction.lag.ms": integer(1),
    # a smaller limit fits no message
    "max.message.bytes": integer(1000, _LARGEST_SIZE),
    "message.timestamp.after.max.ms": integer(0),
    "message.timestamp.before.max.ms": integer(0),
    "message.timestamp.type": choice("CreateTime", "LogAppendTime"),
    "min.cleanable.dirty.ratio": _RATIO,
    "min.compaction.lag.ms": integer(0),
    "preallocate": TRUTH,
    "remote.log.copy.disable": TRUTH,
    "remote.log.delete.on.disable": TRUTH,
    "remote.storage.enable": TRUTH,
    "retention.bytes": integer(-1),
    "retention.ms": integer(-1),
    "segment.bytes": integer(2**20, _LARGEST_SIZE),
    "segment.index.bytes": integer(4, _LARGEST_SIZE),
    "segment.jitter.ms": integer(0),
    # with smaller segments, a broker runs out of file handles
    "segment.ms": integer(10_000),
    "unclean.leader.election.enable": TRUTH,
}
"""Kafka's topic settings that a stream may have besides those that follow from its other keys.

Their values are checked here, because a broker would refuse them only after everything else was created.
"""

_FILE_HINT = "the path of an .avsc, .proto or .json file below the catalogue's folder"
_FILE_RULE = f"{HERE}({FILE.pattern})"
_NAME_HINT = f"It must be up to {LONGEST_TOPIC} of a-z, A-Z, 0-9, `.`, `_` and -"
SETTING_NAMES = frozenset(_SETTINGS)
INHERITABLE = ("cleanup.policy", "compression.type", "min.insync.replicas", "retention.ms", age_limit.SETTING)
"""Settings that the program sets for a topic, unless its entry leaves them to the cluster."""
_LEVEL = choice(*LEVELS)
_SERVICES = texts("services' names", SERVICE_RULE.pattern, example="sensor-gateway")
_PREFIXES = texts(PREFIXES, PREFIX.pattern, example="sensor-*")
_TOPICS = texts(TOPICS, TOPIC.pattern, example="sensor-*")
OWNER_RULE = r"[a-z][a-z0-9-]*"
OWNER_HINT = "a team's name of a-z, 0-9 and -, beginning with a letter"
_OWNER = Key("owner", text(OWNER_HINT, OWNER_RULE, example="telemetry"), "the team to ask", None)

# fmt: off
SETTINGS = section(
    *(Key(name, _or_unset(rule), "Kafka's topic setting") for name, rule in _SETTINGS.items()),
    elsewhere={"cleanup.policy": "cleanup",
               "min.insync.replicas": "environments.*.minInsyncReplicas (in a Stream: min_insync_replicas)"},
)
_SIZE = section(  # a table is easier to read than one call over five lines for each key
    Key("partitions", integer(1, 1000), "number of partitions, which can only grow", None),
    Key("retention", RETENTION, "how long messages are kept; no effect with `cleanup: compact`", 0,
        follows="required, unless `inherit` or `settings` has retention.ms"),
    Key("replicas", integer(1, 32), "replicas of each partition", 0, follows="the environment's"),
    Key("minInsyncReplicas", integer(1, 32),
        "how many of these must have a message before it is acknowledged",
        0, follows="the environment's"),
    Key("settings", SETTINGS, f"topic settings that differ from the entry's; `{UNSET}` leaves one out", ""),
)
ONLY_STACKS = Key("stacks", texts("stacks' names", _STACK_RULE, example="staging"),
                  "the only stacks that have it: `dev`, `prod`, or names from the catalogue's `stacks`", "",
                  follows="all stacks")
_SHARED = (
    ONLY_STACKS,
    Key("defaults", TRUTH, "whether the catalogue's `defaults` apply to it", "", follows="`true`"),
    Key("cleanup", choice("delete", "compact", "compact,delete", "delete,compact"),
        "what happens to old messages: `delete` by age, `compact` keeps the newest of each key", "",
        follows="`delete`"),
    Key("settings", SETTINGS,
        f"further settings of the topic itself; `{UNSET}` leaves out one of the `defaults`", ""),
    Key("inherit", texts(f"{', '.join(INHERITABLE[:-1])} or {INHERITABLE[-1]}",
                         "|".join(map(re.escape, INHERITABLE))),
        "settings for which the cluster's defaults apply, instead of the platform's values", ""),
    Key("environments", mapping_of(_SIZE, allowed="environment or stack"),
        "its size and settings in `dev` and `prod`, and what differs in a stack from the catalogue's "
        "`stacks`", None),
    Key("quotas",
        mapping_of(
            section(
                Key("produce", size(), "how much it may write per second", 0),
                Key("consume", size(), "how much it may read per second", 0),
            ),
            r"[A-Za-z0-9][A-Za-z0-9._-]*", "service or client id, such as sensor-gateway",
        ),
        "how much each service or `client.id` may write and read on each broker", ""),
)
"""Keys that streams and plain topics have in common."""
_PRODUCE = Key("produce", _SERVICES, "who writes to it", "")
_STREAM = (
    _OWNER,
    Key("purpose", text("one sentence"), "what it is for", None),
    Key("key", text(f"the path of an .avsc file below the catalogue's folder, or the word {STRING_KEY}",
                    f"{STRING_KEY}|{HERE}{KEY_FILE.pattern}",
                    example="sensor-data-key.avsc"),
        f"the schema of keys, or `{STRING_KEY}` for UTF-8 text without a schema", None),
    Key("value", text(_FILE_HINT, _FILE_RULE, example="sensor-data.avsc"),
        "the schema of values: Avro, Protobuf or JSON Schema", None),
    Key("message", text("a message's name", example="Meter"),
        "the message of a Protobuf file", "", follows="its only one"),
    Key("compatibility", _LEVEL, "how versions of the value's schema must be compatible", None),
    Key("keyCompatibility", _LEVEL, "the same for the key's schema", "FULL"),
    Key("volume", choice("low", "high"),
        "`low`: Kafka closes a segment each day, so that quiet topics keep their retention; `high`: by size",
        None),
    *_SHARED,
    Key("deadLetters",
        section(
            Key("queues", choice(ALL_QUEUES, GENERAL_QUEUE, NO_QUEUE),
                "one for each class of errors, a single one for all classes, or none", ALL_QUEUES),
            Key("partitions", integer(1, 1000), "how many each queue has", 0, follows="the stream's"),
            Key("retention", mapping_of(RETENTION, allowed="environment or stack"),
                "how long they are kept, such as `{ dev: 14d, prod: forever }`; not shorter than the "
                "stream's own messages", "", follows="the stream's own"),
        ),
        "its dead letters", ""),
    Key("mqtt",
        section(
            Key("topic", text("MQTT topics", example="devices/{sensor_id}/readings"),
                "the topics that the bridge writes to it; a name in braces fills that field", ""),
            Key("payload", choice("json", "protobuf"),
                "what devices send: JSON, or the stream's message in binary Protobuf", "json"),
            Key("field", text("a field's name", example="value"),
                "the field that gets a bare number or word, such as `21.5` or `ON`", ""),
            Key("split", TRUTH, "whether a JSON array becomes one record for each element", default=False),
            Key("arrivalTime", text("a field's name", example="timestamp"),
                "the field that gets the time of arrival at the bridge, unless the payload has it", ""),
            Key("timeUnit", choice("seconds", "milliseconds", "microseconds", "nanoseconds"),
                "the unit of the numbers that devices send for timestamps and for the field of `arrivalTime`",
                ""),
            Key("timeZone", _ZONE, "the zone of the timestamps that devices send as text without one", "",
                follows="UTC in Avro; Protobuf rejects them"),
            Key("constants", mapping_of(_CONSTANT, allowed="field"),
                "values for fields that the payload lacks, such as `unit: celsius`", ""),
            Key("unknownFields", choice("reject", "ignore"),
                "for fields that the schema lacks: `reject` makes the payload a dead letter, `ignore` drops "
                "and counts them", "reject"),
        ),
        "its messages from devices, in a stack with `messaging:mqtt`", ""),
    Key("access",
        section(
            _PRODUCE,
            Key("consume", _SERVICES, "who reads it, and writes its dead letters", ""),
            Key("repair", _SERVICES, "who reads its dead letters, and writes them to the stream again", ""),
        ),
        "which services may do what, if the platform requires a login", ""),
)
_TOPIC = (
    _OWNER,
    Key("purpose", text("one sentence"), "what it is for", None),
    *_SHARED,
    Key("access", section(_PRODUCE, Key("consume", _SERVICES, "who reads it", "")),
        "which services may do what, if the platform requires a login", ""),
)
STREAM_DEFAULTS = ("key", "compatibility", "keyCompatibility", "volume", "deadLetters")
"""The defaults that plain topics do not take."""
_OPTIONAL_SIZE = section(*(replace(key, default=key.default or 0) for key in _SIZE.keys))
DEFAULTS = Key("defaults",
    section(
        *(replace(key, default="") if key.default is None else key
          for key in _STREAM if key.path in ("owner", "settings", *STREAM_DEFAULTS)),
        Key("environments", mapping_of(_OPTIONAL_SIZE, allowed="environment or stack"), "the sizes", ""),
    ),
    "values for the streams and topics of all files that do not state their own: `owner`, `settings` and "
    "`environments`, and for streams also `key`, `compatibility`, `keyCompatibility`, `volume` and "
    "`deadLetters`. Only in `streams.yaml`", "")
INCLUDE = Key("include", texts(patterns.ALLOWED, patterns.RULE, example="teams/*.yaml"),
    "further files with `types`, `streams`, `topics`, `services` and `deleted`. Only in `streams.yaml`", "")
DELETED = Key("deleted",
    texts("names of streams, topics or dead letter queues that are no longer there",
          f"({TOPIC_RULE.pattern})(@{_STACK_RULE})?"),
    "what `pulumi up` may delete with all messages and subjects. You can remove an entry only if its "
    "name is in this list. `NAME@STACK` allows it in one stack", "")
CATALOGUE = (
    INCLUDE,
    Key("stacks",
        mapping_of(choice(*ENVIRONMENTS), f"(?!({'|'.join(ENVIRONMENTS)})$){_STACK_RULE}",
                   "name of a further stack. The names dev and prod need no entry"),
        "the stacks that have sizes or entries of their own, each with its environment, such as "
        "`staging: prod`. Only in `streams.yaml`", ""),
    DEFAULTS,
    Key("types",
        mapping_of(
            section(
                _OWNER,
                Key("compatibility", _LEVEL, "how its versions must be compatible", None),
                Key("subject", text("a subject's name"),
                    "with `version`: the subject in which others have registered it. Without, and only for "
                    "JSON Schema: the subject that it keeps when its file moves", ""),
                Key("version", integer(1, _LARGEST_SIZE),
                    "the registered version that schemas reference. The stack then leaves the subject alone",
                    0, follows="the stack registers the type"),
            ),
            _FILE_RULE, _FILE_HINT.removeprefix("the "),
        ),
        "schemas that other schemas refer to by name. The subject of each is called like its type in Avro, "
        "and otherwise like its path; in JSON Schema, with dots for slashes", ""),
    Key("streams",
        mapping_of(section(*_STREAM), TOPIC_RULE.pattern, f"name for a stream. {_NAME_HINT}"),
        "the streams by name. The topic has the same name", ""),
    Key("topics",
        mapping_of(section(*_TOPIC), TOPIC_RULE.pattern, f"name for a topic. {_NAME_HINT}"),
        "plain topics by name: without schemas and dead letters", ""),
    Key("services",
        mapping_of(
            section(
                Key("produce", _TOPICS,
                    "it writes to these topics, whoever owns them. A prefix covers dead letter queues, too",
                    ""),
                Key("consume", _TOPICS,
                    "it reads these topics, whoever owns them, and writes the dead letters of the stack's "
                    "streams among them. A prefix covers dead letter queues, too", ""),
                Key("repair", _PREFIXES,
                    "it reads and replays the dead letters of the stack's streams with these prefixes", ""),
                Key("manage", _PREFIXES,
                    "it creates, writes, reads and deletes topics with these prefixes, as Kafka Streams and "
                    "Connect do. Each begins with its name and a dash, or for Quix Streams is "
                    "`changelog__GROUP--*` or `repartition__GROUP--*`, and covers no declared topic", ""),
                Key("inspect", choice(*DEPTHS),
                    "it describes all topics, groups and brokers, and with `messages` reads all topics, as "
                    "tools such as AKHQ do. It can change nothing", ""),
                Key("groups", texts(GROUPS, GROUP.pattern, example="legacy-readers"),
                    "consumer groups that it may use beside those that are named after it", ""),
            ),
            SERVICE_RULE.pattern, "name of a service, such as sensor-gateway",
        ),
        "rights on any topics and on further consumer groups, if the platform requires a login. They add to "
        "the `access` of single streams", ""),
    DELETED,
)
# fmt: on
"""The keys at the top of the file."""
