"""Which backend a command gets, and that `pulumi` and `messaging` agree on it."""

import hashlib
import json
import os

import pytest

from messaging.plugins.cli import find
from messaging.stack import state_file
from messaging.wrapper import command

SHARED = "postgres://team:s3cret@db/states"


class Checkout:
    """A project, and a CLI that answers whether the shared backend has a stack."""

    def __init__(self, folder):
        self.folder = folder
        self.cli = folder / "cli"
        (folder / "Pulumi.yaml").write_text("name: messaging\n")
        (folder / "home" / "workspaces").mkdir(parents=True)
        self.shared_answers(6)

    def shared_answers(self, code):
        self.cli.write_text(f"#!/bin/sh\necho 'error: {SHARED} says no' >&2\nexit {code}\n")
        self.cli.chmod(0o755)

    def has(self, stack):
        file = self.folder / ".pulumi" / "stacks" / "messaging" / f"{stack}.json"
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(json.dumps({"checkpoint": {"latest": {"resources": [{"urn": stack}]}}}))

    def log_in(self):
        (self.folder / "home" / "credentials.json").write_text(json.dumps({"current": SHARED}))

    def name_backend(self):
        (self.folder / "Pulumi.yaml").write_text(f"name: messaging\nbackend:\n  url: {SHARED}\n")

    def selected(self, *, own, shared):
        digest = hashlib.sha1(str(self.folder / "Pulumi.yaml").encode()).hexdigest()  # noqa: S324 - the CLI's
        stacks = {self.folder.as_uri(): own, SHARED: shared}
        noted = {backend: f"organization/messaging/{stack}" for backend, stack in stacks.items() if stack}
        file = self.folder / "home" / "workspaces" / f"messaging-{digest}-workspace.json"
        file.write_text(json.dumps({"stacks": noted}))

    def is_used_by(self, *arguments):
        """Whether the CLI gets the checkout as its backend."""
        environment = dict(os.environ)
        command.set_defaults(self.cli, arguments, environment)
        return environment.get("PULUMI_BACKEND_URL") == self.folder.as_uri()

    def keeps(self, stack):
        """Whether both commands use the checkout's state."""
        by_pulumi = self.is_used_by("up", "--stack", stack)
        assert (state_file.read_file(self.folder, stack) is not None) == by_pulumi
        return by_pulumi


@pytest.fixture
def checkout(tmp_path, monkeypatch):
    for name in [name for name in os.environ if name.startswith("PULUMI_")]:
        monkeypatch.delenv(name)
    monkeypatch.setenv("PULUMI_HOME", str(tmp_path / "home"))
    monkeypatch.setattr(find, "STAND_INS", tmp_path / "none")
    monkeypatch.chdir(tmp_path)
    return Checkout(tmp_path)


def test_a_later_login_moves_no_stack_even_if_its_backend_is_down(checkout, capsys):
    checkout.has("prod")
    assert checkout.keeps("prod")

    checkout.log_in()
    checkout.shared_answers(1)

    assert checkout.keeps("prod")
    assert not checkout.keeps("staging")
    assert not checkout.is_used_by("logout", "--stack", "prod")
    assert "postgres://***@db/states" in capsys.readouterr().err


@pytest.mark.parametrize(("answer", "is_kept"), [(6, True), (0, False)])
@pytest.mark.parametrize(("stack", "choose"), [("prod", Checkout.log_in), ("dev", Checkout.name_backend)])
def test_a_state_of_an_earlier_release_stays_unless_it_was_moved(checkout, stack, choose, answer, is_kept):
    checkout.has(stack)
    choose(checkout)
    checkout.shared_answers(answer)

    assert state_file.read_file(checkout.folder, stack) is None
    assert checkout.keeps(stack) == is_kept


def test_failing_backend_raises_an_error_without_its_password(checkout):
    checkout.has("prod")
    checkout.log_in()
    checkout.shared_answers(1)

    with pytest.raises(find.NoCliError, match="PULUMI_BACKEND_URL") as refused:
        checkout.keeps("prod")

    assert "s3cret" not in str(refused.value)


def test_a_named_backend_takes_all_stacks_but_dev(checkout, monkeypatch):
    for stack in ("dev", "prod"):
        checkout.has(stack)
        assert checkout.keeps(stack)

    monkeypatch.setenv("PULUMI_BACKEND_URL", SHARED)
    assert [checkout.keeps(stack) for stack in ("dev", "prod", "team/messaging/dev")] == [True, False, False]

    monkeypatch.setenv("PULUMI_BACKEND_URL", (checkout.folder / "elsewhere").as_uri())
    assert not checkout.keeps("dev")


def test_a_new_dev_is_created_in_the_checkout(checkout):
    checkout.name_backend()

    assert checkout.is_used_by("stack", "select", "--create", "dev")
    assert not checkout.is_used_by("stack", "select", "--create", "prod")


def test_shared_dev_stack_is_used_until_stack_init_creates_a_local_one(checkout):
    checkout.name_backend()
    checkout.shared_answers(0)
    assert not checkout.is_used_by("stack", "select", "--create", "dev")
    assert not checkout.keeps("dev")
    assert checkout.is_used_by("stack", "init", "dev")
    checkout.has("dev")
    assert checkout.keeps("dev")


def test_without_a_name_a_command_gets_the_stack_that_was_selected_last(checkout):
    checkout.has("dev")
    checkout.name_backend()
    checkout.selected(own="dev", shared="prod")

    for stack in ("dev", "prod", "dev"):
        checkout.is_used_by("stack", "select", stack)
        assert checkout.is_used_by("destroy") == (stack == "dev")

    checkout.selected(own="", shared="prod")  # as after `pulumi stack rm dev`
    assert checkout.is_used_by("destroy")


def test_ignored_state_in_the_checkout_is_named_in_a_notice(checkout, capsys):
    checkout.has("prod")
    checkout.name_backend()

    assert not checkout.keeps("prod")
    assert "prod.json" in capsys.readouterr().err


def test_an_access_token_chooses_the_cloud_but_moves_no_state(checkout, monkeypatch):
    monkeypatch.setenv("PULUMI_ACCESS_TOKEN", "made-up")
    checkout.has("prod")
    checkout.shared_answers(1)

    assert checkout.keeps("prod")
    assert not checkout.is_used_by("stack", "select", "--create", "staging")
