"""The examples' own tests pass in a copy outside the checkout."""

import os
import re
import subprocess
import sys
from pathlib import Path

import pytest
import yaml

from tests.support import examples, guide, harness
from tests.support.course import build_node_client


def test_the_examples_handles_are_those_of_the_catalogue():
    """After a change of the catalogue or of the generator, run `make docs`."""
    calls = re.findall(r"\(BIN\)/messaging (generate .*)", (harness.ROOT / "Makefile").read_text())
    assert calls
    for call in calls:
        command = [Path(sys.executable).with_name("messaging"), *call.split(), "--check"]
        done = subprocess.run(command, cwd=harness.ROOT, capture_output=True, text=True, check=False)
        assert done.returncode == 0, done.stderr


@pytest.mark.parametrize("name", ["fastapi", "postgres"])
def test_pytest_passes_in_a_copy_of_an_example(name, tmp_path):
    done = subprocess.run(
        [sys.executable, "-m", "pytest", "-p", "anyio", "-W", "error"],
        cwd=examples.copy(name, tmp_path),
        env=os.environ | {"PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"},
        capture_output=True,
        text=True,
        check=False,
    )

    assert done.returncode == 0, done.stdout + done.stderr


@harness.needs("node", "npm")
def test_node_tests_pass_in_a_copy_of_the_postgres_example(tmp_path):
    build_node_client()
    folder = examples.copy("postgres", tmp_path)

    done = subprocess.run(
        ["node", "--test", "sink.test.js"], cwd=folder, capture_output=True, text=True, check=False
    )

    assert done.returncode == 0, done.stdout + done.stderr


@harness.needs("node", "npm")
def test_the_guides_unit_test_passes_in_node(tmp_path):
    build_node_client()
    folder = guide.application(tmp_path)

    done = subprocess.run(
        ["node", "--test", "service.test.ts"], cwd=folder, capture_output=True, text=True, check=False
    )

    assert done.returncode == 0, done.stdout + done.stderr


def test_the_integration_test_names_the_platforms_public_images():
    pins = yaml.safe_load((harness.ROOT / "images/registry.yaml").read_text())
    fixture = (harness.ROOT / "examples/testcontainers/conftest.py").read_text()

    assert re.findall(r'_IMAGE", "(.+)"', fixture) == [pins["kafka"], pins["schemaRegistry"]]
    assert re.findall(r"\$\(image \w+ (.+?)\)", guide.GUIDE) == [pins["kafka"], pins["schemaRegistry"]]
