"""Tests the plan of the Schema Registry."""

from dataclasses import replace

import pytest

from messaging.components.plan import schema_registry, topology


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

    options = [each.environment.get("SCHEMA_REGISTRY_OPTS", "") for each in registries if each.environment]
    assert ["group.protocol=consumer" in text for text in options] == [uses_it, uses_it]
