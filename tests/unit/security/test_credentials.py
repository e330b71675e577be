"""How the platform's own programs read their credentials from a node."""

import io
import socket
import tarfile
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from messaging.docker import docker_engine
from messaging.security import credentials
from messaging.security.credentials import Login, NoCredentialsError
from tests.fakes import docker_api


def archive_of(path):
    """Answers as an engine with one container, whose files contain their own names."""
    if not path.startswith("/containers/kafka-2/archive"):
        return docker_api.NOT_FOUND
    name = path.rpartition("/")[2]
    archive = io.BytesIO()
    with tarfile.open(fileobj=archive, mode="w") as files:
        entry = tarfile.TarInfo(name)
        entry.size = len(name)
        files.addfile(entry, io.BytesIO(name.encode()))
    return 200, archive.getvalue()


@pytest.fixture
def engine():
    with docker_api.serve(archive_of) as address:
        yield address


@pytest.fixture
def silent():
    """The address of a host that accepts connections and never answers."""
    with socket.create_server(("127.0.0.1", 0)) as server:
        yield f"tcp://127.0.0.1:{server.getsockname()[1]}"


def test_credentials_come_from_the_next_host_if_the_first_is_silent(monkeypatch, engine, silent):
    monkeypatch.setattr(credentials, "_SILENT_SECONDS", 0.1)
    started = time.monotonic()

    result = Login(f"{silent},{engine}", "kafka-1,kafka-2").credentials()

    assert time.monotonic() - started < docker_engine.ANSWER_SECONDS / 10, "it waited for the silent host"
    assert result.pair == credentials.OWN_FILE


def test_credentials_come_from_the_next_host_if_the_first_lacks_the_container(engine):
    assert Login(f"{engine},{engine}", "kafka-1,kafka-2").credentials().trust == credentials.OWN_TRUST_FILE


def test_error_names_the_first_node_if_no_host_has_a_certificate(engine):
    with pytest.raises(NoCredentialsError, match="kafka-1"):
        Login(f"{engine},{engine}", "kafka-1,kafka-3").credentials()


@pytest.mark.parametrize(("container", "reads"), [("kafka-2", 2), ("kafka-3", 1)], ids=["found", "missing"])
def test_concurrent_threads_share_one_read_and_only_success_is_cached(container, reads):
    asked = []
    another = threading.Event()

    def slowly(path):
        if "/archive" in path:
            asked.append(path)
            if len(asked) > 1:
                another.set()
            another.wait(1)
        return archive_of(path)

    with docker_api.serve(slowly) as engine, ThreadPoolExecutor(8) as pool:
        login = Login(engine, container)
        errors = {future.exception() for future in [pool.submit(login.credentials) for _ in range(8)]}
        assert len(asked) == reads
        (error,) = errors

        assert type(pool.submit(login.credentials).exception()) is type(error)
        assert len(asked) == 2, "credentials are kept, a failure is not"
