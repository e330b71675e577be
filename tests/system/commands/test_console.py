"""The console shows the platform's data, and never runs scripts that are in that data."""

import json
import shlex

import pytest
import requests
from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

from tests.support import browser, harness, readings

EVIL = "<script>alert(1)</script><img src=x onerror=alert(2)>\"'>"
PAGES = {
    "": "kafka-dev",
    "/topics": "sensor-data",
    "/topics/metrics": "604800000",
    "/topics/metrics.dlq": "Measurements of the applications themselves.",
    "/topics/sensor-data/messages": "celsius",
    "/topics/system-logs/messages": "&lt;script&gt;",
    "/groups": "ingest",
    "/group?id=ingest": "system-logs",
    "/subjects": "sensor-data-value",
    "/subject?name=sensor-data-value": "com.iotplatform.messaging",
    "/dead-letters": "poison",
    "/dead-letters/system-logs/poison": "ParserError",
}
"""Text that each page must show, by its path below the cluster's page."""


@pytest.fixture(scope="module")
def console(made):
    """The URL of the cluster's page, after creating messages, a lagging group and a dead letter."""
    made.use_console()
    readings.produce(made, "sensor-1")
    for number in range(3):
        readings.send(made, "system-logs", json.dumps({EVIL: number}).encode(), key=EVIL)
    letter = {"dlq.error.class": "ParserError", "dlq.error.message": EVIL, "dlq.source.topic": "system-logs"}
    readings.send(made, "system-logs.dlq.poison", b"\xff\x00", key=EVIL, headers=letter)
    consumer = Consumer({"bootstrap.servers": f"localhost:{made.port(9092)}", "group.id": "ingest"})
    consumer.commit(offsets=[TopicPartition("system-logs", 0, 1)], asynchronous=False)
    consumer.close()
    return f"http://localhost:{made.port(8080)}/clusters/{made.name('iot-platform-dev')}"


@pytest.mark.parametrize(("path", "shown"), PAGES.items())
def test_every_page_shows_its_data_and_escapes_html(console, path, shown):
    def fetch():
        return requests.get(console + path, timeout=30)

    # On a busy machine, a page may report that one of its parts timed out.
    harness.wait_for(lambda: shown in fetch().text, shown)
    page = fetch()

    assert page.status_code == 200
    assert "<script" not in page.text
    assert "<img src=x" not in page.text
    assert page.headers["Content-Security-Policy"].startswith("default-src 'none'")


def test_dead_letters_are_counted_by_class_and_lag_by_group(console):
    front, cluster = console.split("/clusters/")
    streams = requests.get(f"{front}/api/clusters/{cluster}/dead-letters", timeout=30).json()["dead_letters"]
    (logs,) = [stream for stream in streams["streams"] if stream["stream"] == "system-logs"]

    assert {queue["error_class"]: queue["messages"] for queue in logs["queues"]} == {
        "general": 0,
        "validation_error": 0,
        "processing_error": 0,
        "poison": 1,
    }
    place = f'cluster="{cluster}",consumergroup="ingest",topic="system-logs",partition="0"'
    lag = f"kafka_consumergroup_lag{{{place}}} 2"
    harness.wait_for(lambda: lag in requests.get(f"{front}/metrics", timeout=30).text.splitlines(), lag)


def test_the_overview_has_the_brokers_size_and_version_and_the_active_controller(console):
    page = {}

    def is_whole():
        page.update(requests.get(console.replace("/clusters/", "/api/clusters/"), timeout=30).json())
        return (page["sizes"] or {}).get("total") and page["active_controller"] and page["versions"]["1"]

    harness.wait_for(is_whole, "sizes, versions and the active controller")

    assert page["active_controller"] == 1
    assert 0 < page["sizes"]["topics"]["system-logs"] < page["sizes"]["brokers"]["1"]
    assert page["versions"]["1"][0].isdigit(), "messaging/admin/brokers.py lacks this version"


def test_a_post_request_is_refused(console):
    assert requests.post(f"{console}/topics", timeout=30).status_code == 405


def test_the_newest_messages_are_shown_also_large_ones_and_those_of_transactions(made, console):
    kafka = {"bootstrap.servers": f"localhost:{made.port(9092)}"}
    topic = "console-newest"
    admin = AdminClient(kafka)
    admin.create_topics([NewTopic(topic, 1, 1, config={"max.message.bytes": "20000000"})])[topic].result(30)
    try:
        producer = Producer(kafka | {"message.max.bytes": 20_000_000, "transactional.id": topic})
        producer.init_transactions(30)
        for value in (b"first", bytes(18_000_000), bytes(900_000), b"last"):
            producer.begin_transaction()
            producer.produce(topic, value)
            producer.commit_transaction(60)  # each leaves a marker, which takes an offset
        page = f"{console}/topics/{topic}/messages"
        assert _offsets(f"{page}?limit=1") == {6: "text"}
        assert _offsets(f"{page}?limit=4") == {6: "text", 4: "hex", 2: "hex", 0: "text"}

        producer.begin_transaction()
        for _ in range(5):
            producer.produce(topic, b"aborted")  # offsets 8 to 12
        assert producer.flush(30) == 0
        assert _offsets(f"{page}?limit=1") == {6: "text"}
        assert _read(f"{page}?limit=1")["held"] == {"0": 8}
        tail = made.command("messaging", "topic", "consume", topic, "--tail", "1", "-o", "name")
        assert (tail.out.split(), "open transaction" in tail.err) == (["0:6"], True)
        producer.abort_transaction(60)
        harness.wait_for(lambda: not _read(f"{page}?limit=1")["held"], "the end of the transaction")
        assert _offsets(f"{page}?limit=1") == {6: "text"}
        assert "aborted" in _read(f"{page}?mode=offset&partition=0&offset=9&limit=1")["gone"]["reason"]
    finally:
        admin.delete_topics([topic])[topic].result(30)


def test_a_queues_commands_replay_and_dismiss_just_its_pages_letters_which_it_then_marks(made, console):
    kafka = {"bootstrap.servers": f"localhost:{made.port(9092)}"}
    names = ["console-letters", "console-letters.dlq"]
    admin = AdminClient(kafka)
    for created in admin.create_topics([NewTopic(name, 1, 1) for name in names]).values():
        created.result(30)

    def page(error=""):
        address = f"{console.replace('/clusters/', '/api/clusters/')}/dead-letters/{names[0]}/general"
        answer = {}

        def is_complete():
            answer.update(requests.get(address, params={"error": error}, timeout=30).json())
            return not answer["errors"] and answer["letters"]

        harness.wait_for(is_complete, "the page read all its parts")
        return answer

    try:
        producer = Producer(kafka)
        for error in ("replay", "keep", "dismiss"):
            producer.produce(names[1], b"{}", headers={"dlq.error.message": error})
        assert producer.flush(30) == 0
        for verb in ("replay", "dismiss"):
            (command,) = page(verb)["commands"][verb]
            made.command(*shlex.split(command), "--execute")

        assert page()["progress"] == {"waiting": 1, "done": [[0, 0], [0, 2]]}
    finally:
        for deleted in admin.delete_topics(names).values():
            deleted.result(30)


def _offsets(page):
    """The format of each value on a messages page, by offset."""
    return {message["offset"]: message["value"]["format"] for message in _read(page)["messages"]}


def _read(page):
    """What a messages page has read.

    A page has only a few seconds to read. If it reports a timeout, it is requested again.
    """
    answer = {}

    def is_complete():
        answer.update(requests.get(page.replace("/clusters/", "/api/clusters/"), timeout=30).json())
        return answer["messages"] and answer["messages"]["stopped_by"] is None

    harness.wait_for(is_complete, "the page read all its messages")
    return answer["messages"]


@harness.needs("chromium")
def test_the_messages_page_fits_a_phone_and_runs_no_injected_script(console, tmp_path):
    with browser.running(tmp_path) as window:
        window.open(f"{console}/topics/system-logs/messages", width=390)

        assert EVIL in window.text()
        assert window.overflow() == []
        assert window.dialogs == []
        front = console.split("clusters/", maxsplit=1)[0]
        assert [address for address in window.requested if not address.startswith(front)] == []


@harness.needs("chromium")
def test_the_chosen_tab_is_in_view_on_a_phone(console, tmp_path):
    with browser.running(tmp_path) as window:
        window.open(f"{console}/dead-letters", width=390)

        place = "document.querySelector('.sections [aria-current]').getBoundingClientRect()"
        assert 0 <= window.evaluate(f"{place}.left") < window.evaluate(f"{place}.right") <= 390


@harness.needs("chromium")
def test_following_a_topic_shows_new_messages_without_a_manual_reload(made, console, tmp_path):
    with browser.running(tmp_path) as window:
        window.open(f"{console}/topics/metrics/messages?follow=1&key=followed")
        assert "followed-1" not in window.text()
        readings.send(made, "metrics", b"{}", key="followed-1")

        harness.wait_for(lambda: "followed-1" in window.text(), "the new message")
