"""The console's message list: its parameters, its search and its pages."""

import pytest
from flask import Flask
from werkzeug.exceptions import BadRequest

from messaging.admin import messages
from messaging.admin.messages import MAX_HEADERS, MAX_MESSAGES, Query
from messaging.admin.search import Texts
from messaging.admin.timed_reads import Deadline, NotFoundError, ReadError
from messaging.console import parameters as console_parameters


def offsets(kafka, wanted, topic="t"):
    return [
        message["offset"] for message in messages.read(kafka, None, topic, wanted, Deadline())["messages"]
    ]


def fill(kafka, count, **more):
    for _ in range(count):
        kafka.add_record("t", b"v", **more)


@pytest.fixture
def query():
    """The query that a page's parameters ask for."""

    def read(**parameters):
        with Flask("test").test_request_context(query_string=parameters):
            return console_parameters.query()

    return read


def test_query_defaults_to_the_newest_messages_of_all_partitions(query):
    assert query() == Query(mode="newest", partition=None, limit=50)


@pytest.mark.parametrize(
    "text", ["2026-01-31T12:00", "2026-01-31T12:00:00Z", "2026-01-31T13:00+01:00", "1769860800000"]
)
def test_a_time_is_utc_unless_it_says_otherwise(query, text):
    assert query(mode="time", time=text).start == 1_769_860_800_000


@pytest.mark.parametrize(
    "parameters",
    [
        {"partition": "-1"},
        {"mode": "all"},
        {"mode": "offset"},
        {"mode": "offset", "offset": "x"},
        {"mode": "time"},
        {"mode": "time", "time": "yesterday"},
        {"until": "tomorrow"},
        {"rest": "0:1,"},
        {"rest": "0"},
        {"limit": "0"},
        {"limit": "٣"},
        {"partition": "9" * 5000},
    ],
)
def test_invalid_query_parameter_is_refused(query, parameters):
    with pytest.raises(BadRequest):
        query(**parameters)


def test_newest_mode_lists_in_descending_order_and_other_modes_in_ascending_order(kafka):
    fill(kafka, 100)
    assert offsets(kafka, Query(limit=3)) == [99, 98, 97]
    assert offsets(kafka, Query(limit=500)) == list(reversed(range(100)))
    assert offsets(kafka, Query(mode="offset", offset=7, limit=3)) == [7, 8, 9]
    assert offsets(kafka, Query(mode="offset", offset=100)) == []
    assert offsets(kafka, Query(mode="time", since=1_700_000_000_095)) == [95, 96, 97, 98, 99]


def test_transaction_markers_are_skipped(kafka):
    fill(kafka, 5, markers=1)
    assert offsets(kafka, Query(limit=1)) == [8]
    assert offsets(kafka, Query(limit=2)) == [8, 6]
    assert offsets(kafka, Query(mode="offset", offset=1, limit=2)) == [2, 4]


def test_newest_message_is_found_behind_many_offsets_without_messages(kafka):
    fill(kafka, 1, markers=5_000)
    assert offsets(kafka, Query(limit=1)) == [0]


def test_read_that_times_out_returns_the_newest_messages(kafka):
    fill(kafka, 100)
    kafka.patience = 30
    page = messages.read(kafka, None, "t", Query(limit=50), Deadline())
    shown = [message["offset"] for message in page["messages"]]
    assert page["stopped_by"] == "time"
    assert shown == list(range(99, 99 - len(shown), -1))
    assert len(shown) > 1


def test_search_filters_by_key_value_header_and_time(kafka):
    for number in range(60):
        headers = (("trace", f"t{number % 3}".encode()),)
        kafka.add_record("t", b'{"n":%d}' % (number % 5), key=b"k%d" % (number % 2), headers=headers)
    assert offsets(kafka, Query(texts=Texts(value='"n": 4', key="k1"))) == [59, 49, 39, 29, 19, 9]
    assert offsets(kafka, Query(texts=Texts(header="trace=t0", key="k0"), limit=2)) == [54, 48]
    early = Query(texts=Texts(key="k1"), until=1_700_000_000_004, mode="offset", offset=0)
    assert offsets(kafka, early) == [1, 3]
    late = Query(texts=Texts(key="k1"), since=1_700_000_000_055, offset=57)
    assert offsets(kafka, late) == [59, 57]


@pytest.mark.parametrize("patience", [70, 1_000_000])
@pytest.mark.parametrize("limit", [1, 50])
@pytest.mark.parametrize("mode", ["newest", "earliest"])
def test_continued_search_finds_each_match_once(kafka, query, mode, limit, patience):
    kafka.add_topic("t", partitions=3)
    for number in range(200):  # many at the same time, and none in one partition
        when = 1_700_000_000_000 + number // 50
        kafka.add_record("t", b"v%d" % (number % 10), partition=number % 3 // 2, timestamp=when)
    matches = []
    rest = ""
    for _ in range(30):
        kafka.patience = patience
        wanted = query(mode=mode, limit=str(limit), value="v7", rest=rest)
        page = messages.read(kafka, None, "t", wanted, Deadline())
        matches += [(record["partition"], record["offset"]) for record in page["messages"]]
        if (rest := page["searched"]["rest"]) is None:
            break

    expected = [record for log in kafka.log.values() for record in log if record.value == b"v7"]
    assert sorted(matches) == sorted((record.partition, record.offset) for record in expected)


def test_search_reports_a_missing_schema(kafka, registry):
    for value in (b"\0\0\0\0\7one", b'{"two": 2}', b"\xff"):
        kafka.add_record("t", value)
    wanted = Query(texts=Texts(value="one"))
    page = messages.read(kafka, registry.client(), "t", wanted, Deadline())
    assert (len(page["messages"]), "7" in page["searched"]["problem"]) == (1, True)
    assert messages.read(kafka, None, "t", wanted, Deadline())["searched"]["problem"] is None


def test_read_that_times_out_without_records_raises_an_error(kafka):
    fill(kafka, 1)
    kafka.patience = 0
    with pytest.raises(ReadError):
        offsets(kafka, Query())


def test_page_limit_applies_to_all_partitions_together(kafka):
    kafka.add_topic("t", partitions=60)
    for partition in range(60):
        fill(kafka, 20, partition=partition)
    page = messages.read(kafka, None, "t", Query(limit=500), Deadline())
    assert MAX_MESSAGES / 2 < len(page["messages"]) <= MAX_MESSAGES


def test_messages_of_several_partitions_are_ordered_by_time(kafka):
    kafka.add_topic("t", partitions=2)
    for partition, timestamp in ((0, 3), (1, 2), (0, 5)):
        kafka.add_record("t", b"v", partition=partition, timestamp=timestamp)
    for wanted, stamps in ((Query(), [5, 3, 2]), (Query(mode="offset", offset=0), [2, 3, 5])):
        page = messages.read(kafka, None, "t", wanted, Deadline())
        assert [message["timestamp"] for message in page["messages"]] == stamps


def test_a_partition_without_a_leader_is_unread_and_one_that_does_not_exist_an_error(kafka):
    kafka.add_topic("t", leader=None)
    assert messages.read(kafka, None, "t", Query(), Deadline())["unread"] == [0]
    with pytest.raises(NotFoundError):
        offsets(kafka, Query(partition=7))


def test_headers_are_limited_in_number_and_never_decoded_by_a_schema(kafka, registry):
    kafka.add_record("t", None, headers=tuple((f"h{n}", b"\0\0\0\0\7x") for n in range(MAX_HEADERS + 5)))
    (message,) = messages.read(kafka, registry.client(), "t", Query(), Deadline())["messages"]
    assert (len(message["headers"]), message["more_headers"]) == (MAX_HEADERS, 5)
    assert message["headers"][0]["value"].format == "hex"
    assert registry.requests == []


@pytest.mark.parametrize(("begin", "way"), [("newest", "earlier"), ("earliest", "later")])
def test_pages_lead_through_all_partitions_and_show_each_message_once(kafka, query, begin, way):
    written = [(partition, offset) for partition, count in enumerate((23, 0, 4)) for offset in range(count)]
    kafka.add_topic("t", 3)
    for partition, _ in written:
        kafka.add_record("t", b"v", partition=partition)
    seen = []
    rest = ""

    while rest is not None:
        page = messages.read(kafka, None, "t", query(mode=begin, limit=5, rest=rest), Deadline())
        seen += [(message["partition"], message["offset"]) for message in page["messages"]]
        rest = page[way]
        assert page["messages"]

    assert sorted(seen) == written


def test_a_page_past_the_end_leads_back(kafka, query):
    fill(kafka, 20)
    empty = messages.read(kafka, None, "t", query(mode="offset", offset=20), Deadline())

    assert (empty["messages"], empty["later"]) == ([], None)
    assert offsets(kafka, query(limit=2, rest=empty["earlier"])) == [19, 18]
