"""An application that writes messages until it gets SIGTERM, as `sender.js` does in Node.js.

It then prints as JSON the numbers of the acknowledged and of the refused messages, and the pauses without
any acknowledgement. If the arguments for brokers and registry are empty, it uses the environment.
"""

import faulthandler
import json
import math
import signal
import sys
import time
from functools import partial

from messaging.client import Producer

TICK_SECONDS = 0.1
SENSORS = 50
PAUSE_SECONDS = 0.5
"""Shorter pauses are not reported."""
HANG_SECONDS = 60
"""If it has not ended this long after SIGTERM, it prints where its threads are."""


def main():
    topic, brokers, registry, rate = sys.argv[1:]
    is_stopped = False  # not an Event: its `set` deadlocks if the signal interrupts its `wait`

    def stop(*_):
        nonlocal is_stopped
        is_stopped = True
        faulthandler.dump_traceback_later(HANG_SECONDS)

    signal.signal(signal.SIGTERM, stop)
    # Only numbers are kept: keeping the deliveries would lengthen the pauses of Python's garbage collector.
    acknowledged = []
    refused = {}
    pauses = []
    last = [math.inf]  # there is no pause before the first answer

    def done(number, delivery):
        now = time.time()
        if now - last[0] > PAUSE_SECONDS:
            pauses.append([last[0], now - last[0]])
        last[0] = now
        if error := delivery.exception():
            refused[number] = str(error)
        else:
            acknowledged.append(number)

    known = ({"bootstrap.servers": brokers}, {"url": registry}) if brokers else (None, None)
    producer = Producer(*known)
    began = time.monotonic()
    sent = 0
    while not is_stopped:
        time.sleep(TICK_SECONDS)
        due = int((time.monotonic() - began) * int(rate))
        for number in range(sent, due):
            reading = {
                "sensor_id": f"sensor-python-{number % SENSORS}",
                "timestamp": number,
                "value": 20.0,
                "unit": "celsius",
            }
            producer.send(topic, reading).add_done_callback(partial(done, number))
        sent = due
    producer.close()
    assert len(acknowledged) + len(refused) == sent, "nobody knows what became of some"
    json.dump({"acknowledged": acknowledged, "refused": refused, "pauses": pauses}, sys.stdout)


main()
