"""`messaging apply` fills the containers of examples/testcontainers, whose own test then passes."""

import os
import shutil
import subprocess
import sys

import pytest

from tests.support import examples, harness, site_images


@pytest.mark.timeout(600)
def test_the_example_passes_and_apply_only_adds(tmp_path):
    folder = examples.copy("testcontainers", tmp_path)
    (packages,) = examples.environment_of(folder).glob("lib/*/site-packages")
    shutil.copy(harness.ROOT / "tests/support/apply_cases.py", folder / "test_apply.py")
    images = site_images.images_in_use()
    foreign = ("KAFKA_", "SCHEMA_REGISTRY_", "MESSAGING_", "PULUMI_", "PYTEST_")
    variables = {name: value for name, value in os.environ.items() if not name.startswith(foreign)} | {
        "KAFKA_IMAGE": images["kafka"],
        "REGISTRY_IMAGE": images["schemaRegistry"],
        "PATH": f"{harness.BIN}{os.pathsep}{os.environ['PATH']}",
        "PYTHONPATH": f"{packages}{os.pathsep}{harness.ROOT}",
        "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1",
    }

    command = [sys.executable, "-m", "pytest", "--tb=short", "test_alarms.py", "test_apply.py"]
    run = subprocess.run(command, cwd=folder, env=variables, capture_output=True, text=True, check=False)

    assert run.returncode == 0, run.stdout + run.stderr
