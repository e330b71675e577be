"""For each failure, `health`, `doctor` and the drift report agree, and the command that they print fixes it.

It takes a production cluster under load, and root for the failures of the network and the disk.
"""

import os
import socket
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, suppress

import pytest
import requests

from messaging.kafka import cluster as kafka
from messaging.kafka import configs
from tests.support import cluster, harness
from tests.support.disks import SmallDisk
from tests.support.traffic import Traffic

FLUSH = "log.flush.interval.messages"
SUBJECT = "sensor-data-value"
ANSWER_SECONDS = 10
PATIENT = ("--timeout", "30")
"""A longer timeout: on a busy machine, many checks have no result within the default one."""


@pytest.fixture(scope="module")
def traffic(production):
    with Traffic(production, cluster.bootstrap(production), list(cluster.BROKERS), rate=100) as running:
        yield running


@pytest.fixture(scope="module")
def disks():
    """A broker's small disk stays mounted, for the tests that follow."""
    with ExitStack() as mounted:
        yield mounted


def pause(platform, name):
    platform.container(name).pause()


def stop(platform, name):
    platform.container(name).stop()


def remove(platform, name):
    platform.container(name).remove(force=True, v=True)


def disconnect(platform, name):
    harness.client().api.disconnect_container_from_network(
        platform.name(name), platform.name("iot-platform-prod")
    )


def freeze(platform, name):
    """Stops the container's processes, which Docker does not notice."""
    container = platform.container(name)
    container.exec_run(["bash", "-c", "kill -STOP -1"])  # all of the container's processes except PID 1
    container.kill("SIGSTOP")


def cut_off(platform, name):
    """Drops what the node sends to its peers, by routes in its own network namespace."""
    process = str(platform.container(name).attrs["State"]["Pid"])
    for peer in set(cluster.BROKERS) - {name}:
        (network,) = platform.container(peer).attrs["NetworkSettings"]["Networks"].values()
        route = ["ip", "route", "add", "blackhole", network["IPAddress"]]
        subprocess.run(["nsenter", "--target", process, "--net", *route], check=True)


def unregister(platform, name):
    kafka.unregister(cluster.broker(platform, 1), int(name[-1]))


def flush_rarely(platform, name):
    broker = name[-1] if name in cluster.BROKERS else kafka.WHOLE_CLUSTER
    kafka.configure(cluster.broker(platform, 2), configs.BROKER, {broker: {FLUSH: "1000000"}})


def allow_any_schema(platform, subject):
    address = f"http://localhost:{platform.port(8081)}/config/{subject}"
    requests.put(address, json={"compatibility": "NONE"}, timeout=30).raise_for_status()


def fill(disk):
    """Fills the disk with a file, and returns a function that deletes the file."""
    ballast = disk.folder / "ballast"
    with ballast.open("wb", buffering=0) as file, suppress(OSError):
        while True:
            file.write(bytes(1 << 20))
    return ballast.unlink


FAILURES = [
    pytest.param(pause, "kafka-2", "paused", id="paused"),
    pytest.param(disconnect, "kafka-1", "off-network", id="off its network"),
    pytest.param(flush_rarely, "kafka-2", "setting", id="one broker's setting"),
    pytest.param(allow_any_schema, SUBJECT, "level", id="a subject's level"),
    pytest.param(freeze, "schema-registry-1", "hangs", id="a registry hangs"),
    pytest.param(freeze, "kafka-lb", "hangs", id="the load balancer hangs"),
    pytest.param(
        cut_off, "kafka-3", "cut-off", id="cut off", marks=harness.needs("nsenter", "ip", root=True)
    ),
    pytest.param(unregister, "kafka-3", "fenced", id="fenced"),
    pytest.param(freeze, "kafka-1", "hangs", id="a broker hangs"),
    pytest.param(flush_rarely, "all brokers", "setting", id="the default of all brokers"),
    pytest.param(stop, "kafka-3", "stopped", id="stopped"),
    pytest.param(remove, "kafka-2", "gone", id="gone"),
    pytest.param(fill, "kafka-3", "out-of-disk", id="out of disk", marks=harness.needs("mount", root=True)),
]


def health(platform, *arguments, environment=None):
    started = time.monotonic()
    options = {"environment": {"MESSAGING_HEALTH_TIMEOUT": "", **(environment or {})}}
    run = platform.command(
        "messaging", "health", "--stack", "prod", "--output=json", *arguments, check=False, **options
    )
    return run, time.monotonic() - started


def wait_until_healthy(platform):
    harness.wait_for(lambda: health(platform, *PATIENT)[0].code == 0, "a healthy platform", 300, pause=1)


def assert_in_time(seconds):
    """Allows twice the time on an overloaded machine, which cannot even start Python in time."""
    print(f"health answered in {seconds:.1f} s at a load of {os.getloadavg()[0]:.0f}")  # noqa: T201
    assert seconds < ANSWER_SECONDS * (1 if os.getloadavg()[0] < 4 * os.cpu_count() else 2)


@pytest.mark.parametrize(("fail", "name", "kind"), FAILURES)
def test_health_doctor_and_drift_report_a_failure_and_their_cure_fixes_it(
    production, traffic, disks, tmp_path, *, fail, name, kind
):
    subject = production.name(name) if name in cluster.CONTAINERS else name
    report = tmp_path / "drift.md"
    answers = []
    has_cure = fail is not fill  # a node that waits for room starts by itself

    def named(findings):
        return [
            entry
            for entry in findings
            if (entry["subject"], entry["kind"]) == (subject, kind) and bool(entry["cure"]) == has_cure
        ]

    def is_named():
        answers.append(health(production, *PATIENT))
        return named(answers[-1][0].json()["findings"])

    if fail is fill:
        disk = SmallDisk(production, tmp_path / "disk", megabytes=400)
        disks.callback(disk.unmount)
    wait_until_healthy(production)
    with traffic.stretch(at_least=500) as stretch:
        make_room = fill(disk) if fail is fill else fail(production, name)
        harness.wait_for(is_named, f"health names {subject} as {kind}", 90)
        sick = answers[-1][0]
        quick, seconds = health(production)
        (finding,) = named(sick.json()["findings"])
        with ThreadPoolExecutor() as pool:
            drifting = pool.submit(production.shell, f".ci/drift prod {report}", check=False, timeout=400)
            doctor = production.shell("messaging doctor --stack prod -o json", check=False)
        if has_cure:
            assert subject in production.shell(f"{finding['cure']} --dry-run").out
            production.shell(finding["cure"], timeout=cluster.UP_SECONDS)
        else:
            make_room()  # what the finding's advice asks for
        wait_until_healthy(production)

    assert sick.code in {3, 4}, sick.text
    assert quick.code in {3, 4}, quick.text
    assert_in_time(seconds)
    cured = {entry["subject"] for entry in sick.json()["findings"] if entry["cure"]}
    assert cured == ({subject} if has_cure else set()), "nothing that is well gets a cure"
    assert doctor.code == 1
    assert [(entry["cause"], entry["cure"]) for entry in named(doctor.json())] == [
        (finding["cause"], finding["cure"])
    ]
    assert (stretch.lost, stretch.failed, traffic.gone()) == (0, 0, 0), stretch
    assert drifting.result().code == 7, drifting.result().text
    assert subject in report.read_text()
    assert finding["cure"] in report.read_text()


def test_health_answers_in_time_while_the_docker_host_is_silent(production, socket_folder):
    path = socket_folder / "socket"
    with socket.socket(socket.AF_UNIX) as engine:
        engine.bind(str(path))
        engine.listen(50)

        run, seconds = health(production, environment={"DOCKER_HOST": f"unix://{path}"})

    assert_in_time(seconds)
    assert (run.code, run.json()["findings"][0]["kind"]) == (3, "host"), run.text
