"""What current machines, browsers and GitHub's runners need from the project's files."""

import json
import re
import subprocess

import pytest
import yaml

from messaging import own_image
from messaging.config.sources import PINS_FILE
from messaging.conventions.ports import REFUSED_BY_BROWSERS
from messaging.images import downloads
from tests.support.harness import PUBLISHED, ROOT

WORKFLOWS = sorted((ROOT / ".github" / "workflows").glob("*.yml"))
PUBLIC_PYTHON = re.findall(r"python:(\d+\.\d+)", (ROOT / PINS_FILE).read_text())[0]


@pytest.mark.parametrize("python", [own_image.PYTHON, PUBLIC_PYTHON])
@pytest.mark.parametrize("machine", ["x86_64", "aarch64"])
def test_each_locked_package_of_the_own_image_has_a_wheel_for_both_processors(tmp_path, machine, python):
    lock = own_image.PACKAGES_FOLDER / "requirements.lock"
    command = downloads.pip_command(lock, tmp_path, machine, python)

    done = subprocess.run([*command, "--dry-run"], capture_output=True, text=True, check=False)

    assert done.returncode == 0, done.stderr


def test_no_suggested_offset_gives_a_port_that_browsers_refuse():
    files = [
        ROOT / "Makefile",
        ROOT / ".ci" / "public",
        *ROOT.glob("docs/**/*.md"),
        *ROOT.glob("examples/pulumi/*.py"),
    ]
    offsets = {
        int(text) for file in files for text in re.findall(r"portOffset\D{1,20}(\d{3,})", file.read_text())
    }

    assert len(offsets) > 1
    assert {
        offset for offset in offsets for port in PUBLISHED if port + offset in REFUSED_BY_BROWSERS
    } == set()


@pytest.mark.parametrize("workflow", WORKFLOWS, ids=lambda file: file.name)
def test_a_workflow_names_its_runners_release_and_each_variable_that_passes_sudo(workflow):
    for job in yaml.safe_load(workflow.read_text())["jobs"].values():
        assert "latest" not in str(job["runs-on"])
        for step in job["steps"]:
            if step.get("run", "").startswith("sudo "):
                assert "-E" not in step["run"].split()
                assert [name for name in step.get("env", ()) if f"${name}" not in step["run"]] == []


def test_each_coloured_number_of_the_dashboards_shows_the_present_or_says_unknown():
    boards = [json.loads(file.read_text()) for file in ROOT.glob("monitoring/dashboards/*.json")]
    numbers = [panel for board in boards for panel in board["panels"] if panel["type"] == "stat"]

    assert numbers
    for panel in numbers:
        assert all(target["instant"] and not target["range"] for target in panel["targets"]), panel["title"]
        (no_data,) = panel["fieldConfig"]["defaults"]["mappings"]
        assert no_data["options"]["result"]["color"] != "green"
