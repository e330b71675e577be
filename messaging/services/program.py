"""The ``main()`` of all services: logging, settings, signals, the HTTP server and the exit code."""

import logging
import os
import signal
import sys
import threading
from collections.abc import Callable
from typing import NoReturn, Protocol

from messaging.errors import MessagingError
from messaging.security.service_login import ServiceLogin
from messaging.services.http_server import Pages, Server
from messaging.services.settings_file import SettingsFile

_STOPPED = 0
_FAILED = 1
_BAD_SETTINGS = 2

log = logging.getLogger(__name__)


class Program(Protocol):
    """The work of a service."""

    def pages(self) -> Pages:
        """Returns its pages, among them ``/health`` and ``/metrics``. Other threads call these."""

    def run(self, stop: threading.Event) -> None:
        """Works in the main thread until ``stop`` is set."""


def main(create: Callable[[SettingsFile], Program]) -> NoReturn:
    """Runs a service, and ends the process without waiting for its threads or its Kafka clients.

    ``create`` reads the settings and does not connect yet. The exit code is 0 after SIGTERM or SIGINT, 2 if
    the settings cannot be used, and 1 if the port is taken or the service fails.
    """
    logging.basicConfig(level=logging.INFO, format="%(asctime)s %(levelname)s %(message)s", stream=sys.stdout)
    stop = stop_event()
    try:
        file = SettingsFile(os.environ)
        host = file.host()
        port = file.port()
        # This variable keeps the program until the end: the finalizer of a Kafka client may wait for brokers.
        program = create(file)
        file.check()
        _serve(program.pages(), host, port)
        program.run(stop)
    except MessagingError as error:
        for line in str(error).splitlines():
            log.error("%s", line)  # noqa: TRY400 - a traceback helps nobody
        _exit(_BAD_SETTINGS)
    except Exception:
        log.exception("the service ends after an unexpected failure")
        _exit(_FAILED)
    _exit(_STOPPED)


def stop_event() -> threading.Event:
    """Returns an event that SIGTERM and SIGINT set."""
    stop = threading.Event()
    for number in (signal.SIGTERM, signal.SIGINT):
        # In another thread: the signal may interrupt `stop.wait` while that holds the event's lock.
        signal.signal(number, lambda *_: threading.Thread(target=stop.set, daemon=True).start())
    return stop


def _serve(pages: Pages, host: str, port: int) -> None:
    try:
        server = Server(pages, host, port, ServiceLogin.from_variables(os.environ))
    except OSError as error:
        log.error("cannot listen on port %s of %s: %s", port, host, error.strerror)  # noqa: TRY400
        _exit(_FAILED)
    threading.Thread(target=server.serve_forever, name="pages", daemon=True).start()
    log.info("listening on port %s", server.port)


def _exit(code: int) -> NoReturn:
    logging.shutdown()
    os._exit(code)
