"""A preview warns of queued MQTT messages that would be dropped, and refuses secrets without a passphrase."""

from contextlib import nullcontext

import pulumi
import pytest
import yaml

from messaging.components import KafkaPlatform, Stream
from messaging.components.runtime import sdk
from messaging.components.runtime.passphrase import refuse_empty
from messaging.conventions.naming import RECOVERING
from tests.fakes.pulumi_stack import PulumiStack

SALT = {"encryptionsalt": "v1:salt"}
SECRET = {"secure": "v1:encrypted"}


@pytest.fixture
def stack(recording_engine, project):
    return PulumiStack()


@pytest.fixture
def warnings(monkeypatch):
    texts = []
    monkeypatch.setattr(pulumi.log, "warn", lambda text, *_: texts.append(text))
    return texts


def bridged(patterns, *, has_bridge=True):
    kafka = KafkaPlatform("shop", environment="dev", mqtt={"enabled": has_bridge})
    for name in ("readings", "events"):
        mqtt = {"mqtt": {"topic": patterns[name]}} if name in patterns else {}
        Stream(name, platform=kafka, owner="shop", purpose="From devices.", value='"string"', **mqtt)


@pytest.mark.parametrize(
    ("patterns", "has_bridge", "count"),
    [
        pytest.param({}, True, 1, id="pattern removed"),
        pytest.param({"readings": "sensors/+"}, False, 1, id="bridge removed"),
        pytest.param({"readings": "meters/+"}, True, 0, id="pattern changed"),
        pytest.param({"events": "sensors/+"}, True, 0, id="pattern moved"),
    ],
)
def test_a_run_warns_if_no_stream_gets_the_queued_messages(stack, warnings, patterns, has_bridge, count):
    stack.up(lambda: bridged({"readings": "sensors/+"}))
    stack.up(lambda: bridged(patterns, has_bridge=has_bridge))

    assert sum("stops writing to readings" in text and "sensors/+" in text for text in warnings) == count


@pytest.mark.parametrize(
    ("passphrase", "stack_file", "is_refused"),
    [
        ("", SALT | {"config": {"shop:login": SECRET}}, True),
        ("", SALT | {"config": {"shop:login": {"users": [{"password": SECRET}]}}}, True),
        ("", SALT | {"config": {"shop:login": "plain"}}, False),
        ("", {"secretsprovider": "hashivault://key", "config": {"shop:login": SECRET}}, False),
        ("chosen", SALT | {"config": {"shop:login": SECRET}}, False),
    ],
)
def test_a_run_refuses_secrets_under_the_empty_passphrase(
    engine, project, monkeypatch, *, passphrase, stack_file, is_refused
):
    monkeypatch.setenv("PULUMI_CONFIG_PASSPHRASE", passphrase)
    monkeypatch.setattr(sdk, "is_inline", lambda: False)
    (project.folder / f"Pulumi.{pulumi.get_stack()}.yaml").write_text(yaml.safe_dump(stack_file))

    with pytest.raises(pulumi.RunError, match="can read shop:login") if is_refused else nullcontext():
        engine.run(
            lambda: KafkaPlatform("shop", environment="dev", kafka={"brokers": "kafka.example.org:9092"})
        )


def test_a_recovery_goes_on_under_the_empty_passphrase(engine, project, monkeypatch):
    monkeypatch.setenv("PULUMI_CONFIG_PASSPHRASE", "")
    monkeypatch.setattr(sdk, "is_inline", lambda: False)
    (project.folder / "Pulumi.dev.yaml").write_text(yaml.safe_dump(SALT | {"config": {"shop:login": SECRET}}))
    with pytest.raises(pulumi.RunError):
        refuse_empty()
    monkeypatch.setenv(RECOVERING, "yes")

    refuse_empty()
