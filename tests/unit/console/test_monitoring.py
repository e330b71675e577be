"""The console's alerts and dashboards, from a fake Prometheus."""

import re
from types import SimpleNamespace

import pytest
import yaml

from messaging.admin.prometheus import Prometheus
from messaging.console import boards
from messaging.console.app import create_app
from messaging.console.views import ConsoleCluster
from tests.support.harness import ROOT

PAGE = "/clusters/dev/monitoring"
WATCHDOG = {"state": "firing", "labels": {"alertname": "Watchdog"}, "annotations": {}, "activeAt": "2026"}


def alert(summary, severity="warning", **more):
    labels = {"alertname": "KafkaBrokerDown", "severity": severity}
    annotations = {"summary": summary, "action": "Do it", "runbook": "docs/runbooks.md#a"}
    at = "2026-01-31T12:00:00.123Z"
    return {"state": "firing", "labels": labels, "annotations": annotations, "activeAt": at} | more


def series(*values, **labels):
    return {"metric": labels, "values": [[number * 30, value] for number, value in enumerate(values)]}


@pytest.fixture
def prometheus(registry, monkeypatch):
    """Answers any query with what a test puts there."""
    monkeypatch.setattr(boards, "FOLDER", ROOT / "monitoring" / "dashboards")

    def answer_with(alerts=(), number="0", lines=()):
        sample = {"metric": {}, "value": [0, number]}
        for path, data in {
            "alerts": {"alerts": list(alerts)},
            "query": {"result": [sample]},
            "query_range": {"result": list(lines)},
        }.items():
            registry.instead[f"/api/v1/{path}"] = (200, {"status": "success", "data": data})

    answer_with([WATCHDOG])
    return answer_with


@pytest.fixture
def client(kafka, registry):
    cluster = ConsoleCluster(name="dev", kafka=kafka, registry=None, prometheus=Prometheus(registry.url))
    return create_app((cluster,)).test_client()


def test_pages_show_only_firing_alerts_with_the_most_severe_first(client, prometheus):
    assert "no alerts" in client.get(PAGE).text

    pending = alert("is not sure yet", state="pending")
    prometheus([alert("is slow"), WATCHDOG, alert("is down", "critical"), pending])

    for path in (PAGE, "/clusters/dev"):
        page = client.get(path).text
        assert page.index("is down") < page.index("is slow")
        assert "is not sure yet" not in page
    assert "2 alerts" in client.get(PAGE).text


def test_page_does_not_say_no_alerts_without_the_watchdog_or_prometheus(client, prometheus, registry):
    prometheus([])
    assert "no alerts" not in client.get(PAGE).text

    registry.instead.clear()
    page = client.get(PAGE)
    assert "not monitored" in page.text
    assert page.status_code == 503


def test_every_dashboard_is_rendered_with_its_labels_escaped(client, prometheus):
    evil = "<script>alert(1)</script>"
    prometheus([WATCHDOG], lines=[series("1", "NaN", "3", topic=evil, instance=evil, consumergroup=evil)])

    for name in boards.load():
        page = client.get(f"{PAGE}?board={name}&hours=6")
        assert page.status_code == 200
        assert "<script" not in page.text
        assert " style=" not in page.text, "the page's security policy ignores it"
        assert re.search(r'<path class="line l0" d="M', page.text)
        assert client.get(f"/api{PAGE}?board={name}").get_json()["errors"] == {}


def test_monitoring_page_does_not_exist_without_prometheus(kafka):
    client = create_app((ConsoleCluster(name="dev", kafka=kafka, registry=None),)).test_client()
    assert client.get(PAGE).status_code == 404
    assert "/monitoring" not in client.get("/clusters/dev").text


@pytest.mark.parametrize(
    ("value", "unit", "text"),
    [
        (0.154, "percentunit", "15%"),
        (2048, "Bps", "2.0 KiB/s"),
        (90, "s", "90 s"),
        (7200, "s", "2 h"),
        (12.345, "cps", "12.3/s"),
        (3, "short", "3"),
        (0.0123, "ms", "0.0123 ms"),
    ],
)
def test_numbers_are_written_in_their_unit(value, unit, text):
    assert boards.format_value(value, unit) == text


def test_a_line_has_a_gap_where_there_was_no_value_and_a_dot_for_a_single_point():
    paths = boards._paths([(0, 1), (30, 2), (120, 2)], 0, 120, 30, 2)
    assert paths == {"path": "M0.0 90.0L150.0 0.0M600.0 0.0", "dots": "M600.0 0.0h0"}


@pytest.mark.parametrize(("age", "last"), [(0, "6"), (360, "")])
def test_a_legend_has_a_value_only_while_its_line_goes_on(age, last):
    def since(_query, _start, end, *_):
        return [{"metric": {}, "values": [[end - age, "6"]]}]

    panel = {"targets": [{"expr": "up"}], "fieldConfig": {"defaults": {"unit": "short"}}}

    (line,) = boards._lines(panel, SimpleNamespace(since=since), None, hours=1)["lines"]

    assert line["last"] == last


@pytest.mark.parametrize("hours", [1, 24, 168])
def test_each_window_of_a_graph_reaches_back_to_the_point_before(client, prometheus, monkeypatch, hours):
    asked = []

    def since(_, query, start, end, step, deadline):
        asked.append((query, (end - start) % step, step))
        return [series("6")]

    monkeypatch.setattr(Prometheus, "since", since)

    for name in boards.load():
        assert '<path class="dots l0"' in client.get(f"{PAGE}?board={name}&hours={hours}").text

    assert any("dlq" in query and "s]" in query for query, _, _ in asked)
    for query, after_last_point, step in asked:
        assert ("$" in query, after_last_point) == (False, 0)
        for count, unit in re.findall(r"\[(\d+)([smh])", query):
            assert int(count) * {"s": 1, "m": 60, "h": 3600}[unit] > step, query


@pytest.mark.parametrize(("url", "is_linked"), [("https://example.org/a#b", True), ("javascript:a", False)])
def test_an_alert_links_to_its_runbook_only_by_http(client, prometheus, url, is_linked):
    prometheus([WATCHDOG, alert("is down", annotations={"runbook_url": url})])

    assert (f'href="{url}"' in client.get(PAGE).text) == is_linked


def test_a_graph_says_what_it_counts(client, prometheus):
    prometheus([WATCHDOG], lines=[series("1")])
    assert "from when Prometheus first saw" in client.get(f"{PAGE}?board=streams").text


def test_the_queries_that_promtool_tests_are_those_of_the_dashboards(prometheus):
    tests = yaml.safe_load((ROOT / "monitoring" / "alerts.test.yaml").read_text())["tests"]
    tested = {
        case["expr"]
        for test in tests
        if test["name"].startswith("dashboards:")
        for case in test["promql_expr_test"]
    }
    panels = [panel for board in boards.load().values() for panel in board["panels"]]

    assert tested
    assert tested <= {boards.with_step(panel["targets"][0]["expr"], 30) for panel in panels}
