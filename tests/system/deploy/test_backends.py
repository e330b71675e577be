"""docs/teams.md, step by step, with PostgreSQL and with S3; about four minutes for each.

Takes the servers of tests/support/backends.py. A small platform with a passphrase stands for `prod`.
"""

import contextlib
import dataclasses
import os
import re
import shutil
import signal
from urllib.parse import urlsplit

import pytest
import yaml
from confluent_kafka.admin import AdminClient

from messaging.operations.repair import killed_run
from tests.support import backends, harness
from tests.support.many_streams import grow_catalogue

STACK = "staging"
PASSPHRASE = "PULUMI_CONFIG_PASSPHRASE"
SECRET = "only for operators"
PAGE = (harness.ROOT / "docs" / "teams.md").read_text()


def follow(workspace, heading):
    """Runs the commands of a section of the page."""
    section = PAGE.partition(f"\n## {heading}\n")[2].partition("\n## ")[0]
    (commands,) = re.findall(r"(?ms)^```sh\n(.+?)^```$", section)
    return workspace.shell("set -e\n" + re.sub(r"\bprod\b", STACK, commands), timeout=600)


def clone(workspace, folder):
    """What a colleague gets from git: no state, and a Pulumi home of their own."""
    root = folder / "clone"
    shutil.copytree(workspace.root, root, symlinks=True, ignore=shutil.ignore_patterns(".pulumi", ".home"))
    harness.make_home(root)
    return dataclasses.replace(workspace, root=root, environment=dict(workspace.environment))


def messaging(workspace, *arguments, **options):
    return workspace.command("messaging", *arguments, "--stack", STACK, **options)


def topics(admin):
    return set(admin.list_topics(timeout=30).topics)


@pytest.fixture(
    params=[
        pytest.param(backends.postgres, marks=backends.NEEDS_POSTGRES, id="postgres"),
        pytest.param(backends.s3, marks=backends.NEEDS_S3, id="s3"),
    ],
)
def backend(request):
    with request.param() as variables:
        yield variables


@pytest.fixture
def first(tmp_path):
    """The first operator's checkout, with a message in its platform and a secret in its stack."""
    workspace = harness.new_workspace(tmp_path, environment={PASSPHRASE: "ours"})
    workspace.stack = STACK
    (workspace.root / f"Pulumi.{STACK}.yaml").write_text("config:\n  messaging:environment: dev\n")
    workspace.claim()
    with workspace:
        workspace.pulumi("stack", "select", "--create")
        workspace.pulumi("config", "set", "--secret", "team:note", SECRET)
        workspace.up("--skip-preview", timeout=600)
        messaging(workspace, "topic", "create", "kept")
        messaging(workspace, "topic", "produce", "kept", "-v", "before the move")
        yield workspace


def choose(workspace, backend):
    """Names the backend in Pulumi.yaml, with its password in the environment."""
    variables = dict(backend)
    address = variables.pop("PULUMI_BACKEND_URL")
    if password := urlsplit(address).password:
        address = address.replace(f":{password}", "")
        variables["PGPASSWORD"] = password
    workspace.environment |= variables
    with (workspace.root / "Pulumi.yaml").open("a") as file:
        yaml.safe_dump({"backend": {"url": address}}, file)


@contextlib.contextmanager
def frozen_while_it_creates_topics(workspace):
    """Suspends an update after it has created its first topic, and kills it when the block ends."""
    admin = AdminClient({"bootstrap.servers": f"localhost:{workspace.port(9092)}"})
    before = topics(admin)
    run = workspace.start("pulumi", "up", "--yes", "--skip-preview", "--stack", STACK)
    try:
        harness.wait_for(lambda: topics(admin) - before, "the first new topic", 240, pause=0.01)
        os.killpg(run.pid, signal.SIGSTOP)
        yield
    finally:
        harness.kill(run)


def test_a_state_moves_a_colleague_joins_and_a_killed_run_is_repaired(backend, first, tmp_path):
    choose(first, backend)
    follow(first, "Move the state")
    second = clone(first, tmp_path)
    follow(second, "A second operator joins")

    for workspace in (first, second):
        grow_catalogue(workspace.root / "schemas", 14)
    with frozen_while_it_creates_topics(first):
        for command in (("repair",), ("reclaim", "--yes")):
            # The address has the password here, as a CI system passes it.
            refused = messaging(second, *command, check=False, environment=backend)
            assert refused.code != 0, refused.text
            assert f"pulumi cancel --stack {STACK}" in refused.err
            assert second.environment.get("PGPASSWORD", "no password") not in refused.text
    assert killed_run.unfinished(second.pulumi("stack", "export").json()["deployment"])

    # The page sends the colleague to docs/runbooks/state.md#continue-after-a-killed-run.
    second.pulumi("cancel", "--yes")
    assert "messaging repair" in second.up(timeout=600, check=False).text
    assert "which a killed run left, to the state" in messaging(second, "repair", timeout=600).text
    second.up(timeout=600)
    assert first.operations() == []
    assert messaging(second, "reclaim", "--yes", "-o", "json").json()["removed"] == []
    assert "before the move" in messaging(second, "topic", "consume", "kept").out

    if shutil.which("vault"):
        with backends.vault() as vault:
            second.environment |= vault
            follow(second, "Secrets from a key service")
            del second.environment[PASSPHRASE]
            assert second.pulumi("config", "get", "team:note").out.strip() == SECRET


def test_each_clone_has_its_own_dev_and_needs_no_passphrase_for_it(backend, tmp_path):
    mine = harness.new_workspace(tmp_path, "unused", environment={PASSPHRASE: "of production"})
    choose(mine, backend)
    theirs = clone(mine, tmp_path)

    for workspace in (mine, theirs):
        workspace.shell("pulumi stack select --create dev && pulumi config set --secret team:note word")
        assert workspace.command("pulumi", "whoami", "--json").json()["url"] == workspace.root.as_uri()
    assert "dev" not in [stack["name"] for stack in mine.command("pulumi", "stack", "ls", "--json").json()]


@backends.NEEDS_VAULT
def test_production_with_a_key_service_moves_without_a_passphrase(backend, tmp_path):
    workspace = harness.new_workspace(tmp_path, "unused", stack="prod", environment={PASSPHRASE: "ours"})
    workspace.pulumi("config", "set", "--secret", "team:note", SECRET)
    with backends.vault() as vault:
        workspace.environment |= vault
        workspace.pulumi("stack", "change-secrets-provider", f"hashivault://{backends.KEY}")
        choose(workspace, backend)
        workspace.environment[PASSPHRASE] = ""  # as CI systems pass a secret that is not set

        source = workspace.root.as_uri()
        provider = f"hashivault://{backends.KEY}"
        workspace.command("pulumi", "stack", "migrate", source, "prod", "-y", "--secrets-provider", provider)

        assert clone(workspace, tmp_path).pulumi("config", "get", "team:note").out.strip() == SECRET
