"""Runs a plugin as a process: it prints its port, and serves until Pulumi's engine is done or gone.

It listens only on 127.0.0.1, on a free port.
"""

import gc
import importlib.util
import os
import select
import signal
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from types import ModuleType

from messaging.plugins.provider.resource import Package

# A call that waits for a topic or a container occupies a thread, and engines run dozens at the same time.
_WORKERS = 128
_OPTIONS = (
    ("grpc.max_receive_message_length", 400 * 1024 * 1024),
    # Plugins of two engines must not share a port by accident.
    ("grpc.so_reuseport", 0),
)
_PARENTS = ("pulumi", "pulumi.runtime", "pulumi.runtime.proto")


def _skip_sdk_import() -> None:
    """Lets the protocol's messages be imported without the rest of the SDK, which is then unavailable.

    Each preview starts both plugins, and importing the SDK would take several times as long as their start.
    """
    spec = importlib.util.find_spec("pulumi")
    if spec is None or spec.origin is None:
        return  # importing the messages will report what is missing
    for name in _PARENTS:
        module = sys.modules[name] = ModuleType(name)
        module.__path__ = [str(Path(spec.origin).parents[1].joinpath(*name.split(".")))]


def _sigint_pipe() -> int:
    """Returns a file descriptor that SIGINT makes readable.

    An exception would not do: Python raises it only when the main thread wakes up, and that thread sleeps on
    if the signal reaches another thread, or arrives just before the wait begins.
    """
    readable, writable = os.pipe()
    os.set_blocking(writable, False)
    signal.set_wakeup_fd(writable)
    signal.signal(signal.SIGINT, lambda *_: None)
    return readable


def _wait_for_engine(sigint: int) -> None:
    """Waits until Pulumi's engine sends SIGINT. If the engine is killed, standard input ends instead."""
    stdin = sys.stdin.fileno()
    while True:
        readable, _, _ = select.select([stdin, sigint], [], [])
        if sigint in readable or not os.read(stdin, 4096):
            return


def serve(package: Package) -> None:
    """Serves a package until standard input ends or SIGINT arrives. Running calls finish before the exit."""
    sigint = _sigint_pipe()
    _skip_sdk_import()
    import grpc
    from pulumi.runtime.proto import provider_pb2_grpc

    from messaging.plugins.provider.service import Service

    server = grpc.server(ThreadPoolExecutor(_WORKERS), options=_OPTIONS)
    provider_pb2_grpc.add_ResourceProviderServicer_to_server(Service(package), server)
    port = server.add_insecure_port("127.0.0.1:0")
    server.start()
    print(port, flush=True)  # noqa: T201 - the plugin protocol: the first line is the port
    _wait_for_engine(sigint)
    server.stop(grace=None)
    gc.freeze()  # the engine waits for this process, which needs no clean-up
