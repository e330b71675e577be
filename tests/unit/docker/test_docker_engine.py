"""Connections to Docker engines: errors with advice, pulls and copies of images, TLS and API versions."""

import contextlib
import datetime as dt
import ssl
import struct
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer
from ipaddress import ip_address

import docker.errors
import pytest
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec

from messaging.docker.docker_engine import (
    WITHOUT_REGISTRY,
    DockerEngineError,
    connected,
    copy_images,
    pull_if_missing,
)
from messaging.plugins.docker.connection import DockerConnection
from messaging.plugins.docker.container import Container
from messaging.plugins.provider.resource import ProviderError
from tests.fakes import docker_api
from tests.fakes.docker_images import DISK_FULL, WithoutImages


@pytest.mark.parametrize(
    ("address", "words"),
    [
        ("ssh://ops:password@host", "must be like ssh://ops@10.0.0.1"),
        ("garbage", "or set DOCKER_HOST to where it is: unix:///PATH, ssh://USER@HOST"),
    ],
)
@pytest.mark.parametrize("configured", [True, False])
def test_invalid_docker_address_is_refused_with_the_valid_forms(monkeypatch, address, words, *, configured):
    monkeypatch.setenv("DOCKER_HOST", address)

    with (
        pytest.raises(DockerEngineError, match="Docker engine") as refused,
        connected(address if configured else ""),
    ):
        pass

    assert words in str(refused.value)


REFUSED = docker.errors.APIError("500 Server Error", explanation="registry.example: connection refused")
DETAILED = [{"status": "Downloading"}, {"errorDetail": {"message": "no space left on device"}}]


@pytest.mark.parametrize(
    ("answer", "reason"), [(REFUSED, "connection refused"), (DISK_FULL, "no space"), (DETAILED, "no space")]
)
def test_failed_pull_names_the_image_the_reason_and_what_to_do(answer, reason):
    with pytest.raises(DockerEngineError) as refused:
        pull_if_missing(WithoutImages(answer), "example/kafka:1")

    for words in ("example/kafka:1", reason, "docker load", "MESSAGING_IMAGE_SOURCE=local messaging ready"):
        assert words in str(refused.value)


@pytest.mark.filterwarnings("ignore:docker-credential-gone")
def test_pull_with_a_missing_keeper_of_logins_names_the_entry_and_works_without_it(monkeypatch, tmp_path):
    monkeypatch.setenv("DOCKER_CONFIG", str(tmp_path))
    (tmp_path / "config.json").write_text('{"credsStore": "gone"}')

    with docker_api.serve({"/images/create": {}}) as address:
        with pytest.raises(DockerEngineError, match="credsStore") as refused, connected(address) as client:
            pull_if_missing(client, "example/kafka:1")
        (tmp_path / "config.json").write_text("{}")
        with connected(address) as client:
            pull_if_missing(client, "example/kafka:1")

    assert f"{tmp_path}/config.json" in str(refused.value)


class Archive(contextlib.nullcontext):
    """The HTTP response in which a Docker engine exports images."""

    def __init__(self):
        super().__init__(self)

    def raise_for_status(self):
        """Does nothing, as the export succeeds."""

    def iter_content(self, _size):
        yield from (b"one", b"two")


class Source:
    """An engine with images."""

    base_url = "http+docker://localhost"
    api_version = "1.45"

    def get(self, _address, *, params, stream):
        assert stream
        self.asked = params["names"]
        return Archive()


class Target(WithoutImages):
    """A Docker engine that loads images, or fails with `answer` if that is not empty."""

    def load_image(self, chunks):
        self.got = b"".join(chunks)
        return iter(self.answer or [{"stream": "Loaded image"}])

    def inspect_image(self, image):
        return super().inspect_image(image) if self.answer else {}


def test_images_are_copied_in_one_archive_with_progress():
    source = Source()
    target = Target([])
    progress = []

    copy_images(source, target, ["i/kafka:1", "i/registry:1"], progress.append)

    assert source.asked == ["i/kafka:1", "i/registry:1"]
    assert (target.got, progress) == (b"onetwo", [3, 6])


@pytest.mark.parametrize("answer", [DISK_FULL, DETAILED, [{"message": "no space left on device"}]])
def test_failed_copy_of_images_names_the_reason(answer):
    with pytest.raises(DockerEngineError, match=r"i/kafka:1: no space left on device\. Check the free disk"):
        copy_images(Source(), Target(answer), ["i/kafka:1"])


def test_failed_pull_in_the_docker_plugin_gives_the_programs_advice():
    plugin = DockerConnection()
    plugin.api = WithoutImages(DISK_FULL)

    with pytest.raises(ProviderError, match="no space left on device") as refused:
        Container(None, plugin).create({"name": "kafka", "image": "example/kafka:1"}, None)

    assert WITHOUT_REGISTRY in str(refused.value)


def certificates(folder):
    """Writes one self-signed certificate, which serves as CA, server and client certificate."""
    key = ec.generate_private_key(ec.SECP256R1())
    name = x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, "an engine")])
    now = dt.datetime.now(dt.UTC)
    certificate = (
        x509.CertificateBuilder(name, name, key.public_key(), x509.random_serial_number())
        .not_valid_before(now - dt.timedelta(days=1))
        .not_valid_after(now + dt.timedelta(days=1))
        .add_extension(x509.SubjectAlternativeName([x509.IPAddress(ip_address("127.0.0.1"))]), critical=False)
        .add_extension(x509.BasicConstraints(ca=True, path_length=None), critical=True)
        .sign(key, hashes.SHA256())
    )
    folder.mkdir()
    for file in ("ca.pem", "cert.pem"):
        (folder / file).write_bytes(certificate.public_bytes(serialization.Encoding.PEM))
    (folder / "key.pem").write_bytes(
        key.private_bytes(
            serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()
        )
    )


@pytest.fixture
def engine(tmp_path, monkeypatch):
    """The address of a Docker engine with mutual TLS, while REQUESTS_CA_BUNDLE names another CA."""
    certificates(tmp_path / "ours")
    certificates(tmp_path / "web")
    monkeypatch.setenv("REQUESTS_CA_BUNDLE", str(tmp_path / "web" / "ca.pem"))
    context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile=tmp_path / "ours" / "ca.pem")
    context.load_cert_chain(tmp_path / "ours" / "cert.pem", tmp_path / "ours" / "key.pem")
    context.verify_mode = ssl.CERT_REQUIRED
    with docker_api.serve({"/containers/any/json": {"Id": "seen"}}, tls=context) as address:
        yield address


@pytest.mark.filterwarnings("ignore:Unverified HTTPS request")
@pytest.mark.parametrize("configured", [True, False])
@pytest.mark.parametrize("verified", ["", "1"])
def test_an_engine_with_certificates_answers_the_program_and_the_plugin(
    engine, tmp_path, monkeypatch, verified, *, configured
):
    monkeypatch.setenv("DOCKER_HOST", "unix:///nowhere" if configured else engine)
    monkeypatch.setenv("DOCKER_CERT_PATH", str(tmp_path / "ours"))
    monkeypatch.setenv("DOCKER_TLS_VERIFY", verified)
    address = engine if configured else ""
    plugin = DockerConnection()
    plugin.config = {"host": address}

    with connected(address) as client:
        assert client.inspect_container("any")["Id"] == "seen"
    assert plugin.inspect("container", "any") == {"Id": "seen"}
    plugin.api.close()


def test_an_engine_of_another_authority_is_not_trusted(engine, tmp_path, monkeypatch):
    monkeypatch.setenv("DOCKER_CERT_PATH", str(tmp_path / "web"))
    monkeypatch.setenv("DOCKER_TLS_VERIFY", "1")

    with pytest.raises(DockerEngineError, match="certificate verify failed"), connected(engine):
        pass


@pytest.mark.parametrize(
    ("oldest", "newest", "spoken"),
    [("1.12", "1.41", "1.41"), ("1.44", "1.53", "1.51"), ("1.44", "1.100", "1.51"), ("1.55", "1.60", "1.55")],
)
def test_api_version_is_capped_unless_the_engine_requires_a_newer_one(monkeypatch, oldest, newest, spoken):
    versions = {"MinAPIVersion": oldest, "ApiVersion": newest}
    monkeypatch.setattr(docker.APIClient, "version", lambda *_, **__: versions)

    with connected("unix:///nowhere/docker.sock") as client:
        assert client.api_version == spoken


class HastyEngine(BaseHTTPRequestHandler):
    """Sends a command's output in one packet with the headers, as a busy client finds them."""

    def do_GET(self):
        self.wfile.write(b'HTTP/1.0 200 OK\r\n\r\n{"ApiVersion": "1.44", "MinAPIVersion": "1.24"}')

    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        frames = (struct.pack(">BxxxI", 1, len(part)) + part for part in (b"first ", bytes(20_000), b" last"))
        self.wfile.write(b"HTTP/1.1 101 UPGRADED\r\nUpgrade: tcp\r\n\r\n" + b"".join(frames))


def test_a_commands_output_is_complete_if_it_arrives_with_the_headers(monkeypatch):
    for name in ("DOCKER_TLS_VERIFY", "DOCKER_CERT_PATH"):
        monkeypatch.delenv(name, raising=False)
    with HTTPServer(("127.0.0.1", 0), HastyEngine) as engine:
        threading.Thread(target=engine.serve_forever, args=(0.01,)).start()
        try:
            with connected(f"tcp://127.0.0.1:{engine.server_port}") as client:
                output = client.exec_start("command")
        finally:
            engine.shutdown()

    assert output == b"first " + bytes(20_000) + b" last"
