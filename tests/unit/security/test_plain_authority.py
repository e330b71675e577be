"""An authority as `openssl req -x509` creates it, without a key usage, is trusted on every Python."""

import socket
import ssl
import subprocess
import threading

import pytest
import requests

from messaging.docker.docker_engine import DockerEngineError, connected
from messaging.security.credentials import Credentials
from messaging.security.http import session
from messaging.services.bridge.connection import MqttBroker
from messaging.services.bridge.packets import ConnectRequest
from tests.fakes import docker_api
from tests.support.harness import needs

pytestmark = needs("openssl")


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    """The authority, and a certificate for localhost, under the names that Docker expects."""
    folder = tmp_path_factory.mktemp("authority")
    (folder / "extensions").write_text("subjectAltName=DNS:localhost\n")
    for line in (
        "req -new -x509 -nodes -newkey rsa:2048 -keyout ca.key -out ca.pem -subj /CN=ca",
        "req -new -nodes -newkey rsa:2048 -keyout key.pem -out request -subj /CN=localhost",
        "x509 -req -CA ca.pem -CAkey ca.key -CAcreateserial -in request -out cert.pem -extfile extensions",
    ):
        subprocess.run(["openssl", *line.split()], cwd=folder, check=True, capture_output=True)
    return folder


@pytest.fixture(scope="module")
def port(folder):
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(folder / "cert.pem", folder / "key.pem")
    with docker_api.serve({"/": {}}, tls=context) as address:
        yield int(address.rpartition(":")[2])


def test_a_broker_is_trusted(folder, port):
    context = Credentials(trust=(folder / "ca.pem").read_text()).context()

    assert not context.verify_flags & ssl.VERIFY_X509_STRICT
    with context.wrap_socket(
        socket.create_connection(("127.0.0.1", port)), server_hostname="localhost"
    ) as tls:
        assert tls.getpeercert()


def test_an_mqtt_broker_is_trusted_with_the_defaults_of_the_newest_python(folder, port, monkeypatch):
    def strict(create=ssl.create_default_context, **options):
        context = create(**options)
        context.verify_flags |= ssl.VERIFY_X509_STRICT
        return context

    def connect(**settings):
        stop = threading.Event()
        stop.set()
        request = ConnectRequest(client_id="c", session_seconds=0, window=1, largest_packet=100)
        with MqttBroker({"url": f"mqtts://localhost:{port}", **settings}).connect(request, stop):
            pass

    monkeypatch.setattr(ssl, "create_default_context", strict)

    with pytest.raises(ConnectionError, match="does not answer as an MQTT broker"):  # after the handshake
        connect(authority=(folder / "ca.pem").read_text())
    with pytest.raises(ConnectionError, match=r"not trusted.*mqtt.authority"):
        connect()


def test_a_registry_is_trusted_only_by_its_authority_and_under_its_name(folder, port):
    authority = str(folder / "ca.pem")
    with session() as client:
        assert client.get(f"https://localhost:{port}", verify=authority).ok
        with pytest.raises(requests.exceptions.SSLError):
            client.get(f"https://127.0.0.1:{port}", verify=authority)
    with session() as client, pytest.raises(requests.exceptions.SSLError):
        client.get(f"https://localhost:{port}")


def test_a_docker_engine_is_trusted_only_under_its_name(folder, port, monkeypatch):
    monkeypatch.setenv("DOCKER_CERT_PATH", str(folder))
    monkeypatch.setenv("DOCKER_TLS_VERIFY", "1")

    with connected(f"tcp://localhost:{port}") as client:
        assert client.api_version == "1.41"
    with pytest.raises(DockerEngineError, match="mismatch"), connected(f"tcp://127.0.0.1:{port}"):
        pass
