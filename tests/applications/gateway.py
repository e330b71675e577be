"""Writes numbered messages steadily until its standard input closes, as `gateway.js` does in Node.js.

Every `every`th message is made bad as `bad` says. At the end, it prints each one's error and wait as JSON.
"""

import json
import sys
import threading
import time
from functools import partial

from messaging.client import Producer

KEYS = 50


def main(*, kafka, topic, rate, size, burst=0, every=0, bad=None):
    results = {}

    def note(number, sent_at, delivery):
        error = delivery.exception()
        results[number] = [error and type(error).__name__, time.monotonic() - sent_at]

    reader = threading.Thread(target=sys.stdin.read)
    reader.start()
    began = time.monotonic()
    number = 0
    with Producer(kafka) as producer:
        while reader.is_alive():
            while number < burst + (time.monotonic() - began) * rate:
                faults = bad if every and number % every == every - 1 else {}
                value = str(number).ljust(faults.get("size", size)).encode()
                key = None if faults.get("keyless") else b"%d" % (number % KEYS)
                timestamp = time.time() * 1000 + faults.get("ahead", 0)
                delivery = producer.send_bytes(topic, value, key, timestamp=timestamp)
                delivery.add_done_callback(partial(note, number, time.monotonic()))
                number += 1
            reader.join(0.005)
    json.dump([results[each] for each in range(number)], sys.stdout)


main(**json.loads(sys.argv[1]))
