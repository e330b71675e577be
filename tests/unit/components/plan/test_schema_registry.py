"""The registry's containers are planned for the product that their image has."""

import json
from dataclasses import replace

import pytest

from messaging.components.plan import platform
from messaging.conventions.naming import SCHEMA_REGISTRY
from messaging.streams.model import Catalogue
from tests.support.default_settings import IMAGES, PRODUCTION_IMAGES, STACKS

CONFLUENT = "confluentinc/cp-schema-registry:8.1.2"
CLIENT_TIMEOUT_MS = 20_000


def containers(settings, **images):
    changed = replace(settings, images=replace(settings.images, **images))
    return platform.plan(changed, Catalogue(streams=())).containers


def registries(settings, **images):
    return [container for container in containers(settings, **images) if container.role == SCHEMA_REGISTRY]


@pytest.mark.parametrize("stack", STACKS)
@pytest.mark.parametrize("image", [CONFLUENT, f"mirror:5000/cp-schema-registry@sha256:{'a' * 64}"])
def test_confluents_image_among_built_ones_changes_only_the_registrys_containers(load, stack, image):
    settings = load(**STACKS[stack])
    built = containers(settings)

    mixed = containers(settings, schema_registry=image)

    changed = [container for container in mixed if container not in built]
    assert changed == registries(settings, schema_registry=image, source="registry")


def test_schemas_topic_is_not_created_in_advance_for_confluents_registry(configure, recording_engine):
    images = IMAGES | PRODUCTION_IMAGES | {"schemaRegistry": CONFLUENT}
    configure({"environment": "prod", "images": json.dumps(images)})
    engine = recording_engine("prod")

    engine.run_project()

    assert [
        resource.name for resource in engine.registered if "_schemas" in resource.inputs.get("topics", ())
    ] == []


def test_a_write_to_confluents_registry_outlasts_a_lost_broker_and_ends_before_the_client_gives_up(prod):
    variables = {}
    for container in containers(prod, schema_registry=CONFLUENT):
        variables |= container.environment
    store = int(variables["SCHEMA_REGISTRY_KAFKASTORE_TIMEOUT_MS"])
    connect = int(variables["SCHEMA_REGISTRY_LEADER_CONNECT_TIMEOUT_MS"])
    read = int(variables["SCHEMA_REGISTRY_LEADER_READ_TIMEOUT_MS"])

    assert store > int(variables["KAFKA_BROKER_SESSION_TIMEOUT_MS"])
    assert 2 * store < read < CLIENT_TIMEOUT_MS - connect


def test_a_long_ready_timeout_reaches_the_built_registry_and_changes_no_other_container(load):
    usual = containers(load(**STACKS["dev"]))

    patient = containers(load(**STACKS["dev"], cluster={"readyTimeout": "15m"}))

    (registry,) = (container for container in patient if container not in usual)
    assert registry.environment["SCHEMA_REGISTRY_KAFKASTORE_INIT_TIMEOUT_MS"] == "900000"


@pytest.mark.parametrize("timeout", ["60s", "5m"])
def test_a_ready_timeout_of_up_to_five_minutes_changes_no_container(load, timeout):
    changed = load(**STACKS["dev"], cluster={"readyTimeout": timeout})

    assert containers(changed) == containers(load(**STACKS["dev"]))
