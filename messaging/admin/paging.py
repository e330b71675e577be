"""Where a page of messages begins in each partition, and where its neighbours do. Pure.

A page has the same number of slots for each partition. One that has run out leaves slots empty, and the link
to the next page counts them. The way back leaves as many empty, so it leads through the same pages.
"""

from collections.abc import Mapping
from typing import NamedTuple


class Edge(NamedTuple):
    """The border between two pages in one partition."""

    offset: int
    empty: int = 0
    """The empty slots between the offset and the border; negative if the border is the earlier one."""

    def slots(self, size: int, *, backwards: bool) -> int:
        """Return how many messages a page with `size` slots shows if it begins here."""
        ahead = -self.empty if backwards else self.empty
        return max(0, size + min(0, ahead))

    def after(self, size: int, shown: int, offset: int, *, backwards: bool) -> "Edge":
        """Return the other edge of a page that began here, has `shown` messages, and got to `offset`."""
        sign = -1 if backwards else 1
        ahead = sign * self.empty
        if shown:  # messages have arrived since the partition ran out, or an earlier page ran out of time
            ahead = min(0, ahead)
        return Edge(offset, sign * (ahead + size - shown))


def text(edges: Mapping[int, Edge]) -> str:
    """Return edges by partition as a link has them, such as ``0:17,1:0:-46``."""
    return ",".join(
        f"{partition}:{edge.offset}" + (f":{edge.empty}" if edge.empty else "")
        for partition, edge in sorted(edges.items())
    )
