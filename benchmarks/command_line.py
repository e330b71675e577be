"""The operator's command line against the plainest scripts with the same client, measured in one run.

Prints seconds. It makes a copy of the project with names and ports of its own and removes it again. Needs
the images and Docker.
"""

import argparse
import json
import sys
import tempfile
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING

from confluent_kafka import Consumer, Producer, TopicPartition
from rich.console import Console

from benchmarks.figures import Figures
from tests.support import harness

if TYPE_CHECKING:
    from tests.support.harness import Workspace

LIST = """
import sys
from confluent_kafka.admin import AdminClient
for name in sorted(AdminClient({"bootstrap.servers": sys.argv[1]}).list_topics(timeout=10).topics):
    print(name)
"""
COMPLETION = {
    "_MESSAGING_COMPLETE": "complete_bash",
    "COMP_WORDS": "messaging topic consume sens",
    "COMP_CWORD": "3",
}
TOPIC = "metrics"
SCRIPT = "the plainest script"
OURS = "messaging"


def main() -> int:
    """Measures as many rounds as asked for and prints the table."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=3, help="how often each figure is measured")
    parser.add_argument("--records", type=int, default=1_000_000, help="how many are backed up")
    parser.add_argument("--starts", type=int, default=20, help="how often each short command runs")
    options = parser.parse_args()
    figures = Figures()
    with tempfile.TemporaryDirectory() as folder, harness.new_workspace(Path(folder)) as workspace:
        workspace.up()
        _starts(workspace, figures, options.starts)
        _produce(workspace, TOPIC, options.records)
        for _ in range(options.rounds):
            _copies(workspace, figures, Path(folder), options.records)
    Console(width=140).print(figures.table())
    return 0


def _starts(workspace: Workspace, figures: Figures, starts: int) -> None:
    brokers = f"localhost:{workspace.port(9092)}"
    script = partial(workspace.command, "python", "-c", LIST, brokers)
    listing = partial(workspace.command, "messaging", "topic", "list")
    complete = partial(workspace.command, "messaging", environment=COMPLETION)
    for _ in range(starts):
        for measure, unit in ((figures.time, ""), (figures.processor_time, ", processor time")):
            measure(f"list topics' names{unit}", script, SCRIPT)
            measure(f"list topics' names{unit}", partial(listing, "--output", "name"), OURS)
        figures.time("list topics as a table, with dead letters counted", listing, OURS)
        figures.time("complete a topic's name", complete, OURS)


def _copies(workspace: Workspace, figures: Figures, folder: Path, count: int) -> None:
    file = folder / "metrics.backup"
    file.unlink(missing_ok=True)
    figures.time("back all records up, or read them", partial(_consume, workspace, TOPIC, count), SCRIPT)
    backup = partial(
        workspace.command,
        "messaging",
        "backup",
        "create",
        str(file),
        "--records",
        "--topic",
        TOPIC,
        timeout=600,
    )
    figures.time("back all records up, or read them", backup, OURS)
    workspace.command("messaging", "topic", "delete", TOPIC, "--yes")
    restore = partial(workspace.command, "messaging", "restore", str(file), "--execute", timeout=600)
    figures.time("restore them, or write them", restore, OURS)
    workspace.command("messaging", "topic", "create", "plain", "--if-not-exists")
    figures.time("restore them, or write them", partial(_produce, workspace, "plain", count), SCRIPT)
    workspace.command("messaging", "topic", "delete", "plain", "--yes")


def _consume(workspace: Workspace, topic: str, count: int) -> None:
    consumer = Consumer({"bootstrap.servers": f"localhost:{workspace.port(9092)}", "group.id": "benchmark"})
    consumer.assign([TopicPartition(topic, 0, 0)])
    seen = 0
    while seen < count:
        seen += len(consumer.consume(10_000, 1))
    consumer.close()


def _produce(workspace: Workspace, topic: str, count: int) -> None:
    settings = {
        "bootstrap.servers": f"localhost:{workspace.port(9092)}",
        "acks": "all",
        "compression.type": "snappy",
        "queue.buffering.max.messages": 1_000_000,
    }
    producer = Producer(settings)
    for number in range(count):
        value = json.dumps(
            {"sensor_id": f"s{number % 5000}", "value": number * 0.37, "note": "x" * 100}
        ).encode()
        while True:
            try:
                producer.produce(topic, value, key=str(number % 5000))
                break
            except BufferError:
                producer.poll(0.1)
    producer.flush()


if __name__ == "__main__":
    sys.exit(main())
