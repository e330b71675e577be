"""Production with values from .site.yaml: the commands that move them to the stack's file."""

import re

from messaging.components.plan import platform
from messaging.components.plan.blueprint import arguments
from messaging.config import site
from messaging.streams.model import Catalogue

FIRST = """\
imageSource: local
advertisedHost: kafka.example.org
images:
  kafka: iot-platform/kafka:4.1.2-aaa
  schemaRegistry: iot-platform/schema-registry:3.3.3-aaa
  console: iot-platform/console:0.1.0-aaa
  loadBalancer: iot-platform/haproxy:3.0-aaa
  monitoring: iot-platform/monitoring:trixie-aaa
"""
SECOND = FIRST.replace("aaa", "bbb").replace("example.org", "example.net")
REACHED = {"listeners": {"bindAddress": "10.0.0.1"}, "security": {"profile": "tls+scram"}}


def containers(settings):
    planned = platform.plan(settings, Catalogue(streams=()))
    return [arguments(blueprint, settings.owner) for blueprint in planned.containers]


def test_commands_in_the_warning_make_the_plan_independent_of_the_site_file(load):
    deployed = load(FIRST, environment="prod", **REACHED)
    assert containers(load(SECOND, environment="prod", **REACHED)) != containers(deployed)
    config = {section: dict(values) for section, values in REACHED.items()}
    for section, key, value in re.findall(
        r"messaging:(\w+)\.(\w+) (\S+)", site.warning(deployed.from_site, "prod")
    ):
        config.setdefault(section, {})[key] = value

    for other in (FIRST, SECOND, "imageSource: registry\n"):
        settings = load(other, environment="prod", **config)
        assert containers(settings) == containers(deployed)
        assert not settings.from_site


def test_development_and_defaults_get_no_warning(load):
    assert not site.warning(load(FIRST, **REACHED).from_site, "dev")
    assert not site.warning(load("imageSource: registry\n", environment="prod").from_site, "prod")


def test_site_values_are_not_tracked_if_the_state_is_in_the_checkout(load, tmp_path, monkeypatch):
    monkeypatch.setenv("PULUMI_BACKEND_URL", tmp_path.as_uri())

    assert not load(FIRST, environment="prod", **REACHED).from_site


def test_deployed_image_is_reported_only_if_the_site_has_another_tag_of_it():
    values = {"images.source": "local", "images.kafka": "i/kafka:2", "images.console": "i/console:1"}

    assert site.deployed_images(values, {"i/kafka:1", "i/console:1", "i/haproxy:1"}) == {
        "images.kafka": "i/kafka:1"
    }
    assert site.deployed_images(values, set()) == {}
