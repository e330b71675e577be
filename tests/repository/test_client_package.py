"""The client as applications install it: without the platform, and beside it."""

import json
import re
import subprocess
from zipfile import ZipFile

import pytest

from tests.fakes import registry as fake_registry
from tests.support import guide, package

NAME = "iot-platform-messaging-client"
PROGRAM = """
import sys
from messaging.client import Consumer, Producer

mock = {"bootstrap.servers": "a mock cluster", "test.mock.num.brokers": 1}
with Producer(mock, {"url": sys.argv[1]}) as producer:
    print(producer.send("readings", {"celsius": 21.5}, key="attic").result())
Consumer("readings", "reports", print, kafka=mock)
"""
FROM = "import messaging.client, sys; print(messaging.client.__file__)"
TYPED = "from importlib.resources import files; print((files('messaging') / 'py.typed').is_file())"


@pytest.fixture(scope="module")
def wheel(tmp_path_factory):
    return package.wheel(tmp_path_factory.mktemp("client"), package.CLIENT)


@pytest.fixture
def registry():
    with fake_registry.running() as fake:
        yield fake


def python(environment, *arguments):
    command = [environment / "bin" / "python", *arguments]
    return subprocess.run(command, check=True, cwd=environment, capture_output=True, text=True).stdout.strip()


def test_an_application_gets_few_packages_and_sends_a_message(wheel, tmp_path, registry):
    registry.versions["readings-value"] = [
        json.dumps({"type": "record", "name": "Reading", "fields": [{"name": "celsius", "type": "double"}]})
    ]
    lent = package.needed(["confluent-kafka", "pyyaml", "requests", "webencodings"])
    environment = package.environment(tmp_path / "environment", wheel, lent=lent)

    package.pip(environment, "check")
    assert len({NAME, *lent}) < 10
    assert python(environment, "-c", PROGRAM, registry.url) == "0"
    assert python(environment, "-c", TYPED) == "True"

    folder = guide.application(tmp_path)
    test = re.search(r"def (test_\w+)", (folder / "test_service.py").read_text())[1]
    program = f"import test_service; test_service.{test}()"
    subprocess.run([environment / "bin" / "python", "-c", program], cwd=folder, check=True)


def test_client_and_platform_packages_install_together_and_share_no_file(wheel, tmp_path):
    platform = package.wheel(tmp_path)
    environment = package.environment(tmp_path / "environment", platform, wheel)
    place = "import messaging.client; print(messaging.client.__file__)"
    own = python(environment, "-c", place)
    python(environment, "-m", "messaging.cli.start", "--help")

    package.pip(environment, "uninstall", "--yes", "iot-platform-messaging")

    assert python(environment, "-c", place) != own
    files = [set(ZipFile(file).namelist()) for file in (platform, wheel)]
    assert files[0] & files[1] == set(), "pip would remove them with either package"
