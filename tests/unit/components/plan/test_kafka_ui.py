"""Kafka UI is reached only through its proxy. The shard `kafka-ui` runs both, with a browser."""

import pytest
import yaml

from messaging.components.plan import login_files, page_proxy, pages, platform
from messaging.conventions import naming, ports
from messaging.streams.model import Catalogue

EXISTING = {"kafka": {"brokers": "kafka.example.org:9092"}, "ui": {"product": "kafka-ui"}}
REGISTRY = {"schemaRegistry": {"url": "https://registry.example.org"}}
STACKS = {
    "dev": {},
    "prod": {"environment": "prod"},
    "secured": {"environment": "prod", "security": {"profile": "tls+scram"}},
    "existing": EXISTING | REGISTRY,
}


def plan(load, **values):
    return platform.plan(load(**values), Catalogue(streams=()))


@pytest.mark.parametrize("stack", STACKS)
def test_the_pages_address_leads_to_the_proxy_and_no_browser_reaches_kafka_ui_itself(load, stack):
    service = plan(load, **STACKS[stack]).services[naming.UI]
    proxy, server = service.containers

    assert [page.container for page in service.pages] == [proxy.name]
    assert proxy.ports == ({} if stack == "secured" else {8080: 8080})
    assert server.ports == {}
    assert int(server.environment["SERVER_PORT"]) in ports.REFUSED_BY_BROWSERS
    assert f"{server.name}:{page_proxy.SERVER_PORT}" in "".join(proxy.files.values())


def test_kafka_ui_decodes_keys_and_hides_aborted_messages_on_an_existing_cluster_too(load):
    _, own = plan(load).containers_of(naming.UI)
    _, beside = plan(load, **STACKS["existing"]).containers_of(naming.UI)
    (cluster,) = yaml.safe_load(beside.secret_files[login_files.CLUSTERS])["kafka"]["clusters"]

    assert (
        own.environment["KAFKA_CLUSTERS_0_DEFAULTKEYSERDE"] == cluster["defaultKeySerde"] == "SchemaRegistry"
    )
    assert own.environment["KAFKA_CLUSTERS_0_CONSUMERPROPERTIES_ISOLATION_LEVEL"] == "read_committed"
    assert cluster["consumerProperties"] == {"isolation.level": "read_committed"}


@pytest.mark.parametrize(("offset", "refused"), [(0, []), (2000, [":10080"])])
def test_an_offset_that_puts_a_page_on_a_port_that_browsers_refuse_gets_a_warning(load, offset, refused):
    planned = plan(load, portOffset=offset)

    warnings = pages.refused_by_browsers(planned.pages, planned.settings)

    assert len(warnings) == len(refused)
    assert all(port in warning for port, warning in zip(refused, warnings, strict=True))


@pytest.mark.parametrize("stack", STACKS)
def test_kafka_uis_heap_is_half_of_its_memory_whatever_java_detects(load, stack):
    values = STACKS[stack] | {"ui": {"product": "kafka-ui", "memory": "768m"}}
    _, server = plan(load, **values).containers_of(naming.UI)

    assert "-Xmx384m" in server.environment["JAVA_OPTS"].split()
