"""The plan of the stack's MQTT broker, and the rules that it starts with."""

import json
import re
from pathlib import Path

import pytest

from messaging.components.plan import platform, rabbitmq, service_settings
from messaging.conventions.naming import BRIDGE, MQTT
from messaging.devices import rabbit_rules
from messaging.streams.model import Catalogue


def planned(load, **values):
    values = {"environment": "dev", "portOffset": 100, "mqtt": {"enabled": True}} | values
    return platform.plan(load(**values), Catalogue(streams=())).services


@pytest.mark.parametrize(
    ("security", "published", "url"),
    [
        ({}, {1983}, "mqtt://localhost:1983"),
        ({"profile": "mtls", "transition": "prepare"}, {1983, 8983}, "mqtt://localhost:1983"),
        ({"profile": "mtls", "transition": "switch"}, {1983, 8983}, "mqtts://localhost:8983"),
        ({"profile": "tls"}, {8983}, "mqtts://localhost:8983"),
    ],
)
def test_devices_without_certificates_get_in_until_a_transition_is_done(load, security, published, url):
    services = planned(load, security=security)
    (broker,) = services[MQTT].containers

    assert set(broker.ports.values()) == published
    assert ("allow_anonymous = true" in "".join(broker.files.values())) == (1983 in published)
    assert services[BRIDGE].outputs["mqttUrl"] == url


def test_the_session_keys_of_another_broker_leave_the_bridges_queue_alone(load):
    services = planned(load, mqtt={"enabled": True, "clientId": "mine", "sessionExpiry": "1h"})
    settings = json.loads(services[BRIDGE].containers[0].secret_files[service_settings.FILE])

    assert settings["mqtt"]["clientId"] == rabbit_rules.BRIDGE
    assert "sessionSeconds" not in settings


def test_different_topics_have_different_routing_keys():
    topics = ["a/b.c", "a/b/c", "a.b/c", "a/*", "a/+", "#t.a"]

    assert len({*map(rabbit_rules.routing_key, topics)}) == len(topics)
    assert rabbit_rules.routing_key("devices/s.1/+") == "#t.devices.s/1.*"


@pytest.mark.parametrize("allows_anonymous", [False, True])
def test_the_queue_precedes_all_permissions_and_only_the_bridge_reads_it(allows_anonymous):
    first, last = rabbit_rules.boot_definitions(allows_anonymous=allows_anonymous)

    def users(action, name):
        return {granted["user"] for granted in last["permissions"] if re.search(granted[action], name)}

    assert [queue["name"] for queue in first["queues"]] == [rabbit_rules.QUEUE]
    assert "permissions" not in first
    assert users("configure", rabbit_rules.QUEUE) == set()
    assert users("read", rabbit_rules.QUEUE) == {rabbit_rules.BRIDGE}
    assert users("write", rabbit_rules.EXCHANGE) == ({rabbit_rules.ANONYMOUS} if allows_anonymous else set())


@pytest.mark.parametrize(
    "name", ["KEY_PREFIX", "PADDING_TOPIC", "BRIDGE", "BRIDGE_WITHOUT_LOGIN", "ANONYMOUS"]
)
def test_the_amendments_have_the_rules_names(name):
    amendments = Path(rabbitmq.__file__).with_name("rabbitmq_amendments.erl").read_text()

    assert f'<<"{getattr(rabbit_rules, name)}"' in amendments
