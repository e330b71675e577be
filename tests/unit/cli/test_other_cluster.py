"""Options for another cluster never end in an action on the stack, and their advice fits that cluster."""

from contextlib import nullcontext
from types import SimpleNamespace
from unittest.mock import Mock

import pytest
from typer.testing import CliRunner

from messaging.cli import backup, context, importing
from messaging.cli.context import ClusterOptions
from messaging.cli.main import app
from messaging.errors import CommandError
from messaging.operations.topics import refuse_untrimmable

pytestmark = pytest.mark.usefixtures("project")


@pytest.fixture
def open_stack(monkeypatch):
    """Ends a command as soon as it opens the stack."""
    opener = Mock(side_effect=CommandError("opened"))
    monkeypatch.setattr(context, "Stack", opener)
    return opener


@pytest.mark.parametrize(
    ("line", "option"),
    [
        ("--brokers b:1 stop", "--brokers"),
        ("--client-config file start", "--client-config"),
        ("-X bootstrap.servers=b:1 reclaim", "-X"),
        ("--registry http://r stop", "--registry"),
        ("topic release a --client-config file", "--client-config"),
        ("-X bootstrap.servers=b:1 topic release a", "-X"),
        ("schema delete a --registry http://r", "--registry"),
    ],
)
def test_option_for_another_cluster_is_refused_if_the_command_would_use_the_stack(open_stack, line, option):
    result = CliRunner().invoke(app, line)

    assert not open_stack.called
    assert option in str(result.exception)


def test_exported_brokers_do_not_block_a_command_for_the_stack_but_get_a_note(open_stack):
    result = CliRunner().invoke(app, "stop", env={"MESSAGING_BROKERS": "b:1"})

    assert open_stack.called
    assert "ignores MESSAGING_BROKERS" in result.stderr


def test_exported_registry_does_not_block_a_command_for_the_stack(open_stack):
    CliRunner().invoke(app, "schema list", env={"MESSAGING_REGISTRY": "http://r"})

    assert open_stack.called


@pytest.mark.parametrize(("registry", "warns"), [("", True), ("--registry http://r", False)])
def test_backup_of_another_cluster_warns_without_a_registry(monkeypatch, registry, warns):
    monkeypatch.setattr(context, "connect", lambda ctx: SimpleNamespace(platform=context.platform(ctx)))
    monkeypatch.setattr(backup.snapshot, "plan", lambda *_: {"topics": 1})

    result = CliRunner().invoke(app, f"--brokers b:1 {registry} backup create a --dry-run")

    assert result.exit_code == 0
    assert ("no schemas" in result.stderr) is warns


@pytest.mark.parametrize("is_existing", [False, True])
def test_import_advises_adoption_only_for_a_stack_on_an_existing_cluster(monkeypatch, is_existing):
    platform = SimpleNamespace(stack=None, is_existing=False, registry_client=nullcontext)
    plan = SimpleNamespace(names=["a"], streams=[], topics=["a"])
    monkeypatch.setattr(context, "connect", lambda _: (platform, None))
    monkeypatch.setattr(context.Stack, "uses_existing_cluster", is_existing)
    monkeypatch.setattr(importing, "choose", Mock(return_value=[]))
    monkeypatch.setattr(importing, "find", Mock(return_value=plan))
    monkeypatch.setattr(importing.project_files, "write", Mock())

    result = CliRunner().invoke(app, "--brokers b:1 import --owner shop --write", catch_exceptions=False)

    assert ('kafka.adopt: ["a"]' in result.stderr) is is_existing
    assert ("docs/migrating.md" in result.stderr) is not is_existing


@pytest.mark.parametrize(
    ("chosen", "arguments"),
    [
        ({}, "--stack prod"),
        ({"platform": "eu"}, "--stack prod --platform eu"),
        ({"brokers": "b:9092", "client_config": "my file"}, "--brokers b:9092 --client-config 'my file'"),
    ],
)
def test_an_advised_command_goes_to_the_cluster_of_the_command_that_printed_it(chosen, arguments):
    compacted = [SimpleNamespace(name="cleanup.policy", value="compact")]
    cluster = SimpleNamespace(topic_config=lambda *_: compacted)

    with pytest.raises(CommandError, match=f"--tombstone {arguments}`"):
        refuse_untrimmable(cluster, "latest", ClusterOptions("prod", **chosen).arguments())
