"""The producer of in_flight.py in Python. It prints the messages a second of each turn."""

import json
import sys
import time

from messaging.client import Producer

READING = {"timestamp": 1_797_720_000_000, "value": 21.5, "unit": "celsius"}
WARM_UP = 1000


def main() -> None:
    """Runs the job that the argument gives as JSON."""
    job = json.loads(sys.argv[1])
    for kafka in job["turns"]:
        with Producer(kafka, job["registry"]) as producer:
            _write(producer, job["topic"], WARM_UP)
            began = time.perf_counter()
            sent = 0
            while (seconds := time.perf_counter() - began) < job["seconds"]:
                _write(producer, job["topic"], job["burst"])
                sent += job["burst"]
        sys.stdout.write(f"{sent / seconds}\n")


def _write(producer: Producer, topic: str, count: int) -> None:
    for number in range(count):
        producer.send(topic, READING | {"sensor_id": f"sensor-{number % 97}"})
    producer.flush()


if __name__ == "__main__":
    main()
