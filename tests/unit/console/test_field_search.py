"""The console searches messages and dead letters by fields, as the commands' `--field` does."""

import html
import json
import re

import pytest

from messaging.admin.decode import MAX_PARSED_BYTES
from messaging.console.app import create_app
from messaging.console.views import ConsoleCluster
from tests.unit.console.test_pages import DEV, EVIL, Tags

PAGES = {"t": f"{DEV}/topics/t/messages", "t.dlq.poison": f"{DEV}/dead-letters/t/poison"}
SCHEMA = {"type": "record", "name": "R", "fields": [{"name": "unit", "type": "string"}]}
VALUES = [
    b'{"unit":"celsius","value":21.0,"location":{"room":"hall-1"},"tags":["a","b"]}',
    b'{"unit":"celsius2","value":210,"location":{"room":"attic"},"note":"celsius"}',
    b"\0\0\0\0\1\x0ecelsius",
    b"unit=celsius",
    None,
    b"[" * 990 + b"]" * 990,
]


@pytest.fixture(params=PAGES)
def topic(request):
    return request.param


@pytest.fixture
def client(kafka, registry, topic):
    registry.versions["t-value"] = [json.dumps(SCHEMA)]
    for number, value in enumerate(VALUES):
        kafka.add_record(topic, value, key=b"k%d" % number)
    return create_app((ConsoleCluster(name="dev", kafka=kafka, registry=registry.client()),)).test_client()


def offsets(response):
    document = response.get_json()
    assert document["errors"] == {}
    if "letters" in document:
        return sorted(letter["message"]["offset"] for letter in document["letters"])
    return sorted(message["offset"] for message in document["messages"]["messages"])


def inputs(page):
    return [attrs["value"] for _, attrs in Tags(page.text).found if attrs.get("name") == "field"]


@pytest.mark.parametrize(
    ("parameters", "expected"),
    [
        ({"field": "unit=celsius"}, [0, 2]),
        ({"field": "location.room=hall-*"}, [0]),
        ({"field": 'unit="celsius"'}, [0, 2]),
        ({"field": "location.room='hall-*'"}, [0]),
        ({"field": "value=21"}, [0]),
        ({"field": "tags=b"}, [0]),
        ({"field": "unit=celsiu?"}, []),
        ({"field": ["unit=celsius*", "location.room=attic", ""]}, [1]),
        ({"field": "unit=celsius", "key": "2"}, [2]),
        ({"field": " "}, [0, 1, 2, 3, 4, 5]),
    ],
)
def test_search_finds_the_messages_that_have_all_fields(client, topic, parameters, expected):
    assert offsets(client.get(f"/api{PAGES[topic]}", query_string=parameters)) == expected


@pytest.mark.parametrize("field", ["unit", "value>=3", EVIL.replace("=", "")])
def test_wrong_field_is_explained_beside_the_form_that_still_has_it(client, topic, field):
    page = client.get(PAGES[topic], query_string={"field": field})
    document = client.get(f"/api{PAGES[topic]}", query_string={"field": field})

    assert (page.status_code, document.status_code) == (400, 400)
    assert "PATH=VALUE" in re.search(r'role="alert">(.*)</p>', page.text)[1]
    assert "PATH=VALUE" in str(document.get_json()["errors"])
    assert inputs(page) == [field, ""]
    assert Tags(page.text).dangers() == []


def test_continued_search_keeps_its_fields(client, topic):
    fields = ["unit=celsius*", "value=2*"]
    page = client.get(PAGES[topic], query_string={"field": fields, "limit": 1})
    link = html.unescape(re.search(r'href="([^"]+)">Continue the search', page.text)[1])

    assert inputs(client.get(link)) == [*fields, ""]
    assert offsets(client.get(f"/api{link}")) == [0]


@pytest.mark.parametrize(
    "value", [b"\0\0\0\0\7x", b'{"a":"%s"}' % (b"x" * MAX_PARSED_BYTES)], ids=["schema", "size"]
)
def test_search_warns_of_messages_whose_fields_it_cannot_read(client, kafka, topic, value):
    def warns():
        return "could not be decoded" in client.get(PAGES[topic], query_string={"field": "a=*"}).text

    assert not warns()
    kafka.add_record(topic, value)
    assert warns()
