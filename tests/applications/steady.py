"""Writes or reads numbered readings until it is ended, with the settings of its environment.

steady.py write NAME, or steady.py read GROUP. It prints each reading that is acknowledged or handled.
"""

import itertools
import sys
import threading
import time

from messaging.client import Consumer, Producer

role, name = sys.argv[1:]


def report(sensor):
    sys.stdout.write(f"{sensor} {time.time()}\n")
    sys.stdout.flush()


if role == "read":
    Consumer("sensor-data", name, lambda message: report(message.value["sensor_id"])).run()
else:
    with Producer() as producer:
        for number in itertools.count():
            reading = {"sensor_id": f"{name}-{number}", "timestamp": int(time.time() * 1000), "value": 1.0}
            producer.send("sensor-data", reading | {"unit": "K"}).result()
            report(reading["sensor_id"])
            threading.Event().wait(0.1)
