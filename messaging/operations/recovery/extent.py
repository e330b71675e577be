"""Decides how much of a point a recovery or a drill brings back, and says what that takes and leaves."""

import shlex
from collections import Counter
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from messaging.admin import formats
from messaging.backup.restore import estimate
from messaging.backup.restore.estimate import Estimate
from messaging.backup.restore.recent import Cut, History, Share
from messaging.backup.store import Point, Store, marks
from messaging.conventions import history
from messaging.conventions.history import HistoryStore
from messaging.errors import CommandError
from messaging.operations.recovery import disks
from messaging.operations.recovery.disks import Disk, Folders
from messaging.stack.engines import DockerEngine
from messaging.stack.recovery import Recovery, RecoveryOptions
from messaging.texts import spellings
from messaging.texts.spellings import rounded_duration
from messaging.texts.text import short_list

_SUGGESTED = "1h"
"""The ``--recent`` with which a plan for everything is compared."""


@dataclass(frozen=True, kw_only=True, slots=True)
class Extent:
    """Both ways to bring a point back: everything, or only what is recent or unread."""

    given: str
    """The value of ``--recent``; empty for everything."""
    cut: Cut
    everything: Estimate
    recent: Estimate
    disks: Sequence[Disk]

    @property
    def starts(self) -> list[tuple[str, int, int]]:
        """Topic, partition and first offset of each partition that leaves messages behind."""
        return [(*partition, start) for partition, start in self.cut.starts.items()] if self.given else []

    def facts(self) -> dict[str, Any]:
        """Return its members of a plan for JSON."""
        recent = {
            "since": formats.iso(self.cut.since) if self.cut.since > 0 else None,
            "byTimestamps": self.cut.by_timestamps,
            "leftBehind": [
                {"topic": name, "messages": count, "bytes": size} for name, count, size in self._left()
            ],
            "unread": [
                {"group": group, "topic": topic, "messages": count}
                for (group, topic), count in self.cut.pins.items()
            ],
        }
        seconds = {"everything": round(self.everything.seconds), "recent": round(self.recent.seconds)}
        return {
            "recent": recent if self.given else None,
            "estimatedSeconds": seconds,
            "disks": [*map(formats.plain, self.disks)],
        }

    def lines(self) -> Iterator[tuple[str, str]]:
        """Yield its lines of a plan for people, each with its heading."""
        if self.given:
            yield from self._account()
        ways = [
            f"{rounded_duration(self.everything.seconds)} for everything",
            f"{rounded_duration(self.recent.seconds)} with --recent {self.given or _SUGGESTED}",
        ]
        chosen, other = reversed(ways) if self.given else ways
        yield "duration", f"the restore takes about {chosen} ({other}). Deploying adds a few minutes"
        yield from (("disk", str(disk)) for disk in self.disks)

    def _account(self) -> Iterator[tuple[str, str]]:
        for topic, count, size in self._left():
            yield "left behind", f"about {count:,} older messages of {topic} ({formats.size(size)})"
        if not self.cut.starts:
            yield "left behind", "nothing: each message is recent, unread, or of a topic that stays whole"
        for (group, topic), count in Counter(self.cut.pins).most_common():
            older = f"about {count:,} older messages of {topic}"
            yield "unread", f"{older} come back, too: the group {group} has not read them"
        if self.cut.starts:
            yield "recent", f"all since {formats.iso(self.cut.since)} comes back. The rest stays in the store"
            if self.cut.by_timestamps:
                yield (
                    "recent",
                    "the store has no restore point of that time, so the messages' own timestamps decide",
                )
            yield "recent", "readers without committed offsets are unknown: name their topics with --whole"

    def _left(self) -> list[tuple[str, int, int]]:
        """Return topic, messages and bytes of what stays behind, the largest first."""
        counts: Counter[str] = Counter()
        sizes = Counter({topic: 0 for topic, _ in self.cut.starts})
        for share in self.cut.left:
            counts[share.topic] += share.messages
            sizes[share.topic] += share.size
        return [(topic, counts[topic], size) for topic, size in sizes.most_common()]


def decide(
    store: Store,
    point: Point,
    options: RecoveryOptions,
    engines: Mapping[str, DockerEngine],
    *,
    folders: Folders | None = None,
    replicas: int | None = None,
    topics: Collection[str] = (),
) -> Extent:
    """Cut the point, and estimate both ways. Changes nothing.

    Args:
        store: the backup.
        point: the point to restore.
        options: of these, ``recent`` and ``whole`` count.
        engines: the new hosts.
        folders: where their brokers keep data. Default: one broker a host, on a plain volume.
        replicas: the new replication factor. Default: each topic's saved one.
        topics: the topics to restore. Default: all.
    """
    history = History(store, point, topics)
    _check_whole(options, history.topics, point)
    cut = history.cut(spellings.seconds(options.recent or _SUGGESTED) or 0, options.whole)
    folders = {host: [""] for host in engines} if folders is None else folders
    hosts = sum(map(bool, folders.values())) or 1

    def factor(shares: Sequence[Share]) -> float:
        saved = sum(share.size * history.topics[share.topic]["replicas"] for share in shares)
        return replicas or saved / (sum(share.size for share in shares) or 1)

    whole = history.shares({})
    kept = history.shares(cut.starts)
    everything = estimate.of(store, whole, factor(whole), hosts)
    recent = estimate.of(store, kept, factor(kept), hosts) if cut.starts else everything
    size = recent.size * factor(kept) if options.recent else everything.size * factor(whole)
    return Extent(
        given=options.recent,
        cut=cut,
        everything=everything,
        recent=recent,
        disks=disks.measure(engines, folders, size),
    )


def _check_whole(options: RecoveryOptions, saved: Collection[str], point: Point) -> None:
    if options.whole and not options.recent:
        raise CommandError("--whole names the exceptions of --recent. Add --recent, or leave --whole out")
    if unknown := sorted({*options.whole}.difference(saved)):
        raise CommandError(
            f"--whole: restore point {point.number} has no topic {', '.join(unknown)}. It has: "
            f"{short_list(sorted(saved), shown=50)}"
        )


def refuse_change(unfinished: Recovery, options: RecoveryOptions) -> None:
    """Raise an error if the options would continue a recovery with other messages than it began with."""
    began = unfinished.options
    is_same_time = spellings.seconds(options.recent) == spellings.seconds(began.recent)
    if not is_same_time or {*options.whole} != {*began.whole}:
        raise CommandError(
            "nothing was changed: --recent and --whole cannot change once the platform exists, and "
            f"{unfinished.refusal}. To begin again, see docs/restore.md#when-a-recovery-stops"
        )


def history_stores(store: Store, point: Point, starts: Sequence[Sequence[Any]]) -> list[HistoryStore]:
    """Return the stores that have older messages once a point is recovered from these `starts` on."""
    topics = tuple(sorted({topic for topic, *_ in starts}))
    own = HistoryStore(store=store.location.to, at=str(formats.iso(point.time)), topics=topics)
    return [*point.history, own] if topics else [*point.history]


def earlier_history_advice(recovery: Recovery) -> list[str]:
    """Say which stores of earlier recoveries must stay, and how to read them."""
    stores = history.read(recovery.history)
    if recovery.starts:
        stores = stores[:-1]
    return [reading_advice(store, recovery.stack) for store in stores]


def reading_advice(earlier: HistoryStore, stack: str) -> str:
    """Say that a store must stay, and how to read the older messages in it."""
    topic = next(iter(earlier.topics), "TOPIC")
    words = [earlier.store, "-t", f"{topic}:{topic}-history", "--at", f"@{earlier.at}", "--stack", stack]
    return (
        f"{marks.history_remark(earlier)}. To read them, restore a topic beside the live one: "
        f"`messaging restore {shlex.join(words)} --execute`"
    )


def history_advice(store: Store, done: Recovery) -> str:
    """Say that the old store must stay, and how to read what a recovery with ``--recent`` has left there."""
    topics = sorted({topic for topic, *_ in done.starts})
    point = next(store.readable([done.point]), None)
    options = RecoveryOptions(
        at=f"@{formats.iso(point.time)}" if point else "",
        keep_old=done.options.keep_old,
        skip_damaged=done.options.skip_damaged,
        endpoint=done.options.endpoint,
        region=done.options.region,
        authority=done.options.authority,
    )
    words = [done.location, "-t", f"{topics[0]}:{topics[0]}-history", *options.words(), "--stack", done.stack]
    return (
        f"keep {done.location}: only it has the older messages of {short_list(topics)}. To read them, "
        f"restore a topic beside the live one: `messaging restore {shlex.join(words)} --execute`"
    )
