"""Writes readings into PostgreSQL in batches: python sink.py [STREAM].

PGHOST, PGPORT, PGUSER, PGPASSWORD and PGDATABASE name the database.
"""

import json
import logging
import sys
import threading
from collections.abc import Callable, Iterable
from contextlib import closing
from functools import partial
from pathlib import Path
from typing import Any

import psycopg

from messaging.client import Consumer, InvalidMessage, Message, Unavailable

INSERT = Path(__file__).with_name("insert.sql").read_text(encoding="utf-8")


class Database:
    """One connection for the threads of all partitions, opened again when it was lost."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._connection: psycopg.Connection | None = None

    def execute(self, statement: str, parameters: list[Any]) -> None:
        """Returns once the statement is committed."""
        with self._lock:
            if self._connection is None or self._connection.closed:
                self._connection = psycopg.connect(
                    autocommit=True,
                    cursor_factory=psycopg.RawCursor,  # takes $1 for a parameter
                    connect_timeout=10,
                    keepalives_idle=10,
                    tcp_user_timeout=60_000,
                )
            try:
                self._connection.execute(statement, parameters)
            except psycopg.errors.ReadOnlySqlTransaction:
                self._connection.close()  # after a failover, only a new connection reaches the primary
                raise

    def close(self) -> None:
        """Closes the connection."""
        if self._connection is not None:
            self._connection.close()


def as_json(readings: Iterable[dict[str, Any]]) -> str:
    """Returns the parameter of insert.sql. Values go as text, because JSON has no NaN."""
    rows = [
        {
            "sensor_id": reading["sensor_id"],
            "timestamp": reading["timestamp"],
            "value": str(reading["value"]),
            "unit": reading["unit"],
            "location": reading.get("location"),
            "metadata": reading.get("metadata"),
        }
        for reading in readings
    ]
    return json.dumps(rows)


def is_about_a_row(error: psycopg.Error) -> bool:
    """Whether a value is invalid (22), breaks a named constraint (23), or is too large (54000)."""
    code = error.sqlstate or ""
    return code.startswith(("22", "54000")) or (code.startswith("23") and bool(error.diag.constraint_name))


def store(execute: Callable[[str, list[Any]], object], messages: list[Message]) -> None:
    """Inserts a batch. After InvalidMessage, the consumer calls it with parts to find the refused rows."""
    try:
        execute(INSERT, [as_json(message.value for message in messages)])
    except psycopg.Error as error:
        reason = error.diag.message_primary or str(error)
        if is_about_a_row(error):
            raise InvalidMessage(f"PostgreSQL refuses the reading: {reason}") from error
        # Also a missing table or a wrong password: no reading is at fault, so all of them wait.
        raise Unavailable(f"cannot write to PostgreSQL: {reason}") from error


def main(stream: str = "sensor-data") -> None:
    """Runs until Ctrl-C or SIGTERM."""
    logging.basicConfig(format="%(asctime)s %(message)s")
    with closing(Database()) as database:
        Consumer(
            stream,
            "warehouse",
            partial(store, database.execute),
            batch_size=500,
            batch_wait=0.2,
            service="postgres-sink",
            kafka={"session.timeout.ms": 10_000},  # after a kill, the next process waits this long
        ).run()


if __name__ == "__main__":
    main(*sys.argv[1:])
