from concurrent.futures import ThreadPoolExecutor
from queue import Queue

import alarms

from messaging.client import Consumer, Producer

READING = {"sensor_id": "s1", "timestamp": 1, "unit": "celsius"}


def test_only_the_hot_reading_becomes_a_notification(platform):
    received = Queue()
    with Producer() as producer, ThreadPoolExecutor() as threads:
        producer.send("sensor-data", READING | {"value": 21.5})
        producer.send("sensor-data", READING | {"value": 95.0})
        consumers = alarms.service(producer), Consumer("notifications", "test", received.put)
        runs = [threads.submit(consumer.run) for consumer in consumers]
        try:
            first = received.get(timeout=90)
        finally:
            for consumer in consumers:
                consumer.stop()
            for run in runs:
                run.result()  # raises the error that has ended a consumer

    assert first.value["body"] == "s1 measures 95.0 °C"
