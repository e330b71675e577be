"""Runs clients for tests/support/request_faults. Each line of stdin is an order, and of stdout an event.

Both are JSON lists that begin with the client's id and a verb.
"""

import json
import logging
import os
import resource
import sys
import tempfile
import threading
import time
from concurrent.futures import ThreadPoolExecutor, wait
from functools import partial

from messaging.client import Consumer, InvalidMessage, Producer, SettingsError
from messaging.services.bridge.bridge import Bridge
from messaging.services.settings_file import VARIABLE, SettingsFile

STALLED_SECONDS = 5
BLOCKED_SECONDS = 3
NO_REGISTRY = {"url": "http://registry.invalid"}
printing = threading.Lock()


def tell(*event):
    with printing:
        print(json.dumps(event), flush=True)  # noqa: T201 - the test reads it


def described(error):
    known = [kind for kind in (InvalidMessage, SettingsError) if isinstance(error, kind)]
    return (*known, type(error))[0].__name__, str(error)


def run_to_end(tell, work):
    try:
        work()
    except Exception as error:  # noqa: BLE001 - the test judges it
        tell("ended", *described(error))
    else:
        tell("ended")


class Sender:
    def __init__(self, tell, settings):
        self._tell = tell
        self._topic = settings["topic"]
        self._producer = Producer(settings["kafka"], NO_REGISTRY)
        self._thread = ThreadPoolExecutor(1)  # `send_bytes` may block

    def send(self, messages):
        for number, key in messages:
            self._thread.submit(self._send, number, key)

    def flood(self, messages, size, rate):
        self._thread.submit(self._flood, messages, size, rate)

    def stop(self):
        self._thread.submit(run_to_end, self._tell, self._producer.close)

    def _send(self, number, key):
        delivery = self._producer.send_bytes(self._topic, b"<%d>" % number, key.encode())
        delivery.add_done_callback(partial(self._report, number))

    def _flood(self, messages, size, rate):
        answers = threading.Semaphore(0)
        sent = 0
        blocked_seconds = 0
        while sent < messages and blocked_seconds < BLOCKED_SECONDS:
            began = time.monotonic()
            delivery = self._producer.send_bytes(self._topic, b"x" * size)
            delivery.add_done_callback(lambda done: (done.exception(), answers.release()))
            sent += 1
            if (seconds := time.monotonic() - began) > 0.2:
                blocked_seconds += seconds
            if sent % 100 == 0:
                time.sleep(100 / rate)
        self._tell("flood_sent")
        for _ in range(sent):
            answers.acquire()
        self._tell("flood_answered")

    def _report(self, number, delivery):
        if error := delivery.exception():
            self._tell("refused", number, *described(error))
        else:
            self._tell("acknowledged", number)


class Reader:
    def __init__(self, tell, settings):
        def handle(message):
            number = int(message.value[1:-1])
            tell("handled", number)
            if number == settings.get("hangs_at"):
                threading.Event().wait()
            if number % settings["invalid"] == 0:
                raise InvalidMessage("as ordered")

        self._consumer = Consumer(
            settings["topic"],
            settings["group"],
            handle,
            kafka=settings["kafka"],
            registry=NO_REGISTRY,
            concurrency=settings["concurrency"],
            plain=True,
        )
        self.stop = self._consumer.stop
        watch(tell, self._consumer.run, self._complaint)

    def _complaint(self):
        health = self._consumer.health(STALLED_SECONDS)
        return "" if health.progressing else health.reason


class Forwarder:
    def __init__(self, tell, settings):
        with tempfile.NamedTemporaryFile("w") as file:
            print(json.dumps(settings), file=file, flush=True)
            bridge = Bridge(SettingsFile({VARIABLE: file.name}))
        stopping = threading.Event()
        self.stop = stopping.set
        watch(tell, partial(bridge.run, stopping), lambda: bridge._status._plain()["problem"])


def watch(tell, work, complaint):
    """Does the work in a thread, and tells each change of the complaint until it ends."""

    def probe():
        working = ThreadPoolExecutor(1).submit(work)
        told = ""
        while wait([working], 0.3).not_done:
            if (present := complaint()) != told:
                tell("health", told := present)
        run_to_end(tell, working.result)

    threading.Thread(target=probe, daemon=True).start()


def tell_memory():
    unit = 2**20 if sys.platform == "darwin" else 2**10
    while True:
        tell(None, "memory", resource.getrusage(resource.RUSAGE_SELF).ru_maxrss // unit)
        time.sleep(0.5)


def main():
    logging.basicConfig(format="%(asctime)s %(message)s")
    threading.Thread(target=tell_memory, daemon=True).start()
    roles = {"producer": Sender, "consumer": Reader, "bridge": Forwarder}
    clients = {}
    for line in sys.stdin:
        client, verb, *arguments = json.loads(line)
        if verb in roles:
            clients[client] = roles[verb](partial(tell, client), *arguments)
        else:
            getattr(clients[client], verb)(*arguments)
    os._exit(0)  # the test is gone, and a client may never close


if __name__ == "__main__":
    main()
