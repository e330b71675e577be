"""Asks all brokers for their view of the cluster, so that a broker that is cut off does not decide."""

from collections.abc import Callable, Collection
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import replace
from typing import Any

from kafka.protocol import admin, metadata

from messaging.backup.log import views
from messaging.backup.log.views import Layout
from messaging.kafka.protocol import Address, NodeError, UnknownRequestError

Ask = Callable[[Address, Any, Any], Any]

_AT_ONCE = 8
_NOT_AUTHORIZED = 31


def view(ask: Ask, broker: Address) -> Layout:
    """Return one broker's view of all topics that this client may see."""
    request = metadata.MetadataRequest(topics=None, allow_auto_topic_creation=False, version=10)
    return views.of_answer(ask(broker, request, metadata.MetadataResponse), broker.login)


def newest(ask: Ask, broker: Address, first: Layout, others: Collection[Address]) -> Layout:
    """Return the newest view of the cluster of which `broker` has given the `first` one.

    It asks the `others`, and each broker that a view lists.
    """

    def of_cluster(other: Address) -> Layout | None:
        with suppress(NodeError):
            if (layout := view(ask, other)).cluster_id == first.cluster_id:
                return layout
        return None

    known = {broker: first}
    asked = {broker}
    while waiting := [*{*others, *(at for each in known.values() for at in each.brokers.values())} - asked]:
        asked.update(waiting)
        with ThreadPoolExecutor(_AT_ONCE, thread_name_prefix="views") as pool:
            answers = zip(waiting, pool.map(of_cluster, waiting), strict=True)
            known |= {other: layout for other, layout in answers if layout}
    source = views.newest(known)
    layout = known[source]
    # A broker that was elected knows it. So only a replica that is silent can be a newer leader.
    if doubtful := views.with_silent_replicas(layout, known, in_sync=False):
        is_connected = _reaches_controller(ask, source)
        if is_connected is None:
            doubtful = views.with_silent_replicas(layout, known, in_sync=True)
        if not is_connected:
            return replace(layout, unconfirmed=doubtful)
    return layout


def _reaches_controller(ask: Ask, broker: Address) -> bool | None:
    """Return whether the active controller answers through a broker; None if this client cannot ask that."""
    request = admin.DescribeQuorumRequest(topics=[("__cluster_metadata", [(0,)])], version=1)
    try:
        answer = ask(broker, request, admin.DescribeQuorumResponse)
    except UnknownRequestError:
        return None
    except NodeError:
        return False
    if answer.error_code == _NOT_AUTHORIZED:
        return None
    return not (answer.error_code or answer.topics[0].partitions[0].error_code)
