"""Holds a table, and answers each line of JSON on its standard input with one, as `table.js` does."""

import asyncio
import json
import sys

from messaging.client import StreamHandle, Table

table = None


def open_table(stream, options):
    global table  # noqa: PLW0603
    table = Table(stream if isinstance(stream, str) else StreamHandle(stream), **options)


def change(key):
    table[key].clear()


COMMANDS = {
    "open": open_table,
    "wait": lambda seconds=60: asyncio.run(table.wait_async(seconds)),
    "get": lambda key: table.get(key),  # noqa: PLW0108 - there is no table yet
    "has": lambda key: key in table,
    "size": lambda: len(table),
    "keys": lambda: list(table),
    "items": lambda: list(table.items()),
    "change": change,
    "close": lambda: table.close(),  # noqa: PLW0108
}

for line in sys.stdin:
    name, *arguments = json.loads(line)
    try:
        answer = {"result": COMMANDS[name](*arguments)}
    except Exception as error:  # noqa: BLE001
        answer = {"error": type(error).__name__, "message": str(error)}
    print(json.dumps(answer, default=lambda data: f"bytes {data.decode('latin-1')}"), flush=True)  # noqa: T201
