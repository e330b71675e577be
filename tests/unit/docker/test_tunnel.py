"""A Docker engine behind an SSH server of this test's own, on this machine."""

import getpass
import os
import signal
import socket
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from messaging.docker import context, tunnel
from messaging.docker.docker_engine import DockerEngineError, NoAnswerError, connected
from messaging.docker.errors import HostError, UnreachableError
from messaging.docker.tunnel import Tunnel
from messaging.plugins.docker.connection import DockerConnection
from messaging.plugins.provider.resource import ProviderError
from tests.fakes import docker_api
from tests.support import harness, ssh

ASK = """
import sys
from messaging.docker.docker_engine import connected
with connected() as client:
    sys.stdout.write(client.version()["ApiVersion"])
"""
pytestmark = harness.needs("ssh", "/usr/sbin/sshd")


class SshServer:
    """An SSH server for one user, and a Docker engine's socket beside it."""

    def __init__(self, client):
        self.client = client
        self.folder = client.folder
        self.log = self.folder / "sshd.log"
        with socket.socket() as probe:
            probe.bind(("127.0.0.1", 0))
            self.port = probe.getsockname()[1]
        self.key = self.folder / "host"
        ssh.new_key(self.key)
        client.knows(f"[127.0.0.1]:{self.port}", self.key)
        self.login = f"{getpass.getuser()}@127.0.0.1"
        self.engine = self.folder / "engine.sock"
        self.address = f"ssh://{self.login}:{self.port}{self.engine}"

    def start(self):
        """Starts it, and waits until it listens."""
        if os.geteuid() == 0:
            Path("/run/sshd").mkdir(exist_ok=True)  # a service manager makes it otherwise
        options = {
            "Port": self.port,
            "ListenAddress": "127.0.0.1",
            "HostKey": self.key,
            "AuthorizedKeysFile": self.client.key.with_suffix(".pub"),
            "PidFile": "none",
            "StrictModes": "no",
            "UsePAM": "no",
        }
        words = [f"-o{name}={value}" for name, value in options.items()]
        command = ["/usr/sbin/sshd", "-D", "-f/dev/null", f"-E{self.log}", *words]
        self.process = subprocess.Popen(command)
        harness.wait_for(lambda: "listening" in self.log.read_text() if self.log.exists() else False, "sshd")

    def stop(self):
        self.process.terminate()
        self.process.wait()

    def logins(self):
        return self.log.read_text().count("Accepted publickey")


@pytest.fixture
def server():
    with ssh.client() as client:
        sshd = SshServer(client)
        sshd.start()
        with docker_api.serve({"/_ping": b"OK", "/containers/any/json": {"Id": "seen"}}, socket=sshd.engine):
            yield sshd
        sshd.stop()


def test_all_processes_of_a_run_share_one_login(server, monkeypatch):
    monkeypatch.setenv("DOCKER_HOST", server.address)
    plugin = DockerConnection()

    with ThreadPoolExecutor(8) as pool:
        answers = list(pool.map(lambda _: context.connect(seconds=20).version()["ApiVersion"], range(8)))
    ran = subprocess.run([sys.executable, "-c", ASK], cwd=harness.ROOT, capture_output=True, check=True)

    assert {*answers, ran.stdout.decode()} == {"1.41"}
    assert plugin.inspect("container", "any")["Id"] == "seen"
    assert server.logins() == 1


def test_a_program_that_runs_ssh_itself_shares_the_login(server):
    Tunnel.to(server.address).open()
    options = tunnel.ssh_options(server.address)
    assert f"-oControlPath=~/{tunnel.FOLDER}/" in " ".join(options), "the same for every user"

    # OpenSSH's ~ is not $HOME.
    options = [option.replace("~", str(server.folder)) for option in options]
    subprocess.run(["ssh", *options, "-p", str(server.port), server.login, "true"], check=True)

    assert server.logins() == 1


def test_next_request_reopens_a_lost_connection(server):
    with connected(server.address) as client:
        Tunnel.to(server.address).close()

        assert client.inspect_container("any")["Id"] == "seen"
    assert server.logins() == 2


def ask(server):
    """Starts another process that asks the engine for its version."""
    environment = os.environ | {"DOCKER_HOST": server.address}
    return subprocess.Popen(
        [sys.executable, "-c", ASK], cwd=harness.ROOT, env=environment, stdout=subprocess.PIPE, text=True
    )


def answer(process):
    with process:
        try:
            return process.communicate(timeout=30)[0]
        finally:
            process.kill()


@pytest.mark.skipif(sys.platform != "linux", reason="reads /proc")
def test_the_next_command_takes_over_a_login_that_outlived_its_command(server):
    server.process.send_signal(signal.SIGSTOP)
    try:
        with ask(server) as first:
            children = Path(f"/proc/{first.pid}/task/{first.pid}/children")
            lock = Tunnel.to(server.address).control.with_suffix(".lock")
            harness.wait_for(lambda: lock.exists() and children.read_text(), "its ssh")
            first.kill()
        second = ask(server)
    finally:
        server.process.send_signal(signal.SIGCONT)

    assert answer(second) == "1.41"
    assert server.logins() == 1


def test_the_socket_of_a_killed_connection_is_replaced(server):
    control = Tunnel.to(server.address).control
    control.parent.mkdir(parents=True)
    with socket.socket(socket.AF_UNIX) as killed:
        killed.bind(str(control))

    assert answer(ask(server)) == "1.41"


def test_the_connection_ends_by_itself_unless_it_is_held(server, monkeypatch):
    monkeypatch.setattr(tunnel, "IDLE_SECONDS", 3)
    environment = {"DOCKER_HOST": server.address}
    forwarded = Tunnel.to(server.address)

    with context.shared(environment):
        assert environment["DOCKER_HOST"] == f"unix://{forwarded.local}"
        with pytest.raises(AssertionError):
            harness.wait_for(lambda: not forwarded.control.exists(), "it ends", 4)
    harness.wait_for(lambda: not forwarded.control.exists(), "it ends", 20)


def test_tunnel_ignores_port_forwardings_in_the_users_ssh_config(server):
    with socket.socket() as taken:
        taken.bind(("127.0.0.1", 0))
        port = taken.getsockname()[1]
        server.client.configure("ExitOnForwardFailure yes", f"LocalForward 127.0.0.1:{port} localhost:1")

        with connected(server.address) as client:
            assert client.version()["ApiVersion"] == "1.41"


def refused(address):
    """Returns the error that connecting to the Docker engine at `address` raises."""
    with pytest.raises(DockerEngineError) as error, connected(address):
        pass
    return error.value


def test_an_unknown_or_another_host_key_is_refused(server):
    server.client.known_hosts.write_text("")
    unknown = refused(server.address)
    assert server.client.known_hosts.read_text() == "", "it is not accepted by itself"
    server.client.knows(f"[127.0.0.1]:{server.port}", server.client.key)
    other = refused(server.address)

    assert "127.0.0.1" in str(unknown)
    assert f"`ssh -p {server.port} {server.login}` once" in str(unknown)
    assert "ssh-keygen -R" in str(other)
    assert not isinstance(unknown, NoAnswerError), "a preview would go on without the engine"


def test_error_for_a_rejected_ssh_key_advises_ssh_add(server):
    server.client.key.unlink()
    ssh.new_key(server.folder / "other")
    (server.folder / "other").rename(server.client.key)

    plugin = DockerConnection()
    plugin.config = {"host": server.address}
    with pytest.raises(ProviderError, match="ssh-add"):
        plugin.inspect("container", "any")


def test_an_engine_that_does_not_run_and_one_without_a_socket_are_told_apart(server):
    no_socket = refused(f"ssh://{server.login}:{server.port}/nowhere/docker.sock")
    silent = server.folder / "silent.sock"
    with socket.socket(socket.AF_UNIX) as ended:
        ended.bind(str(silent))
    not_running = refused(f"ssh://{server.login}:{server.port}{silent}")

    assert "no Docker engine listens at /nowhere/docker.sock on 127.0.0.1" in str(no_socket)
    assert f"does not answer at {silent}" in str(not_running)
    assert {type(no_socket), type(not_running)} == {NoAnswerError}


def test_waiting_threads_share_the_error_of_a_refused_connection(server):
    server.stop()
    forwarded = Tunnel.to(server.address)

    def reason(_):
        with pytest.raises(UnreachableError) as error:
            forwarded.open()
        return error.value

    with ThreadPoolExecutor(8) as pool:
        reasons = set(pool.map(reason, range(8)))

    assert len(reasons) < 8
    assert all("127.0.0.1" in str(error) and "refuses" in str(error) for error in reasons)
    server.start()


@pytest.mark.parametrize(
    "address",
    [
        "ssh://",
        "ssh://ops:password@host",
        "ssh://-oProxyCommand=true@host",
        "ssh://-oProxyCommand",
        "ssh://host/a b",
        "ssh://host:port",
    ],
)
def test_invalid_ssh_address_is_refused_with_an_example(address):
    with pytest.raises(HostError, match="ssh://ops@10"):
        Tunnel.to(address)


def test_key_with_a_passphrase_fails_instead_of_prompting(server):
    subprocess.run(["ssh-keygen", "-q", "-p", "-N", "a passphrase", "-f", server.client.key], check=True)

    assert "ssh-add" in str(refused(server.address))


@pytest.mark.parametrize("password", ["hunter2", "hun@ter/2"])
def test_refusal_of_an_address_hides_its_password(password):
    with pytest.raises(HostError, match=r"^ssh://ops:\*\*\*@host is not the address"):
        Tunnel.to(f"ssh://ops:{password}@host")
