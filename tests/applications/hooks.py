"""Reads a topic with hooks until a signal, as `hooks.js` does, and prints each step.

A step waits while the folder has a file `hold-STEP`, and fails if it has `fail-STEP`.
"""

import asyncio
import json
import os
import sys
import time
from pathlib import Path

from messaging.client import Consumer

topic, kafka, options = sys.argv[1], json.loads(sys.argv[2]), json.loads(sys.argv[3])


def say(line):
    os.write(1, f"{line}\n".encode())


def step(name, what):
    say(f"> {name} {what}")
    while Path(f"hold-{name}").exists():
        time.sleep(0.02)
    if Path(f"fail-{name}").exists():
        raise ValueError(f"{name} is broken")
    say(f"< {name} {what}")


def callback(name, describe):
    async def awaited(given):
        await asyncio.to_thread(step, name, describe(given))

    return awaited if options.get("async") else lambda given: step(name, describe(given))


def partitions(changes):
    return " ".join(f"{change.partition}{'!' * change.lost}" for change in changes)


def messages(given):
    return " ".join(f"{each.partition}:{each.offset}" for each in (given if "batch" in options else [given]))


consumer = Consumer(
    topic,
    topic,
    callback("handle", messages),
    kafka=kafka,
    plain=True,
    dead_letters=False,
    concurrency=options.get("concurrency"),
    batch_size=options.get("batch"),
    stop_timeout=options.get("stop", 60),
    on_assign=callback("assign", partitions),
    on_revoke=callback("revoke", partitions),
)
if options.get("async"):
    asyncio.run(consumer.run_async())
else:
    consumer.run()
say("ended")
