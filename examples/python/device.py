"""Publishes one MQTT message as a device does, and waits for its acknowledgement.

python examples/python/device.py localhost:1883 devices/s1/readings '{"value": 21.5}'
"""
# ruff: noqa: INP001 - a script

import argparse
import sys
import time
from collections.abc import Callable
from pathlib import Path

from paho.mqtt.client import Client
from paho.mqtt.enums import CallbackAPIVersion

ANSWER_SECONDS = 30


def publish(host: str, port: int, topic: str, payload: str, certificate: Path | None) -> None:
    """Raises an OSError unless the broker acknowledges the message."""
    client = Client(CallbackAPIVersion.VERSION2, certificate.stem if certificate else "")
    if certificate:
        client.tls_set(certificate.with_name("authority.pem"), certificate, certificate.with_suffix(".key"))

    def wait(is_done: Callable[[], bool], refusal: str) -> None:
        deadline = time.monotonic() + ANSWER_SECONDS
        while not is_done():
            if client.loop() or time.monotonic() > deadline:
                raise ConnectionError(refusal)

    client.connect(host, port)
    wait(
        client.is_connected, "the broker refuses the connection. A secured stack needs a valid --certificate"
    )
    wait(client.publish(topic, payload, qos=1).is_published, "the broker refuses the topic or the payload")
    client.disconnect()


def main() -> None:
    """Exits with 1 and the reason if the broker does not take the message."""
    parser = argparse.ArgumentParser(description="Publish one MQTT message with QoS 1.")
    parser.add_argument("broker", metavar="HOST:PORT")
    parser.add_argument("topic")
    parser.add_argument("payload")
    parser.add_argument(
        "--certificate", type=Path, metavar="NAME.pem", help="log in as this device of `messaging device add`"
    )
    arguments = parser.parse_args()
    host, _, port = arguments.broker.rpartition("://")[2].rpartition(":")
    if not (host and port.isdigit()):
        parser.error(f"{arguments.broker!r} is not HOST:PORT, such as localhost:1883")
    try:
        publish(host, int(port), arguments.topic, arguments.payload, arguments.certificate)
    except (OSError, ValueError) as error:
        sys.exit(f"The message was not published at {arguments.broker}: {error}")


if __name__ == "__main__":
    main()
