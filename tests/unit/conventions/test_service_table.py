"""The contract of each entry in the table of services, on platforms that have all of them switched on."""

import json
from dataclasses import replace
from importlib.util import find_spec

import pytest

from messaging.cli.endpoints import ADDRESSES
from messaging.components import KafkaPlatform, Stream, wiring
from messaging.components.plan import existing_cluster, pages, platform, service_settings
from messaging.components.plan.blueprint import Blueprint
from messaging.components.plan.service import ServicePlan
from messaging.components.plan.services import PLANNERS
from messaging.conventions import naming, service_table
from messaging.conventions.service_table import SERVICES, ServiceEntry
from messaging.guardrails.data import _REBUILT
from messaging.operations.health.answers import Answers
from messaging.operations.health.questions import NoAnswer
from messaging.operations.health.service_checks import check_of
from messaging.report.drift import HealthFinding
from messaging.security import own_users
from messaging.stack.containers import START_ORDER
from messaging.streams.model import Catalogue
from tests.support.all_services import ALL_ON, STREAM, catalogue

HOSTS = {name: {"docker": f"ssh://10.0.0.{number}"} for number, name in enumerate("abc", 1)}
SECURED = {"security": {"profile": "tls+scram"}}
EXISTING = {"kafka": {"brokers": "b.example.org:9092"}, "schemaRegistry": {"url": "https://r.example.org"}}
OWN_MQTT_BROKER = {"mqtt": {"url": "mqtts://m.example.org", "user": "bridge"}, "mqttPassword": "word"}
STACKS = {
    "open": ALL_ON,
    "secured": ALL_ON | SECURED,
    "hosts": ALL_ON | SECURED | OWN_MQTT_BROKER | {"hosts": HOSTS},
    "existing": ALL_ON | EXISTING | {"environment": "dev"},
}


def plan(settings, streams):
    if settings.existing:
        return existing_cluster.plan(settings, settings.existing, streams)
    return platform.plan(settings, streams)


@pytest.fixture(scope="module")
def plans():
    return {}


@pytest.fixture(params=STACKS)
def planned(plans, request):
    if request.param not in plans:
        settings = request.getfixturevalue("load")(**STACKS[request.param])
        plans[request.param] = plan(settings, catalogue())
    return plans[request.param]


def test_each_entry_has_its_own_role_and_a_planner():
    assert sorted(entry.role for entry in SERVICES) == sorted([*PLANNERS, naming.MONITORING])


def test_plan_has_each_entry_that_can_run_there(planned):
    expected = {
        entry.role for entry in SERVICES if not (entry.needs_own_cluster and planned.settings.existing)
    }
    if planned.settings.mqtt.url:
        expected.remove(naming.MQTT)

    assert planned.services.keys() == expected, "switch a new service on in tests/support/all_services.py"


def test_containers_have_their_services_role_an_image_and_a_health_check(planned):
    for role, service in planned.services.items():
        assert {blueprint.role for blueprint in service.containers} == {role}
        assert all(blueprint.image and blueprint.health for blueprint in service.containers), role


def test_start_order_has_each_service_once_and_the_mqtt_broker_before_the_bridge():
    _kafka, *stages = START_ORDER
    order = [role for stage in stages for role in stage]

    assert sorted(order) == sorted(entry.role for entry in SERVICES)
    assert stages[:2] == [(naming.SCHEMA_REGISTRY,), (naming.LOAD_BALANCER,)]
    assert order.index(naming.MQTT) < order.index(naming.BRIDGE)


def test_kafka_users_of_services_are_reserved(planned):
    users = {blueprint.user for blueprint in planned.containers} | {rule.user for rule in planned.rules}

    assert [user for user in users - {""} if not own_users.reserved(user)] == []


def test_endpoints_lists_each_address_that_a_service_exports(planned):
    for role, service in planned.services.items():
        exported = {*service.outputs, *(page.output for page in service.pages)}

        assert exported == service_table.entry(role).addresses.keys()
        assert exported <= ADDRESSES.keys() & planned.service_outputs.keys()


def test_names_ports_and_outputs_are_used_once(planned):
    names = [blueprint.name for blueprint in planned.containers]
    ports = [
        (blueprint.host.name, port) for blueprint in planned.containers for port in blueprint.ports.values()
    ]
    outputs = [output for entry in SERVICES for output in entry.addresses]

    for values in (names, ports, outputs, [page.port for page in planned.pages]):
        assert len(set(values)) == len(values), values
    assert {page.container for page in planned.pages} <= set(names)


def test_a_program_that_a_container_runs_is_in_its_entry_and_is_scraped(planned):
    for role, service in planned.services.items():
        words = [word for blueprint in service.containers for word in blueprint.command]
        for module in (word for word in words if word.startswith("messaging.")):
            assert module == service_table.entry(role).program
            assert find_spec(module)
            assert planned.services[naming.MONITORING].metrics[role]


def test_a_service_that_may_write_to_a_stream_is_known_to_the_restore(planned):
    writers = {
        role
        for role, service in planned.services.items()
        if any(rule.operation in {"Write", "All"} and rule.name in {STREAM, "*"} for rule in service.rules)
    }

    assert writers == set(service_table.stream_writers())
    for role in writers:
        (blueprint,) = planned.containers_of(role)
        members = json.loads(blueprint.secret_files[service_settings.FILE])
        assert members["stateFolder"] == blueprint.data_folder
        assert STREAM in [route["stream"] for route in members["routes"]]


def test_streams_change_only_secret_files_and_acls_of_services_that_follow_them(planned):
    def without_secrets(service):
        return [replace(blueprint, secret_files={}) for blueprint in service.containers]

    for role in planned.services.keys() & PLANNERS.keys():
        before = PLANNERS[role](planned.settings, planned.topology, ())
        after = PLANNERS[role](planned.settings, planned.topology, catalogue().entries)

        assert (before != after) == service_table.entry(role).follows_streams, role
        assert without_secrets(before) == without_secrets(after)


@pytest.mark.parametrize("role", [entry.role for entry in SERVICES if entry.health])
def test_health_reports_a_silent_service_once_and_not_as_drift(role):
    check = check_of(role)
    silence = NoAnswer("it refuses the connection", OSError())
    answers = Answers(stack="prod")

    (finding,) = check.judge(silence, "its-container", answers, ())

    assert not HealthFinding.of_json(finding.plain()).is_drift
    assert [*check.judge(silence, "its-container", answers, {"its-container"})] == []
    assert check.summary(silence) == f"{role.replace('-', ' ')}: unknown"
    assert check.plain(silence) == {"answers": False}


def connect(settings, cluster, _streams):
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
    return ServicePlan(
        containers=(blueprint,), pages=(page,), metrics={"connect": (f"{blueprint.name}:9404",)}
    )


def declare(engine, settings):
    declared = []
    engine.run(lambda: declared.append(wiring.declare(settings, Catalogue(streams=()))))
    return declared[0]


@pytest.mark.parametrize("stack", ["open", "existing"])
def test_a_new_entry_is_declared_exported_and_scraped_with_all_others(monkeypatch, engine, load, stack):
    monkeypatch.setattr(service_table, "SERVICES", (*SERVICES, ServiceEntry(role="connect")))
    monkeypatch.setitem(PLANNERS, "connect", connect)

    kafka = declare(engine, load(**STACKS[stack]))

    containers = {inputs["name"]: inputs for inputs in engine.mocks.inputs("Container").values()}
    assert containers.keys() == {"connect", *(blueprint.name for blueprint in kafka.plan.containers)}
    assert kafka.exports["connectUrl"] == "http://localhost:8083"
    assert "connect:9404" in str(containers[f"prometheus{kafka.settings.deployment.suffix}"]["uploads"])


def test_production_protects_rabbitmqs_volume_and_each_other_that_its_policy_demands(engine, load):
    declare(engine, load(**ALL_ON))

    volumes = {volume.inputs["name"]: volume for volume in engine.of_type("volume:Volume")}
    assert volumes["rabbitmq-data"].options.get("protect")
    for name, volume in volumes.items():
        assert volume.options.get("protect") or volume.parent_type in _REBUILT, name


def test_a_stream_that_a_program_declares_later_reaches_a_services_settings_and_acls(engine):
    images = dict.fromkeys(("kafka", "schema_registry", "console", "services", "rabbitmq"), "i/any:1")

    def program():
        arguments = {"environment": "dev", "images": images | {"source": "local"}, "mqtt": {"enabled": True}}
        kafka = KafkaPlatform("shop", arguments | SECURED)
        schema = json.dumps({"type": "record", "name": "Meter", "fields": [{"name": "id", "type": "string"}]})
        Stream(
            "meters",
            platform=kafka,
            owner="shop",
            purpose="Readings.",
            value=schema,
            mqtt={"topic": "m/{id}"},
        )

    engine.run(program)

    acls = [acl for acl in engine.mocks.inputs("Acl").values() if own_users.BRIDGE in acl["aclPrincipal"]]
    assert {acl["aclResourceName"] for acl in acls} == {"meters", "meters.dlq.validation_error"}
    assert "m/{id}" in str(engine.mocks.inputs("Container")["shop-bridge-container"]["uploads"])
    assert not any(volume.options.get("protect") for volume in engine.of_type("volume:Volume"))
