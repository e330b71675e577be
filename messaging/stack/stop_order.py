"""Decides when each of the brokers that are also voters gets its signal to stop. Pure.

A broker shuts down cleanly only after the quorum has let it go. Without a quorum it waits until it is killed,
and must recover its logs.
"""

from collections.abc import Mapping, Sequence

CLOSING_SECONDS = 0.2
"""A node needs at least this long to shut down. Heartbeat intervals up to this need no delay."""


def batches(running: Sequence[str], *, voters: int) -> list[Sequence[str]]:
    """Groups the voters for stopping: one at a time while a quorum remains, then the rest together.

    The caller puts the broker that leads most partitions first, because its handover takes longest; the rest
    then need about the same time.
    """
    spare = max(len(running) - (voters // 2 + 1), 0)
    return [*([name] for name in running[:spare]), *([running[spare:]] if running else [])]


def delays(leads: Mapping[str, int], *, heartbeat: float) -> dict[str, float]:
    """Returns the brokers of the last batch whose signal must wait, and for how many seconds.

    The broker that asks last is let go at once, and takes the quorum with it. The others hear that they may
    go only in the answer to their next heartbeat, so the last one is signalled one interval later. A broker
    that leads nothing is let go at once, too, and must not be early.

    Args:
        leads: how many partitions each broker of the batch leads.
        heartbeat: the seconds between two heartbeats of a broker.
    """
    early = [name for name in sorted(leads, key=leads.__getitem__)[1:] if leads[name]]
    if not early or heartbeat <= CLOSING_SECONDS:
        return {}
    return {name: heartbeat for name in leads if name not in early}
