"""The section ``mqtt``: when the bridge and RabbitMQ run, and which settings are refused."""

import json

import pytest

from messaging.components.plan import platform
from messaging.config.settings import SettingsError
from messaging.streams.model import Catalogue

OPEN = {"listeners": '{"bindAddress": "0.0.0.0", "advertisedHost": "kafka.example.org"}'}
URL = "mqtts://mqtt.example.org"


def test_bridge_and_rabbitmq_run_only_if_configured(load):
    assert load(environment="prod").mqtt is None
    assert load(environment="dev", mqtt=json.dumps({"url": URL, "enabled": False})).mqtt is None
    assert load(environment="dev", mqtt=json.dumps({"url": URL})).images.rabbitmq == ""
    assert load(environment="prod", mqtt='{"enabled": true}').images.rabbitmq


@pytest.mark.parametrize(
    ("mqtt", "more", "expected"),
    [
        ({"enabled": True}, OPEN, "anonymous broker"),
        (
            {"enabled": True},
            OPEN | {"security": {"profile": "mtls", "transition": "switch"}},
            "anonymous broker",
        ),
        ({"enabled": True}, {"images": {"mosquitto": "i/mosquitto:2"}}, "mosquitto.*images.rabbitmq"),
        ({"url": URL}, {}, "needs a login"),
        ({"url": URL, "user": "bridge"}, {}, "mqttPassword"),
        ({"url": URL, "memory": "2g"}, {}, "mqtt.memory"),
        ({"url": "mqtt://localhost"}, {}, "the container itself"),
        ({"url": "mqtts://bridge:secret@mqtt.example.org"}, {}, "mqtt.url"),
        ({"url": "mqtt://mqtt.example.org", "authority": "ca.pem"}, {}, "mqtts://"),
    ],
)
def test_unsafe_or_inconsistent_mqtt_settings_are_refused_in_production(load, mqtt, more, expected):
    with pytest.raises(SettingsError, match=expected):
        load(environment="prod", mqtt=json.dumps(mqtt), **more)


def test_production_publishes_a_broker_with_logins_on_the_network(load):
    assert load(environment="prod", mqtt={"enabled": True}, security={"profile": "mtls"}, **OPEN).mqtt


def test_only_a_stack_with_a_bridge_has_its_alerts_and_metrics(load):
    for mqtt, count in (("false", 0), ("true", 4)):
        settings = load(environment="prod", mqtt=f'{{"enabled": {mqtt}}}')
        containers = platform.plan(settings, Catalogue(streams=())).containers
        files = "".join(text for container in containers for text in container.files.values())

        assert files.count("alert: Bridge") == count
        assert ("mqtt-bridge:8080" in files) == bool(count)
