"""Asks whether a node's start script has stopped Kafka, because its recovery would delete messages."""

from collections.abc import Sequence

from messaging.cluster.data_folder import HELD_FILE, HeldSegment, held_segment
from messaging.docker.node_files import NodeFiles
from messaging.texts.text import short_list


def held_on(files: NodeFiles) -> HeldSegment | None:
    """Returns the segment at which a node waits, or has waited before it was stopped."""
    return held_segment(files.read(HELD_FILE))


def waits_for_repair(nodes: Sequence[str], stack: str) -> str:
    """Says that Kafka does not run on these nodes, and what to do."""
    return (
        f"Kafka does not start on {short_list(nodes)}, because it would delete messages of a damaged log. "
        f"Run `messaging repair --stack {stack}`"
    )
