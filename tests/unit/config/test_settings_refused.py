"""Invalid settings are reported all at once, each with its key."""

import re
from typing import TYPE_CHECKING, Any

import pulumi
import pytest
import yaml

from messaging.config.settings import SettingsError
from tests.unit.configured import SITE, refusal

if TYPE_CHECKING:
    from tests.unit.configured import Load


def wrong_keys(message: str) -> list[str]:
    """The keys of the faults in a message. Each fault is a line that begins with its key."""
    return re.findall(r"^  - (\S+) ", message, re.MULTILINE)


@pytest.mark.parametrize(
    ("values", "key"),
    [
        ({"rollFirst": "Kafka 9"}, "rollFirst"),
        ({"environment": "staging"}, "environment"),
        ({"portOffset": "many"}, "portOffset"),
        ({"portOffset": -1}, "portOffset"),
        ({"instance": "Not A Name"}, "instance"),
        ({"cluster": "three"}, "cluster"),
        ({"cluster": "[1]"}, "cluster"),
        ({"cluster": f'{{"brokers": {"9" * 5000}}}'}, "cluster"),
        ({"cluster": {"memory": "1.5 GB"}}, "cluster.memory"),
        ({"cluster": {"heap": "900m"}}, "cluster.memory"),
        ({"cluster": {"settings": {"node.id": 4}}}, "cluster.settings.node.id"),
        ({"cluster": {"settings": {"Bad": 1}}}, "cluster.settings.Bad"),
        ({"cluster": {"settings": {"log.retention.ms": []}}}, "cluster.settings.log.retention.ms"),
        ({"images": {"kafka": "example/kafka:latest"}}, "images.kafka"),
        ({"images": {"kafka": "example/kafka"}}, "images.kafka"),
        ({"images": {"source": "local", "schemaRegistry": "a/b:1", "console": "a/b:1"}}, "images.kafka"),
        ({"ui": {"product": "akhq"}}, "ui.product"),
        ({"site": SITE, "ui": {"memory": "63m"}}, "ui.memory"),
        ({"docker": {"host": "localhost"}}, "docker.host"),
        ({"docker": {"host": "tcp://h:237555"}}, "docker.host"),
        ({"docker": {"host": "http://[bad:2375"}}, "docker.host"),
        ({"docker": {"host": "ssh://ops:password@h"}}, "docker.host"),
        ({"listeners": {"bindAddress": "999.1.1.1"}}, "listeners.bindAddress"),
        ({"listeners": {"advertisedHost": "127.0.0.0.1"}}, "listeners.advertisedHost"),
        ({"schemaRegistry": {"heap": "127m"}}, "schemaRegistry.heap"),
        ({"schemaRegistry": {"url": "https://ops:word@example.org"}}, "schemaRegistry.url"),
        ({"schemaRegistry": {"url": "https://example.org", "user": "ops"}}, "schemaRegistry.user"),
        ({"schemaRegistryPassword": "word"}, "schemaRegistry.user"),
        ({"overrides": {"quorum 1": {"reason": "x"}}}, "overrides.quorum 1.approvedBy"),
        ({"loadBalancer": {"mode": "proxy"}}, "loadBalancer.mode"),
    ],
)
def test_invalid_value_is_reported_once_with_its_key(load: Load, values: dict[str, Any], key: str) -> None:
    assert refusal(load, **values).count("\n  - ") == 1
    assert f"\n  - messaging:{key} " in refusal(load, **values)


NODES_IN_TWO_RACKS = {"1": {"rack": "a"}, "2": {"rack": "b"}, "3": {"rack": "b"}}


@pytest.mark.parametrize(
    ("values", "keys"),
    [
        ({"cluster": {"minInsyncReplicas": 3}}, ["cluster.minInsyncReplicas"]),
        ({"cluster": {"minInsyncReplicas": 1}}, ["cluster.minInsyncReplicas"]),
        ({"cluster": {"minInsyncReplicas": 4}}, ["cluster.minInsyncReplicas"]),
        ({"cluster": {"replicationFactor": 4}}, ["cluster.replicationFactor"]),
        ({"cluster": {"brokers": 2}}, ["cluster.replicationFactor", "cluster.quorum"]),
        ({"cluster": {"quorum": 4, "brokers": 5}}, ["cluster.quorum"]),
        ({"cluster": {"quorum": 2, "controllers": "dedicated"}}, ["cluster.quorum"]),
        ({"cluster": {"controllers": "three"}}, ["cluster.controllers"]),
        ({"cluster": {"nodes": NODES_IN_TWO_RACKS}}, ["cluster.nodes"]),
        ({"cluster": {"nodes": {"4": {"rack": "a"}}}}, ["cluster.nodes.4"]),
        ({"cluster": {"openFiles": 100}}, ["cluster.openFiles"]),
        ({"loadBalancer": {"mode": "both"}}, ["loadBalancer.mode"]),
        ({"loadBalancer": {"memory": "31m"}}, ["loadBalancer.memory"]),
        (
            {"cluster": {"nodes": {"1": {"advertisedHost": "one.example.org"}}}},
            ["cluster.nodes.1.advertisedHost"],
        ),
    ],
)
def test_invalid_or_non_durable_cluster_is_refused_in_production(
    load: Load, values: dict[str, Any], keys: list[str]
) -> None:
    message = refusal(load, environment="prod", **values)

    assert wrong_keys(message) == [f"messaging:{key}" for key in keys]


@pytest.mark.parametrize(
    ("file", "values"),
    [
        (".site.yaml", {"site": "imageSource: elsewhere"}),
        (".site.yaml", {"site": "advertisedHost: a..b"}),
        (".site.yaml", {"site": "a: [1"}),
        (".site.yaml", {"site": "- a"}),
        ("images/registry.yaml", {"pins": "kafka: example/kafka:latest\n", "images": {"kafka": "a/b:1"}}),
    ],
)
def test_fault_in_another_file_is_reported_under_that_files_name(
    load: Load, file: str, values: dict[str, Any]
) -> None:
    assert f"{file} has 1 fault" in refusal(load, **values)


@pytest.mark.parametrize(
    ("values", "meant"),
    [
        ({"clutser": "{}"}, "cluster?"),
        ({"cluster": {"broker": 3}}, "brokers?"),
        ({"site": "imagesource: local"}, "imageSource?"),
        ({"brokers": 3}, "cluster.brokers"),
        ({"cluster.memory": "2g"}, "--path 'messaging:cluster.memory'"),
    ],
)
def test_unknown_key_is_reported_with_a_suggestion(load: Load, values: dict[str, Any], meant: str) -> None:
    assert meant in refusal(load, **values)


def test_faults_of_all_files_are_reported_at_once(load: Load) -> None:
    message = refusal(
        load, site="imageSource: x\n", portOffset="y", cluster={"heap": "z", "memory": []}, instance="-"
    )

    assert "Pulumi.dev.yaml has 4 faults" in message
    assert ".site.yaml has 1 fault" in message


def test_example_in_the_message_has_only_what_was_meant(load: Load) -> None:
    wrong = {
        "environment": "prod",
        "portOffset": "1,000",
        "cluster": {"heap": "1.5g", "brokers": 0, "quorum": 50},
    }

    message = refusal(load, **wrong)

    example = yaml.safe_load(message.partition("For instance, in Pulumi.dev.yaml:\n")[2])["config"]
    assert example == {"messaging:portOffset": 1000, "messaging:cluster": {"heap": "1536m"}}
    load(environment="prod", **{key.removeprefix("messaging:"): value for key, value in example.items()})


def test_settings_error_is_a_pulumi_run_error() -> None:
    """The SDK prints such an error's message alone."""
    assert issubclass(SettingsError, pulumi.RunError)


def test_unencrypted_password_is_refused_without_showing_it(load: Load) -> None:
    access = {"url": "https://registry.example.org", "user": "ops"}

    message = refusal(load, schemaRegistry=access, **{"schemaRegistryPassword!": "hunter2"})

    assert wrong_keys(message) == ["messaging:schemaRegistryPassword"]
    assert "hunter2" not in message
