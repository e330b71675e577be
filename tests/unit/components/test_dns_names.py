"""Hosts with DNS names: applications get the names, and the platform's own programs keep the addresses."""

import socket

import pulumi
import pytest

from messaging.cluster import dns_names, routes
from messaging.cluster.findings import Severity
from messaging.components import KafkaPlatform
from messaging.components.plan import client, platform
from messaging.conventions.kafka_objects import servers_in
from messaging.operations.health import dns
from messaging.operations.health.answers import Answers
from messaging.operations.recovery import addresses
from messaging.security import certificates
from messaging.streams.model import Catalogue
from tests.fakes.pulumi_stack import PulumiStack
from tests.unit.configured import refusal

RECORDS = {f"kafka-{host}.example.org": f"10.0.0.{number}" for number, host in enumerate("abc", 1)}
TLS = {"profile": "tls+scram"}


def hosts(key=""):
    return {
        host: {"docker": f"ssh://ops@10.0.0.{number}"} | ({key: name} if key else {})
        for number, (host, name) in enumerate(zip("abc", RECORDS, strict=True), 1)
    }


@pytest.fixture
def records(monkeypatch):
    """What this machine's resolver knows: addresses by name, separated by blanks."""
    known = {}

    def resolve(name, *_):
        if name not in known:
            raise socket.gaierror
        return [(0, 0, 0, "", (address, 0)) for address in known[name].split()]

    monkeypatch.setattr(dns_names.socket, "getaddrinfo", resolve)
    return known


@pytest.fixture
def planned(load):
    settings = load(environment="prod", hosts=hosts("advertisedHost"), security=TLS)
    return platform.plan(settings, Catalogue(streams=()))


def test_applications_get_only_names(planned):
    for connection in (client.outside(planned), client.inside(planned)):
        assert [server.partition(":")[0] for server in connection.servers.split(",")] == [*RECORDS]
    outputs = dict(planned.outputs)
    assert outputs.pop("dnsRecords") == RECORDS
    assert "10.0.0." not in str(outputs)


def test_no_program_of_the_platform_connects_to_a_name(planned):
    brokers = {node.name: node.environment for node in planned.nodes}
    own = (planned.topology.service_bootstrap, planned.own_urls, planned.haproxy_configs)

    assert "example.org" not in str((own, [*routes.routes_between(brokers)]))
    for name, variables in zip(RECORDS, brokers.values(), strict=True):
        listeners = dict(each.split("://") for each in variables["KAFKA_ADVERTISED_LISTENERS"].split(","))
        named = {listener for listener, address in listeners.items() if address.startswith(name)}
        assert named == {"APPS", "OUTSIDE"}


def test_a_provider_with_a_hosts_address_still_leads_to_the_platform(planned):
    assert {"kafka-b.example.org:9195", "10.0.0.2:9195"} <= servers_in(planned.outputs)


@pytest.mark.parametrize(
    ("name", "security"),
    [("localhost", TLS), ("kafka-a.example.org", TLS), ("b.example.org", TLS | {"transition": "prepare"})],
    ids=["loopback", "twice", "no TLS yet"],
)
def test_a_name_that_cannot_work_is_refused(load, name, security):
    named = hosts("advertisedHost")
    named["b"]["advertisedHost"] = name

    assert "advertisedHost" in refusal(load, environment="prod", hosts=named, security=security)


@pytest.fixture
def deploy(recording_engine, project, records):
    stack = PulumiStack()

    def up(named, **security):
        arguments = {"environment": "prod", "hosts": named, "security": TLS | security}
        stack.up(lambda: KafkaPlatform("shop", arguments))

    return up


def test_a_running_platform_gets_no_name_without_a_record(deploy, records, monkeypatch):
    warnings = []
    monkeypatch.setattr(pulumi.log, "warn", lambda text, *_: warnings.append(text))
    deploy(hosts())

    with pytest.raises(pulumi.RunError, match=r"kafka-c.example.org  A  10.0.0.3"):
        deploy(hosts("advertised_host"))

    records |= RECORDS | {"kafka-b.example.org": "10.0.9.9"}
    deploy(hosts("advertised_host"))
    assert ["10.0.9.9" in text for text in warnings if "example.org" in text] == [True]
    deploy(hosts())
    assert any(", ".join(RECORDS) in text for text in warnings)


def test_a_wildcard_certificate_is_enough_once_applications_have_the_names(deploy, records, project):
    authority = certificates.authority("company", 365)
    issued = certificates.issue(authority, "kafka", ["*.example.org"], 90)
    (project.folder / "kafka.pem").write_text(issued.key + issued.certificate)
    (project.folder / "ca.pem").write_text(authority.certificate)
    wildcard = {"certificate": "kafka.pem", "authority": "ca.pem"}
    records |= RECORDS
    deploy(hosts())

    with pytest.raises(pulumi.RunError, match=r"not valid for 10.0.0.1"):
        deploy(hosts("advertised_host"), **wildcard)

    deploy(hosts("advertised_host"))
    deploy(hosts("advertised_host"), **wildcard)


@pytest.mark.parametrize(
    ("leads_to", "statuses"),
    [
        ("10.0.0.1", []),
        ("10.0.1.1", [Severity.DEGRADED]),
        ("10.0.0.1 10.0.1.1", [Severity.DEGRADED]),
        ("", [Severity.DEGRADED]),
        ("93.184.215.14", [Severity.HEALTHY]),
    ],
    ids=["right", "elsewhere", "also elsewhere", "nowhere", "behind NAT"],
)
def test_health_and_a_recovery_name_a_record_that_leads_elsewhere(records, leads_to, statuses):
    records["kafka-a.example.org"] = leads_to
    names = [dns_names.look_up("kafka-a.example.org", "10.0.0.1")]
    outputs = {"bootstrapServers": "kafka-a.example.org:9195"}

    lines = "\n".join(addresses.last_lines([outputs["bootstrapServers"]], outputs, "prod", names))

    assert [finding.status for finding in dns.judge(Answers(stack="prod", dns_names=names))] == statuses
    assert ("kafka-a.example.org  A  10.0.0.1" in lines) == bool(statuses)
