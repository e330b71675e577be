"""Each alert has a runbook in the common form, and a link that leads to it."""

import json
import re
import shlex
from urllib.parse import urljoin

import pytest
import yaml
from typer.main import get_command

import messaging
from messaging.cli.main import app
from messaging.components.plan import manual, platform
from messaging.components.plan.blueprint import arguments
from messaging.streams.model import Catalogue
from tests.support.default_settings import IMAGES, PRODUCTION_IMAGES
from tests.support.harness import ROOT
from tests.unit.configured import refusal

FORM = re.compile(
    r"\s*\*\*(?:Alerts?|Symptom|When):\*\*(?P<trigger>.+)"
    r"\n\*\*Check:\*\* \S.+\n\*\*Steps:\*\*\n\n1\. .+\n2\. .+\n\*\*Verify:\*\* \S.+",
    re.DOTALL,
)


def annotations_by_alert(text):
    groups = yaml.safe_load(text)["groups"]
    rules = [rule for group in groups for rule in group["rules"]]
    return {rule["alert"]: rule["annotations"] for rule in rules if "alert" in rule}


def sections(page):
    """Returns the text under each heading below the title, by anchor."""
    _, *parts = re.split(r"(?m)^##+ (.+)$", (ROOT / page).read_text())
    anchors = (re.sub(r"[^\w\- ]", "", title.lower()).replace(" ", "-") for title in parts[::2])
    return dict(zip(anchors, parts[1::2], strict=True))


def containers(settings):
    return {
        container.name: container for container in platform.plan(settings, Catalogue(streams=())).containers
    }


def docker_arguments(settings):
    return {name: arguments(container, settings.owner) for name, container in containers(settings).items()}


def runbook_urls(settings):
    rules = containers(settings)["prometheus"].files["/etc/prometheus/rules/alerts.yaml"]
    return {name: annotations["runbook_url"] for name, annotations in annotations_by_alert(rules).items()}


@pytest.fixture(scope="module")
def alerts():
    return annotations_by_alert((ROOT / "monitoring" / "alerts.yaml").read_text())


def test_each_alert_has_a_runbook_in_the_common_form_that_names_it(alerts):
    for name, annotations in alerts.items():
        page, _, anchor = annotations["runbook"].partition("#")
        runbook = FORM.fullmatch(sections(page)[anchor])

        assert runbook, f"the runbook of {name} needs Alert, Check, numbered Steps and Verify"
        assert f"`{name}`" in runbook["trigger"]
        assert page in manual.PAGES


def test_each_section_of_the_runbooks_has_the_common_form_or_is_a_single_line():
    pages = (ROOT / "docs" / "runbooks").glob("*.md")
    runbooks = {
        anchor: text for page in pages for anchor, text in sections(page).items() if "\n" in text.strip()
    }

    assert runbooks
    assert [anchor for anchor, text in runbooks.items() if not FORM.fullmatch(text)] == []


def test_troubleshooting_links_each_alert_to_its_runbook(alerts):
    rows = re.findall(r"(?m)^\| `(\w+)` .*\]\((.+)\) \|$", sections("docs/troubleshooting.md")["alerts"])

    assert {name: f"docs/{link}" for name, link in rows} == {
        name: annotations["runbook"] for name, annotations in alerts.items()
    }


def test_alerts_advise_only_existing_commands_and_no_restart_by_docker(alerts):
    advice = "\n".join(annotations["action"] for annotations in alerts.values())
    commands = {shlex.split(line)[0] for line in re.findall(r"`messaging ([^`]+)`", advice)}

    assert commands <= get_command(app).modules.keys()
    assert "docker restart" not in advice


def test_alerts_name_the_stream_or_group_in_commands_that_need_one(alerts):
    advice = "\n".join(annotations["action"] for annotations in alerts.values())

    assert re.findall(r"`messaging (?:dlq show|group describe)`", advice) == []


def test_links_of_alerts_and_pages_lead_to_prometheus_copy_by_default(prod):
    pages = {f"http://localhost:9090/user/{path}": text for path, text in manual.render().items()}
    headings = {f"{url}#{anchor}" for url in pages for anchor in re.findall(r' id="(.+?)"', pages[url])}
    links = {urljoin(url, link) for url in pages for link in re.findall(r'href="([^":]+)"', pages[url])}

    assert set(runbook_urls(prod).values()) - headings == set()
    assert links - headings - pages.keys() == set()


def test_manual_url_changes_the_links_and_replaces_only_prometheus_and_the_console(load):
    stack = {"environment": "prod", "images": IMAGES | PRODUCTION_IMAGES}
    before = docker_arguments(load(**stack))

    settings = load(**stack, monitoring={"manualUrl": "https://example.org/kafka/"})

    link = runbook_urls(settings)["KafkaBrokerDown"]
    assert link == "https://example.org/kafka/docs/runbooks/brokers.html#a-broker-failed"
    assert [name for name, container in docker_arguments(settings).items() if container != before[name]] == [
        "kafka-ui",
        "prometheus",
    ]


@pytest.mark.parametrize("url", ["example.org", "https://example.org/{{.X}}", "https://example.org/?page=1"])
def test_manual_url_is_refused_unless_it_is_a_plain_address(load, url):
    assert "monitoring.manualUrl" in refusal(load, monitoring=json.dumps({"manualUrl": url}))


def test_editing_a_page_changes_the_copy_and_replaces_no_container(prod, tmp_path, monkeypatch):
    before = docker_arguments(prod)
    monkeypatch.setattr(messaging, "DATA", tmp_path)
    page = tmp_path / "docs" / "runbooks.md"
    page.parent.mkdir()
    page.write_text("# Runbooks")
    digest = manual.digest()

    page.write_text("# Runbooks\n\nCall <Ada>.")

    assert manual.digest() != digest
    assert "Call &lt;Ada&gt;." in manual.render()["docs/runbooks.html"]
    assert docker_arguments(prod) == before


def test_the_package_includes_all_served_pages():
    assert set(re.findall(r"include (docs/.+)", (ROOT / "MANIFEST.in").read_text())) == set(manual.PAGES)


@pytest.mark.parametrize("encoding", ["utf-16", "cp1252"])
def test_page_in_another_encoding_is_still_served(tmp_path, monkeypatch, encoding):
    (tmp_path / "docs").mkdir()
    (tmp_path / "docs/runbooks.md").write_text("# Runbooks\n\nCall René.\n", encoding=encoding)
    monkeypatch.setattr(messaging, "DATA", tmp_path)

    assert "Call Ren" in manual.render()["docs/runbooks.html"]
