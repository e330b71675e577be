"""A lock file of another project must not take over the virtual environment of a project or its policies."""

import shutil
import subprocess
import sys

import pytest
import yaml
from typer.testing import CliRunner

from messaging.cli import new
from messaging.errors import CommandError
from messaging.operations import policy_copy
from messaging.workspace import toolchain
from messaging.wrapper import environments
from messaging.wrapper.invocation import Invocation
from tests.support.harness import ROOT

RELEASED = "name: shop # ours\nruntime:\n  name: python\n  options:\n    virtualenv: .venv\n"
OTHER_LOCK = '[[package]]\nname = "iot-platform-messaging-client"\n'
OWN_LOCK = '[[package]]\nname = "iot-platform-messaging"\n'


@pytest.fixture
def shop(tmp_path):
    """A project as earlier releases wrote it."""
    folder = tmp_path / "platform"
    (folder / "policies").mkdir(parents=True)
    (folder / "Pulumi.yaml").write_text(RELEASED)
    (folder / "policies/PulumiPolicy.yaml").write_text(RELEASED.replace(".venv", "../.venv"))
    (folder / "requirements.txt").touch()
    return folder


def options(file):
    return yaml.safe_load(file.read_text())["runtime"].get("options")


def toolchains(shop):
    return [options(shop / name).get("toolchain") for name in ("Pulumi.yaml", "policies/PulumiPolicy.yaml")]


def call(shop, line):
    environments.protect(shop, Invocation(shop / "cli", line.split(), {}))


def test_each_shipped_project_and_pack_names_its_toolchain():
    patterns = ("*Pulumi.yaml", "*PulumiPolicy.yaml")
    files = subprocess.check_output(["git", "ls-files", *patterns], cwd=ROOT, text=True).split()

    assert {options(ROOT / file).get("toolchain") for file in files} == {"pip"}


@pytest.mark.parametrize(
    ("lock", "content", "has_requirements", "chosen"),
    [
        ("../uv.lock", OTHER_LOCK, True, "pip"),
        ("../poetry.lock", OTHER_LOCK, True, "pip"),
        ("../uv.lock", OTHER_LOCK, False, "pip"),
        ("uv.lock", OTHER_LOCK, True, "pip"),
        pytest.param("../uv.lock", OWN_LOCK, True, "pip", id="the application pins another release"),
        pytest.param("../uv.lock", OWN_LOCK, False, None, id="a member of a workspace"),
        pytest.param("uv.lock", OWN_LOCK, True, None, id="a project of uv's"),
        pytest.param("../other.lock", OTHER_LOCK, True, None, id="no lock"),
    ],
)
def test_a_preview_chooses_pip_below_another_projects_lock(shop, lock, content, has_requirements, chosen):
    (shop / lock).write_text(content)
    if not has_requirements:
        (shop / "requirements.txt").unlink()

    call(shop, "preview")

    assert toolchains(shop) == [chosen, chosen]


@pytest.mark.parametrize(("flags", "chosen"), [([], "pip"), (["--dry-run"], None)])
def test_ready_chooses_pip_before_there_is_a_lock(shop, monkeypatch, flags, chosen):
    monkeypatch.chdir(shop)
    monkeypatch.setattr(new.sys, "executable", shutil.which("false"))  # ends it before Docker is prepared

    CliRunner().invoke(new.app, ["ready", *flags])

    assert toolchains(shop) == [chosen, chosen]


@pytest.mark.parametrize("line", ["stack export", "config get key", "up --help"])
def test_a_command_that_starts_no_python_changes_no_file(shop, line):
    (shop.parent / "uv.lock").touch()

    call(shop, line)

    assert toolchains(shop) == [None, None]


@pytest.mark.parametrize("runtime", ["python", "{name: python, options: {toolchain: uv, virtualenv: env}}"])
def test_a_project_that_names_a_toolchain_or_no_environment_is_left_alone(shop, runtime):
    (shop.parent / "uv.lock").touch()
    (shop / "Pulumi.yaml").write_text(f"runtime: {runtime}")

    assert shop / "Pulumi.yaml" not in toolchain.undecided(shop)


@pytest.mark.parametrize(
    ("text", "added"),
    [
        (RELEASED, "toolchain: pip\n    "),
        (RELEASED.replace("\n", "\r\n"), "toolchain: pip\r\n    "),
        (f"\ufeff# für 🏭\n{RELEASED}", "toolchain: pip\n    "),
        ('{"runtime": {"name": "python", "options": {"virtualenv": ".venv"}}}', "toolchain: pip, "),
    ],
)
def test_choosing_pip_keeps_the_rest_of_the_file_and_a_link_to_it(tmp_path, text, added):
    (tmp_path / "shared.yaml").write_bytes(text.encode())
    file = tmp_path / "Pulumi.yaml"
    file.symlink_to("shared.yaml")

    toolchain.choose_pip(file)
    toolchain.choose_pip(file)

    assert options(file) == {"toolchain": "pip", "virtualenv": ".venv"}
    assert file.read_bytes().decode().replace(added, "") == text
    assert file.is_symlink()


def test_a_command_is_refused_if_the_file_cannot_be_changed(shop):
    (shop.parent / "uv.lock").touch()
    (shop / "Pulumi.yaml").write_text(RELEASED, encoding="utf-16")

    with pytest.raises(CommandError, match="toolchain: pip"):
        call(shop, "up")

    assert sorted(path.name for path in shop.iterdir()) == ["Pulumi.yaml", "policies", "requirements.txt"]


@pytest.mark.parametrize(
    ("program", "pack"),
    [
        ({"virtualenv": "env"}, {"toolchain": "pip", "virtualenv": "../env"}),
        ({"toolchain": "uv", "virtualenv": sys.prefix}, {"toolchain": "pip", "virtualenv": sys.prefix}),
        ({"toolchain": "uv"}, {"toolchain": "uv"}),
        ({"toolchain": "poetry", "virtualenv": "ignored"}, {"toolchain": "poetry"}),
        ({}, None),
    ],
)
def test_a_copy_of_the_policies_gets_the_programs_environment(tmp_path, program, pack):
    (tmp_path / "Pulumi.yaml").write_text(yaml.safe_dump({"runtime": {"name": "python", "options": program}}))

    assert options(policy_copy.write(tmp_path) / "PulumiPolicy.yaml") == pack
