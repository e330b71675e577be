"""Writes each line of its input to the topic `echo`, and prints what it reads. round_trip.py SETTINGS"""

import json
import sys
import threading

from messaging.client import Consumer, Producer

kafka = json.loads(sys.argv[1])


def show(message):
    sys.stdout.write(f"read {message.value.decode()}\n")
    sys.stdout.flush()


consumer = Consumer("echo", "echo", show, kafka=kafka, plain=True, dead_letters=False)
threading.Thread(target=consumer.run).start()
with Producer(kafka) as producer:
    for line in sys.stdin:
        producer.send_bytes("echo", line.strip().encode())
consumer.stop()
