"""KafkaPlatform in somebody's own program."""

import json
import re
from pathlib import Path

import pulumi
import pulumi_docker as docker
import pytest
from pulumi.runtime import rpc

from messaging.components import Client, KafkaPlatform, Stream, platform_arguments
from messaging.components.mocks import Mocks
from messaging.conventions.naming import BUILT_FROM_LABEL
from messaging.security import certificates

PROJECT = Path(__file__).resolve().parents[3]
PASSWORD = "a password that nobody sees"
SCHEMA = '{"type": "record", "name": "Order", "fields": [{"name": "id", "type": "string"}]}'
DEV = {"environment": "dev"}
EXISTING = {"brokers": "b-1.example.org:9096", "login": "scram-sha-512", "user": "platform"}


@pytest.fixture
def empty_project(tmp_path, monkeypatch):
    """A project without a site file."""
    monkeypatch.chdir(tmp_path)


def refusal(engine, *platforms):
    with pytest.raises(pulumi.RunError) as raised:
        engine.run(lambda: [KafkaPlatform(name, args) for name, args in platforms])
    return str(raised.value)


def comparable(engine, prefix):
    """Returns the registrations without the prefix, and without the platform as a parent."""

    def short(match):
        *_, kind, name = match[0].split("::")[:4]
        return f"{kind.rpartition('$')[2]} {name.removeprefix(prefix)}"

    rows = {}
    for resource in engine.registered:
        # Only the component can have a Stream, whose removal this check refuses.
        if resource.type.endswith((":Stack", ":KafkaPlatform")) or resource.name == f"{prefix}removals-check":
            continue
        text = re.sub(r'urn:pulumi:[^"]*', short, json.dumps(resource.options))
        options = json.loads(re.sub(rf'"{prefix}([^"]*)"', r'"\1"', text))
        for key in ("sourcePosition", "stackTrace", "parentStackTraceHandle", "transforms"):
            options.pop(key, None)
        for inputs in ("object", "propertyDependencies"):  # only for the commands in a provider's advice
            options.get(inputs, {}).pop("platformName", None)
        # The component says False, so that a parent's value does not reach its containers.
        options["retainOnDelete"] = options.get("retainOnDelete", False)
        if resource.parent_type.endswith((":Stack", ":KafkaPlatform")):
            del options["parent"]
        options["dependencies"] = sorted(
            {*options.get("dependencies", [])}
            - {"pulumi-python:dynamic/messaging:CatalogueCheck removals-check"}
        )
        for urns in options.get("propertyDependencies", {}).values():
            urns.get("urns", []).sort()
        rows[resource.type, resource.name.removeprefix(prefix)] = options
    return rows


def test_a_key_in_the_stacks_file_that_is_no_argument_gets_a_warning(
    engine, configure, empty_project, monkeypatch
):
    warnings = []
    monkeypatch.setattr(pulumi, "warn", warnings.append)
    monkeypatch.setattr(pulumi, "get_project", lambda: "shop")
    configure({"environment": "dev", "portOffset": "7", "security": '{"profile": "tls"}', "shop:ui": "x"})

    platform_arguments.read("shop", DEV | {"port_offset": 7})

    (warning,) = warnings
    assert re.findall(r"\w+:\w+", warning) == ["messaging:security"]


def test_component_registers_the_same_resources_as_the_projects_program(production_program, recording_engine):
    images = {"source": "local", "kafka": "i/kafka:1", "schema_registry": "i/registry:1", "console": "i/ui:1"}
    images |= {"load_balancer": "i/haproxy:1", "services": "i/services:1"}
    images |= dict.fromkeys(("prometheus", "alertmanager", "node_exporter"), "i/monitoring:1")
    args = {"environment": "prod", "instance": "", "images": images, "catalogue": PROJECT / "schemas"}
    pulumi.runtime.settings.reset_options()
    engine = recording_engine("prod")

    engine.run(lambda: KafkaPlatform("shop", args))

    ours = comparable(production_program, "shop-")
    theirs = comparable(engine, "shop-")
    assert theirs.keys() == ours.keys()
    for name, options in ours.items():
        assert theirs[name] == options, name
    assert engine.outputs["shop"] == production_program.outputs["messaging-prod"] | {
        "clusterId": production_program.named("kafka-identity").inputs[
            "clusterId"
        ],  # the stack's is an Output
        "instance": "",
        "environment": "prod",
    }


@pytest.mark.usefixtures("empty_project")
class TestInAnotherProject:
    def test_invalid_arguments_are_reported_together_under_their_argument_names(self, engine):
        args = {
            "environment": "prod",
            "portOffset": 1,
            "cluster": {"min_insync_replicas": 0, "nodes": {1: {"jmx_port": 1}}},
            "monitoring": {"receivers": {"on-call": {"kind": "slack"}}},
            "ui": {"host": "b"},
            "services": ["Checkout"],
            "catalogue": "nowhere",
        }

        message = refusal(engine, ("shop", args))

        assert message.startswith("KafkaPlatform 'shop' has 7 faults")
        for name in (
            "portOffset is not known. Did you mean port_offset?",
            "cluster.min_insync_replicas",
            "nodes.1.jmx_port",
            "receiver_secrets.on-call",
        ):
            assert name in message
        assert not re.search(r"messaging:|pulumi config|Pulumi\.", message)
        assert not engine.of_type("KafkaPlatform")

    @pytest.mark.parametrize(
        ("args", "named"),
        [
            ("dev", "mapping"),
            (DEV | {"load_balancer": {"mode": "proxy"}}, "load_balancer.mode has no effect"),
            ({}, "environment is missing"),
            (DEV | {"roll_first": "kafka-9"}, "roll_first"),
            (DEV | {"security": {"profile": "mtls", "users": {"ada": {}}}}, "security.users"),
            (DEV | {"kafka": EXISTING}, "kafka_password is missing"),
            (DEV | {"kafka": {"brokers": "b:1"}, "catalogue": PROJECT / "schemas"}, "schema_registry.url"),
        ],
    )
    def test_refusal_names_the_argument_and_no_stack_file(self, engine, args, named):
        message = refusal(engine, ("shop", args))

        assert message.startswith("KafkaPlatform 'shop'")
        assert named in message
        assert not re.search(r"messaging:|pulumi config|Pulumi\.|schemas/streams", message)

    @pytest.mark.parametrize("given", [str, pulumi.Output.secret])
    def test_passwords_are_secrets_in_every_resource(self, engine, given):
        def program():
            own = {
                "security": {"profile": "tls+scram", "users": {"checkout": {"password": given(PASSWORD)}}},
                "services": ["checkout"],
                "monitoring": {"enabled": True, "receivers": {"on-call": {"kind": "pagerduty"}}},
                "receiver_secrets": {"on-call": given(PASSWORD)},
            }
            registry = {"url": "https://registry.example.org", "user": "ops"}
            existing = {"kafka": EXISTING, "kafka_password": given(PASSWORD), "ui": {"product": "kafka-ui"}}
            existing |= {"schema_registry": registry, "schema_registry_password": given(PASSWORD)}
            KafkaPlatform("own", DEV | own)
            KafkaPlatform("other", DEV | existing | {"port_offset": 500})

        def exposes_password(value):
            if isinstance(value, dict):
                return not rpc.is_rpc_secret(value) and any(map(exposes_password, value.values()))
            return any(map(exposes_password, value)) if isinstance(value, list) else PASSWORD in str(value)

        engine.run(program)

        assert engine.mocks.inputs("UserScramCredential")["own-checkout-credential"]["password"] == PASSWORD
        assert not [resource.name for resource in engine.registered if exposes_password(resource.options)]
        assert not exposes_password(engine.outputs)

    def test_two_platforms_share_no_urn(self, engine):
        args = DEV | {"security": {"profile": "tls+scram"}, "catalogue": PROJECT / "schemas"}

        engine.run(lambda: [KafkaPlatform("a", args), KafkaPlatform("b", args | {"port_offset": 500})])

        assert len({(resource.type, resource.name) for resource in engine.registered}) == len(
            engine.registered
        )
        assert all(name.startswith("a-") for name in engine.named("a-docker-guard").depends_on())

    def test_two_platforms_cannot_share_names_or_ports(self, engine):
        message = refusal(engine, ("a", DEV), ("b", DEV | {"instance": "a"}))

        assert re.search(r"instance is 'a'.*KafkaPlatform 'a'.*\n.*port_offset is 0.*9092", message)

    def test_outputs_wait_for_the_cluster_and_come_from_no_container(self, engine):
        def program():
            kafka = KafkaPlatform("shop", DEV | {"port_offset": 100})
            outputs = [kafka.bootstrap_servers, kafka.schema_registry_url, kafka.ui_url, kafka.network]
            docker.Container("app", image="app:1", envs=outputs)

        engine.run(program)

        assert engine.named("app").depends_on() == {"shop-kafka-ready"}
        assert engine.named("app").inputs["envs"][:2] == ["localhost:9192", "http://localhost:8181"]

    def test_the_guard_waits_for_an_application_that_waits_for_the_platform(self, engine):
        def program():
            kafka = KafkaPlatform("shop", DEV)
            opts = pulumi.ResourceOptions(provider=kafka.docker_provider, depends_on=[kafka])
            docker.Container("app", image="app:1", opts=opts)
            docker.Volume("unrelated")
            args = {"platform": kafka, "owner": "shop", "purpose": "Orders.", "value": SCHEMA}
            orders = Stream("orders", args, pulumi.ResourceOptions(depends_on=[kafka]))
            Client("checkout", {"platform": kafka, "produce": [orders]})

        engine.run(program)

        guarded = engine.named("shop-docker-guard").depends_on()
        assert {"app", "shop-orders-topic", "shop-kafka-1-data", "shop-kafka-identity"} <= guarded
        assert "unrelated" not in guarded

    @pytest.mark.parametrize("profile", ["none", "tls", "tls+scram", "mtls"])
    def test_the_mocks_run_production_with_every_profile(self, engine, profile):
        args = {"environment": "prod", "security": {"profile": profile}, "services": ["checkout"]}

        engine.run(lambda: KafkaPlatform("shop", args))

        assert isinstance(engine.mocks, Mocks)
        assert any("prometheus" in name for name in engine.mocks.inputs("Container"))
        if profile == "mtls":
            exports = rpc.unwrap_rpc_secret(engine.outputs["shop"]["logins"])
            login = rpc.unwrap_rpc_secret(exports["checkout"])
            assert certificates.is_signed_by(login["certificate"], engine.outputs["shop"]["authorities"])


def test_the_mocks_answer_a_stack_reference(engine):
    engine.mocks = Mocks({"organization/shop/prod": {"image": "shop:1"}})

    def program():
        docker.Container("app", image=pulumi.StackReference("organization/shop/prod").require_output("image"))

    engine.run(program)

    assert engine.mocks.inputs("Container")["app"]["image"] == "shop:1"


@pytest.mark.usefixtures("empty_project")
def test_components_accept_keywords_or_a_dictionary_but_not_both(engine):
    def program():
        kafka = KafkaPlatform("shop", pulumi.ResourceOptions(protect=True), environment="dev")
        first = Stream("s", name="orders", platform=kafka, owner="shop", purpose="Orders.", partitions=6)
        Stream(name="second", args={"platform": kafka, "owner": "shop", "purpose": "More."})
        Client("checkout", platform=kafka, produce=[first], opts=pulumi.ResourceOptions(parent=kafka))
        with pytest.raises(pulumi.RunError, match="partitions"):
            Stream("both", {"platform": kafka, "owner": "shop", "purpose": "Both."}, partitions=2)

    engine.run(program)

    topics = {topic.inputs["name"]: topic for topic in engine.of_type("topic:Topic")}
    assert {name: topic.inputs["partitions"] for name, topic in topics.items()} == {"orders": 6, "second": 1}
    assert topics["orders"].options["protect"]
    assert engine.named("checkout").parent == "shop"


@pytest.mark.usefixtures("empty_project")
def test_custom_labels_reach_all_containers_and_the_gates_fingerprint(engine):
    engine.run(lambda: KafkaPlatform("shop", environment="dev", docker={"labels": {"acme.team": "shop"}}))

    labels = {
        container.inputs["name"]: {label["label"]: label["value"] for label in container.inputs["labels"]}
        for container in engine.of_type("container:Container")
    }
    (gate,) = engine.of_type("BrokerGate")
    assert len(labels) >= 3
    assert {own["acme.team"] for own in labels.values()} == {"shop"}
    assert gate.inputs["nodes"][0]["wanted"] == labels["shop-kafka-dev"][BUILT_FROM_LABEL]


@pytest.mark.usefixtures("empty_project")
@pytest.mark.parametrize(
    ("name", "args", "named"),
    [
        ("acme-production-eu-west-1-kafka", DEV, "20 characters"),
        ("shop", DEV | {"docker": {"labels": {BUILT_FROM_LABEL: "x"}}}, BUILT_FROM_LABEL),
    ],
)
def test_a_long_name_and_a_reserved_label_are_one_fault_each(engine, name, args, named):
    message = refusal(engine, (name, args))

    assert named in message
    assert message.count("\n  - ") == 1
