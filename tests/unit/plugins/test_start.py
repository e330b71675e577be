"""The plugins as processes: how the Pulumi CLI starts them, and how they exit."""

import signal
import subprocess
from typing import TYPE_CHECKING, Any

import grpc
import pytest
from google.protobuf import empty_pb2
from pulumi.runtime.proto import provider_pb2, provider_pb2_grpc

from messaging.plugins.cli import provide
from tests.support import signals
from tests.support.closed_port import CLOSED_ADDRESS

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path


@pytest.fixture(params=["docker", "kafka"])
def plugin(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[subprocess.Popen[str]]:
    """A plugin, started as Pulumi's CLI does it."""
    installed = tmp_path / "with spaces"
    name = f"pulumi-resource-{request.param}"
    provide.write_start(installed / name, request.param)
    # A program's own folder may have modules with the names of those that the plugin imports.
    (installed / "json.py").write_text("raise SystemExit('the wrong module')")
    process = subprocess.Popen(
        [installed / name, "--logtostderr", CLOSED_ADDRESS],
        cwd=installed,
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        text=True,
    )
    with process:
        yield process
        process.kill()


@pytest.mark.parametrize("interrupted", [True, False], ids=["interrupted", "left alone"])
def test_a_plugin_serves_until_its_engine_is_done_or_gone(
    plugin: subprocess.Popen[str], interrupted: bool
) -> None:
    assert plugin.stdout
    with grpc.insecure_channel(f"127.0.0.1:{plugin.stdout.readline().strip()}") as channel:
        stub: Any = provider_pb2_grpc.ResourceProviderStub(channel)
        stub.Handshake(provider_pb2.ProviderHandshakeRequest(engine_address=CLOSED_ADDRESS), timeout=20)
        assert stub.GetPluginInfo(empty_pb2.Empty(), timeout=20).version
        stub.Cancel(empty_pb2.Empty(), timeout=20)
        if interrupted:
            plugin.send_signal(signal.SIGINT)
            plugin.wait(timeout=20)  # before communicate() closes stdin, which ends a plugin, too
        assert plugin.communicate(timeout=20) == ("", "")
    assert plugin.returncode == 0


@signals.needs_threads_of_others
def test_a_plugin_ends_at_a_sigint_that_reaches_another_thread(plugin):
    assert plugin.stdout.readline()

    signals.send_to_another_thread(plugin.pid, signal.SIGINT)

    assert plugin.wait(timeout=20) == 0
    assert plugin.stderr.read() == ""
