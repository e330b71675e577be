"""The command line and the console beside the plainest scripts. A side is a whole process."""

import json
import re
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from functools import partial
from pathlib import Path

import requests
from confluent_kafka import KafkaException, Producer
from confluent_kafka.admin import AdminClient

from benchmarks.peer_rows.bench import Bench, Row, Sides
from benchmarks.peer_rows.processes import ENVIRONMENT, expect, microseconds, script, stored
from benchmarks.peer_rows.samples import SMALL, WIDE, Sample

_SENSOR = "sensor-70"
_FILTERS = {"key": _SENSOR, "field": f"sensor_id={_SENSOR}", "value": f'"{_SENSOR}"'}
"""Each selects one sensor of a thousand."""
_READER = "a script with confluent-kafka, AvroDeserializer and json.dumps"
_LETTERS = 40_000
_SCANNED = 600_000
"""With fewer, the start would be most of a search for a key."""
_FAILURE = {
    "dlq.error.class": "processing_error",
    "dlq.error.message": "the database refused the connection",
    "dlq.attempt": "1",
    "dlq.group": "benchmark",
    "dlq.service": "benchmark",
    "dlq.source.timestamp": "1797720000000",
}


def _run(*words: object) -> bytes:
    """Returns a program's output, which goes to a file meanwhile."""
    with tempfile.TemporaryFile() as output:
        subprocess.run(list(map(str, words)), stdout=output, env=ENVIRONMENT, check=True, timeout=600)
        output.seek(0)
        return output.read()


def _command(bench: Bench, *words: object) -> bytes:
    program = Path(sys.executable).with_name("messaging")
    return _run(program, "--brokers", bench.brokers, "--registry", bench.registry, "--quiet", *words)


def _script(name: str, *words: object) -> bytes:
    return _run(*script(name, *words))


def _printing(job: Callable[[], bytes], messages: int, lines: int) -> float:
    return microseconds(lambda: expect(job().count(b"\n"), lines), messages)


def _of_sensor(sample: Sample, messages: int) -> int:
    return sum(key == _SENSOR for key, _ in sample.keyed(messages))


@contextmanager
def _consume(sample: Sample, form: str, by: str, bench: Bench) -> Iterator[Sides]:
    messages = bench.scaled(_SCANNED if by == "key" else 3 * sample.messages)
    lines = _of_sensor(sample, messages) if by else messages
    options = (f"--{by}", _FILTERS[by]) if by else ()
    with bench.stream(sample, messages=messages) as topic:
        ours = partial(_command, bench, "topic", "consume", topic, "-o", form, *options)
        arguments = (bench.brokers, bench.registry, topic, messages, form, by, _FILTERS.get(by, ""))
        theirs = partial(_script, "consume", *arguments)
        yield Sides(
            partial(_printing, ours, messages, lines), partial(_printing, theirs, messages, lines), _READER
        )


@contextmanager
def _produce(sample: Sample, bench: Bench) -> Iterator[Sides]:
    messages = bench.scaled(sample.messages // 2)
    with bench.stream(sample) as topic, tempfile.NamedTemporaryFile("w", encoding="utf-8") as file:
        file.writelines(f"{key}\t{json.dumps(value)}\n" for key, value in sample.keyed(messages))
        file.flush()

        def writing(job: Callable[[], bytes]) -> float:
            before = stored(bench, topic)
            cost = microseconds(job, messages)
            expect(stored(bench, topic) - before, messages)
            return cost

        ours = partial(_command, bench, "topic", "produce", topic, "--file", file.name, "--key-separator=\\t")
        theirs = partial(_script, "produce", bench.brokers, bench.registry, topic, file.name)
        peer = "a script with confluent-kafka, json.loads and AvroSerializer"
        yield Sides(partial(writing, ours), partial(writing, theirs), peer)


@contextmanager
def _dead_letters(bench: Bench, messages: int) -> Iterator[str]:
    """An empty stream whose general queue has so many dead letters."""
    with bench.stream(SMALL, partitions=1) as stream:
        producer = Producer({"bootstrap.servers": bench.brokers, "queue.buffering.max.messages": 0})
        for offset, (key, value) in enumerate(SMALL.keyed(messages)):
            source = {"topic": stream, "partition": "0", "offset": str(offset)}
            headers = _FAILURE | {f"dlq.source.{name}": text for name, text in source.items()}
            producer.produce(f"{stream}.dlq", json.dumps(value), key, headers=[*headers.items()])
        producer.flush()
        yield stream
        admin = AdminClient({"bootstrap.servers": bench.brokers})
        groups = [group.group_id for group in admin.list_consumer_groups().result(30).valid]
        for group in (group for group in groups if stream in group):
            with suppress(KafkaException):
                admin.delete_consumer_groups([group])[group].result(30)


@contextmanager
def _replay(bench: Bench) -> Iterator[Sides]:
    messages = bench.scaled(_LETTERS)

    def replaying(job: Callable[[str], bytes]) -> float:
        with _dead_letters(bench, messages) as stream:
            cost = microseconds(partial(job, stream), messages)
            expect(_command(bench, "topic", "consume", stream, "-o", "name").count(b"\n"), messages)
            return cost

    yield Sides(
        partial(replaying, lambda stream: _command(bench, "dlq", "replay", stream, "--execute")),
        partial(
            replaying, lambda stream: _script("replay", bench.brokers, f"{stream}.dlq", stream, messages)
        ),
        "a script with confluent-kafka and transactions",
    )


def _found_by_console(bench: Bench, topic: str, by: str) -> int:
    """Starts a console, follows a search through all its pages, and returns the number of hits."""
    settings = {
        "KAFKA_CLUSTERS_0_BOOTSTRAPSERVERS": bench.brokers,
        "KAFKA_CLUSTERS_0_SCHEMAREGISTRY": bench.registry,
        "SERVER_PORT": "0",
    }
    words = [sys.executable, "-m", "messaging.console"]
    with subprocess.Popen(words, env=ENVIRONMENT | settings, stdout=subprocess.PIPE, text=True) as console:
        try:
            ports = (re.search(r"listening on port (\d+)", line) for line in console.stdout or ())
            port = next(filter(None, ports))[1]
            address = f"http://localhost:{port}/api/clusters/default/topics/{topic}/messages"
            query: dict[str, str | None] = {by: _FILTERS[by], "limit": "500", "rest": ""}
            hits = 0
            while query["rest"] is not None:
                page = requests.get(address, query, timeout=30).json()["messages"]
                hits += len(page["messages"])
                query["rest"] = page["searched"]["rest"]
            return hits
        finally:
            console.terminate()


@contextmanager
def _search(sample: Sample, by: str, bench: Bench) -> Iterator[Sides]:
    messages = bench.scaled(2 * sample.messages)
    hits = _of_sensor(sample, messages)
    with bench.stream(sample, messages=messages) as topic:
        theirs = partial(_script, "consume", bench.brokers, bench.registry, topic, messages, "json", by)
        yield Sides(
            partial(microseconds, lambda: expect(_found_by_console(bench, topic, by), hits), messages),
            partial(_printing, partial(theirs, _FILTERS[by]), messages, hits),
            _READER,
        )


ROWS: dict[str, Row] = {
    **{f"topic consume -o json: {it}": partial(_consume, it, "json", "") for it in (SMALL, WIDE)},
    **{f"topic consume, text: {it}": partial(_consume, it, "table", "") for it in (SMALL, WIDE)},
    f"topic consume --key: {SMALL}": partial(_consume, SMALL, "json", "key"),
    f"topic consume --field: {SMALL}": partial(_consume, SMALL, "json", "field"),
    f"topic consume --value: {WIDE}": partial(_consume, WIDE, "json", "value"),
    **{f"topic produce: {it}": partial(_produce, it) for it in (SMALL, WIDE)},
    "dlq replay": _replay,
    f"console, search for a text: {SMALL}": partial(_search, SMALL, "value"),
    f"console, search for a field: {WIDE}": partial(_search, WIDE, "field"),
}
