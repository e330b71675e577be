"""Says in one line what the canary saw during a rolling restart.

The gates record when the restart began. They run in the same process as ClusterReady, which prints the line.
"""

import json
import time
from collections.abc import Mapping
from typing import Any

from messaging.docker.commands import get_page
from messaging.docker.docker_engine import DockerEngineError, connected
from messaging.services.settings_file import PORT
from messaging.texts.text import counted

_ASK_SECONDS = 15
_SLACK_SECONDS = 2
_began: dict[str, float] = {}
"""When this run let the first running node of a cluster stop, by the cluster's id."""


def note_restart(cluster_id: str) -> None:
    """Note that a running node stops now."""
    _began.setdefault(cluster_id, time.monotonic())


def report(cluster_id: str, canary: Mapping[str, str]) -> str:
    """Return the report; empty if no node restarted. ``canary`` names its Docker engine and container."""
    if cluster_id not in _began:
        return ""
    seconds = time.monotonic() - _began.pop(cluster_id)
    try:
        return describe(_summary(canary, seconds), seconds)
    except DockerEngineError, ValueError:
        # This update may not have created the canary yet.
        return f"the canary saw nothing of this rolling restart: {canary['container']} did not run or answer"


def describe(summary: Mapping[str, Any], seconds: float) -> str:
    """Format the canary's summary of a rolling restart that took ``seconds``."""
    sent = summary["sent"]
    read = summary["read"]
    if not sent:
        return "the canary sent no probes during this rolling restart: its log says why"
    span = f"the rolling restart ({seconds:.0f} s)"
    if summary["seconds"] < seconds - _SLACK_SECONDS:
        span = f"the last {summary['seconds']:.0f} s of {span}"
    fates = {"failed": "failed", "pending": "not back yet", "lost": "acknowledged but lost"}
    parts = [
        f"{'all' if read == sent else f'{read:,} of'} {counted(sent, 'probe')} came back",
        *([f"the slowest after {summary['slowestSeconds']:.2f} s"] if read else []),
        *(f"{summary[name]:,} {fate}" for name, fate in fates.items() if summary[name]),
    ]
    return f"{'warning: ' if summary['lost'] else ''}canary during {span}: {', '.join(parts)}"


def _summary(canary: Mapping[str, str], seconds: float) -> Any:
    """Fetch the summary from inside the canary's container, because its port is not published."""
    url = f"http://127.0.0.1:{PORT}/summary?seconds={seconds:.1f}"
    with connected(canary["dockerHost"]) as client:
        return json.loads(get_page(client, canary["container"], url, seconds=_ASK_SECONDS))
