"""The client for Node.js beside Confluent's client with its registry package. Needs `make node-client`.

Each side is a process that lasts for its row, so that only its first, unmeasured round waits for the JIT.
"""

import json
import shutil
import subprocess
import tempfile
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import cache, partial
from pathlib import Path
from typing import Any

from benchmarks.peer_rows.bench import Bench, Row, Sides
from benchmarks.peer_rows.samples import SAMPLES, SMALL, Sample
from messaging import languages
from messaging.client import Producer

_ROOT = Path(__file__).parents[2]
_PEER = "kafka-javascript, schemaregistry"
_DISTINCT_VALUES = 1000
_TRACEPARENT = b"00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"
_MESSAGES = {"small": 40_000, "wide": 8000}
_TRACED_MESSAGES = 15_000


@cache
def _installed() -> tempfile.TemporaryDirectory[str]:
    """Compiles our client, and returns a folder with the peer's packages, which lasts until the exit."""
    folder = tempfile.TemporaryDirectory()
    shutil.copytree(_ROOT / "tests/applications/confluent", folder.name, dirs_exist_ok=True)
    subprocess.run(["npm", "ci", "--ignore-scripts", "--silent"], cwd=folder.name, check=True)
    subprocess.run(["npm", "run", "--silent", "build"], cwd=_ROOT / "clients/node", check=True)
    return folder


@contextmanager
def _side(job: dict[str, Any]) -> Iterator[Callable[[], float]]:
    """Starts `node_side.js`, which answers each line with the microseconds of one round."""
    command = ["node", str(Path(__file__).with_name("node_side.js"))]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:

        def ask(line: str) -> float:
            print(line, file=process.stdin, flush=True)
            answer = process.stdout.readline() if process.stdout else ""
            if not answer:
                raise RuntimeError(f"the side `{job['side']}` of `{job['task']}` has ended: see its output")
            return float(answer)

        try:
            ask(json.dumps(job))
            yield partial(ask, "")
        finally:
            process.kill()


def _fill(bench: Bench, topic: str, sample: Sample, messages: int, options: dict[str, Any]) -> None:
    headers = {"traceparent": _TRACEPARENT} if options.get("tracing") else None
    with Producer({"bootstrap.servers": bench.brokers}, {"url": bench.registry}) as producer:
        for number, (key, value) in enumerate(sample.keyed(messages)):
            own_key = f"key-{number}" if options["task"] == "table" else key
            producer.send(topic, value, key=own_key, headers=headers)


@contextmanager
def _row(bench: Bench, sample: Sample, **options: Any) -> Iterator[Sides]:
    """`options` have the `task`, and may have `byHandle`, `tracing` or `concurrency`."""
    messages = bench.scaled(_TRACED_MESSAGES if options.get("tracing") else _MESSAGES[sample.size])
    schema = languages.of_text(sample.schema).read(sample.schema)
    with bench.stream(sample) as topic:
        if options["task"] != "send":
            _fill(bench, topic, sample, messages, options)
        job = options | {
            "side": "ours",
            "brokers": bench.brokers,
            "registry": bench.registry,
            "packages": _installed().name,
            "topic": topic,
            "schema": {"type": schema.kind, "schema": schema.text},
            "values": [sample.value(number) for number in range(_DISTINCT_VALUES)],
            "messages": messages,
        }
        is_by_key = "concurrency" in options
        other = {"concurrency": None} if is_by_key else {"side": "confluent"}
        with _side(job) as ours, _side(job | other) as theirs:
            yield Sides(ours, theirs, "our plain consumer" if is_by_key else _PEER)


@contextmanager
def _forwarding(bench: Bench) -> Iterator[Sides]:
    messages = bench.scaled(SMALL.messages // 2)
    _installed()
    with (
        bench.stream(SMALL, partitions=1, messages=messages) as source,
        bench.stream(SMALL, partitions=1) as target,
    ):

        def forward(**options: int) -> float:
            job = {"brokers": bench.brokers, "source": source, "target": target, "messages": messages}
            program = Path(__file__).with_name("node_forwarding.js")
            return float(subprocess.check_output(["node", program, json.dumps(job | options)]))

        yield Sides(forward, partial(forward, batchSize=500), "our batches of 500")


def _rows() -> Iterator[tuple[str, Row]]:
    for title, task in (("send", "send"), ("consumer", "consume")):
        for sample in SAMPLES:
            yield f"{title}, {sample}", partial(_row, sample=sample, task=task)
        yield f"{title} by a handle, {SMALL}", partial(_row, sample=SMALL, task=task, byHandle=True)
        yield f"{title} with tracing, {SMALL}", partial(_row, sample=SMALL, task=task, tracing=True)
    yield f"concurrency 64, {SMALL}", partial(_row, sample=SMALL, task="consume", concurrency=64)
    yield "forwarding, time on the clock", _forwarding
    yield f"Table, {SMALL}", partial(_row, sample=SMALL, task="table")


ROWS: dict[str, Row] = {f"Node.js: {name}": row for name, row in _rows()}
