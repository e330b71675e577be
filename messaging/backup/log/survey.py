"""Asks all brokers for their view of the cluster, so that a broker that is cut off does not decide."""

from collections.abc import Callable, Collection
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import replace

from messaging.backup.log import views
from messaging.kafka.cluster import reaches_controller
from messaging.kafka.metadata import read_with_ids
from messaging.kafka.model import Metadata
from messaging.kafka.protocol import Address, Node, NodeError

_AT_ONCE = 8


def newest(
    nodes: Callable[[Address], Node], broker: Address, first: Metadata, others: Collection[Address]
) -> Metadata:
    """Return the newest view of the cluster of which `broker` has given the `first` one.

    It asks the `others`, and each broker that a view lists.
    """

    def of_cluster(other: Address) -> Metadata | None:
        with suppress(NodeError):
            if (layout := read_with_ids(nodes(other))).cluster_id == first.cluster_id:
                return layout
        return None

    known = {broker: first}
    asked = {broker}
    while waiting := [*{*others, *(at for each in known.values() for at in each.addresses.values())} - asked]:
        asked.update(waiting)
        with ThreadPoolExecutor(_AT_ONCE, thread_name_prefix="views") as pool:
            answers = zip(waiting, pool.map(of_cluster, waiting), strict=True)
            known |= {other: layout for other, layout in answers if layout}
    source = views.newest(known)
    layout = known[source]
    # A broker that was elected knows it. So only a replica that is silent can be a newer leader.
    if doubtful := views.with_silent_replicas(layout, known, in_sync=False):
        is_connected = reaches_controller(nodes(source))
        if is_connected is None:
            doubtful = views.with_silent_replicas(layout, known, in_sync=True)
        if not is_connected:
            return replace(layout, unconfirmed=doubtful)
    return layout
