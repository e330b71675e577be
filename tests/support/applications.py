"""Applications that write one record each, with what `messaging client-config` prints for them."""

import json
import re
import subprocess
import sys
from contextlib import chdir
from pathlib import Path
from tempfile import TemporaryDirectory

from confluent_kafka import Producer

from tests.support import harness
from tests.support.course import build_node_client

CLIENTS = ("python", "java", "nodejs", "kcat")
_PYTHON = """
from confluent_kafka import Producer
heard = []
made = Producer({{**producer, "log_level": 0, "error_cb": heard.append, "message.timeout.ms": 8000}})
made.produce("{topic}", b"from python", on_delivery=lambda error, _: print(error or "", *heard))
made.flush(20)
"""
_NODE = """
const made = new KafkaJS.Kafka().producer({{ ...producer, "message.timeout.ms": 8000 }});
made.connect()
  .then(() => made.send({{ topic: "{topic}", messages: [{{ value: "from nodejs" }}] }}))
  .then(() => made.disconnect());
"""


_BOTH = {
    "python": """
from messaging.client import Producer
print(Producer({settings}).send("{topic}", {reading}).result())
""",
    "node": """
const {{ Producer }} = require("{root}/clients/node");
new Producer({settings}).send("{topic}", {reading}).then(console.log);
""",
}
_SETTINGS = {"python": "kafka, schema_registry", "node": "librdkafka, { schemaRegistry }"}
"""The arguments that the platform's clients take from settings that are printed as code."""


def write_reading(
    language: str, printed: str, topic: str, reading: dict[str, object], *, as_code: bool = False
) -> str:
    """Writes a reading with one of the platform's clients, using the printed settings.

    Returns its offset, or the error output.
    """
    program = _BOTH[language].format(
        topic=topic,
        reading=json.dumps(reading),
        root=harness.ROOT,
        settings=_SETTINGS[language] if as_code else "",
    )
    if as_code:
        program = f"{printed}\n{program}"
        printed = ""
    command = [sys.executable, "-c"] if language == "python" else ["node", "-e"]
    done = subprocess.run(
        ["sh", "-euc", f'{printed}\nexec "$@"', "sh", *command, program],
        capture_output=True,
        text=True,
        timeout=100,
        check=False,
    )
    return done.stderr if done.returncode else done.stdout


def write(client: str, printed: str, topic: str, folder: Path, image: str) -> str:
    """Writes `from CLIENT` to the topic, and returns the application's output."""
    command, record = _COMMANDS[client](printed, topic, folder, image)
    done = subprocess.run(
        command, cwd=folder, input=record, capture_output=True, text=True, timeout=100, check=False
    )
    return done.stdout + done.stderr


def _python(printed, topic, folder, _image):
    (folder / "write.py").write_text(printed + _PYTHON.format(topic=topic))
    return [sys.executable, "write.py"], None


def _java(printed, topic, folder, image):
    (folder / "client.properties").write_text(printed)
    address = re.search(r"bootstrap.servers=(\S+)", printed)[1]
    tool = f"kafka-console-producer --topic {topic} --bootstrap-server {address} --producer.config /c"
    patience = "--producer-property delivery.timeout.ms=9000 --producer-property request.timeout.ms=8000"
    settings = f"{folder / 'client.properties'}:/c:ro"
    docker = ["docker", "run", "--rm", "-i", "--network", "host", "-v", settings, image]
    return [*docker, *tool.split(), *patience.split()], "from java\n"


def confluent_for_nodejs():
    """A line that loads Confluent's library, as the platform's client has installed it."""
    build_node_client()
    library = harness.ROOT / "clients/node/librdkafka/node_modules/@confluentinc/kafka-javascript"
    return f"const {{ KafkaJS }} = require({json.dumps(str(library))});\n"


def _nodejs(printed, topic, folder, _image):
    (folder / "write.js").write_text(printed + confluent_for_nodejs() + _NODE.format(topic=topic))
    return ["node", "write.js"], None


def _kcat(printed, topic, folder, _image):
    # kcat needs certificates as files, whose contents are printed in comments.
    for name, text in re.findall(r"(?m)^# The file (\S+):\n((?:# .*\n?)+?)(?=# The file|\Z)", printed):
        (folder / name).write_text(text.replace("# ", ""))
    (folder / "kcat.conf").write_text(printed)
    return ["kcat", "-F", "kcat.conf", "-P", "-t", topic], "from kcat\n"


_COMMANDS = {"python": _python, "java": _java, "nodejs": _nodejs, "kcat": _kcat}


def settings(platform, user):
    """What `messaging client-config` prints for a user, as people paste it."""
    names = {}
    printed = platform.command("messaging", "client-config", "--user", user).out
    with TemporaryDirectory() as folder, chdir(folder):  # the code writes the registry's certificates
        exec(printed, names)  # noqa: S102 - it is what people do with them
    return names["producer"] | {"log_level": 0}


def written(client, topic="sensor-data"):
    """Writes a record. Returns its delivery error or None, and the client's other errors as text."""
    errors = []
    results = []
    producer = Producer(client | {"error_cb": errors.append, "message.timeout.ms": 8000, "retries": 1})
    producer.produce(topic, b"21.5", on_delivery=lambda error, _: results.append(error))
    producer.flush(15)
    return results[0], " ".join(error.str() for error in errors)
