"""Kafka's own settings: which the platform decides, which change while Kafka runs, and what would harm it."""

import math
import re
from contextlib import suppress

from messaging.text import shown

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
"""What Kafka takes for the whole cluster while it runs, and again when a broker starts.

The sizes of thread pools are not here: a broker that starts takes none that is less than half or more than
double of what it was started with, and from then on refuses every other change of its settings as well.
"""

RULE = re.compile(r"[a-z][a-z0-9]*(\.[a-z0-9]{2,})+")
"""What a setting's name must match: images read single letters between dots in different ways."""

_OWNED = {
    "the program decides it from the topology": (
        r"(node|broker)\.id|broker\.rack|process\.roles|controller\.(quorum|listener)\..*|listener\..*"
        r"|(advertised\.)?(listeners|host|port)(\.name)?|inter\.broker\..*|(metadata\.|cordoned\.)?log\.dirs?"
        r"|data\.dirs"
    ),
    "what the platform promises depends on it": (
        r"min\.insync\.replicas|default\.replication\.factor|num\.partitions|auto\.create\.topics\.enable"
        r"|unclean\.leader\.election\.enable|controlled\.shutdown\.enable|(offsets\.topic|transaction\.state\.log"
        r"|share\.coordinator\.state\.topic)\.(replication\.factor|min\.isr|num\.partitions)"
    ),
    "`messaging rebalance` sets and clears it": r"(leader|follower)\.replication\.throttled\.rate",
    "the same in milliseconds (.ms) changes while Kafka runs, and a preview says what it deletes": (
        r"log\.retention\.(minutes|hours)|log\.roll\.(jitter\.)?hours"
    ),
    "the listeners are configured by messaging:security": (
        r"(ssl|sasl|authorizer|super|principal|security|password)\..*|.*\.password|delegation\.token\.secret\.key"
    ),
    "it is none of Kafka's, and every tool that starts in a node's container would take it, too": (
        r"(.+\.)?opts|(heap|jmx|jvm|(tools\.)?log4j)\..+"
    ),
}


_MIB = 1024 * 1024
LEAST = {
    name: (least, why)
    for names, least, why in (
        # All clients on the host come from one address, that of the Docker network or the load balancer.
        (
            "max.connections max.connections.per.ip max.connections.per.ip.overrides",
            100,
            "registries, load balancer and this program would be shut out, and could not set it back",
        ),
        ("max.connection.creation.rate", 100, "the same would be shut out"),
        ("message.max.bytes", _MIB, "clients send so much at once, offsets and schemas among it"),
        ("socket.request.max.bytes", 2 * _MIB, "brokers would refuse what clients send"),
        ("offsets.retention.minutes", 10_080, "consumers that were down would lose their place"),
        ("producer.id.expiration.ms", 3_600_000, "what is sent again would be there twice"),
        ("log.cleaner.threads num.replica.fetchers", 1, "nobody would work"),
        ("log.cleaner.dedupe.buffer.size", 2 * _MIB, "Kafka needs more than 1 MiB for a thread"),
    )
    for name in names.split()
}
"""The values from which on the platform works, and why not below: narrower than what Kafka takes."""
WHERE_DURABLE = {"offsets.retention.minutes", "producer.id.expiration.ms"}
"""Those that hold only where nothing may be lost."""


def refusal(name: str) -> str | None:
    """Why a stack's settings cannot change it; None if they can."""
    return next((reason for reason, rule in _OWNED.items() if re.fullmatch(rule, name)), None)


def fault(name: str, value: str, *, durable: bool) -> str | None:
    """What is wrong with a value for this platform; None if nothing is."""
    if name == "log.cleaner.enable" and value.lower() != "true":
        return f"is {value}: compacted topics would grow for ever"
    if name not in LEAST or (name in WHERE_DURABLE and not durable):
        return None
    least, why = LEAST[name]
    # One has several, each behind an address.
    for number in (_number(part.rpartition(":")[2]) for part in value.split(",")):
        if number is None:
            return f"is {shown(value)}. It must be a number"
        if number < least:
            return f"is {value}: {why}. At least {least} here"
    return None


def same(one: str, other: str) -> bool:
    """Whether two spellings are one value: Kafka shows what it has read, such as ``1.0E7`` for 10000000."""
    return _value(one) == _value(other)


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
