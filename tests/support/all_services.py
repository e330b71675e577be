"""A stack's configuration and a catalogue with which every service runs and has work."""

from dataclasses import replace
from functools import cache

from messaging.streams.catalogue.loading import load
from messaging.streams.model import Catalogue
from tests.support.default_settings import IMAGES, PRODUCTION_IMAGES
from tests.support.harness import ROOT

ALL_ON = {
    "environment": "prod",
    "images": IMAGES | PRODUCTION_IMAGES | {"rabbitmq": "i/rabbitmq:1", "grafana": "i/grafana:1"},
    "ui": {"product": "console"},
    "monitoring": {"enabled": True},
    "canary": {"enabled": True},
    "backup": {"to": "/srv/backup"},
    "mqtt": {"enabled": True},
}
STREAM = "sensor-data"


@cache
def catalogue():
    """Returns a stream that devices fill, and a topic that the backup saves only because it is declared."""
    (stream,) = (stream for stream in load(ROOT / "schemas").streams if stream.name == STREAM)
    from_devices = replace(stream, mqtt_topic="devices/{sensor_id}/readings")
    audit = replace(stream, name="_audit", subjects=(), queues=(), mqtt_topic="")
    return Catalogue(streams=(from_devices,), topics=(audit,))
