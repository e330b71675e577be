"""Renders Grafana's dashboards without Grafana: coloured numbers, and lines over time.

It supports the panels ``stat`` and ``timeseries`` with queries, legends, units and thresholds, and of
the variables only ``$__interval`` and ``$__rate_interval``. With them, a query covers the whole time between
two points, so that no event is missed in a long range.
"""

import json
import math
import re
import time
from collections.abc import Callable, Mapping, Sequence
from functools import partial
from pathlib import Path
from typing import Any

from messaging.admin import formats
from messaging.admin.prometheus import Prometheus
from messaging.admin.timed_reads import Deadline
from messaging.texts.spellings import rounded_duration

FOLDER = Path("/etc/dashboards")
WIDTH, HEIGHT = 600, 180
"""Size of the area for lines."""
_POINTS = 120
_MOST_LINES = 12
_KINDS = {"green": "ok", "orange": "warn", "yellow": "warn", "red": "bad"}
_UNIT_SUFFIXES = {"cps": "/s", "reqps": "/s", "ms": " ms"}
_MINUTE = 60
_HOUR = 3600
_SCRAPE_SECONDS = 15


def load() -> dict[str, Any]:
    """All dashboards by name, the overview first."""
    files = sorted(FOLDER.glob("*.json"), key=lambda file: (file.stem != "overview", file.stem))
    return {file.stem: json.loads(file.read_text(encoding="utf-8")) for file in files}


def readers(board: Mapping[str, Any], prometheus: Prometheus, hours: int) -> dict[str, Any]:
    """The reader of each panel, by its title, in the order of their positions."""
    panels = sorted(board["panels"], key=lambda panel: (panel["gridPos"]["y"], panel["gridPos"]["x"]))
    kinds: dict[str, Callable[..., Any]] = {"stat": _number, "timeseries": partial(_lines, hours=hours)}
    return {
        panel["title"]: partial(kinds[panel["type"]], panel, prometheus)
        for panel in panels
        if panel["type"] in kinds
    }


def _number(panel: Mapping[str, Any], prometheus: Prometheus, deadline: Deadline) -> dict[str, Any]:
    series = prometheus.now(panel["targets"][0]["expr"], deadline)
    value = float(series[0]["value"][1]) if series else math.nan
    defaults = panel["fieldConfig"]["defaults"]
    colour = ""
    for step in defaults["thresholds"]["steps"]:
        if step["value"] is None or value >= step["value"]:
            colour = step["color"]
    is_known = not math.isnan(value)
    return {
        "value": value if is_known else None,
        "text": format_value(value, defaults["unit"]) if is_known else "unknown",
        "kind": _KINDS.get(colour, "") if is_known else "warn",
    }


def _lines(panel: Mapping[str, Any], source: Prometheus, deadline: Deadline, *, hours: int) -> dict[str, Any]:
    end = int(time.time())  # whole seconds, so that rounding does not drop the last point
    start = end - hours * _HOUR
    step = hours * _HOUR // _POINTS
    series = [
        (
            _legend(target.get("legendFormat", ""), series["metric"]),
            [(float(at), value) for at, text in series["values"] if math.isfinite(value := float(text))],
        )
        for target in panel["targets"]
        for series in source.since(with_step(target["expr"], step), start, end, step, deadline)
    ]
    # if there are too many lines, the largest are shown
    series = sorted(series, key=lambda line: -max((value for _, value in line[1]), default=0))
    top = max((value for _, points in series for _, value in points), default=0) or 1
    unit = panel["fieldConfig"]["defaults"]["unit"]
    return {
        "description": panel.get("description", ""),
        "lines": [
            {
                "name": name,
                # a line that has ended has no present value
                "last": format_value(points[-1][1], unit) if points and end - points[-1][0] < step else "",
                **_paths(points, start, end, step, top),
            }
            for name, points in series[:_MOST_LINES]
        ],
        "more": max(0, len(series) - _MOST_LINES),
        "scale": [format_value(top * part / 2, unit) for part in (2, 1, 0)],
        "times": [formats.moment(int(start + (end - start) * part / 2) * 1000)[5:16] for part in (0, 1, 2)],
    }


def with_step(query: str, step: int) -> str:
    """The query for points that are `step` seconds apart, with Grafana's values for its variables."""
    window = max(step + _SCRAPE_SECONDS, 4 * _SCRAPE_SECONDS)
    return query.replace("$__rate_interval", f"{window}s").replace("$__interval", f"{step}s")


def _paths(
    points: Sequence[tuple[float, float]], start: float, end: float, step: float, top: float
) -> dict[str, str]:
    """SVG paths: the line, with gaps for missing values, and dots for the points without a neighbour."""
    runs: list[list[str]] = []
    before = -math.inf
    for at, value in points:
        if at - before >= 1.5 * step:
            runs.append([])
        x = WIDTH * (at - start) / (end - start)
        y = HEIGHT * (1 - max(value, 0) / top)
        runs[-1].append(f"{x:.1f} {y:.1f}")
        before = at
    return {
        "path": "".join(f"M{'L'.join(run)}" for run in runs),
        "dots": "".join(f"M{run[0]}h0" for run in runs if len(run) == 1),
    }


def _legend(form: str, labels: Mapping[str, str]) -> str:
    if not form:
        return ", ".join(value for name, value in labels.items() if name != "__name__")
    return re.sub(r"\{\{\s*(\w+)\s*\}\}", lambda label: labels.get(label[1], ""), form)


def format_value(value: float, unit: str) -> str:
    """A number with its unit, by Grafana's name of the unit."""
    if unit == "percentunit":
        # An availability just below 100 % must not be rounded up to it.
        return f"{min(value, 0.9999):.2%}" if 0.99 < value < 1 else f"{value:.0%}"  # noqa: PLR2004
    if unit in {"bytes", "Bps"}:
        return formats.size(int(value)) + ("/s" if unit == "Bps" else "")
    if unit == "s" and value >= _MINUTE:
        return rounded_duration(value)
    exact = value == int(value) or value >= 100  # noqa: PLR2004 - three digits say enough
    text = formats.number(round(value)) if exact else f"{value:.3g}"
    return text + (" s" if unit == "s" else _UNIT_SUFFIXES.get(unit, ""))
