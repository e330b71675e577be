"""The environment variables that the `pulumi` wrapper sets before it runs the CLI."""

import base64
import hashlib
import json
from pathlib import Path

import pytest
from cryptography.hazmat.primitives.ciphers.aead import AESGCM

from messaging.plugins.cli import find
from messaging.wrapper import command

PASSPHRASE = "PULUMI_CONFIG_PASSPHRASE"
PACK = "PULUMI_OPTION_POLICY_PACK"
LEVELS = "PULUMI_OPTION_POLICY_PACK_CONFIG"


@pytest.fixture
def project(tmp_path, monkeypatch):
    folder = tmp_path / "project"
    (folder / "policies").mkdir(parents=True)
    (folder / "Pulumi.yaml").write_text("name: messaging\n")
    (folder / "policies" / "PulumiPolicy.yaml").touch()
    for stack, kind in {"dev": "dev", "prod": "prod", "blue": "dev"}.items():
        (folder / f"Pulumi.{stack}.yaml").write_text(f"config:\n  messaging:environment: {kind}\n")
        (folder / "policies" / f"{kind}.json").touch()
    monkeypatch.chdir(folder)
    monkeypatch.setattr(find, "STAND_INS", tmp_path / "none")
    return folder


def defaults(tmp_path, *arguments, **given):
    environment = {"PULUMI_HOME": str(tmp_path / "home"), **given}
    command.set_defaults(tmp_path / "cli", arguments, environment)
    return environment


@pytest.mark.parametrize(
    "arguments",
    [
        ("up", "--stack", "dev"),
        ("up", "--stack=organization/messaging/dev", "--yes"),
        ("preview", "-s", "blue"),
        ("stack", "select", "--create", "dev"),
        ("-C", ".", "preview", "-s", "dev"),
        ("stack", "output", "topics", "--stack", "dev"),
    ],
)
def test_dev_stack_gets_an_empty_passphrase_the_local_backend_and_dev_policies(project, tmp_path, arguments):
    environment = defaults(tmp_path, *arguments)

    assert environment[PASSPHRASE] == ""
    assert environment["PULUMI_BACKEND_URL"] == project.as_uri()
    assert (environment[PACK], environment[LEVELS]) == (
        str(project / "policies"),
        str(project / "policies" / "dev.json"),
    )


def test_dev_stack_gets_an_empty_passphrase_in_a_project_of_another_name(project, tmp_path):
    (project / "Pulumi.yaml").write_text("name: shop\n")

    assert defaults(tmp_path, "up", "--stack", "dev")[PASSPHRASE] == ""


def test_defaults_follow_the_selected_stack_if_none_is_named(project, tmp_path):
    digest = hashlib.sha1(str(project / "Pulumi.yaml").encode()).hexdigest()  # noqa: S324 - the CLI's own
    workspace_file = tmp_path / "home" / "workspaces" / f"messaging-{digest}-workspace.json"
    workspace_file.parent.mkdir(parents=True)
    workspace_file.write_text(json.dumps({"stacks": {project.as_uri(): "organization/messaging/dev"}}))

    assert defaults(tmp_path, "up")[PASSPHRASE] == ""


@pytest.mark.parametrize("given", [{PASSPHRASE: ""}, {"PULUMI_CONFIG_PASSPHRASE_FILE": "empty"}])
def test_production_refuses_an_empty_passphrase(project, tmp_path, given):
    (project / "empty").write_text("\n")

    with pytest.raises(find.NoCliError, match="prod"):
        defaults(tmp_path, "up", "--stack", "prod", **given)


def test_prod_stack_gets_prod_policies_and_no_default_passphrase(project, tmp_path):
    environment = defaults(tmp_path, "up", "--stack", "prod")

    assert PASSPHRASE not in environment
    assert environment[LEVELS] == str(project / "policies" / "prod.json")


@pytest.mark.parametrize(
    "line",
    [
        "up -ys prod",
        "up -yfsprod",
        "up -des=prod",
        "up -s prod -csize=1",
        "import -s prod -fspec.json",
        "stack select -cs prod",
        "-v 3 stack init prod",
        "--tracing file:trace stack init prod",
    ],
)
def test_prod_gets_none_of_devs_defaults_however_the_flags_are_spelled(project, tmp_path, line):
    environment = defaults(tmp_path, *line.split(), PULUMI_STACK="dev")

    assert PASSPHRASE not in environment
    assert environment[LEVELS] == str(project / "policies" / "prod.json")


def test_callers_passphrase_backend_and_policy_pack_are_kept(project, tmp_path):
    chosen = {PASSPHRASE: "mine", "PULUMI_BACKEND_URL": "s3://states", PACK: "theirs"}

    environment = defaults(tmp_path, "up", "--stack", "dev", **chosen)

    assert {**environment, **chosen} == environment
    assert LEVELS not in environment
    assert PACK not in defaults(tmp_path, "up", "--stack", "dev", "--policy-pack", "theirs")


def test_no_backend_is_set_after_a_login(project, tmp_path):
    (tmp_path / "home").mkdir()
    (tmp_path / "home" / "credentials.json").write_text('{"current": "https://pulumi.example.org"}')

    assert "PULUMI_BACKEND_URL" not in defaults(tmp_path, "up", "--stack", "dev")


def test_empty_backend_variable_falls_back_to_the_checkout(project, tmp_path):
    assert defaults(tmp_path, "up", PULUMI_BACKEND_URL="")["PULUMI_BACKEND_URL"] == project.as_uri()


def test_no_policy_pack_is_set_in_a_project_without_policies(project, tmp_path):
    (project / "policies" / "PulumiPolicy.yaml").unlink()

    assert PACK not in defaults(tmp_path, "up", "--stack", "dev")


def test_own_plugins_get_a_separate_pulumi_home(project, tmp_path, monkeypatch):
    plugins = tmp_path / "plugins"
    (plugins / "resource-docker-v5.1.0").mkdir(parents=True)
    monkeypatch.setattr(find, "STAND_INS", plugins)

    environments = [defaults(tmp_path, "up", "--stack", "dev") for _ in range(2)]

    home = tmp_path / "home"
    assert environments[0] == environments[1]
    assert environments[0]["PULUMI_HOME"].startswith(f"{home}/")
    assert environments[0]["PULUMI_CREDENTIALS_PATH"] == str(home)
    assert not (home / "plugins").exists()


def test_outside_a_project_nothing_is_set(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)

    assert defaults(tmp_path, "version") == {"PULUMI_HOME": str(tmp_path / "home")}


def salt_of(passphrase):
    """An `encryptionsalt` as Pulumi writes it."""
    seed = b"8 bytes."
    nonce = b"twelve bytes"
    key = hashlib.pbkdf2_hmac("sha256", passphrase.encode(), seed, 1_000_000)
    parts = (seed, nonce, AESGCM(key).encrypt(nonce, b"pulumi", None))
    return "v1:{}:v1:{}:{}".format(*(base64.b64encode(part).decode() for part in parts))


@pytest.mark.parametrize("given", [{PASSPHRASE: "of prod"}, {"PULUMI_CONFIG_PASSPHRASE_FILE": "Pulumi.yaml"}])
def test_dev_does_not_get_the_passphrase_of_production(project, tmp_path, given):
    (project / "Pulumi.dev.yaml").write_text(
        (Path(command.__file__).parents[2] / "Pulumi.dev.yaml").read_text()
    )

    assert defaults(tmp_path, "up", "--stack", "dev", **given)[PASSPHRASE] == ""


def test_a_dev_with_its_own_passphrase_keeps_it(project, tmp_path):
    with (project / "Pulumi.dev.yaml").open("a") as file:
        file.write(f"encryptionsalt: {salt_of('mine')}\n")

    assert defaults(tmp_path, "up", "--stack", "dev", **{PASSPHRASE: "mine"})[PASSPHRASE] == "mine"


@pytest.mark.parametrize(
    ("line", "arguments", "backend"),
    [
        ("secretsprovider: hashivault://key", ("up", "--stack", "prod"), ""),
        ("", ("stack", "init", "--secrets-provider", "hashivault://key", "prod"), ""),
        ("", ("up", "--stack", "team/prod"), "https://pulumi.example.org"),
    ],
)
def test_an_empty_passphrase_is_dropped_where_none_is_used(project, tmp_path, line, arguments, backend):
    with (project / "Pulumi.prod.yaml").open("a") as file:
        file.write(line)

    assert PASSPHRASE not in defaults(tmp_path, *arguments, PULUMI_BACKEND_URL=backend, **{PASSPHRASE: ""})


@pytest.mark.parametrize(
    ("of_project", "of_stack"),
    [
        ("{}", "{environment: prod}"),
        ("{environment: prod}", "{}"),
        ("{messaging:environment: {default: prod}}", "{}"),
    ],
)
def test_production_is_recognized_however_its_key_is_written(project, tmp_path, of_project, of_stack):
    (project / "Pulumi.yaml").write_text(f"name: messaging\nconfig: {of_project}\n")
    (project / "Pulumi.prod.yaml").write_text(f"config: {of_stack}\n")

    assert defaults(tmp_path, "up", "--stack", "prod")[LEVELS] == str(project / "policies" / "prod.json")
    with pytest.raises(find.NoCliError, match="empty"):
        defaults(tmp_path, "up", "--stack", "prod", **{PASSPHRASE: ""})


@pytest.mark.parametrize(
    ("line", "is_disabled"),
    [("preview --save-plan plan.json", True), ("up --strict", True), ("preview", False)],
)
def test_plugins_preview_no_creation_for_a_plan(project, tmp_path, line, is_disabled):
    assert ("PULUMI_DISABLE_PROVIDER_PREVIEW" in defaults(tmp_path, *line.split())) is is_disabled


def test_a_stack_without_an_environment_gets_the_levels_of_its_name(project, tmp_path):
    (project / "Pulumi.prod.yaml").unlink()

    assert defaults(tmp_path, "up", "--stack", "prod")[LEVELS] == str(project / "policies" / "prod.json")


@pytest.mark.parametrize(
    ("file", "text", "is_ours"),
    [
        ("other.py", "import pulumi_aws", False),
        ("Pulumi.yaml", "name: site\nruntime: nodejs", False),
        ("parts/kafka.py", "from messaging.components import Stream", True),
        ("requirements.txt", "iot-platform-messaging==1", True),
        (".pulumi/stacks/site/dev.json", "{}", True),
    ],
)
def test_only_a_project_that_uses_the_package_gets_defaults(tmp_path, monkeypatch, file, text, is_ours):
    (tmp_path / "Pulumi.yaml").write_text("name: site\nruntime: python")
    (tmp_path / "__main__.py").touch()
    (tmp_path / file).parent.mkdir(parents=True, exist_ok=True)
    (tmp_path / file).write_text(text)
    given = {"PULUMI_HOME": str(tmp_path / "home")}
    environment = dict(given)

    with monkeypatch.context() as patch:
        patch.setattr("os.environ", environment)
        command._prepare(tmp_path / "cli", ["-C", str(tmp_path), "stack", "init", "dev"])

    assert (environment != given) == is_ours


def test_install_downloads_no_plugins_where_ours_stand_in(project, tmp_path):
    assert "PULUMI_OPTION_NO_PLUGINS" not in defaults(tmp_path, "install")
    find.STAND_INS.mkdir()

    assert defaults(tmp_path, "install")["PULUMI_OPTION_NO_PLUGINS"] == "true"


@pytest.mark.parametrize(
    ("is_checkout", "before", "after"),
    [(True, None, 0o700), (True, 0o775, 0o700), (False, 0o755, 0o700), (False, 0o2775, 0o2770)],
    ids=["new", "existing", "another folder", "shared with a group"],
)
def test_a_state_in_a_folder_is_closed_to_other_users(project, tmp_path, is_checkout, before, after):
    states = (project if is_checkout else tmp_path) / ".pulumi"
    if before:
        states.mkdir()
        states.chmod(before)

    defaults(tmp_path, "up", "--stack", "prod", PULUMI_BACKEND_URL=states.parent.as_uri())

    assert states.stat().st_mode & 0o7777 == after
