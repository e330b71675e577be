"""Previews and commands refuse the same keys of a stack's file, and let those of others pass."""

import json
from typing import TYPE_CHECKING, Any

import pytest
import yaml

from messaging.config import settings
from messaging.errors import CommandError
from messaging.stack import Stack
from messaging.workspace import stack_files
from tests.unit.configured import PINS, refusal

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

    from tests.unit.configured import Configure, Load

    Reports = Callable[..., list[str]]

TLS = "`messaging:security: {profile: …}`"
DEV = {"messaging:environment": "dev"}


def write(folder: Path, stack: dict[str, Any], project: dict[str, Any]) -> Stack:
    (folder / "Pulumi.yaml").write_text(yaml.safe_dump({"name": "messaging"} | project))
    (folder / "Pulumi.dev.yaml").write_text(yaml.safe_dump(stack))
    return Stack(folder, "dev")


@pytest.fixture
def reports(tmp_path: Path, engine: object, configure: Configure) -> Reports:
    """The refusals of a preview and of a command; an empty one if the files are accepted."""

    def run(config: dict[str, Any], top: dict[str, Any] | None = None, /, **project: Any) -> list[str]:
        document = {"config": DEV | config} | (top or {})
        stack = write(tmp_path, document, project)
        passed = stack_files.with_prefixes({"name": "messaging"} | project, document)
        configure({key: text if isinstance(text, str) else json.dumps(text) for key, text in passed.items()})
        refusals = []
        for read in (lambda: settings.load(tmp_path), lambda: stack.config):
            try:
                read()
                refusals.append("")
            except (settings.SettingsError, CommandError) as error:
                refusals.append(str(error))
        return refusals

    return run


@pytest.mark.parametrize(
    ("config", "top", "advice"),
    [
        ({"security:profile": "tls"}, {}, TLS),
        ({"security:profil": "tls"}, {}, TLS),
        ({"messaging:security.profile": "tls"}, {}, "--path 'messaging:security.profile'"),
        ({"messaging:profile": "tls"}, {}, TLS),
        ({"security:profile": "tls"}, {}, "`pulumi config rm security:profile --stack dev`"),
        ({"security:profile": "tls"}, {}, "VALUE --stack dev`"),
        ({"kafka:instance": "blue"}, {}, "`messaging:instance: …`"),
        ({"iot-platform:security": {"profile": "tls"}}, {}, "`messaging:security: …`"),
        ({"dev:portOffset": 7}, {}, "`messaging:portOffset: …`"),
        ({"Messaging:security": {"profile": "tls"}}, {}, "`messaging:security: …`"),
        ({"messaging": {"portOffset": 7}}, {}, "with the prefix `messaging:`"),
        ({"messaging:cluster": {"log.roll.ms": 7}}, {}, "{settings: {log.roll.ms: …}}"),
        ({"messaging:cluster": {"settings": {"heap": "600m"}}}, {}, "`messaging:cluster: {heap: …}`"),
        ({}, {"messaging:monitoring": {"enabled": False}}, "messaging:monitoring is outside of `config`"),
        ({}, {"Config": {"messaging:portOffset": 7}}, "Did you mean config?"),
    ],
)
def test_a_misplaced_key_is_one_fault_for_previews_and_commands(reports, config, top, advice):
    of_preview, of_command = reports(config, top)

    assert of_preview == of_command
    assert "Pulumi.dev.yaml has 1 fault" in of_preview
    assert advice in of_preview


@pytest.mark.parametrize("project", [{"config": {"security:profile": "tls"}}, {"security:profile": "tls"}])
def test_a_misplaced_key_of_the_project_is_reported_for_its_file(reports, project):
    for report in reports({}, **project):
        assert report.startswith("Pulumi.yaml has 1 fault")
        assert TLS in report
        assert "config rm" not in report, "that command does not change Pulumi.yaml"


def test_keys_of_providers_of_pulumi_and_of_users_pass(reports: Reports) -> None:
    names = """
        aws:region aws:profile azure:environment docker:host docker:context docker:sshOpts docker:certPath
        kafka:bootstrapServers kafka:caCert kafka:clientKey kafka:saslPassword kafka:saslTokenUrl
        kafka:tlsEnabled kafka:timeout pulumi:tags shop:security shop:instance
    """.split()  # noqa: SIM905
    top = {"environment": ["shared"], "secretsprovider": "passphrase", "encryptionsalt": "v1", "x-sizes": {}}
    project = dict.fromkeys(("runtime", "main", "description", "options", "template", "plugins"), "x")

    assert reports(dict.fromkeys(names, "x") | {"portOffset": 7}, top, **project) == ["", ""]


def test_the_fault_of_a_misplaced_secret_does_not_show_it(reports: Reports) -> None:
    for report in reports({"kafka:password": "hunter2"}):
        assert "messaging:kafkaPassword" in report
        assert "hunter2" not in report


def test_commands_accept_an_encrypted_section_and_respell_values(tmp_path: Path) -> None:
    config = {"environment": "Prod", "security": {"secure": "v1:x"}, "kafka": {"adopt": "orders"}}

    stack = write(tmp_path, {"config": config}, {})

    assert (stack.config["environment"], stack.section("kafka")["adopt"]) == ("prod", ["orders"])


def test_a_renamed_project_needs_its_own_name_as_prefix(tmp_path: Path) -> None:
    config = DEV | {"shop:environment": "dev", "messaging:recovered": {}, "messaging:portOffset": 7}

    with pytest.raises(CommandError, match=r"1 fault:\n.*messaging:portOffset.*`shop:portOffset: …`"):
        _ = write(tmp_path, {"config": config}, {"name": "shop"}).config


def test_commands_leave_the_keys_of_a_users_own_program_alone(tmp_path: Path, pulumi: object) -> None:
    stack = write(tmp_path, {"config": DEV | {"shop:region": "eu", "profile": "large"}}, {"name": "shop"})

    assert stack.config["region"] == "eu"


def test_a_misspelled_role_among_the_pinned_images_is_refused(load: Load) -> None:
    assert "Did you mean python?" in refusal(load, pins=f"{PINS}Python: example/python:3\n")


def test_a_kafka_setting_leads_to_our_key_with_its_value(load: Load) -> None:
    message = refusal(load, cluster={"settings": {"min.insync.replicas": 2, "default.replication.factor": 4}})

    assert "messaging:cluster.minInsyncReplicas to 2" in message
    assert "messaging:cluster.replicationFactor to 4" in message


@pytest.mark.parametrize(
    ("section", "value", "key"), [("security", "TLS", "profile"), ("monitoring", True, "enabled")]
)
def test_a_value_in_place_of_its_section_is_told_its_key(load: Load, section, value, key) -> None:
    message = refusal(load, **{section: value})

    assert "1 fault" in message
    assert f"you mean: {key}" in message
