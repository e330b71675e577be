"""Checks the dashboards against a running Prometheus."""

import json

import requests

from messaging.console.boards import with_step
from tests.support import harness

FOLDER = harness.ROOT / "monitoring" / "dashboards"
NOTHING_YET = {
    "New dead letters",
    "Consumer lag by group, as time",
    "Bytes in by client",
    "Throttle time by client",
}
"""Panels that have no data on an unused cluster."""


def wait_for_data(prometheus, names):
    """Waits until each panel of these dashboards has data."""
    boards = [json.loads((FOLDER / f"{name}.json").read_text()) for name in names]
    panels = [panel for board in boards for panel in board["panels"] if panel["title"] not in NOTHING_YET]
    queries = [with_step(target["expr"], 120) for panel in panels for target in panel["targets"]]
    assert queries

    def have_data():
        address = f"{prometheus}/api/v1/query"
        answers = {query: requests.get(address, {"query": query}, timeout=10).json() for query in queries}
        empty = [query for query, answer in answers.items() if not answer["data"]["result"]]
        assert not empty, empty
        return True

    harness.wait_for(have_data, "data for every panel", 240, pause=5)
