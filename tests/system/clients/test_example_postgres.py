"""examples/postgres in both languages, with a real PostgreSQL: each reading is one row, or a dead letter."""

import contextlib
import math
import secrets
import sys
from dataclasses import dataclass
from pathlib import Path

import psycopg
import pytest

from messaging.client import Producer
from messaging.streams.dead_letters import queue_names
from tests.support import backends, examples, harness
from tests.support.course import Stream, build_node_client, number_of

pytestmark = [harness.needs("node", "npm"), backends.NEEDS_POSTGRES]
COMMANDS = {"python": [sys.executable, "sink.py"], "node": ["node", "sink.js"]}
START = 1_800_000_000_000
NEVER_ACCEPTED = {
    100: {"unit": "cel\0sius"},
    101: {"metadata": {"floor": "\0"}},
    300: {"value": math.nan},
    500: {"value": -math.inf},
    700: {"timestamp": 2**63 - 1},
    900: {"timestamp": -(2**63)},
    1100: {"timestamp": START // 1000},
    1300: {"sensor_id": secrets.token_hex(4000)},
}
"""Faults by the number of the reading that has them."""
FAULTS = [
    ("does not exist", "ALTER TABLE readings RENAME TO moved", "ALTER TABLE moved RENAME TO readings"),
    ("not-null", "ALTER TABLE readings ADD site text NOT NULL", "ALTER TABLE readings DROP site"),
    ("password authentication", "ALTER ROLE sink PASSWORD 'other'", "ALTER ROLE sink PASSWORD 'known'"),
    (
        "read-only",
        "ALTER ROLE sink SET default_transaction_read_only = on",
        "ALTER ROLE sink RESET ALL",
    ),
]
"""Faults of the database: the words in the log, the SQL that causes the fault, and the SQL that fixes it."""


def reading(number):
    return {
        "sensor_id": f"sensor-{number % 97}",
        "timestamp": START + number,
        "value": number / 7,
        "unit": "°C",
        "location": "O'Hare \\ 🌡" if number % 2 else None,
        "metadata": {"floor": "2"} if number % 3 else None,
    }


def rows_of(numbers):
    return [tuple(reading(number).values()) for number in sorted(numbers)]


@dataclass
class Sink:
    """The example with its stream and its database."""

    command: list[str]
    folder: Path
    stream: Stream
    server: backends.Postgres

    def running(self):
        login = self.server.variables | {"PGUSER": "sink", "PGPASSWORD": "known"}
        variables = examples.environment(self.stream) | login
        return examples.running([*self.command, self.stream.name], self.folder, variables)

    def sql(self, statement):
        with psycopg.connect(self.server.url) as connection:
            cursor = connection.execute(statement)
            return cursor.description and cursor.fetchall()

    def rows(self):
        time = "(extract(epoch FROM measured_at) * 1000)::bigint"
        return self.sql(f"SELECT sensor_id, {time}, value, unit, location, metadata FROM readings ORDER BY 2")  # noqa: S608

    def send(self, count, faults=None):
        with Producer({"bootstrap.servers": self.stream.brokers}, {"url": self.stream.registry}) as producer:
            for number in range(count):
                value = reading(number) | (faults or {}).get(number, {})
                producer.send(self.stream.name, value, headers={"number": str(number)})

    def dead_letters(self):
        """The error class and the reading's number of each dead letter."""
        return sorted(
            (queue.rpartition(".")[2], number_of(record))
            for queue in queue_names(self.stream.name)
            for record in self.stream.records(queue)
        )

    def wait_for_commits(self, count):
        harness.wait_for(lambda: examples.committed(self.stream, "warehouse") == count, "all commits", 120)

    def wait_for_failures(self, words):
        """Waits for more than the five that open the circuit breaker."""
        harness.wait_for(lambda: examples.log(self.folder).count(words) > 7, f"failures with {words!r}", 120)

    @contextlib.contextmanager
    def blocked_at(self, number):
        """Yields the process while an open transaction holds up its INSERT of that reading."""
        insert = "INSERT INTO readings VALUES (%(sensor_id)s, to_timestamp(%(timestamp)s / 1000.0), 0, '')"
        with contextlib.closing(psycopg.connect(self.server.url)) as connection:
            connection.execute(insert, reading(number))
            with self.running() as process:
                harness.wait_for(lambda: self.sql("SELECT 1 FROM pg_locks WHERE NOT granted"), "that INSERT")
                yield process


@pytest.fixture(params=COMMANDS)
def sink(request, platform, tmp_path):
    build_node_client()
    with (
        Stream(f"localhost:{platform.port(9092)}", f"http://localhost:{platform.port(8081)}") as stream,
        backends.postgres_server() as server,
    ):
        sink = Sink(COMMANDS[request.param], examples.copy("postgres", tmp_path), stream, server)
        sink.sql((sink.folder / "table.sql").read_text())
        sink.sql("CREATE ROLE sink LOGIN PASSWORD 'known'; GRANT SELECT, INSERT ON readings TO sink")
        yield sink


def test_a_kill_during_an_insert_leaves_each_row_once(sink):
    """PostgreSQL commits the killed program's statement, so the next program is sure to repeat rows."""
    sink.send(20_000)
    with sink.blocked_at(10_000) as process:
        process.kill()
    assert 0 < len(sink.rows()) < 20_000

    with sink.running() as process:
        sink.wait_for_commits(20_000)

    assert process.returncode == 0
    assert sink.rows() == rows_of(range(20_000))
    assert sink.dead_letters() == []


def test_a_crash_of_the_database_during_an_insert_leaves_each_row_once(sink):
    sink.send(20_000)

    with sink.blocked_at(10_000):
        sink.server.crash()
        sink.wait_for_failures("cannot write to PostgreSQL")
        sink.server.start()
        sink.wait_for_commits(20_000)

    assert sink.rows() == rows_of(range(20_000))
    assert sink.dead_letters() == []


def test_only_refused_rows_become_dead_letters_and_a_replay_brings_one_in(sink, platform):
    sink.sql("ALTER TABLE readings ADD CONSTRAINT too_strict CHECK (value <> 1400 / 7)")
    sink.send(3000, NEVER_ACCEPTED)
    refused = [*NEVER_ACCEPTED, 1400]

    with sink.running():
        sink.wait_for_commits(3000)
        assert sink.rows() == rows_of({*range(3000)} - {*refused})
        assert sink.dead_letters() == [("validation_error", number) for number in refused]

        sink.sql("ALTER TABLE readings DROP CONSTRAINT too_strict")
        platform.shell(f"messaging dlq replay {sink.stream.name} --class validation_error --execute")
        harness.wait_for(lambda: len(sink.rows()) > 3000 - len(refused), "the replayed row")

    assert sink.rows() == rows_of({*range(3000)} - {*NEVER_ACCEPTED})


@pytest.mark.parametrize(("words", "cause", "cure"), FAULTS, ids=["table", "column", "password", "read-only"])
def test_a_fault_of_the_database_makes_readings_wait_until_it_is_fixed(sink, words, cause, cure):
    sink.sql(cause)
    sink.send(200)

    with sink.running():
        sink.wait_for_failures(words)
        assert examples.committed(sink.stream, "warehouse") == 0
        sink.sql(cure)
        sink.wait_for_commits(200)

    assert sink.rows() == rows_of(range(200))
    assert sink.dead_letters() == []
