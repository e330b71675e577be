"""Publishes one MQTT message as a device without a login does, and waits for its acknowledgement.

python examples/python/device.py localhost:1883 devices/s1/readings '{"value": 21.5}'
"""
# ruff: noqa: INP001 - a script

import argparse
import sys

from paho.mqtt import MQTTException
from paho.mqtt.publish import single


def main() -> None:
    """Exits with 1 and the reason if the broker does not take the message."""
    parser = argparse.ArgumentParser(description="Publish one MQTT message with QoS 1.")
    parser.add_argument("broker", metavar="HOST:PORT")
    parser.add_argument("topic")
    parser.add_argument("payload")
    arguments = parser.parse_args()
    host, _, port = arguments.broker.removeprefix("mqtt://").rpartition(":")
    if not (host and port.isdigit()):
        parser.error(f"{arguments.broker!r} is not HOST:PORT, such as localhost:1883")
    try:
        single(arguments.topic, arguments.payload, qos=1, hostname=host, port=int(port))
    except (OSError, ValueError, MQTTException) as error:
        sys.exit(f"The message was not published at {arguments.broker}: {error}")


if __name__ == "__main__":
    main()
