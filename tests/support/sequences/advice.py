"""Reads from an answer of `health` what an operator is told to do. Pure."""

import shlex
from collections.abc import Mapping
from typing import Any

from tests.support.sequences.drawing import OF_ROOM, Kind
from tests.support.sequences.record import Report

PASSING = frozenset({Kind.LOST_PACKETS, Kind.SLOW_DISK})
"""The faults that end by themselves: no command cures them, and the platform need not tell them apart."""
_ASKING_A_PERSON = {
    Kind.CLOCK: {"clock"},
    Kind.NO_APPLICATIONS: {"no-clients"},
    Kind.NO_FOLLOWERS: {"no-followers"},
    Kind.CUT_OFF: {"cut-off"},
    **{kind: {"disk", "out-of-disk", "disk-guard-holds", "disk-guard-filling"} for kind in OF_ROOM},
}
"""For each fault, the findings after which a person sets the clock, opens a port or frees the disk."""
_GIVING_UP = {"--accept-loss", "--skip-damaged"}


def asks_to_undo(report: Report, kind: Kind, node: str) -> bool:
    """Returns whether a finding leads a person to a fault. It must name the node, unless a disk is full."""
    return any(
        finding["kind"] in _ASKING_A_PERSON.get(kind, ()) and (kind in OF_ROOM or _names(finding, node))
        for finding in report.findings
    )


def commands(report: Report) -> list[list[str]]:
    """Returns the advised commands, each once and in the order of the findings, so that none asks."""
    cures = dict.fromkeys(finding["cure"] for finding in report.findings if finding["status"] != "healthy")
    return [[*shlex.split(cure), "--yes"] for cure in cures if cure]


def gives_up_data(command: list[str]) -> bool:
    """Returns whether a command accepts a loss. No sequence destroys all replicas, so none may need that."""
    return not _GIVING_UP.isdisjoint(command)


def _names(finding: Mapping[str, Any], node: str) -> bool:
    return node == finding["subject"] or node in finding["cause"]
