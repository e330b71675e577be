"""The pages of messages and of dead letters: where their links lead, and what they say is missing."""

import html
import re
import shlex

import pytest

from messaging.admin import ledger
from messaging.admin.formats import moment, number
from messaging.admin.model import Watermarks
from messaging.console.app import create_app
from messaging.console.views import ConsoleCluster
from tests.unit.console.test_pages import DEV, Tags

MESSAGES = f"{DEV}/topics/t/messages"
QUEUE = f"{DEV}/dead-letters/t/general"
FIRST = 1_700_000_000_000


@pytest.fixture
def client(kafka):
    cluster = ConsoleCluster(name="dev", kafka=kafka, registry=None, stack="a $b", manual="/manual")
    return create_app((cluster,)).test_client()


def fill(kafka, count, topic="t", **more):
    for index in range(count):
        kafka.add_record(topic, b"value-%d" % index, **more)


def link(page, label):
    match = re.search(f'href="([^"]+)">{label}<', page.text)
    return match and html.unescape(match[1])


def shown(page):
    return [int(index) for index in dict.fromkeys(re.findall(r"value-(\d+)", page.text))]


def commands(page, verb):
    return [shlex.split(line) for line in re.findall(f"messaging dlq {verb} .*", html.unescape(page.text))]


@pytest.mark.parametrize("cause", ["Retention", "Compaction", "ends before", "another timestamp"])
def test_link_to_an_original_that_is_gone_says_so_and_opens_no_other_message(client, kafka, cause):
    fill(kafka, 3)
    source = {"topic": "t", "partition": 0, "offset": 1, "timestamp": FIRST + 1}
    kafka.add_record(
        "t.dlq", b"x", headers=[(f"dlq.source.{key}", str(at).encode()) for key, at in source.items()]
    )
    original = link(client.get(QUEUE), "t")
    assert shown(client.get(original)) == [1]

    if cause == "Retention":
        kafka.watermarks = lambda places, _: dict.fromkeys(places, Watermarks(low=2, high=3))
    elif cause == "Compaction":
        kafka.log["t", 0][1] = None
    else:
        kafka.log["t", 0].clear()
        fill(kafka, 1 if cause == "ends before" else 3, timestamp=FIRST + 99)
    page = client.get(original)

    assert ("No message has offset 1" if cause == "ends before" else "Offset 1 no longer exists") in page.text
    assert (cause in page.text, shown(page)) == (True, [])


@pytest.mark.parametrize(
    ("mode", "on", "back", "expected"),
    [("newest", "Earlier", "Later", range(21, 9, -1)), ("earliest", "Later", "Earlier", range(10, 22))],
)
def test_earlier_and_later_keep_the_range_and_the_order(client, kafka, mode, on, back, expected):
    fill(kafka, 40)
    asked = {"mode": mode, "time": moment(FIRST + 10), "until": f"{moment(FIRST + 22)} UTC", "limit": 5}
    pages = [client.get(MESSAGES, query_string=asked)]
    while address := link(pages[-1], on):
        pages.append(client.get(address))

    assert [index for page in pages for index in shown(page)] == list(expected)
    assert link(pages[0], back) is None
    assert shown(client.get(link(pages[-1], back))) == shown(pages[-2])


@pytest.mark.parametrize("search", ["", "value"])
def test_pause_keeps_the_list_while_messages_arrive(client, kafka, search):
    fill(kafka, 9)
    following = client.get(MESSAGES, query_string={"follow": 1, "limit": 3, "value": search})
    fill(kafka, 4)
    assert shown(client.get(link(following, "Pause"))) == shown(following) == [8, 7, 6]


@pytest.mark.parametrize(
    ("name", "typed", "advice"), [("time", "09:18", "T09:18?"), ("offset", "1.5", "a whole number from 0")]
)
def test_mistake_keeps_the_form_and_says_what_is_allowed(client, kafka, name, typed, advice):
    fill(kafka, 1)
    page = client.get(MESSAGES, query_string={name: typed, "key": "k"})
    inputs = {attrs["name"]: attrs["value"] for tag, attrs in Tags(page.text).found if tag == "input"}
    assert (page.status_code, inputs[name], inputs["key"], shown(page)) == (400, typed, "k", [])
    assert advice in page.text


@pytest.mark.parametrize("typed", [number(1001), "1 001", "1,001"])
def test_form_takes_numbers_as_they_are_printed(client, kafka, typed):
    fill(kafka, 1002)
    assert shown(client.get(MESSAGES, query_string={"offset": typed})) == [1001]


def test_search_by_a_field_that_no_message_has_names_their_fields(client, kafka):
    kafka.add_record("t", b'{"unit":"celsius","room":null}')
    page = client.get(f"{MESSAGES}?field=unti=celsius")
    assert "has the field unti." in page.text
    assert "The last one has unit, room." in page.text
    assert "has the field" not in client.get(f"{MESSAGES}?field=unit=kelvin&key=other").text


@pytest.mark.parametrize(
    ("path", "record"),
    [
        (MESSAGES, {"value": b"x" * 200_000 + b"THE-END"}),
        (MESSAGES, {"headers": [("h", b"x" * 3000 + b"THE-END")]}),
        (MESSAGES, {"headers": [("x" * 3000 + "THE-END", b"")]}),
        (MESSAGES, {"headers": [("h", b"x")] * 60 + [("h", b"THE-END")]}),
        (QUEUE, {"headers": [("dlq.error.traceback", b"x" * 3000 + b"THE-END")]}),
    ],
)
def test_what_is_cut_off_can_be_opened_in_full(client, kafka, path, record):
    kafka.add_record("t" if path == MESSAGES else "t.dlq", **{"value": b"v"} | record)
    page = client.get(path)
    assert "THE-END" not in page.text
    assert "THE-END" in client.get(link(page, "Open in full")).text


def test_dead_letter_with_many_headers_of_its_own_shows_its_error(client, kafka):
    own = [(f"own-{index}", b"x") for index in range(80)]
    fill(kafka, 1, "t.dlq", headers=(*own, ("dlq.error.message", b"out of paper")))

    assert "out of paper" in client.get(QUEUE).text


def test_form_is_folded_only_above_the_results_of_a_search(client, kafka):
    fill(kafka, 1)
    folded = [
        '<details class="fold">' in client.get(f"{MESSAGES}?value={text}").text for text in ("", "v", "no")
    ]
    assert folded == [False, True, False]


def test_queue_has_a_total_a_pager_and_commands_for_each_page(client, kafka):
    fill(kafka, 60, "t.dlq")
    first = client.get(QUEUE)
    second = client.get(link(first, "Earlier"))

    assert '<span class="count">60<' in first.text
    assert shown(first) + shown(second) == list(range(59, -1, -1))
    assert "/manual/docs/runbooks/consumers.html#dead-letters" in Tags(first.text).addresses()
    assert commands(second, "replay") == [
        shlex.split("messaging dlq replay t.dlq --partition 0 --offset 0:10 --stack 'a $b'")
    ]


def test_search_finds_the_errors_text_and_its_commands_select_only_the_matches(client, kafka):
    for index, error in enumerate((b"no route", b"no route", b"timeout", b"no route")):
        kafka.add_record("t.dlq", b"value-%d" % index, headers=[("dlq.error.message", error)])
    page = client.get(f"{QUEUE}?error=route")
    assert shown(page) == [3, 1, 0]
    assert commands(page, "dismiss") == [
        shlex.split("messaging dlq dismiss t.dlq --partition 0 --offset 0:4 --where=route --stack 'a $b'")
    ]


@pytest.mark.parametrize("search", ["error=KeyError", "header=KeyError", "error=*"])
def test_search_that_the_commands_lack_gives_one_loop_over_its_offsets(client, kafka, search):
    for error in (b"KeyError", b"KeyError", b"OSError", b"KeyError"):
        message = b"a * b" if error == b"KeyError" else b"c"
        kafka.add_record("t.dlq", b"v", headers=[("dlq.error.class", error), ("dlq.error.message", message)])
    text = html.unescape(client.get(f"{QUEUE}?{search}").text)

    assert re.findall("for range.* dismiss .*", text) == [
        (
            "for range in 0:2 3:4; do messaging dlq dismiss t.dlq --partition 0 --offset $range "
            "--stack 'a $b'; done"
        )
    ]


def test_queue_marks_replayed_and_dismissed_letters_and_counts_those_that_wait(client, kafka, ledgers):
    fill(kafka, 3, "t.dlq")
    ledgers["t.dlq", 0] = done = ledger.Ledger(0)
    done.mark(0, done=False)
    done.mark(1, done=True)
    page = client.get(QUEUE)
    assert re.findall(r">(0:\d)</small> <span[^>]*>replayed or dismissed", page.text) == ["0:1"]
    assert "Waiting in this queue: 2." in page.text

    ledgers["t.dlq", 0] = ledger.Ledger(3)
    page = client.get(QUEUE)
    assert ("Waiting in this queue: 0." in page.text, commands(page, "replay")) == (True, [])


def test_queue_says_if_it_cannot_read_what_was_replayed(client, kafka, monkeypatch):
    def refuse(*_, **__):
        raise ledger.ReplayError("a replay is running")

    monkeypatch.setattr(ledger, "read", refuse)
    fill(kafka, 1, "t.dlq")
    page = client.get(QUEUE)
    assert (shown(page), "a replay is running" in page.text, "Waiting" in page.text) == ([0], True, False)


@pytest.mark.parametrize("search", ["", "value"])
@pytest.mark.parametrize(
    ("mode", "on", "back"), [("newest", "Earlier", "Later"), ("earliest", "Later", "Earlier")]
)
def test_way_back_has_the_same_pages_after_partitions_ran_out(client, kafka, mode, on, back, search):
    kafka.add_topic("t", 4)
    partitions = [0] * 23 + [2] * 4 + [3] * 7
    for index, partition in enumerate(partitions):
        kafka.add_record("t", b"value-%d" % index, partition=partition, markers=index % 2)
    pages = [client.get(MESSAGES, query_string={"mode": mode, "limit": 5, "value": search})]
    while address := link(pages[-1], on):
        pages.append(client.get(address))

    assert sorted(index for page in pages for index in shown(page)) == list(range(len(partitions)))
    page = pages[-1]
    for seen, following in zip(pages[-2::-1], pages[:0:-1], strict=True):
        page = client.get(link(page, back))
        assert shown(page) == shown(seen)
        assert shown(client.get(link(page, on))) == shown(following)


def test_partition_without_a_leader_for_one_page_is_not_skipped(client, kafka):
    kafka.add_topic("t", 2)
    for index in range(6):
        kafka.add_record("t", b"value-%d" % index, partition=index % 2)
    first = client.get(f"{MESSAGES}?limit=1")
    kafka.watermarks = lambda *_: {("t", 0): Watermarks(low=0, high=3)}
    second = client.get(link(first, "Earlier"))
    del kafka.watermarks

    assert (shown(second), shown(client.get(link(second, "Earlier")))) == ([2], [3, 0])


def test_pages_show_only_what_consumers_get_and_say_why_not(client, kafka):
    fill(kafka, 9)
    kafka.aborted.add((("t", 0), 1))
    kafka.open_from["t", 0] = 3

    for asked in ("", "value=value"):
        page = client.get(f"{MESSAGES}?{asked}")
        assert (shown(page), "in partition 0, from offset 3 on" in page.text) == ([2, 0], True)
    assert "open transaction" not in client.get(MESSAGES, query_string={"until": FIRST + 2}).text
    for offset, reason in ((1, "was aborted"), (5, "waits for the end of an open transaction")):
        page = client.get(f"{MESSAGES}?mode=offset&partition=0&limit=1&offset={offset}")
        assert (shown(page), reason in page.text, "no longer" in page.text) == ([], True, False)


def test_list_from_a_deleted_offset_or_beyond_the_end_says_so(client, kafka):
    fill(kafka, 4)
    kafka.watermarks = lambda places, _: dict.fromkeys(places, Watermarks(low=2, high=4))
    deleted = client.get(f"{MESSAGES}?mode=offset&partition=0&offset=1")

    assert (shown(deleted), "now begins at offset 2" in deleted.text) == ([2, 3], True)
    assert "ends before offset 4" in client.get(f"{MESSAGES}?offset=99").text
    assert "notice" not in client.get(f"{MESSAGES}?offset=2").text


def test_range_that_ends_before_it_begins_is_explained(client, kafka):
    fill(kafka, 1)
    page = client.get(f"{MESSAGES}?time=-1h&until=-2h")
    assert (page.status_code, "ends before it begins" in page.text) == (400, True)
