"""Reads a topic in the group of its name until a signal, as `stoppable.js` does. The value `hang` hangs."""

import json
import logging
import os
import sys
import threading
import time

from messaging.client import Consumer

topic, kafka, options = sys.argv[1], json.loads(sys.argv[2]), json.loads(sys.argv[3])
logging.basicConfig(level=logging.DEBUG)


def say(line):
    os.write(1, f"{line}\n".encode())


def handle(message):
    say(f"begun {message.partition} {message.offset}")
    if message.value == b"hang":
        threading.Event().wait()
    say(f"done {message.partition} {message.offset}")


def report():
    while not consumer.health().ready:
        time.sleep(0.02)
    say("ready")


consumer = Consumer(
    topic,
    topic,
    handle,
    kafka=kafka,
    plain=True,
    dead_letters=False,
    concurrency=options.get("concurrency"),
    **({"stop_timeout": options["stop"]} if "stop" in options else {}),
)
threading.Thread(target=report, daemon=True).start()
consumer.run()
say("ended")
