"""Sends each message of a stream to the device that its key names. See docs/mqtt.md.

python examples/python/commands.py
"""
# ruff: noqa: INP001 - a script

import argparse
import json
import logging
import re
import time
from functools import partial
from pathlib import Path

from paho.mqtt.client import Client, MQTTv5
from paho.mqtt.enums import CallbackAPIVersion
from paho.mqtt.packettypes import PacketTypes
from paho.mqtt.properties import Properties

from messaging.client import Consumer, InvalidMessage, Message, Unavailable

LIFETIME_SECONDS = 3600
ANSWER_SECONDS = 10


def forward(mqtt: Client, answers: dict, message: Message) -> None:
    """Returns only when the MQTT broker has the command, so that its offset is committed no earlier."""
    if not isinstance(message.key, str) or not re.fullmatch(r"[\w.:-]+", message.key):
        raise InvalidMessage("the key is not a device's name of letters, digits and _ . : -")
    if "dlq.replays" in dict(message.headers):
        raise InvalidMessage("a replay would come after newer commands: write the command again")
    properties = Properties(PacketTypes.PUBLISH)
    seconds_left = int(message.timestamp / 1000 + LIFETIME_SECONDS - time.time())
    if seconds_left < 1:
        raise InvalidMessage("the command is too old")
    properties.MessageExpiryInterval = seconds_left
    if not mqtt.is_connected():
        raise Unavailable("the MQTT broker is away")
    payload = json.dumps(message.value, default=str)
    sent = mqtt.publish(f"devices/{message.key}/commands", payload, qos=1, properties=properties)
    if not sent.rc:
        sent.wait_for_publish(ANSWER_SECONDS)
    if (answer := answers.pop(sent.mid, None)) is None:
        raise Unavailable("the MQTT broker does not answer")
    if answer.is_failure:
        raise Unavailable(f"the MQTT broker refuses the command: {answer}")


def main() -> None:
    """Forwards until it is told to stop."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--mqtt", default="localhost", metavar="HOST[:PORT]")
    parser.add_argument(
        "--certificate", type=Path, metavar="NAME.pem", help="log in as this device of `messaging device add`"
    )
    arguments = parser.parse_args()
    host, _, port = arguments.mqtt.partition(":")
    certificate = arguments.certificate
    logging.basicConfig(level=logging.WARNING, format="%(message)s")
    answers: dict = {}
    mqtt = Client(CallbackAPIVersion.VERSION2, certificate.stem if certificate else "", protocol=MQTTv5)
    if certificate:
        mqtt.tls_set(certificate.with_name("authority.pem"), certificate, certificate.with_suffix(".key"))
    mqtt.on_publish = lambda _client, _data, number, reason, _properties: answers.update({number: reason})
    mqtt.connect_async(host, int(port or (8883 if certificate else 1883)))
    mqtt.loop_start()
    Consumer("device-commands", "command-sender", partial(forward, mqtt, answers)).run()


if __name__ == "__main__":
    main()
