"""What a consumer tells of a handler's failure, also of one that a returned HTTP response has."""

import asyncio
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from unittest.mock import Mock

import aiohttp
import httpx
import pytest
import requests
import urllib3

from messaging.client import InvalidMessage
from messaging.client.queues import Queues
from messaging.client.rules import Rules
from messaging.client.testing import deliver, deliver_async, message
from tests.unit.client.test_letters import Record


def latitude_of(received):
    return received.value["position"]["lat"]


def test_the_log_has_the_traceback_once_and_each_event_has_the_error(caplog):
    events = []
    caplog.set_level("INFO")

    deliver(latitude_of, [message({"position": None})], attempts=3, watch=events.append)

    assert caplog.text.count("in latitude_of") == 1
    assert [type(event.error) for event in events] == [TypeError] * 3


def test_an_error_that_judges_the_message_is_one_line_in_the_log(caplog):
    deliver(Mock(side_effect=InvalidMessage("too cold")), [message(1)])

    assert caplog.text.count("\n") == 1


@pytest.mark.parametrize(
    ("topic", "written"), [("readings", 1), ("readings.dlq", 0), ("readings.dlq.poison", 0)]
)
def test_a_failure_in_a_queue_writes_no_further_dead_letter(topic, written):
    producer = Mock()

    refusal = Queues(producer, Rules(handle=print, group="archive"), set()).write(
        Record(topic), KeyError(), 5
    )

    assert (refusal, producer.send_bytes.call_count) == ("", written)


class StatusOfPath(BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(int(self.path[1:]))
        self.send_header("Location", "/200")
        self.send_header("Content-Length", "0")
        self.end_headers()

    def log_message(self, *_):
        pass


@pytest.fixture(scope="module")
def url():
    with ThreadingHTTPServer(("127.0.0.1", 0), StatusOfPath) as server:
        thread = threading.Thread(target=server.serve_forever, args=[0.01])
        thread.start()
        yield f"http://127.0.0.1:{server.server_port}"
        server.shutdown()
        thread.join()


def with_httpx(address):
    return httpx.get(address, verify=False, trust_env=False)  # noqa: S501 - loading certificates takes long


def with_urllib3(address):
    with urllib3.PoolManager(retries=False) as pool:
        return pool.request("GET", address)


async def with_aiohttp(address):
    async with aiohttp.ClientSession() as session:
        return await session.get(address)


LIBRARIES = {
    "requests": (lambda address: requests.get(address, timeout=60), requests.HTTPError),
    "httpx": (with_httpx, httpx.HTTPStatusError),
    "urllib3": (with_urllib3, Exception),
    "aiohttp": (with_aiohttp, aiohttp.ClientResponseError),
}


@pytest.mark.parametrize("batch_size", [None, 4])
@pytest.mark.parametrize(("get", "error"), LIBRARIES.values(), ids=LIBRARIES)
def test_a_returned_response_with_a_failure_counts_as_if_it_were_raised(url, get, error, batch_size):
    def handle(given):
        return [get(f"{url}/{each.value}") for each in given] if batch_size else get(f"{url}/{given.value}")

    messages = [message(status) for status in (200, 500, 204, 503)]

    outcome = asyncio.run(deliver_async(handle, messages[:3], batch_size=batch_size, attempts=1))
    outage = asyncio.run(deliver_async(handle, messages[3:], batch_size=batch_size, breaker=1))

    assert outcome.processed == [messages[0], messages[2]]
    assert [isinstance(letter.error, error) for letter in outcome.dead_letters] == [True]
    assert outage.waiting == messages[3:]


def test_a_redirect_that_httpx_has_not_followed_is_a_failure(url):
    assert deliver(lambda _: with_httpx(f"{url}/307"), [message(1)], attempts=1).dead_letters


@pytest.mark.parametrize(("status", "letters"), [(200, 0), (500, 1)])
def test_a_response_that_a_test_has_made_counts_by_its_status(status, letters):
    assert len(deliver(lambda _: httpx.Response(status), [message(1)]).dead_letters) == letters


def test_another_result_with_a_status_is_no_response():
    assert deliver(lambda _: [{"status": 500}, Mock(spec=["status"], status=500)], [message(1)]).processed
