"""Settings: where each value comes from."""

from typing import TYPE_CHECKING

import pulumi

from messaging.config import settings as configuration
from tests.unit.configured import SITE, TRUSTED_NETWORK, refusal

if TYPE_CHECKING:
    from pathlib import Path

    import pytest

    from tests.unit.configured import Configure, Load


def test_stack_with_only_an_environment_gets_the_defaults(load: Load) -> None:
    settings = load()

    assert (settings.owner.project, settings.owner.stack, settings.owner.instance) == ("messaging", "dev", "")
    assert (settings.host.address, settings.host.bind_address, settings.port_offset) == (
        "localhost",
        "127.0.0.1",
        0,
    )
    assert (settings.cluster.kafka.heap_mib, settings.cluster.kafka.memory_mib) == (512, 1024)
    assert settings.images.kafka == "example/kafka:8.1.2"
    assert settings.images.ui == "example/ui:v1.4.2"
    assert settings.ui_product == "kafka-ui"


def test_empty_values_get_the_defaults(load: Load) -> None:
    """The project file declares every key with an empty default."""
    assert load(instance="", portOffset=0, cluster={}, ui={}, images={}, docker={}, listeners={}) == load()


def test_stack_values_override_the_defaults(load: Load) -> None:
    settings = load(
        instance="team-a",
        portOffset=1000,
        cluster={"heap": "384m", "memory": "2g", "readyTimeout": "10m"},
        schemaRegistry={"heap": "128m", "memory": "384m"},
        ui={"memory": "1g"},
        docker={"host": "tcp://docker.example.org:2375", "freeDisk": "10g"},
        listeners={"advertisedHost": "kafka.example.org", "bindAddress": "10.0.0.7"},
        overrides=TRUSTED_NETWORK,
    )

    assert settings.owner.instance == "team-a"
    assert settings.port_offset == 1000
    assert (settings.cluster.kafka.heap_mib, settings.cluster.kafka.memory_mib) == (384, 2048)
    assert settings.cluster.ready_timeout_seconds == 600
    assert (settings.schema_registry.heap_mib, settings.schema_registry.memory_mib) == (128, 384)
    assert settings.ui_memory_mib == 1024
    assert (settings.host.engine, settings.free_disk_mib) == ("tcp://docker.example.org:2375", 10_240)
    assert (settings.host.address, settings.host.bind_address) == ("kafka.example.org", "10.0.0.7")


def test_site_file_supplies_values_that_the_stack_omits(load: Load) -> None:
    settings = load(site=SITE)

    assert settings.images.source == "local"
    assert settings.images.kafka == "site/kafka:4.1.2-abc"
    assert not settings.images.kafka_is_chosen
    assert settings.images.ui == "site/console:0.1.0-abc"
    assert settings.ui_product == "console"
    assert settings.ui_memory_mib == 128


def test_stack_values_override_the_site_file(load: Load) -> None:
    settings = load(site=SITE, images={"source": "registry", "kafka": "example/other:1"})

    assert settings.images.source == "registry"
    assert settings.images.kafka == "example/other:1"
    assert settings.images.kafka_is_chosen
    assert settings.images.schema_registry == "example/registry:8.1.2"


def test_advertised_host_of_the_site_is_refused_if_ports_are_on_loopback(load: Load) -> None:
    site = SITE + "advertisedHost: kafka.example.org\n"

    message = refusal(load, site=site)
    settings = load(site=site, listeners={"bindAddress": "10.0.0.7"}, overrides=TRUSTED_NETWORK)

    assert "messaging:listeners.bindAddress" in message
    assert "kafka.example.org" in message
    assert settings.host.address == "kafka.example.org"


def test_console_can_replace_kafka_ui_with_public_images(load: Load) -> None:
    images = {"console": "example/console:0.1.0"}

    assert load(ui={"product": "console"}, images=images).images.ui == "example/console:0.1.0"


def test_own_image_is_built_on_public_python_only_if_a_container_needs_it(load: Load) -> None:
    pinned = load(environment="prod").images
    mirrored = load(environment="prod", ui={"product": "console"}, images={"python": "mirror/python:3.13"})
    named = load(environment="prod", images={"services": "example/services:1"}).images

    assert pinned.python.startswith("python:3.")
    assert mirrored.images.ui == mirrored.images.services != pinned.services
    assert (named.services, named.python, load().images.python) == ("example/services:1", "", "")


def test_pinned_console_image_is_not_used_for_services(load: Load) -> None:
    images = {"console": "site/console:0.1.0-old", "loadBalancer": "i/haproxy:1"}

    assert load(site=SITE, environment="prod", images=images).images.services == "site/services:0.1.0-abc"


def test_production_defaults_to_three_brokers_and_three_replicas(load: Load) -> None:
    settings = load(environment="prod")

    deployment = settings.deployment
    assert (deployment.brokers, deployment.controllers) == (3, 3)
    assert (deployment.replication_factor, deployment.min_insync_replicas) == (3, 2)
    assert [address.rack for address in settings.cluster.addresses] == ["rack-1", "rack-2", "rack-3"]
    assert (settings.cluster.kafka.heap_mib, deployment.cpus) == (2048, 2)
    assert settings.load_balancer is not None
    assert (settings.load_balancer.mode, settings.load_balancer.drain_seconds) == ("bootstrap", 30)
    assert settings.images.load_balancer == "example/haproxy:3.0"


def test_cluster_values_override_the_production_defaults(load: Load) -> None:
    settings = load(
        environment="prod",
        portOffset=50_000,  # in proxy mode, a broker's own port is not published
        cluster={
            "brokers": 5,
            "controllers": "dedicated",
            "quorum": 5,
            "replicationFactor": 5,
            "minInsyncReplicas": 3,
            "cpus": 4,
            "openFiles": 100_000,
            "controllerNodes": {"heap": "256m", "memory": "768m"},
            "nodes": {"4": {"rack": "east", "port": 19_444, "advertisedHost": "four.example.org"}},
        },
        listeners={"bindAddress": "10.0.0.7"},
        overrides=TRUSTED_NETWORK,
        loadBalancer={"mode": "proxy", "drain": "2m", "memory": "512m"},
    )

    cluster = settings.cluster
    deployment = settings.deployment
    assert cluster.dedicated
    assert (
        deployment.brokers,
        deployment.controllers,
        deployment.replication_factor,
        deployment.min_insync_replicas,
    ) == (
        5,
        5,
        5,
        3,
    )
    assert (deployment.cpus, deployment.open_files) == (4, 100_000)
    assert (cluster.controller.heap_mib, cluster.controller.memory_mib) == (256, 768)
    assert (cluster.addresses[3].rack, cluster.addresses[3].port) == ("east", 19_444)
    assert cluster.addresses[3].advertised_host == "four.example.org"
    assert settings.load_balancer is not None
    assert (settings.load_balancer.mode, settings.load_balancer.drain_seconds) == ("proxy", 120)


def test_keys_of_other_namespaces_are_ignored(load: Load, configure: Configure, tmp_path: Path) -> None:
    load()
    configure({"environment": "dev", "docker:host": "x", "pulumi:tags": "{}"})

    assert configuration.load(tmp_path).host.engine == ""


def test_kafka_settings_are_converted_to_kafkas_spelling(load: Load) -> None:
    given = {"log.retention.ms": 1000.0, "log.preallocate": True, "compression.type": "zstd"}

    settings = load(cluster={"settings": given})

    assert settings.cluster.kafka_settings == {
        "log.retention.ms": "1000",
        "log.preallocate": "true",
        "compression.type": "zstd",
    }


def test_external_registry_login_is_read_and_repr_hides_its_password(load: Load) -> None:
    settings = load(
        schemaRegistry={"url": "https://registry.example.org/apis/ccompat/v7", "user": "ops"},
        schemaRegistryPassword="word",
    )

    access = settings.registry_access
    assert access is not None
    assert access.url == "https://registry.example.org/apis/ccompat/v7"
    assert (access.user, access.password) == ("ops", "word")
    assert "word" not in repr(settings)


def test_accepted_override_of_the_quorum_is_logged(load: Load, monkeypatch: pytest.MonkeyPatch) -> None:
    logged: list[str] = []
    monkeypatch.setattr(pulumi, "info", logged.append)
    overrides = {"quorum 1": {"reason": "It was formed so.", "approvedBy": "Ada"}}

    settings = load(environment="prod", cluster={"quorum": 1}, overrides=overrides)

    assert settings.deployment.controllers == 1
    assert logged == [
        "accepted by messaging:overrides: quorum 1, because It was formed so. (approved by Ada)"
    ]
