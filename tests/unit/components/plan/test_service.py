"""Tests what is easy to forget when adding a service."""

import json
from dataclasses import replace

import pytest

from components.plan import pages, platform, schema_registry, topology
from components.plan.blueprint import Blueprint
from components.plan.service import Service
from messaging.cli.endpoints import ADDRESSES
from messaging.security import own_users
from messaging.stack.containers import START_ORDER
from messaging.streams.model import Catalogue
from tests.conftest import IMAGES, PRODUCTION_IMAGES


@pytest.fixture(params=["open", "secured"])
def planned(prod, request):
    images = replace(
        prod.images,
        source="registry",
        monitoring=prod.images.monitoring | {"kafkaExporter": "i/exporter:1", "grafana": "i/grafana:1"},
    )
    security = (
        replace(prod.security, profile="tls+scram", step="done", authorities=("first",))
        if request.param == "secured"
        else prod.security
    )
    settings = replace(prod, images=images, ui_product="kafka-ui", security=security)
    return platform.plan(settings, Catalogue(streams=()))


def test_every_container_is_started_in_a_known_place(planned):
    roles = {role for group in START_ORDER for role in group}

    assert {blueprint.role for blueprint in planned.containers} <= roles


def test_every_service_is_called_after_the_role_of_its_containers(planned):
    for role, service in planned.services.items():
        assert {blueprint.role for blueprint in service.containers} == {role}


def test_no_service_of_somebody_else_may_have_the_name_of_a_user(planned):
    users = {blueprint.user for blueprint in planned.containers} | {rule.user for rule in planned.rules}

    assert [user for user in users - {""} if not own_users.reserved(user)] == []


def test_every_page_has_a_container_a_port_and_an_output_of_its_own_that_people_are_told(planned):
    names = {blueprint.name for blueprint in planned.containers}
    outputs = [page.output for page in planned.pages]

    assert {page.container for page in planned.pages} <= names
    assert len({page.port for page in planned.pages}) == len(planned.pages)
    assert len(set(outputs)) == len(outputs)
    assert ADDRESSES.keys() >= {*outputs}


def test_no_two_containers_want_the_same_port_of_the_host(planned):
    ports = [port for blueprint in planned.containers for port in blueprint.ports.values()]

    assert len(set(ports)) == len(ports)


def test_another_service_is_one_entry(monkeypatch, engine, configure):
    def connect(settings, cluster):
        blueprint = Blueprint(
            name=settings.owner.name("connect"),
            role="connect",
            image="i/connect:1",
            network=cluster.network,
            host=settings.host,
            memory_mib=64,
            health=("true",),
            ports=pages.published(8083, settings),
        )
        page = pages.Page(port=8083, container=blueprint.name, output="connectUrl")
        metrics = {"connect": (f"{blueprint.name}:9404",)}
        return Service(containers=(blueprint,), pages=(page,), metrics=metrics)

    monkeypatch.setitem(platform.SERVICES, "connect", connect)
    images = json.dumps(IMAGES | PRODUCTION_IMAGES)
    configure({"environment": "dev", "images": images, "monitoring": '{"enabled": true}'})
    engine.run_project()

    assert engine.named("connect-connect").inputs["image"] == "i/connect:1"
    assert engine.outputs["messaging-dev"]["connectUrl"] == "http://localhost:8083"
    uploads = engine.named("monitoring-prometheus-dev").inputs["uploads"]
    assert any("connect:9404" in upload["content"] for upload in uploads)


@pytest.mark.parametrize(
    ("source", "is_chosen", "broker_settings", "uses_it"),
    [
        ("local", False, {}, True),
        ("local", True, {}, False),
        ("local", False, {"group.coordinator.rebalance.protocols": "classic"}, False),
        ("registry", False, {}, False),
    ],
)
def test_registries_use_the_new_group_protocol_only_where_brokers_have_it(
    prod, source, is_chosen, broker_settings, uses_it
):
    images = replace(prod.images, source=source, kafka_is_chosen=is_chosen)
    settings = replace(prod, images=images, cluster=replace(prod.cluster, kafka_settings=broker_settings))

    registries = schema_registry.service(settings, topology.plan(settings)).containers

    options = [registry.environment.get("SCHEMA_REGISTRY_OPTS", "") for registry in registries]
    assert ["group.protocol=consumer" in text for text in options] == [uses_it, uses_it]
