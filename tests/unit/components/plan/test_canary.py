"""Where the canary runs, and with which login."""

import pytest

from messaging.components.plan import platform, service_settings
from messaging.components.plan.blueprint import arguments
from messaging.config.settings import SettingsError
from messaging.services.canary import read_settings
from messaging.services.settings_file import SettingsFile
from messaging.streams.model import Catalogue
from tests.support.default_settings import IMAGES, PRODUCTION_IMAGES


@pytest.fixture
def plan(load):
    def plan(**config):
        return platform.plan(load(images=IMAGES | PRODUCTION_IMAGES, **config), Catalogue(streams=()))

    return plan


@pytest.mark.parametrize(
    ("config", "runs"),
    [
        ({}, False),
        ({"monitoring": {"enabled": True}}, True),
        ({"canary": {"enabled": True}}, True),
        ({"environment": "prod"}, True),
        ({"environment": "prod", "monitoring": {"enabled": False}}, False),
        ({"environment": "prod", "canary": {"enabled": False}}, False),
    ],
)
def test_canary_runs_with_monitoring_unless_the_stack_overrides_it(plan, config, runs):
    assert bool(plan(**config).containers_of("canary")) == runs


@pytest.mark.parametrize("off", [{}, {"canary": {"enabled": False}}, {"diskGuard": {"enabled": False}}])
def test_production_without_an_image_for_disk_guard_or_canary_is_refused(load, off):
    images = {role: image for role, image in (IMAGES | PRODUCTION_IMAGES).items() if role != "services"}

    with pytest.raises(SettingsError, match=r"images\.services"):
        load("imageSource: registry\n", environment="prod", images=images, **off)


@pytest.mark.parametrize("profile", ["none", "tls", "tls+scram", "mtls"])
def test_enabling_the_canary_replaces_no_broker(plan, profile):
    on, off = (
        plan(environment="prod", security={"profile": profile}, canary={"enabled": enabled})
        for enabled in (True, False)
    )

    owner = on.settings.owner
    assert [arguments(node, owner) for node in on.nodes] == [arguments(node, owner) for node in off.nodes]


def test_adding_brokers_does_not_replace_the_canary(plan):
    three, five = (plan(environment="prod", cluster={"brokers": count}) for count in (3, 5))

    assert three.containers_of("canary") == five.containers_of("canary")


def test_canary_user_may_use_only_its_own_topic_and_describe_the_others(plan):
    secured = plan(environment="prod", security={"profile": "mtls"})

    (canary,) = secured.containers_of("canary")
    rules = {(rule.name, rule.operation) for rule in secured.rules if rule.user == canary.user}
    assert rules == {
        ("_messaging-canary", "Write"),
        ("_messaging-canary", "Read"),
        ("*", "Describe"),
        ("*", "DescribeConfigs"),
        ("messaging-canary", "Describe"),
    }


def test_the_service_reads_the_file_that_the_stack_writes(plan, tmp_path):
    (canary,) = plan(environment="prod").containers_of("canary")
    ((variable, path),) = service_settings.ENVIRONMENT.items()
    (tmp_path / "settings.json").write_text(canary.secret_files[path])

    file = SettingsFile({variable: str(tmp_path / "settings.json")})

    assert read_settings(file) == {"bootstrap.servers": "kafka-1:9092,kafka-2:9092,kafka-3:9092"}
    assert str(file.port()) in canary.health[-1]
