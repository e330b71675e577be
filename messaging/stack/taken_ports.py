"""Explains why Docker could not start a container whose port is taken."""

import re
from typing import Any

_TAKEN = re.compile("port is already allocated|address already in use", re.IGNORECASE)
_PORT = re.compile(r"(?:\d+\.\d+\.\d+\.\d+|\]|:):(\d+)")
"""Docker's versions word the error differently, but all name the host's address first."""


def problem(client: Any, container: str, error: str, host: str = "") -> str:
    """Says which port is taken, by what, and what to do; empty for any other error of Docker's."""
    if not (_TAKEN.search(error) and (match := _PORT.search(error))):
        return ""
    port = int(match[1])
    holders = [
        other["Names"][0][1:]
        for other in client.containers()
        if any(published.get("PublicPort") == port for published in other.get("Ports") or ())
    ]
    holder = "another process: `ss -ltnp` shows which. End it"
    if holders:
        holder = f"the container {holders[0]}. Stop it: `docker stop {holders[0]}`"
    return (
        f"{container} was not started: its port {port}{host and f' on host {host}'} is taken by {holder}, "
        "then run this command again"
    )
