"""Each service's program as a process with its planned settings, and the ``main()`` that they share."""

import json
import os
import re
import signal
import socket
import subprocess
import sys
from contextlib import ExitStack, closing
from http.client import HTTPConnection

import pytest

from messaging.components.plan import service_settings, topology
from messaging.components.plan.services import PLANNERS
from messaging.conventions.service_table import SERVICES
from messaging.services.settings_file import VARIABLE
from tests.support.all_services import ALL_ON, catalogue
from tests.support.harness import ROOT

PROGRAMS = [entry for entry in SERVICES if entry.program.startswith("messaging.services.")]
FAULTY = """
import threading
from messaging.services import program

class Faulty:
    def pages(self):
        return {"/status": lambda _: 1 / 0}

    def run(self, stop):
        threading.Thread(target=threading.Event().wait).start()
        stop.wait()
        raise ValueError("a bug")

program.main(lambda file: Faulty())
"""


@pytest.fixture
def silent_port():
    with socket.create_server(("127.0.0.1", 0)) as listener:
        yield listener.getsockname()[1]


@pytest.fixture
def start(tmp_path):
    def start(arguments, members):
        file = tmp_path / "settings.json"
        file.write_text(json.dumps({"host": "127.0.0.1", "port": 0} | members))
        environment = os.environ | {VARIABLE: str(file), "no_proxy": "*"}
        process = subprocess.Popen(
            [sys.executable, *arguments], cwd=ROOT, env=environment, stdout=subprocess.PIPE, text=True
        )
        stack.enter_context(process)
        stack.callback(process.kill)
        return process

    with ExitStack() as stack:
        yield start


def port_of(process):
    log = ""
    for line in process.stdout:
        log += line
        if match := re.search(r"listening on port (\d+)", line):
            return int(match[1])
    raise AssertionError(log)


def get(port, path):
    with closing(HTTPConnection("127.0.0.1", port, timeout=30)) as connection:
        connection.request("GET", path)
        response = connection.getresponse()
        return response.status, response.read().decode()


@pytest.mark.parametrize("entry", PROGRAMS, ids=lambda entry: entry.role)
def test_a_service_whose_peers_are_silent_serves_its_pages_and_ends_at_sigterm(
    entry, load, start, silent_port, tmp_path
):
    settings = load(**ALL_ON)
    (blueprint,) = PLANNERS[entry.role](settings, topology.plan(settings), catalogue().entries).containers
    text = re.sub(r"[\w.-]+:\d+", f"127.0.0.1:{silent_port}", blueprint.secret_files[service_settings.FILE])
    for folder in filter(None, (blueprint.host_folder, blueprint.data_folder)):
        text = text.replace(folder, str(tmp_path))
    process = start(blueprint.command[1:], json.loads(text))
    port = port_of(process)

    assert get(port, "/health")[0] == 200
    assert f"messaging_{entry.role.replace('-', '_')}_" in get(port, "/metrics?any=query")[1]
    assert get(port, "/absent")[0] == 404
    if entry.health:
        assert json.loads(get(port, "/status")[1])
    process.terminate()
    assert process.wait(30) == 0


def test_main_with_bad_settings_names_all_faults_and_ends_with_2(start):
    process = start(["-c", FAULTY], {"host": 1, "port": -1})

    log, _ = process.communicate(timeout=30)

    assert process.returncode == 2
    assert "host is 1" in log
    assert "port is -1" in log


def test_main_with_a_taken_port_names_it_and_ends_with_1(start, silent_port):
    process = start(["-c", FAULTY], {"port": silent_port})

    log, _ = process.communicate(timeout=30)

    assert process.returncode == 1
    assert f"cannot listen on port {silent_port}" in log


def test_main_outlasts_a_failing_page_and_ends_after_a_failing_run_without_waiting_for_threads(start):
    process = start(["-c", FAULTY], {})

    assert get(port_of(process), "/status")[0] == 500
    process.send_signal(signal.SIGINT)

    assert process.wait(30) == 1
    assert "ValueError: a bug" in process.stdout.read()
