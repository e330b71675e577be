"""What the command of examples/devices does before it asks RabbitMQ."""

import subprocess
import sys

import pytest

from tests.support import rabbitmq


def run(folder, *arguments):
    command = [sys.executable, "devices.py", *arguments]
    return subprocess.run(command, cwd=folder, env={}, capture_output=True, text=True, check=False)


@pytest.fixture
def folder(tmp_path):
    folder = rabbitmq.copy(tmp_path)
    run(folder, "init", "mqtt.example.org", "::1").check_returncode()
    return folder


def test_adding_with_bad_names_and_filters_names_all_and_writes_nothing(folder):
    names = ["d.1", "a:b", "../x", "bridge", "x" * 49, "d*"]
    filters = ["devices/+/readings", "v1.0/{name}", "{name}/#/x", "devices/{sensor_id}", "#"]

    result = run(folder, "add", "good", *names, *(f"--publish={text}" for text in filters))

    assert result.returncode == 1
    assert [line.split("'")[1] for line in result.stderr.splitlines()] == [*names, *filters]
    assert not (folder / "certificates/devices").exists()


def test_a_second_init_renews_certificates_and_keeps_the_authority_and_private_keys(folder):
    before = {file: file.read_bytes() for file in (folder / "certificates").iterdir()}

    run(folder, "init", "other.example.org").check_returncode()

    assert {file.name for file in before if file.read_bytes() != before[file]} == {"broker.pem", "bridge.pem"}
    assert {file.stat().st_mode & 0o777 for file in before} == {0o600}


def test_revoking_without_env_sh_advises_sourcing_it(folder):
    assert "Run `. ./env.sh`" in run(folder, "revoke", "s-1").stderr
