"""`messaging apply` fills the containers of examples/testcontainers and of the guide, whose tests pass."""

import os
import re
import shutil
import socket
import subprocess
import sys

import pytest
import yaml

from tests.support import examples, guide, harness, site_images
from tests.support.course import build_node_client

FOREIGN = ("KAFKA_", "SCHEMA_REGISTRY_", "MESSAGING_", "PULUMI_", "PYTEST_")


@pytest.mark.timeout(600)
def test_the_example_passes_and_apply_only_adds(tmp_path):
    folder = examples.copy("testcontainers", tmp_path)
    (packages,) = examples.environment_of(folder).glob("lib/*/site-packages")
    shutil.copy(harness.ROOT / "tests/support/apply_cases.py", folder / "test_apply.py")
    images = site_images.images_in_use()
    variables = {name: value for name, value in os.environ.items() if not name.startswith(FOREIGN)} | {
        "KAFKA_IMAGE": images["kafka"],
        "REGISTRY_IMAGE": images["schemaRegistry"],
        "PATH": f"{harness.BIN}{os.pathsep}{os.environ['PATH']}",
        "PYTHONPATH": f"{packages}{os.pathsep}{harness.ROOT}",
        "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1",
    }

    command = [sys.executable, "-m", "pytest", "--tb=short", "test_alarms.py", "test_apply.py"]
    run = subprocess.run(command, cwd=folder, env=variables, capture_output=True, text=True, check=False)

    assert run.returncode == 0, run.stdout + run.stderr


@harness.needs("node", "npm")
@pytest.mark.timeout(600)
@pytest.mark.parametrize("command", ["pytest test_integration.py", "node --test integration.test.ts"])
def test_the_guides_integration_test_passes_in_its_script(tmp_path, command):
    assert f"`sh with-kafka.sh {command}`" in guide.GUIDE
    build_node_client()
    folder = guide.application(tmp_path)
    checkout = tmp_path / "messaging"
    (checkout / ".venv").symlink_to(harness.BIN.parent)
    (checkout / "examples").symlink_to(harness.ROOT / "examples")
    (checkout / ".site.yaml").write_text(yaml.safe_dump({"images": dict(site_images.images_in_use())}))
    script = (folder / "with-kafka.sh").read_text()
    with socket.create_server(("127.0.0.1", 0)) as kafka, socket.create_server(("127.0.0.1", 0)) as registry:
        free = {"39092": kafka.getsockname()[1], "38081": registry.getsockname()[1]}
    (folder / "with-kafka.sh").write_text(re.sub("|".join(free), lambda port: str(free[port[0]]), script))
    variables = {name: value for name, value in os.environ.items() if not name.startswith(FOREIGN)} | {
        "PATH": f"{harness.BIN}{os.pathsep}{os.environ['PATH']}",
        "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1",
    }

    line = ["sh", "with-kafka.sh", *command.split()]
    run = subprocess.run(line, cwd=folder, env=variables, capture_output=True, text=True, check=False)

    assert run.returncode == 0, run.stdout + run.stderr
