"""One version names a release: in all packages, on the command line and in the manual."""

import json
import re
import subprocess
import tomllib

import pytest

from messaging import own_image
from tests.runner import versions
from tests.support.harness import BIN, ROOT


def python_version(folder):
    return tomllib.loads((folder / "pyproject.toml").read_text())["project"]["version"]


VERSION = python_version(ROOT)


def test_all_packages_have_the_same_version():
    manifests = ("package.json", "clients/node/package.json", "clients/node/package-lock.json")

    assert {json.loads((ROOT / name).read_text())["version"] for name in manifests} == {VERSION}
    assert python_version(ROOT / "clients" / "python") == VERSION
    assert own_image.VERSION == VERSION


def test_command_line_prints_the_version_outside_a_project(tmp_path):
    printed = subprocess.check_output([BIN / "messaging", "--version"], cwd=tmp_path, text=True)

    assert printed.split() == ["messaging", VERSION]


def test_the_table_of_releases_has_a_commit_of_each_earlier_version_in_order():
    numbers = [versions.in_order(version) for version in (*versions.released(), VERSION)]
    assert numbers == sorted(set(numbers))

    for version, commit in versions.released().items():
        command = ["git", "show", f"{commit}:pyproject.toml"]
        shown = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
        if shown.returncode:
            pytest.skip(f"this clone does not have {commit}")
        assert tomllib.loads(shown.stdout)["project"]["version"] == version


def test_manual_names_only_packages_of_the_current_version():
    manual = "".join(page.read_text() for page in (ROOT / "docs").rglob("*.md"))

    assert set(re.findall(r"iot.platform.messaging(?:_client)?-(\d+\.\d+\.\d+)", manual)) == {VERSION}
