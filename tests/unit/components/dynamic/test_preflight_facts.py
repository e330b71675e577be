"""Tests the inspection of a host, with a fake Docker API and real ports."""

import socket
import sys
from datetime import UTC, datetime, timedelta

import pytest

from messaging.components.dynamic import preflight_facts, preflight_probe
from messaging.components.plan import platform
from messaging.components.plan.host_requirements import Port, claim
from messaging.docker.docker_engine import DockerEngineError
from messaging.streams.model import Catalogue
from tests.fakes import docker_api
from tests.support.closed_port import CLOSED_ADDRESS

ANYWHERE = "0.0.0.0"  # noqa: S104 - read, not bound
ANSWERS = {
    "/info": {
        "ID": "engine-1",
        "MemTotal": 2048 * 1024 * 1024,
        "DockerRootDir": "/",
    },
    "/containers/json": [
        {
            "Names": ["/other/db", "/web"],
            "Labels": {"a": "b"},
            "Ports": [
                {"IP": ANYWHERE, "PrivatePort": 80, "PublicPort": 8081, "Type": "tcp"},
                {"PrivatePort": 81, "Type": "tcp"},
                {"IP": ANYWHERE, "PrivatePort": 82, "PublicPort": 9092, "Type": "udp"},
            ],
        },
        {"Names": ["/idle"], "Labels": None, "Ports": None, "State": "restarting"},
    ],
    "/networks": [{"Name": "bridge", "Labels": None}],
    "/volumes": {"Volumes": [{"Name": "data", "Labels": {"c": "d"}}]},
    "/images/i/kafka:1/json": {"Id": "sha256:1"},
}


@pytest.fixture
def engine_socket(socket_folder):
    info = ANSWERS["/info"] | {"SystemTime": (datetime.now(UTC) + timedelta(hours=1)).isoformat()}
    with docker_api.serve(ANSWERS | {"/info": info}, socket=socket_folder / "docker.sock") as address:
        yield address


@pytest.fixture
def wanted(dev, engine_socket):
    plan = platform.plan(dev, Catalogue(streams=()))
    return claim(plan) | {"dockerHost": engine_socket, "published": {}}


def publishing(port):
    return {"published": {"web": [{"address": port.address, "port": float(port.number)}]}}


def test_names_labels_ports_and_sizes_are_read(wanted):
    facts = preflight_facts.observe(wanted)

    assert facts.engine == "engine-1"
    assert facts.address.startswith("unix://")
    assert facts.labels == {
        ("container", "web"): {"a": "b"},
        ("container", "idle"): {},
        ("network", "bridge"): {},
        ("volume", "data"): {"c": "d"},
    }
    assert facts.published == {"web": (Port(ANYWHERE, 8081),), "idle": ()}
    assert facts.memory_mib == 2048
    assert facts.free_disk_mib is not None


def test_observe_reports_only_absent_images_as_missing(wanted):
    missing = preflight_facts.observe(wanted, ["i/kafka:1", "i/public:1"]).missing_images
    assert missing == {"i/console:1", "i/registry:1", "i/public:1"}


def test_port_is_held_only_while_a_process_listens_on_it(wanted):
    with socket.create_server(("127.0.0.1", 0)) as server:
        port = Port("127.0.0.1", server.getsockname()[1])
        assert preflight_facts.observe(wanted | publishing(port)).held == {port}

    assert preflight_facts.observe(wanted | publishing(port)).held == frozenset()


@pytest.mark.parametrize(
    ("address", "is_held"), [("127.0.0.1", True), (ANYWHERE, True), ("127.0.0.2", False)]
)
def test_port_that_localhost_reaches_is_held_by_a_process_on_ipv6(wanted, address, is_held):
    try:
        server = socket.create_server(("::1", 0), family=socket.AF_INET6)
    except OSError:
        pytest.skip("this machine has no ::1")
    with server:
        port = Port(address, server.getsockname()[1])
        assert bool(preflight_facts.observe(wanted | publishing(port)).held) is is_held


def test_port_of_a_remote_host_is_held_by_a_process_on_ipv6(wanted, monkeypatch):
    make_remote(monkeypatch, preflight_probe.ProbeResult(listening=(Port("::1", 9093),)))
    port = Port("127.0.0.1", 9093)

    assert preflight_facts.observe(wanted | publishing(port), probe="i/kafka:1").held == {port}


def test_port_of_a_restarting_container_is_not_reported_as_held(wanted):
    with socket.create_server(("127.0.0.1", 0)) as server:
        port = Port("127.0.0.1", server.getsockname()[1])
        published = {"idle": publishing(port)["published"]["web"]}
        assert preflight_facts.observe(wanted | {"published": published}).held == frozenset()


def test_unreachable_engine_raises_an_error_with_its_address(wanted):
    with pytest.raises(
        DockerEngineError, match=f"tcp://{CLOSED_ADDRESS} does not answer: Connection refused"
    ):
        preflight_facts.observe(wanted | {"dockerHost": f"tcp://{CLOSED_ADDRESS}"})


def make_remote(monkeypatch, probe_result=None):
    """Makes the Docker engine count as remote, and returns the list of the probes' images."""
    monkeypatch.setattr(preflight_facts, "address_of", lambda _: "ssh://ops@10.0.0.1")
    asked = []
    monkeypatch.setattr(
        preflight_probe, "inspect", lambda _client, image: asked.append(image) or probe_result
    )
    return asked


def test_probe_reports_the_ports_and_free_disk_of_a_remote_host(wanted, monkeypatch):
    probe_result = preflight_probe.ProbeResult(listening=(Port(ANYWHERE, 9093),), free_disk_mib=7)
    asked = make_remote(monkeypatch, probe_result)
    taken = Port("10.0.0.1", 9093)
    free = Port("10.0.0.1", 9094)
    published = Port("10.0.0.1", 8081)
    claimed = [{"address": port.address, "port": port.number} for port in (taken, free, published)]

    facts = preflight_facts.observe(wanted | {"published": {"kafka": claimed}}, probe="i/kafka:1")

    assert asked == ["i/kafka:1"]
    assert (facts.held, facts.free, facts.free_disk_mib) == ({taken}, {free}, 7)
    assert facts.can_probe


def test_remote_host_is_not_probed_without_the_probes_image(wanted, monkeypatch):
    asked = make_remote(monkeypatch)

    facts = preflight_facts.observe(wanted, probe="i/other:1")

    assert not asked
    assert (facts.held, facts.free_disk_mib, facts.can_probe) == (frozenset(), None, False)


def test_probes_image_is_pulled_only_in_an_update_and_only_if_it_is_public(wanted, monkeypatch, capsys):
    make_remote(monkeypatch)
    pulled = []
    monkeypatch.setattr(preflight_facts, "pull_if_missing", lambda _, image: pulled.append(image))

    for pulls in (False, True):
        preflight_facts.observe(wanted, ["i/public:1"], probe="i/public:1", pulls=pulls)
    preflight_facts.observe(wanted, probe="i/registry:1", pulls=True)

    assert pulled == ["i/public:1"], "no registry has those that were built here"
    assert "pulling i/public:1" in capsys.readouterr().out


def test_images_that_an_update_copies_are_not_missing(wanted, monkeypatch):
    make_remote(monkeypatch)
    monkeypatch.setattr(preflight_facts, "is_remote", bool)
    monkeypatch.setattr(preflight_facts, "available_locally", lambda images: images & {"i/console:1"})

    assert preflight_facts.observe(wanted).missing_images == {"i/registry:1"}


def test_observe_bounds_the_offset_of_the_hosts_clock(wanted):
    least, most = preflight_facts.observe(wanted).clock

    assert 3000 < least <= most <= 3600, "it was an hour ahead when this test began"


SOCKETS = """\
5 1048576
  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode
   0: 0B4D0A0A:2374 00000000:0000 0A 00000000:00000000 00:00000000 00000000     0        0 1 1 0 100 0 0 10 0
   1: 0100007F:9C40 0100007F:2374 01 00000000:00000000 00:00000000 00000000     0        0 2 1 0 20 4 30 10 -1
  sl  local_address                         remote_address                        st
   0: 00000000000000000000000000000000:1F90 00000000000000000000000000000000:0000 0A 00000000:00000000
   1: 0000000000000000FFFF00000100007F:1F91 00000000000000000000000000000000:0000 0A 00000000:00000000
"""


@pytest.mark.skipif(sys.byteorder != "little", reason="these are a little-endian kernel's tables")
def test_probe_output_is_parsed_into_listening_ports_and_free_disk():
    assert preflight_probe.read(SOCKETS) == preflight_probe.ProbeResult(
        listening=(Port("10.10.77.11", 9076), Port("::", 8080), Port("127.0.0.1", 8081)), free_disk_mib=5
    )
