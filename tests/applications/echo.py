"""Sends a reading for each line of its input, and prints the sensor of each one that it consumes."""

import sys
import threading

from messaging.client import Consumer, Producer


def send() -> None:
    with Producer() as producer:
        for line in sys.stdin:
            producer.send(
                "sensor-data", {"sensor_id": line.strip(), "timestamp": 1, "value": 1.5, "unit": "celsius"}
            )


threading.Thread(target=send, daemon=True).start()
Consumer(
    "sensor-data", sys.argv[1], lambda message: sys.stderr.write(f"read {message.value['sensor_id']}\n")
).run()
