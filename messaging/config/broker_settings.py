"""Kafka's broker settings: which are reserved, which are dynamic, and which values are unsafe."""

import math
import re
from collections.abc import Collection
from contextlib import suppress

from messaging.texts import spellings
from messaging.texts.phrases import phrase, stack_key
from messaging.texts.text import shown

DYNAMIC = frozenset(
    """
    compression.gzip.level compression.lz4.level compression.type compression.zstd.level
    log.cleaner.backoff.ms log.cleaner.dedupe.buffer.size log.cleaner.delete.retention.ms
    log.cleaner.io.buffer.load.factor log.cleaner.io.buffer.size log.cleaner.io.max.bytes.per.second
    log.cleaner.max.compaction.lag.ms log.cleaner.min.cleanable.ratio log.cleaner.min.compaction.lag.ms
    log.cleanup.policy log.flush.interval.messages log.flush.interval.ms log.index.interval.bytes
    log.index.size.max.bytes log.message.timestamp.after.max.ms log.message.timestamp.before.max.ms
    log.message.timestamp.type log.preallocate log.retention.bytes log.retention.ms log.roll.jitter.ms
    log.roll.ms log.segment.bytes log.segment.delete.delay.ms max.connection.creation.rate max.connections
    max.connections.per.ip max.connections.per.ip.overrides message.max.bytes producer.id.expiration.ms
    transaction.partition.verification.enable
    """.split()  # noqa: SIM905 - a table reads better than thirty quoted lines
)
"""Settings that Kafka changes for the whole cluster without a restart.

Sizes of thread pools are left out: a starting broker rejects a value below half or above double of its static
one, and then rejects every other dynamic change, too.
"""

OFFSETS_RETENTION_MINUTES = 100 * 365 * 24 * 60
"""How long the platform's brokers keep the offsets of a group without members."""

RULE = re.compile(r"[a-z][a-z0-9]*(\.[a-z0-9]{2,})+")
"""The pattern of a setting's name. It excludes single letters between dots, which images read differently."""

_OWNED = {
    "the program decides it from the topology": (
        r"(node|broker)\.id|process\.roles|controller\.(quorum(?!\..*\.ms$)|listener)\..*"
        r"|listener\..*"
        r"|(advertised\.)?(listeners|host|port)(\.name)?|inter\.broker\..*|(metadata|cordoned)\.log\.dirs?"
        r"|data\.dirs"
    ),
    "the platform's durability depends on it": (
        r"unclean\.leader\.election\.enable|controlled\.shutdown\.enable|(offsets\.topic|transaction\.state\.log"
        r"|share\.coordinator\.state\.topic)\.(min\.isr|num\.partitions)"
    ),
    "each stream and topic states its own `partitions`": r"num\.partitions",
    "a typo would become a topic. Declare each topic, or create it with `messaging topic create`": (
        r"auto\.create\.topics\.enable"
    ),
    "`messaging rebalance` sets and clears it": r"(leader|follower)\.replication\.throttled\.rate",
    "use the setting in milliseconds (.ms), which needs no restart, and a preview shows what it deletes": (
        r"log\.retention\.(minutes|hours)|log\.roll\.(jitter\.)?hours"
    ),
    phrase("the listeners are configured by ", stack_key("security")): (
        r"(ssl|sasl|authorizer|super|principal|security|password)\..*|.*\.password"
        r"|delegation\.token\.(secret|master)\.key"
    ),
    phrase(
        "it would let clients past the ACLs. Give each service its rights with `access`, and see ",
        stack_key("security"),
    ): r"allow\.everyone\..*|early\.start\.listeners",
    "it would let a setting's value read the node's keys and passwords": r"config\.providers(\..*)?",
    phrase("it is not a Kafka setting. Set the log level with ", stack_key("cluster.logLevel")): (
        r"log4j2?\.(?!opts$).+|((kafka|broker|root)\.)?(log(ger|ging)?\.?|rootlogger\.)(root\.)?(log)?level(\..+)?"
    ),
    "it is not a Kafka setting, and would affect every tool that starts in a node's container": (
        r"(.+\.)?opts|(heap|jmx|jvm|(tools\.)?log4j)\..+"
    ),
}


OUR_KEYS = {
    name: key
    for key, names in {
        "cluster.minInsyncReplicas": (
            "min.insync.replicas transaction.state.log.min.isr share.coordinator.state.topic.min.isr"
        ),
        "cluster.replicationFactor": (
            "default.replication.factor offsets.topic.replication.factor "
            "transaction.state.log.replication.factor share.coordinator.state.topic.replication.factor"
        ),
        "cluster.dataFolder": "log.dir log.dirs",
        "cluster.nodes.N.rack": "broker.rack",
        "listeners.advertisedHost": "advertised.host.name",
    }.items()
    for name in names.split()
}
"""The keys of a stack's file that decide these settings, and take the same values."""

_OF_TOPICS = {
    "flush.messages": "log.flush.interval.messages",
    "flush.ms": "log.flush.interval.ms",
    "max.message.bytes": "message.max.bytes",
    "min.cleanable.dirty.ratio": "log.cleaner.min.cleanable.ratio",
    "segment.ms": "log.roll.ms",
}
"""Broker settings by topic setting, where the name differs by more than a prefix."""
_MIB = 1024 * 1024
LEAST = {
    name: (least, why)
    for names, least, why in (
        # All clients on the host come from one address, that of the Docker network or the load balancer.
        (
            "max.connections max.connections.per.ip max.connections.per.ip.overrides",
            100,
            "registries, load balancer and this program would be locked out, and could not undo it",
        ),
        (
            "max.connection.creation.rate",
            100,
            "registries, load balancer and this program would be locked out",
        ),
        (
            "message.max.bytes",
            _MIB,
            "brokers would reject batches of usual size, including offsets and schemas",
        ),
        ("socket.request.max.bytes", 2 * _MIB, "brokers would refuse what clients send"),
        ("offsets.retention.minutes", 10_080, "consumers that were down would lose their offsets"),
        ("producer.id.expiration.ms", 3_600_000, "a producer's retries could write duplicates"),
        ("log.cleaner.threads num.replica.fetchers", 1, "no thread would do this work"),
        ("log.cleaner.dedupe.buffer.size", 2 * _MIB, "Kafka needs more than 1 MiB for a thread"),
    )
    for name in names.split()
}
"""The minimum of each setting that the platform needs, and why; stricter than Kafka's own."""
WHERE_DURABLE = {"offsets.retention.minutes", "producer.id.expiration.ms"}
"""Minimums that apply in durable environments only."""


def refusal(name: str, value: str = "") -> str | None:
    """Return why a stack may not change a setting to this value; None if it may."""
    if key := OUR_KEYS.get(name):
        return phrase(
            "the platform has a key for it. Set ", stack_key(key), value and f" to {value}", " instead"
        )
    if broker_name := _OF_TOPICS.get(name) or next(
        iter({f"log.{name}", f"log.cleaner.{name}"} & DYNAMIC), ""
    ):
        return f"it is a topic's setting, and the brokers call it {broker_name}"
    return next((reason for reason, rule in _OWNED.items() if re.fullmatch(rule, name)), None)


def fault(name: str, value: str, *, durable: bool) -> str | None:
    """Return why a value is unsafe for this platform; None if it is safe."""
    if number := spellings.for_kafka(name, value):
        return f"is {shown(value)}, but Kafka takes a number. Write it as {number}"
    if name == "log.cleaner.enable" and value.lower() != "true":
        return f"is {value}: compacted topics would grow for ever"
    if name not in LEAST or (name in WHERE_DURABLE and not durable):
        return None
    least, why = LEAST[name]
    # max.connections.per.ip.overrides is a list of address:number.
    for amount in (_number(part.rpartition(":")[2]) for part in value.split(",")):
        if amount is None:
            return f"is {shown(value)}. It must be a number"
        if amount < least:
            return f"is {value}: {why}. At least {least} here"
    return None


def same(value: str, other: str) -> bool:
    """Whether two texts mean the same value. Kafka normalizes values: 10000000 becomes ``1.0E7``."""
    return _value(value) == _value(other)


def _value(text: str) -> int | float | list[str]:
    if (number := _number(text)) is not None:
        return number
    words = [word.strip() for word in text.split(",")]
    return [word.lower() if word.lower() in {"true", "false"} else word for word in words]


def _number(text: str) -> int | float | None:
    try:
        return int(text)
    except ValueError:
        with suppress(ValueError):
            return number if math.isfinite(number := float(text)) else None
        return None


def are_forgotten(declared: Collection[str], live: Collection[str]) -> bool:
    """Whether Kafka has none of several dynamic settings, as after a loss of its metadata."""
    # Kafka sets this one itself when a cluster is formed.
    expected = set(declared) - {"min.insync.replicas"}
    return len(expected) > 1 and expected.isdisjoint(live)
