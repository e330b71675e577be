"""Tells a gap that compaction has left from one in which a broker has skipped a damaged batch.

A broker finds a batch by the base offsets and lengths in its log, which no checksum covers. If one of them is
wrong, it answers without an error, but begins at a later batch or in the next log segment.
"""

from collections.abc import Callable, Iterable

from messaging.backup.log.fetched import Fetched
from messaging.kafka import damage

SKIPS = "the broker skips messages that it has, so the length or the base offset of a batch is wrong"
LACKS = "the broker skips messages that another replica has, and the topic is not compacted"
NOTHING = "the broker returns nothing from there although its log goes on, so its segment or index is wrong"


def by_neighbours(
    fetched: Fetched, offset: int, read: Callable[[int], Fetched], seen_base: int | None
) -> str:
    """Return why an answer that does not begin at `offset` is wrong; empty if its neighbours confirm it.

    `read` fetches from the same broker. `seen_base` is the base offset that the last answer ended before.
    """
    first = fetched.stored[0].head
    start = min(offset, first.base_offset)
    if seen_base != first.base_offset and start > max(fetched.low, 0):
        earlier = read(start - 1)
        if earlier.damaged and earlier.damaged.first >= start:
            return earlier.damaged.reason
        if earlier.next_base is not None and offset <= earlier.next_base < first.base_offset:
            return SKIPS
    is_alone = len(fetched.stored) == 1 and fetched.next_base is None and first.next_offset < fetched.stable
    if is_alone and first.base_offset > offset:
        # If it really begins at `offset`, another batch follows it here.
        later = read(offset + first.next_offset - first.base_offset).stored
        if later and later[0].head.base_offset < first.base_offset:
            return damage.ORDER
    return ""


def by_replicas(fetched: Fetched, of_followers: Iterable[Fetched]) -> str:
    """Return why a gap in a topic that is not compacted is wrong; empty if all replicas have it."""
    base = fetched.stored[0].head.base_offset
    has_more = any(other.stored and other.stored[0].head.base_offset < base for other in of_followers)
    return LACKS if has_more else ""
