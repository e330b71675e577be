"""Requests to a single node: version negotiation, logins, and the errors for each kind of refusal."""

import socket
import ssl
import struct
import subprocess
import sys
import threading
import time
from contextlib import suppress

import pytest
from confluent_kafka.admin import AdminClient
from kafka.protocol import admin, metadata, sasl

from messaging.admin import coordinators
from messaging.admin.timed_reads import Deadline
from messaging.kafka import group_messages
from messaging.kafka.protocol import (
    AccessError,
    Address,
    NodeError,
    UnknownRequestError,
    ask,
    check_access,
    first_answer,
)
from messaging.security import certificates
from messaging.security.credentials import Credentials, PasswordAccount, TokenAccount, load
from tests.support.closed_port import CLOSED_ADDRESS, CLOSED_PORT

KAFKA_3_6 = {3: 12, 9: 8, 10: 4, 15: 5, 17: 1, 18: 3, 36: 2}
"""The newest version of each request that Kafka 3.6 offers; it has no ConsumerGroupDescribe (69)."""
TOKEN = "header.claims."
MESSAGES = {
    17: (sasl.SaslHandshakeResponse, {"error_code": 33, "mechanisms": ["SCRAM-SHA-512"]}),
}


class Broker:
    """A fake Kafka 3.6 broker. It closes the connection on a request that it does not know."""

    def __init__(self, context=None):
        self.context = context
        self.asked = []
        self.server = socket.create_server(("127.0.0.1", 0))
        self.port = self.server.getsockname()[1]
        threading.Thread(target=self._serve, daemon=True).start()

    def address(self, login=None):
        return Address(host="localhost", port=self.port, login=login)

    def _serve(self):
        while True:
            try:
                connection, _ = self.server.accept()
            except OSError:
                return
            with connection, suppress(OSError):
                if self.context is None:
                    self._talk(connection)
                else:
                    with self.context.wrap_socket(connection, server_side=True) as encrypted:
                        self._talk(encrypted)

    def close(self):
        with suppress(OSError):
            self.server.shutdown(socket.SHUT_RDWR)  # wakes up the thread that waits in accept()
        self.server.close()

    def _talk(self, connection):
        while head := connection.recv(4):
            request = connection.recv(struct.unpack(">i", head)[0])
            key, version, number = struct.unpack_from(">hhi", request)
            self.asked.append(key)
            if version > KAFKA_3_6.get(key, -1):
                return
            answer = self._answer(key, version, request)
            answer.with_header(correlation_id=number)
            connection.sendall(answer.encode(header=True, framed=True))

    def _answer(self, key, version, request):
        if key == 17 and b"OAUTHBEARER" in request:
            return sasl.SaslHandshakeResponse(error_code=0, mechanisms=["OAUTHBEARER"], version=version)
        if key == 36:
            known = f"auth=Bearer {TOKEN}".encode() in request
            code, words = (0, None) if known else (58, "no such token")
            return sasl.SaslAuthenticateResponse(
                error_code=code, error_message=words, auth_bytes=b"", session_lifetime_ms=0, version=version
            )
        if key == 18:
            known = [(number, 0, newest) for number, newest in KAFKA_3_6.items()]
            return metadata.ApiVersionsResponse(error_code=0, api_keys=known, version=version)
        if key == 3:
            own = [(1, "localhost", self.port, None)]
            content = {"brokers": own, "cluster_id": "c", "controller_id": 1, "topics": []}
            return metadata.MetadataResponse(version=version, **content)
        if key == 10:
            content = [("billing", 1, "localhost", self.port, 0, None)]
            return metadata.FindCoordinatorResponse(coordinators=content, version=version)
        if key == 15:
            group = admin.DescribeGroupsResponse.DescribedGroup(
                error_code=0,
                group_id="billing",
                group_state="Empty",
                protocol_type="consumer",
                protocol_data="",
                members=[],
            )
            return admin.DescribeGroupsResponse(groups=[group], version=version)
        kind, fields = MESSAGES[key]
        return kind(version=version, **fields)


@pytest.fixture
def broker():
    server = Broker()
    yield server
    server.close()


@pytest.fixture
def secured():
    """A broker with a certificate, and the authority that signed it."""
    signer = certificates.authority("somebody", days=2)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    load(context, certificates.issue(signer, "broker", ["localhost"], days=2).together)
    server = Broker(context)
    yield server, signer.certificate
    server.close()


def reason(address):
    with pytest.raises(NodeError) as refused:
        check_access(address)
    return refused.value


def test_describing_groups_on_an_older_broker_uses_the_classic_request(broker):
    groups, problems = coordinators.describe([broker.address()], ["billing"], Deadline())

    assert ([(group.id, group.state) for group in groups], problems) == ([("billing", "empty")], [])
    assert 69 not in broker.asked


def test_a_request_that_a_release_lacks_is_not_sent(broker):
    request = group_messages.ConsumerGroupDescribeRequest(
        group_ids=["billing"], include_authorized_operations=False, version=0
    )
    with pytest.raises(UnknownRequestError):
        ask(broker.address(), request, group_messages.ConsumerGroupDescribeResponse)
    assert broker.asked == [18]


def test_a_request_is_never_lowered_to_a_version_that_means_something_else(broker, monkeypatch):
    monkeypatch.setitem(KAFKA_3_6, 57, 0)  # has no validate_only: a dry run would upgrade
    request = admin.UpdateFeaturesRequest(timeout_ms=1, feature_updates=[], validate_only=True, version=1)
    with pytest.raises(UnknownRequestError, match="UpdateFeatures"):
        ask(broker.address(), request, admin.UpdateFeaturesResponse)
    assert broker.asked == [18]


TWO_THREADS = """
import sys, threading, time
from messaging.kafka.protocol import Address, NodeError, check_access, import_library

began, refused = threading.Event(), []

def hold_up(event, details):
    '''The first thread is in the middle of the package when the second one comes to wait for it.'''
    if event == "import" and details[0].startswith("kafka.") and not began.is_set():
        began.set()
        while sys._current_frames()[second.ident].f_code.co_name != "acquire":
            time.sleep(0.001)

def ask():
    began.wait()
    try:
        check_access(Address(host="127.0.0.1", port=int(sys.argv[1])))
    except NodeError as error:
        refused.append(error)

sys.addaudithook(hold_up)
second = threading.Thread(target=ask)
second.start()
import_library()
second.join()
assert refused
"""


def test_request_does_not_deadlock_while_another_thread_imports_kafka_python():
    process = subprocess.run(
        [sys.executable, "-c", TWO_THREADS, str(CLOSED_PORT)],
        capture_output=True,
        text=True,
        timeout=60,
        check=False,
    )

    assert process.returncode == 0, process.stderr


def test_unsupported_sasl_mechanism_is_refused_with_the_supported_ones(broker):
    account = PasswordAccount(mechanism="PLAIN", user="platform", password="hidden")
    error = reason(broker.address(Credentials(account=account, is_encrypted=False)))

    assert isinstance(error, AccessError)
    assert "SCRAM-SHA-512" in str(error)
    assert "hidden" not in str(error) + repr(account)


def test_each_login_fetches_and_sends_a_token(broker):
    tokens = iter([TOKEN, TOKEN, "old"])
    account = TokenAccount(user="platform", token=lambda: (next(tokens), time.time() + 900))
    login = Credentials(account=account, is_encrypted=False)

    check_access(broker.address(login))
    settings = {"bootstrap.servers": f"localhost:{broker.port}", "log_level": 0}
    assert AdminClient(settings | login.librdkafka()).list_topics(timeout=10).cluster_id == "c"
    assert "login of platform" in str(reason(broker.address(login)))


def test_error_for_an_untrusted_certificate_advises_ssl_ca_location(secured):
    node, authority = secured
    check_access(node.address(Credentials(trust=authority)))

    other = certificates.authority("somebody", days=2).certificate
    for login in (Credentials(), Credentials(trust=other)):
        error = reason(node.address(login))
        assert isinstance(error, AccessError)
        assert "ssl.ca.location" in str(error)


def test_error_for_a_hostname_mismatch_names_the_address_and_not_the_ca(secured):
    node, authority = secured
    error = reason(Address(host="127.0.0.1", port=node.port, login=Credentials(trust=authority)))

    assert isinstance(error, AccessError)
    assert "ssl.ca.location" not in str(error)
    assert "127.0.0.1" in str(error)


def test_error_advises_security_protocol_for_a_plaintext_node_but_not_for_a_stopped_one(broker):
    address = broker.address(Credentials())
    assert "security.protocol" in str(reason(address))
    broker.close()
    assert "security.protocol" not in str(reason(broker.address()))


def test_first_answer_fails_only_if_all_nodes_fail(broker):
    away = Address(host="127.0.0.1", port=CLOSED_PORT)
    assert first_answer([away, broker.address()], check_access) is None
    with pytest.raises(NodeError, match=CLOSED_ADDRESS):
        first_answer([away, away], check_access)


def test_silent_node_does_not_block_requests_to_another(broker):
    def wait_for(port):
        with suppress(NodeError):
            check_access(Address(host="127.0.0.1", port=port), timeout=30)

    with socket.create_server(("127.0.0.1", 0)) as silent:
        waiting = threading.Thread(target=wait_for, args=[silent.getsockname()[1]], daemon=True)
        waiting.start()
        with silent.accept()[0] as connection:
            connection.recv(1)

            wait_for(broker.port)

            assert waiting.is_alive()
