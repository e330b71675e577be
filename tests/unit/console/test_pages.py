"""The console's pages over HTTP: their content, their errors, and the escaping of payloads."""

import json
import re
from html.parser import HTMLParser
from types import SimpleNamespace
from urllib.parse import quote

import pytest

from messaging.admin.model import ConfigEntry
from messaging.console.app import create_app
from messaging.console.views import ConsoleCluster
from messaging.kafka.model import Group, Member, ShareStart
from messaging.kafka.progress_note import Progress

EVIL = "<script>alert('x')</script>\"><img src=x onerror=alert(1)>"
SCHEMA = {"type": "record", "name": "R", "doc": EVIL, "fields": [{"name": "a", "type": "string"}]}
DEV = "/clusters/dev"
PATHS = (
    "/",
    DEV,
    f"{DEV}/topics",
    f"{DEV}/topics/readings",
    f"{DEV}/topics/readings/messages",
    f"{DEV}/groups",
    f"{DEV}/group?id=ingest",
    f"{DEV}/subjects",
    f"{DEV}/subject?name=readings-value",
    f"{DEV}/dead-letters",
    f"{DEV}/dead-letters/readings/poison",
)


class Tags(HTMLParser):
    """Parses a page into its elements, each a tag with its attributes."""

    def __init__(self, text):
        super().__init__()
        self.found = []
        self.feed(text)

    def handle_starttag(self, tag, attrs):
        self.found.append((tag, dict(attrs)))

    def addresses(self):
        links = {attrs.get(name) for _, attrs in self.found for name in ("href", "src", "action")}
        return links - {None, "#main"}

    def dangers(self):
        """What could run or load something: elements, attributes and addresses."""
        tags = [tag for tag, _ in self.found if tag in ("script", "style", "iframe", "object", "base", "svg")]
        names = [
            name for _, attrs in self.found for name in attrs if name.startswith("on") or name == "style"
        ]
        return tags + names + [link for link in self.addresses() if not re.match(r"/(?!/)", link)]


def api(path):
    return "/api/clusters" if path == "/" else f"/api{path}"


def status(client, path):
    with client.get(path) as response:
        return response.status_code


@pytest.fixture
def make_client(kafka, registry):
    def make(context_path="", *, has_registry=True):
        cluster = ConsoleCluster(
            name="dev", kafka=kafka, registry=registry.client() if has_registry else None
        )
        return create_app((cluster,), context_path).test_client()

    return make


@pytest.fixture
def client(make_client, kafka, registry):
    """A cluster with one stream, its dead letters, a group and a subject."""
    kafka.add_topic("readings", partitions=2)
    for error_class in ("", ".validation_error", ".processing_error"):
        kafka.add_topic(f"readings.dlq{error_class}")
    kafka.add_record("readings", b'{"a":1}', key=b"k1", headers=(("trace", b"abc"),))
    headers = (("dlq.error.class", b"BadMagic"), ("dlq.source.topic", b"readings"))
    kafka.add_record("readings.dlq.poison", b"\xff\xfe", headers=headers)
    member = Member(id="m-1", client_id="worker", host="/10.0.0.9", assigned=(("readings", 0),))
    kafka.found_groups.append(Group(id="ingest", state="stable", members=(member,)))
    kafka.offsets["ingest"] = {("readings", 0): 0}
    kafka.config = (ConfigEntry(name="a", value=None, source="topic config", default=False, read_only=False),)
    registry.versions["readings-value"] = [json.dumps(SCHEMA)]
    return make_client()


@pytest.mark.parametrize("path", PATHS)
def test_every_page_is_served_as_html_and_json_and_its_links_work(client, path):
    page = client.get(path)
    document = client.get(api(path))
    assert (page.status_code, page.content_type) == (200, "text/html; charset=utf-8")
    assert (document.status_code, document.get_json()["errors"]) == (200, {})
    links = Tags(page.text).addresses()
    assert api(path) in links
    assert {link for link in links if status(client, link) != 200} == set()


def test_pages_show_what_was_read(client):
    shown = {
        DEV: "kafka-1:9092",
        f"{DEV}/topics?all=1": "readings.dlq.poison",
        f"{DEV}/topics/readings": "ingest",
        f"{DEV}/dead-letters/readings/poison": "BadMagic",
    }
    assert {path for path, text in shown.items() if text not in client.get(path).text} == set()
    (message,) = client.get(f"/api{DEV}/topics/readings/messages").get_json()["messages"]["messages"]
    assert (json.loads(message["value"]["text"]), message["key"]["text"]) == ({"a": 1}, "k1")
    group = client.get(f"/api{DEV}/group?id=ingest").get_json()["group"]
    assert (group["lag"], group["partitions"][0]["client_id"]) == (1, "worker")
    assert [*group["committed"]] == ["readings-0"]


def test_topic_list_hides_queues_in_html_but_not_in_json(client):
    topics = client.get(f"/api{DEV}/topics").get_json()["topics"]["rows"]
    assert {row["name"]: row["dead_letters"] for row in topics}["readings"] == 1
    assert "readings.dlq.poison" in {row["name"] for row in topics}
    assert "readings.dlq.poison" not in client.get(f"{DEV}/topics").text


def test_the_overview_and_the_lists_count_the_same_topics_and_groups(client, kafka):
    kafka.add_topic("_schemas")
    kafka.found_groups.append(Group(id="registry", state="empty"))
    kafka.offsets["registry"] = {("_schemas", 0): 0}

    def count(path, before):
        text = re.sub(r"<[^>]+>", " ", client.get(path).text.partition("<h1>")[2])
        return int(re.search(rf"{before}\s+(\d+)", text)[1])

    assert [count(path, "Topics") for path in ("/", DEV, f"{DEV}/topics")] == [1, 1, 1]
    assert [count(path, "Consumer groups") for path in (DEV, f"{DEV}/groups")] == [1, 1]
    assert count(f"{DEV}/groups?all=1", "Consumer groups") == 2
    assert "id=registry" not in client.get(f"{DEV}/groups").text


def test_the_pages_of_a_group_tell_unfinished_keys_from_unread_messages(client, kafka):
    for _ in range(10):
        kafka.add_record("jobs", b"x")
    kafka.found_groups.append(Group(id="by-key", state="stable"))
    kafka.offsets["by-key"] = {("jobs", 0): 2}
    paths = (f"{DEV}/groups", f"{DEV}/group?id=by-key")
    assert not any("unread" in client.get(path).text.lower() for path in paths)

    kafka.commit_notes["by-key"] = {("jobs", 0): Progress(2, 7, {1: 2}).note()}

    assert all("(3 unread, 1 unfinished key)" in client.get(path).text for path in paths)


def test_the_page_of_a_share_group_has_its_lag(client, kafka):
    for _ in range(10):
        kafka.add_record("jobs", b"x")
    kafka.found_groups.append(Group(id="workers", state="stable", kind="share"))
    kafka.share_starts["workers"] = {("jobs", 0): ShareStart(offset=2, lag=5)}

    page = client.get(f"{DEV}/group?id=workers").text

    assert "Start offset" in page
    assert "<strong>5</strong>" in page


def test_every_route_refuses_methods_other_than_get_and_head(client):
    rules = list(client.application.url_map.iter_rules())
    assert len(rules) > 20
    for rule in rules:
        for method in ("POST", "PUT", "PATCH", "DELETE", "OPTIONS", "TRACE", "BREW"):
            response = client.open(re.sub(r"<[^>]+>", "x", rule.rule), method=method)
            assert (response.status_code, response.headers["Allow"]) == (405, "GET, HEAD")
    assert client.head(DEV).status_code == 200


@pytest.mark.parametrize("path", [*PATHS, "/nowhere", "/metrics", "/actuator/health", "/static/console.css"])
def test_every_answer_forbids_scripts_and_sniffing(client, path):
    with client.get(path) as response:
        policy = response.headers["Content-Security-Policy"]
        assert policy.startswith("default-src 'none'; style-src 'self';")
        assert "unsafe" not in policy
        assert response.headers["X-Content-Type-Options"] == "nosniff"


def test_a_dead_letters_traceback_is_shown_as_text(make_client, kafka):
    traceback = f'  File "app.py", line 7, in handle\nKeyError: {EVIL}'
    kafka.add_record("t.dlq", b"1", headers=(("dlq.error.traceback", traceback.encode()),))

    page = make_client().get(f"{DEV}/dead-letters/t/general").text

    assert "line 7, in handle\nKeyError: " in page
    assert Tags(page).dangers() == []


def test_json_has_escapes_for_control_characters(make_client, kafka):
    name = "a\x1b\x7f\x9b\u202eb"
    kafka.found_groups.append(Group(id=name, state="stable"))

    page = make_client().get(f"/api{DEV}/groups")

    assert page.text.strip().isprintable()
    assert repr(name) in repr(page.json)


def test_html_in_payloads_and_names_is_escaped(make_client, kafka, registry):
    evil = EVIL.encode()
    stream = f"t{EVIL.replace('/', '')}"  # a name with a slash would match no route
    kafka.brokers = (SimpleNamespace(id=1, host=EVIL, port=1),)
    headers = tuple(
        (f"dlq.{name}", evil) for name in ("error.class", "error.message", "source.topic", "service")
    )
    for topic in (stream, f"{stream}.dlq"):
        kafka.add_record(topic, evil, key=evil, headers=(*headers, (EVIL, evil)))
        kafka.add_record(topic, json.dumps({EVIL: [EVIL]}).encode(), key=b"\0\0\0\0\1\xff")
    member = Member(id=EVIL, client_id=EVIL, host=EVIL, assigned=((stream, 0),))
    kafka.found_groups.append(Group(id=EVIL, state="stable", assignor=EVIL, members=(member,)))
    kafka.config = tuple(
        ConfigEntry(name=name, value=EVIL, source=EVIL, default=False, read_only=False)
        for name in (EVIL, "broker.rack")
    )
    registry.versions[EVIL] = [json.dumps(SCHEMA)]
    name = quote(stream, safe="")
    text = quote(EVIL, safe="")
    showing = [
        DEV,
        f"{DEV}/topics?q={text}",
        f"{DEV}/topics/{name}",
        f"{DEV}/topics/{name}/messages",
        f"{DEV}/topics/{name}/messages?follow=1&value={text}&header={text}",
        f"{DEV}/topics/x/messages?mode=time&time={text}&partition={text}",
        f"{DEV}/groups",
        f"{DEV}/group?id={text}",
        f"{DEV}/subjects?q={text}",
        f"{DEV}/subject?name={text}",
        f"{DEV}/dead-letters",
        f"{DEV}/dead-letters/{name}/general",
        f"{DEV}/dead-letters/x/{name}",
    ]
    client = make_client()
    for path in showing:
        page = client.get(path)
        assert "&lt;script&gt;" in page.text, path
        assert Tags(page.text).dangers() == [], path
        assert client.get(api(path)).content_type == "application/json", path


def test_follow_mode_reloads_by_meta_refresh_until_it_is_paused(client):
    path = f"{DEV}/topics/readings/messages"

    def is_loaded_again(address):
        return any(attrs.get("http-equiv") == "refresh" for _, attrs in Tags(client.get(address).text).found)

    following = f"{path}?follow=1&value=a"
    (pause,) = re.findall(r'href="([^"]+)">Pause<', client.get(following).text)
    assert [is_loaded_again(url) for url in (path, following, pause)] == [False, True, False]
    assert "value=a" in pause


def test_lone_surrogate_is_shown_escaped(make_client, kafka, registry):
    half = rb'["\ud800"]'
    place = (("dlq.source.topic", half), ("dlq.source.partition", b"0"), ("dlq.source.offset", b"0"))
    kafka.add_record("halves.dlq", half, key=half, headers=place)
    registry.versions["halves-value"] = [json.dumps(SCHEMA | {"doc": "\ud800"})]
    client = make_client()
    for path in ("topics/halves.dlq/messages", "dead-letters/halves/general", "subject?name=halves-value"):
        assert "\\ud800" in client.get(f"{DEV}/{path}").text
        assert client.get(f"/api{DEV}/{path}").get_json()["errors"] == {}


def test_pages_report_a_kafka_outage_and_show_the_rest(client, kafka):
    kafka.down = "Kafka did not answer: no route"
    page = client.get(DEV)
    document = client.get(f"/api{DEV}").get_json()
    assert (page.status_code, kafka.down in page.text) == (200, True)
    assert set(document["errors"]) >= {"summary", "groups", "dead_letters"}
    assert "subjects" not in document["errors"]
    assert document["subjects"] == ["readings-value"]
    assert client.get(f"{DEV}/topics").status_code == 503
    assert client.get("/actuator/health").get_json() == {"status": "UP"}
    assert 'console_cluster_up{cluster="dev"} 0' in client.get("/metrics").text


def test_pages_report_a_registry_outage_and_still_show_messages(make_client, kafka, registry):
    kafka.add_record("t", b"\0\0\0\0\1abc")
    registry.instead = dict.fromkeys(("/subjects", "/schemas/ids/1"), (500, {"message": "starting"}))
    client = make_client()
    assert "starting" in client.get(DEV).text
    assert "00 00 00 00 01 61 62 63" in client.get(f"{DEV}/topics/t/messages").text
    assert make_client(has_registry=False).get(f"{DEV}/subjects").status_code == 404


def test_metrics_include_consumer_lag(client):
    place = 'cluster="dev",consumergroup="ingest",topic="readings",partition="0"'
    assert f"kafka_consumergroup_lag{{{place}}} 1" in client.get("/metrics").text.splitlines()


@pytest.mark.parametrize(
    ("path", "code"),
    [
        ("/nowhere", 404),
        ("/clusters/prod", 404),
        (f"{DEV}/topics/none", 404),
        (f"{DEV}/topics/none/messages", 404),
        (f"{DEV}/group?id=none", 404),
        (f"{DEV}/group", 400),
        (f"{DEV}/subject?name=none", 404),
        (f"{DEV}/subject?name=readings-value&version=0", 400),
        (f"{DEV}/dead-letters/readings/other", 404),
        (f"{DEV}/topics/readings/messages?limit=501", 400),
        (f"{DEV}/topics?page=x", 400),
    ],
)
def test_unknown_object_or_invalid_parameter_gives_4xx_in_html_and_json(client, path, code):
    assert client.get(path).status_code == code
    document = client.get(f"/api{path}")
    assert (document.status_code, bool(document.get_json()["errors"])) == (code, True)


def test_unexpected_exception_is_logged_but_not_shown(client, kafka, caplog):
    kafka.metadata = None
    page = client.get(f"{DEV}/topics")
    assert (page.status_code, "NoneType" in page.text, "NoneType" in caplog.text) == (503, False, True)


def test_everything_is_under_the_context_path(make_client):
    client = make_client("/kafka-ui")
    assert (status(client, "/kafka-ui/actuator/health"), status(client, "/actuator/health")) == (200, 404)
    addresses = Tags(client.get("/kafka-ui/").text).addresses()
    assert "/kafka-ui/api/clusters" in addresses
    assert {link for link in addresses if not link.startswith("/kafka-ui/")} == set()


def test_style_sheet_and_icon_are_served_locally_and_load_nothing_else(client):
    assets = {link for link in Tags(client.get("/").text).addresses() if link.startswith("/static/")}
    assert len(assets) == 2
    for asset in assets:
        with client.get(asset) as response:
            assert response.status_code == 200
            assert not re.search(rb"url\(|@import|href", response.get_data())
