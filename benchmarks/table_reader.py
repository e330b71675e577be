"""Reads a stream with a consumer or into a table, and prints the processor time in µs and the peak memory.

python benchmarks/table_reader.py consumer|name|handle BROKERS REGISTRY DEFINITION KEYS
"""

import itertools
import json
import resource
import sys
import time
import uuid
from typing import Any

from messaging.client import Consumer, Message, StreamHandle, Table


def consume(topic: str, keys: int, connection: dict[str, Any]) -> None:
    """Consumes with a handler that only counts."""
    numbers = itertools.count(1)

    def handle(_: Message) -> None:
        if next(numbers) == keys:
            consumer.stop()

    consumer = Consumer(topic, uuid.uuid4().hex, handle, **connection)
    consumer.run()


def main() -> None:
    """Reads all keys, and prints one line of JSON."""
    kind, brokers, registry, definition, keys = sys.argv[1:]
    handle = StreamHandle(json.loads(definition))
    connection: dict[str, Any] = {"kafka": {"bootstrap.servers": brokers}, "registry": {"url": registry}}
    began = time.process_time()
    if kind == "consumer":
        consume(handle.name, int(keys), connection)
    else:
        with Table(handle, **connection) if kind == "handle" else Table(handle.name, **connection) as table:
            if len(table) != int(keys):
                sys.exit(f"the table has {len(table)} keys")
    busy = (time.process_time() - began) * 1e6
    json.dump({"busy": busy, "kibibytes": resource.getrusage(resource.RUSAGE_SELF).ru_maxrss}, sys.stdout)


if __name__ == "__main__":
    main()
