"""Tests that every argument whose change replaces a container is in its fingerprint."""

import inspect
import re
from dataclasses import replace

import pulumi
import pulumi_docker as docker
import pytest

from messaging.components.container import container
from messaging.components.plan import platform
from messaging.components.plan.blueprint import IN_PLACE, arguments, built_from, fingerprint
from messaging.config.hosts import Host
from messaging.conventions.naming import BUILT_FROM_LABEL, Owner
from messaging.plugins.docker.package import DockerPackage
from messaging.streams.model import Catalogue

POSSIBLE = sorted(
    set(inspect.signature(docker.Container._internal_init).parameters)
    - {"self", "resource_name", "opts", "__props__"}
)
"""All arguments of Docker's container."""


def node(settings):
    """Returns the arguments of the first node's container."""
    return arguments(platform.plan(settings, Catalogue(streams=())).nodes[0], settings.owner)


def camel(value):
    """Arguments as Docker's provider gets them."""
    if isinstance(value, list):
        return [camel(item) for item in value]
    if not isinstance(value, dict):
        return value
    return {re.sub(r"_([a-z])", lambda match: match[1].upper(), name): camel(value[name]) for name in value}


def test_container_inputs_are_the_fingerprinted_arguments_and_the_secret_files(engine, prod):
    plan = platform.plan(prod, Catalogue(streams=()))
    planned = plan.containers

    def program():
        parent = pulumi.ComponentResource("test:index:Parent", "parent")
        for blueprint in planned:
            container(blueprint.name, blueprint, prod.owner, parent=parent, depends_on=())

    engine.run(program)

    for blueprint in planned:
        given = arguments(blueprint, prod.owner)
        inputs = dict(engine.named(blueprint.name).inputs)
        if blueprint.secret_files:  # the only input that the fingerprint leaves out
            assert blueprint not in plan.nodes
            assert {upload["file"] for upload in inputs.pop("uploads")["value"]} == {*blueprint.secret_files}
        assert inputs == camel(given) | {"mustRun": False}
        without = [label for label in given["labels"] if label["label"] != BUILT_FROM_LABEL]
        assert fingerprint(given | {"labels": without}) == built_from(given)


@pytest.mark.parametrize("name", POSSIBLE)
def test_every_argument_changes_the_fingerprint_unless_docker_updates_it_in_place(prod, name):
    given = node(prod)
    other = given | {name: {"an": "other value"}}

    assert (fingerprint(other) == fingerprint(given)) is (name in IN_PLACE)


@pytest.mark.parametrize("value", [False, 0, 0.5, "", "x", ["x"], {"x": "y"}])
def test_fingerprint_includes_falsy_values_but_not_none_or_empty_collections(prod, value):
    given = node(prod)

    assert fingerprint(given | {"working_dir": value}) != fingerprint(given)
    assert fingerprint(given | {"working_dir": None, "dns": [], "sysctls": {}}) == fingerprint(given)


@pytest.mark.parametrize("change", ["image", "heap", "port", "name", "cpus", "bind address"])
def test_setting_that_replaces_a_container_changes_the_fingerprint(dev, change):
    kafka = dev.cluster.kafka
    deployment = dev.cluster.deployment
    other = {
        "image": replace(dev, images=replace(dev.images, kafka="i/kafka:2")),
        "heap": replace(dev, cluster=replace(dev.cluster, kafka=replace(kafka, heap_mib=256))),
        "port": replace(dev, port_offset=1),
        "name": replace(dev, owner=Owner(project="messaging", stack="dev", instance="a")),
        "cpus": replace(dev, cluster=replace(dev.cluster, deployment=replace(deployment, cpus=1))),
        "bind address": replace(dev, host=Host(bind_address="127.0.0.2")),
    }[change]

    assert built_from(node(other)) != built_from(node(dev))


def test_fingerprint_ignores_a_new_memory_limit_but_not_its_removal(dev):
    larger = replace(dev.cluster, kafka=replace(dev.cluster.kafka, memory_mib=2048))

    assert built_from(node(replace(dev, cluster=larger))) == built_from(node(dev))
    for lifted in (None, 0):
        assert fingerprint(node(dev) | {"memory": lifted}) != fingerprint(node(dev))


def test_no_in_place_argument_makes_the_docker_plugin_replace_the_container():
    known = DockerPackage().resources["docker:index/container:Container"].type["properties"]

    assert {name for name in IN_PLACE if known[camel({name: None}).popitem()[0]].get("replace")} == set()


def test_fingerprint_rejects_an_output(engine, prod):
    with pytest.raises(TypeError, match="Output is not JSON serializable"):
        fingerprint(node(prod) | {"domainname": pulumi.Output.from_input("x")})
