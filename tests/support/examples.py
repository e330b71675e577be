"""The examples as people use them: copied out of the checkout, and run as processes."""

import contextlib
import os
import shutil
import subprocess
import sys

from confluent_kafka import Consumer, TopicPartition

from tests.support import harness
from tests.support.course import PARTITIONS


def copy(name, parent):
    """Returns a copy of an example, with links to the catalogue and to the packages for Node.js."""
    folder = parent / name
    installed = shutil.ignore_patterns("node_modules", "schemas", ".*")
    shutil.copytree(harness.ROOT / "examples" / name, folder, ignore=installed)
    (folder / "node_modules").mkdir()
    (folder / "node_modules/iot-platform-messaging").symlink_to(harness.ROOT / "clients/node")
    (folder / "node_modules/pg").symlink_to(harness.ROOT / "tests/node/node_modules/pg")
    (folder / "schemas").symlink_to(harness.ROOT / "schemas")
    return folder


def environment(stream):
    """The variables of a program that uses a test's stream, and no cluster or database of the user."""
    foreign = ("KAFKA_", "SCHEMA_REGISTRY_", "PG")
    kept = {name: value for name, value in os.environ.items() if not name.startswith(foreign)}
    return kept | {"KAFKA_BOOTSTRAP_SERVERS": stream.brokers, "SCHEMA_REGISTRY_URL": stream.registry}


def log(folder):
    """What the programs in that folder have printed."""
    return (folder / "log").read_text(errors="replace")


@contextlib.contextmanager
def running(command, folder, variables):
    """Yields the process, and ends it by SIGTERM; a failure meanwhile shows the end of its log."""
    with (
        (folder / "log").open("a") as output,
        subprocess.Popen(command, cwd=folder, env=variables, stdout=output, stderr=output) as process,
    ):
        try:
            yield process
            process.terminate()
            process.wait(60)
        except Exception as error:
            error.add_note(log(folder)[-3000:])
            raise
        finally:
            process.kill()


def committed(stream, group):
    """How many messages of a stream lie before the committed offsets of a group."""
    partitions = [TopicPartition(stream.name, number) for number in range(PARTITIONS)]
    with contextlib.closing(Consumer({"bootstrap.servers": stream.brokers, "group.id": group})) as reader:
        return sum(max(partition.offset, 0) for partition in reader.committed(partitions, 30))


def environment_of(folder):
    """Returns a virtual environment with only the packages of an example's lock."""
    uv = harness.BIN / "uv"
    venv = folder / ".venv"
    subprocess.run([uv, "venv", "--quiet", "--python", sys.executable, venv], check=True)
    install = ["pip", "install", "--quiet", "--require-hashes", "-r", folder / "requirements.lock"]
    subprocess.run([uv, *install, "--python", venv / "bin/python"], check=True)
    return venv
