"""The kinds of devices of docs/device-payloads.md: how they connect, and all that they say and ask for."""

import json
from dataclasses import dataclass, field

from paho.mqtt.client import MQTTv5

from tests.support import device_payloads
from tests.support.fleet import Connection

PUBLISHED = device_payloads.published()
SPARKPLUG_SCHEMA = """syntax = "proto2";
message Payload { optional uint64 timestamp = 1; optional uint64 seq = 3; optional string node = 1000; }
"""
SPARKPLUG_STREAM = {
    "value": "sparkplug.proto",
    "mqtt": {"topic": "spBv1.0/plant/+/{node}", "payload": "protobuf"},
}


@dataclass(frozen=True, kw_only=True)
class Firmware:
    """One device with the defaults of its firmware."""

    name: str
    client_id: str
    options: dict
    """Of its `Connection`."""
    login: tuple = ()
    subscriptions: tuple
    messages: tuple
    """Topic, payload, QoS and whether it is retained."""
    may_publish: tuple
    """The filters that it needs beyond the catalogue's patterns."""
    expected: dict = field(default_factory=dict)
    """Some fields of each record, by stream. The last ones come from its will."""

    def connect(self, broker):
        """With logins, its owner has set its name as the client id, and has cleared user and password."""
        if broker.has_logins:
            return Connection(broker, self.name, **self.options)
        return Connection(broker, self.client_id, login=self.login, **self.options)

    def run(self, connection):
        for topic in self.subscriptions:
            connection.subscribe(topic, 0)
        for topic, payload, qos, retain in self.messages:
            connection.publish(topic, payload, qos, retain=retain)
        # The broker answers in order, so it has now taken or refused the messages of QoS 0.
        connection.subscribe(self.subscriptions[0], 0)


def _expected(*streams):
    return {stream: [device_payloads.EXPECTED[stream]] for stream in streams}


ESPHOME = Firmware(
    name="cellar",
    client_id="cellar-a4cf12b3c4d5",
    options={"clean_session": False, "will": ("esphome/cellar/status", "offline", 0, True)},
    subscriptions=("esphome/cellar/switch/relay/command", "esphome/discover", "esphome/ping/cellar"),
    messages=(
        ("esphome/cellar/status", "online", 0, True),
        ("esphome/discover/cellar", '{"ip": "192.0.2.7"}', 0, True),
        ("homeassistant/sensor/cellar/temperature/config", '{"name": "Temperature"}', 0, True),
        ("esphome/cellar/debug", "\x1b[0;36m[D][sensor:094]: Sending state\x1b[0m", 0, False),
        (*PUBLISHED["sensor-data"], 0, True),
        (*PUBLISHED["switches"], 0, True),
    ),
    may_publish=("esphome/cellar/#", "esphome/discover/cellar", "homeassistant/+/cellar/#"),
    expected=_expected("sensor-data", "switches"),
)
TASMOTA = Firmware(
    name="dryer",
    client_id="DVES_0A1B2C",
    login=("DVES_USER", "DVES_PASS"),
    options={"will": (*PUBLISHED["presence"], 1, True)},
    subscriptions=("cmnd/dryer/#", "cmnd/tasmotas/#", "cmnd/DVES_0A1B2C_fb/#"),
    messages=(
        ("tele/dryer/LWT", "Online", 0, True),
        ("cmnd/dryer/POWER", "", 0, False),
        ("tasmota/discovery/A4CF120A1B2C/config", '{"t": "dryer"}', 0, True),
        ("stat/dryer/RESULT", '{"POWER": "ON"}', 0, False),
        ("tele/dryer/STATE", '{"Uptime": "0T00:05:00"}', 0, False),
        (*PUBLISHED["plugs"], 0, False),
    ),
    may_publish=("+/dryer/#", "tasmota/discovery/A4CF120A1B2C/+"),
    expected=_expected("plugs") | {"presence": [{"state": "Online"}, device_payloads.EXPECTED["presence"]]},
)
_FRIENDLY_NAMES = ("lamp.1", "Küche 2.5 m", "*", "a*b.", "0x00158d0001a2b3c4")
ZIGBEE2MQTT = Firmware(
    name="zigbee2mqtt",
    client_id="mqttjs_5f3a9c1e",
    options={"will": ("zigbee2mqtt/bridge/state", '{"state": "offline"}', 1, True)},
    subscriptions=("zigbee2mqtt/#", "homeassistant/status"),
    messages=(
        ("zigbee2mqtt/bridge/state", '{"state": "online"}', 1, True),
        ("zigbee2mqtt/bridge/devices", json.dumps([{"definition": "x" * 10_000}] * 200), 0, True),
        ("zigbee2mqtt/lamp/1", '{"temperature": -1}', 0, False),
        (*PUBLISHED["climate"], 0, False),
        *((f"zigbee2mqtt/{name}", '{"temperature": 20}', 0, False) for name in _FRIENDLY_NAMES),
    ),
    may_publish=("zigbee2mqtt/#", "homeassistant/#"),
    expected={
        "climate": [
            device_payloads.EXPECTED["climate"],
            *({"name": name, "temperature": 20} for name in _FRIENDLY_NAMES),
        ]
    },
)
CHIRPSTACK = Firmware(
    name="chirpstack",
    client_id="5d1c0f7a9b3e2468",
    options={"protocol": MQTTv5, "connect": {"clean_start": False}},
    subscriptions=("application/+/device/+/command/+", "eu868/gateway/+/event/+"),
    messages=(
        ("application/7/device/00aa00bb00cc00dd/event/join", '{"devAddr": "01020304"}', 0, False),
        (*PUBLISHED["uplinks"], 0, False),
    ),
    may_publish=("application/+/device/+/event/+",),
    expected={"uplinks": [{"dev_eui": "00aa00bb00cc00dd", "f_port": 2}]},
)
SPARKPLUG = Firmware(
    name="edge.1",
    client_id="edge-node-1",
    options={"will": ("spBv1.0/plant/NDEATH/edge.1", b"\x08\x09", 1, False)},
    subscriptions=("spBv1.0/plant/NCMD/edge.1", "spBv1.0/plant/DCMD/edge.1/#", "spBv1.0/STATE/scada"),
    messages=(
        ("spBv1.0/plant/NBIRTH/edge.1", b"\x08\x07\x18\x00", 0, False),
        ("spBv1.0/plant/DBIRTH/edge.1/pump", b"\x08\x07\x18\x01", 0, False),
        ("spBv1.0/plant/NDATA/edge.1", b"\x08\x08\x18\x02", 0, False),
    ),
    may_publish=("spBv1.0/plant/+/edge.1/#",),
    expected={"sparkplug": [{"node": "edge.1", "timestamp": time} for time in (7, 8, 9)]},
)
KINDS = (ESPHOME, TASMOTA, ZIGBEE2MQTT, CHIRPSTACK, SPARKPLUG)
