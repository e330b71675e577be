"""Pulumi's resource options on the components, and Outputs among a platform's arguments."""

import pulumi
import pulumi_docker as docker
import pytest

from messaging.components import Stream
from messaging.components.dynamic import provider
from messaging.components.kafka_platform import KafkaPlatform
from messaging.components.runtime import unknown
from messaging.conventions import tokens

SCHEMA = '{"type": "record", "name": "Order", "doc": "An order.", "fields": []}'
Options = pulumi.ResourceOptions


@pytest.fixture(autouse=True)
def _empty_project(configure, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    yield
    provider.stand_ins.clear()


def declare_shop(options):
    platform = KafkaPlatform("shop", {"environment": "dev"}, options)
    Stream("orders", {"platform": platform, "owner": "shop", "purpose": "Orders.", "value": SCHEMA}, options)


def parent(**options):
    return Options(parent=pulumi.ComponentResource("test:index:Parent", "parent", None, Options(**options)))


@pytest.mark.parametrize("options", [Options, parent])
def test_protect_reaches_the_data_and_nothing_else(engine, options):
    engine.run(lambda: declare_shop(options(protect=True)))

    custom = [resource for resource in engine.registered if resource.custom]
    data = [resource for resource in custom if resource.type in (tokens.VOLUME, tokens.TOPIC, tokens.SUBJECT)]
    assert len(data) == 7
    assert [resource for resource in custom if resource.options.get("protect")] == data


def test_children_wait_and_topics_get_the_clusters_provider_and_only_data_is_retained(engine):
    engine.run(lambda: declare_shop(Options(depends_on=[docker.Network("first")], retain_on_delete=True)))

    children = [
        resource for resource in engine.registered if resource.custom and resource.parent_type != tokens.STACK
    ]
    assert all("first" in resource.depends_on() for resource in children)
    assert "::shop-kafka-provider::" in engine.named("shop-orders-topic").options["provider"]
    assert engine.named("shop-kafka-1-container").options["retainOnDelete"] is False
    assert "retainOnDelete" not in engine.named("shop-kafka-1-data").options


def test_refused_options_are_named_at_once(engine):
    def program():
        declare_shop(
            Options(
                provider=docker.Provider("mine"), ignore_changes=["image"], deleted_with=docker.Network("n")
            )
        )

    with pytest.raises(pulumi.RunError, match=r"(?s)'shop'.*ignore_changes.*deleted_with.*docker\.host"):
        engine.run(program)


def test_a_parents_docker_provider_is_refused(engine):
    with pytest.raises(pulumi.RunError, match=r"parent.*docker\.host"):
        engine.run(lambda: declare_shop(parent(providers=[docker.Provider("mine")])))


@pytest.mark.parametrize(("token", "key"), [(tokens.CONTAINER, "user"), (tokens.VOLUME, "driver")])
def test_a_transformation_of_a_node_is_refused(engine, token, key):
    def change(args):
        if args.type_ == token:
            args.props[key] = "other"

    with pytest.raises(pulumi.RunError, match=f"changes {key} of shop-kafka-1-"):
        engine.run(lambda: declare_shop(parent(transformations=[change])))


def test_outputs_that_cannot_be_used_are_refused_by_name(engine):
    args = {
        "environment": "dev",
        "cluster": {"brokers": 1},
        "listeners": {},
    }

    def program():
        args["cluster"]["brokers"] = pulumi.Output.from_input(1)
        args["listeners"]["advertised_host"] = pulumi.Output.secret("hidden.localhost")
        KafkaPlatform("shop", args)

    with pytest.raises(
        pulumi.RunError, match=r"(?s)(?=.*cluster\.brokers is an Output).*advertised_host is a secret"
    ) as raised:
        engine.run(program)
    assert "hidden" not in str(raised.value)


def test_a_resource_with_a_stand_in_is_neither_checked_nor_compared(engine, monkeypatch):
    class Connecting(provider.EmptyProvider):
        def check_inputs(self, _olds, _news):
            return ["connected"]

        def changed(self, _olds, _news):
            raise AssertionError("connected")

    monkeypatch.setattr(pulumi.runtime, "is_dry_run", lambda: True)
    values = {}
    engine.run(
        lambda: values.update(
            unknown.resolve({"docker": {"host": pulumi.Output.from_input(pulumi.UNKNOWN)}}).values
        )
    )
    inputs = {"dockerHost": values["docker"]["host"]}

    checked = Connecting().check({}, inputs | {"standIn": True})

    assert not checked.failures
    assert Connecting().diff("", {}, checked.inputs).changes
    assert Connecting().check({}, inputs).failures, "an update checks everything"
    assert Connecting().check({}, {"dockerHost": "", "standIn": True}).failures
