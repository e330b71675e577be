"""Which volumes, topics and subjects Pulumi may not delete, and which volumes a destroy removes."""

from contextlib import nullcontext
from dataclasses import replace
from types import SimpleNamespace

import pulumi
import pulumi_kafka
import pytest

from messaging.components import KafkaPlatform, SharedPlatform, Stream, legacy, scaling
from messaging.components.container import container
from messaging.components.dynamic import kept_volumes
from messaging.components.dynamic.identity import TO_RETAIN
from messaging.components.dynamic.provider import stand_ins
from messaging.components.event_stream import SharedTypes, StreamTarget
from messaging.components.plan import platform
from messaging.components.plan.blueprint import arguments
from messaging.components.runtime import deployed
from messaging.components.runtime.options import component_options
from messaging.config.environments import ENVIRONMENT_DEFAULTS
from messaging.config.settings import RegistryAccess
from messaging.conventions import tokens
from messaging.streams.catalogue import loading
from messaging.streams.model import Catalogue
from tests.support.default_settings import IMAGES, PRODUCTION_IMAGES
from tests.support.harness import ROOT

HOSTS = {name: {"docker": f"ssh://192.0.2.{number}"} for number, name in enumerate("abc", 1)}
PRODUCTION = {"environment": "prod", "images": IMAGES | PRODUCTION_IMAGES}
ON_HOSTS = PRODUCTION | {"hosts": HOSTS, "security": {"profile": "tls+scram"}}
MONEY = '{"type":"fixed","name":"billing.Money","size":8}'
INVOICE = '{"type":"record","name":"Invoice","fields":[{"name":"sum","type":"billing.Money"}]}'


@pytest.fixture(autouse=True)
def _without_a_site_file(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    yield
    stand_ins.clear()


def parent(options=None):
    return pulumi.ComponentResource("test:index:Parent", "parent", None, options)


def plan(settings):
    return platform.plan(settings, Catalogue(streams=()))


def protection(engine, *types):
    """Returns the values of `protect` among the resources of these types."""
    return {bool(resource.options.get("protect")) for token in types for resource in engine.of_type(token)}


@pytest.mark.parametrize(
    ("config", "removed"),
    [(PRODUCTION, {"kafka-4-data"}), (ON_HOSTS, set())],
    ids=["one host", "three hosts"],
)
def test_destroy_removes_only_its_own_retained_volumes_and_none_on_several_hosts(
    engine, load, monkeypatch, config, removed
):
    settings = load(**config)
    engine.run(lambda: scaling.kept_volumes("kafka", settings, plan(settings).topology, parent()))
    own = {f"{name}={value}" for name, value in settings.owner.labels("data").items()}
    labels = {"kafka-3-data": own, "kafka-4-data": own, "mosquitto-data": own, "kafka-5-data": set()}
    gone = set()

    def volumes(filters):
        return {"Volumes": [{"Name": name} for name in labels if labels[name] >= {*filters["label"]}]}

    client = SimpleNamespace(volumes=volumes, remove_volume=gone.add, containers=lambda **_: [])
    monkeypatch.setattr(kept_volumes, "connected", lambda _: nullcontext(client))

    kept_volumes.KeptVolumesProvider().delete("volumes", engine.named("kafka-kept-volumes").inputs)

    assert gone == removed


def test_protect_option_reaches_the_resource_that_removes_retained_volumes(engine, dev):
    def program():
        options = component_options("Parent", "parent", pulumi.ResourceOptions(protect=True))
        scaling.kept_volumes("kafka", dev, plan(dev).topology, parent(options))

    engine.run(program)

    assert protection(engine, tokens.KEPT_VOLUMES) == {True}


def test_protected_volume_on_one_of_several_hosts_is_retained(engine, load):
    settings = load(**ON_HOSTS)
    (broker,) = (blueprint for blueprint in plan(settings).containers if blueprint.name == "kafka-2")

    engine.run(
        lambda: container("node", broker, settings.owner, parent=parent(), depends_on=[], protect=True)
    )

    (volume,) = engine.of_type(tokens.VOLUME)
    assert volume.options.get("retainOnDelete")


def test_volume_of_an_earlier_release_is_retained_under_an_alias_when_its_broker_leaves(engine, prod):
    def program():
        identity = SimpleNamespace(**{TO_RETAIN: pulumi.Output.from_input({"4": "kafka-4-data"})})
        legacy.retain_former_volumes("kafka", prod, identity, cluster=parent(), provider=None)

    engine.run(program)

    (volume,) = engine.of_type(tokens.VOLUME)
    assert volume.options["retainOnDelete"]
    assert f"{tokens.KAFKA_NODE}::kafka-4" in str(volume.options.get("aliases"))


def test_catalogues_shared_types_are_protected_with_its_data(engine):
    types = loading.load(ROOT / "schemas").streams[0].subjects
    registry = RegistryAccess(url="http://registry:8081")
    target = StreamTarget(provider=None, registry=registry, identity=None, depends_on=[], protect_data=True)

    engine.run(lambda: SharedTypes("types", types, target))

    assert protection(engine, tokens.SUBJECT) == {True}


@pytest.mark.parametrize("by_option", [False, True], ids=["by the platform", "by the team's option"])
def test_teams_topics_and_types_are_protected(recording_engine, monkeypatch, by_option):
    monkeypatch.setitem(
        ENVIRONMENT_DEFAULTS, "dev", replace(ENVIRONMENT_DEFAULTS["dev"], protect_data=not by_option)
    )
    secured = {"environment": "dev", "security": {"profile": "tls+scram"}}
    access = {}
    recording_engine("dev").run(lambda: KafkaPlatform("shop", secured).team("billing").apply(access.update))
    engine = recording_engine("team")

    def program():
        shared = SharedPlatform("kafka", access, pulumi.ResourceOptions(protect=by_option))
        stream = {"owner": "billing", "purpose": "Invoices.", "value": INVOICE, "types": [MONEY]}
        Stream("billing.invoices", {"platform": shared, **stream})

    engine.run(program)

    assert len(engine.of_type(tokens.SUBJECT)) == 2
    assert protection(engine, tokens.TOPIC, tokens.SUBJECT) == {True}


def test_platform_with_another_clusters_kafka_provider_is_refused(engine):
    def program():
        provider = pulumi_kafka.Provider("other", bootstrap_servers=["other.example:9092"])
        KafkaPlatform("shop", {"environment": "dev"}, pulumi.ResourceOptions(providers=[provider]))

    with pytest.raises(pulumi.RunError, match=r"kafka\.Provider is not allowed"):
        engine.run(program)


def test_containers_get_their_certificates_one_after_another(engine):
    engine.run(lambda: KafkaPlatform("shop", {"environment": "prod", "security": {"profile": "tls+scram"}}))

    deliveries = engine.of_type(tokens.SECRET_FILES)
    names = {delivery.name for delivery in deliveries}
    predecessors = [name for delivery in deliveries for name in delivery.depends_on() & names]

    assert len(names) > 3
    assert len(set(predecessors)) == len(names) - 1, "each waits for another one, and no two for the same"


@pytest.mark.parametrize("is_changed", [False, True], ids=["the same fingerprint", "another one"])
def test_only_a_new_fingerprint_or_cpu_limit_can_replace_a_deployed_broker(
    engine, prod, monkeypatch, is_changed
):
    blueprint = plan(prod).nodes[0]
    before = replace(blueprint, image="i/kafka:0") if is_changed else blueprint
    monkeypatch.setattr(deployed, "outputs", lambda *_: arguments(before, prod.owner))

    engine.run(lambda: container("node", blueprint, prod.owner, parent=parent(), depends_on=[]))

    node = engine.named("node")
    watched = node.inputs.keys() - {*node.options["ignoreChanges"]}
    in_place = {"destroyGraceSeconds", "memory", "memorySwap", "mustRun", "restart"}
    assert watched - in_place - {"cpus"} == (
        node.inputs.keys() - in_place - {"cpus"} if is_changed else {"labels"}
    )


def test_a_new_password_replaces_its_credential_after_the_old_one_is_deleted(engine):
    secured = {"environment": "dev", "security": {"profile": "tls+scram"}, "services": ["checkout"]}
    engine.run(lambda: KafkaPlatform("shop", secured).team("billing"))

    options = [credential.options for credential in engine.of_type("UserScramCredential")]

    assert len(options) == 4
    assert all(each["replaceOnChanges"] == ["password"] and each["deleteBeforeReplace"] for each in options)
