"""Writes or reads numbered messages until SIGTERM, and prints a line of JSON about each.

    numbered.py write TOPIC RUN      RUN marks this writer's messages
    numbered.py read TOPIC GROUP

It takes its addresses and its login from the variables of `messaging client-config --for env`.
"""

import itertools
import json
import logging
import os
import signal
import sys
import threading
import time
from functools import partial

from messaging.client import Consumer, Producer
from tests.support.sequences.messages import RATE, content


def report(event, **details):
    # One write for each line: several threads report.
    os.write(sys.stdout.fileno(), f"{json.dumps({'event': event, 'at': time.time(), **details})}\n".encode())


def write(topic, run):
    def answered(number, delivery):
        error = delivery.exception()
        report("refused" if error else "acknowledged", number=number, error=error and repr(error))

    stop = threading.Event()
    signal.signal(signal.SIGTERM, lambda *_: stop.set())
    with Producer() as producer:
        for number in itertools.count():
            report("sent", number=number)
            producer.send(topic, content(run, number)).add_done_callback(partial(answered, number))
            if stop.wait(1 / RATE):
                return


def read(topic, group):
    def handle(message):
        report("read", partition=message.partition, offset=message.offset, value=message.value)

    Consumer(topic, group, handle).run()


if __name__ == "__main__":
    if not {"KAFKA_BOOTSTRAP_SERVERS", "SCHEMA_REGISTRY_URL"} <= os.environ.keys():
        sys.exit("the addresses are not set: the client would turn to a development platform")
    logging.basicConfig(format="%(asctime)s %(message)s")
    {"write": write, "read": read}[sys.argv[1]](*sys.argv[2:])
