"""mypy must refuse each line with a `type: ignore`, and no other. `run` also runs."""

# ruff: noqa: PGH003 - which error it is depends on the overloads of the client

from datetime import UTC, datetime
from decimal import Decimal
from typing import assert_type

import streams
from streams import COMMANDS, DOORS, RAW, READINGS, Command, Door, Reading, ReadingKey

from messaging.client import Consumer, Message, Producer, Table
from messaging.client.testing import FakeProducer, deliver, message

NOW = datetime(2027, 1, 1, tzinfo=UTC)


def on_reading(given: Message[Reading]) -> None:
    assert_type(given.value["at"], datetime)
    assert (given.value["at"], given.value["price"], given.value["count"]) == (NOW, Decimal("1.50"), 0)


def on_readings(batch: list[Message[Reading, ReadingKey]]) -> None: ...


def on_door(given: Message[Door]) -> None:
    event = given.value["event"]
    if event["kind"] == "opened":
        assert_type(event["by"], str)


def run() -> None:
    producer = FakeProducer()
    producer.send(READINGS, {"sensor": "s", "at": NOW, "price": "1.5", "cause": ("plant.Button", {"id": 1})})
    producer.send(COMMANDS, {"priority": "HIGH", "reboot": {}, "until": NOW, "registers": {1: b"a"}}, key="d")
    producer.send(DOORS, {"door": "d", "event": {"kind": "jammed", "seconds": None}, "parts": [["lock"], 1]})
    producer.send(RAW, b"bytes")
    assert len(deliver(on_reading, producer.messages(READINGS)).processed) == 1
    assert len(deliver(on_door, producer.messages(DOORS)).processed) == 1
    assert producer.messages(READINGS)[0].key == {"sensor": "s"}
    assert assert_type(producer.messages(COMMANDS)[0].value, Command)["until"] == NOW
    assert assert_type(producer.messages(RAW)[0].value, bytes) == b"bytes"


def right() -> None:
    Consumer(READINGS, "monitor", on_reading)
    Consumer(READINGS, "monitor", on_readings, batch_size=10)
    Consumer("readings", "monitor", on_reading)
    assert_type(Table(READINGS)[{"sensor": "s"}], Reading)
    assert_type(Table(DOORS).get("d"), Door | None)


def wrong(producer: Producer, reading: Reading) -> None:
    producer.send(streams.REEDINGS, reading)  # type: ignore
    producer.send(READINGS, {"sensor": "s", "at": NOW, "cuont": 1})  # type: ignore
    producer.send(READINGS, {"sensor": "s"})  # type: ignore
    producer.send(READINGS, {"sensor": 1, "at": NOW})  # type: ignore
    producer.send(READINGS, {"sensor": "s", "at": NOW, "unit": "K"})  # type: ignore
    producer.send(READINGS, {"sensor": "s", "at": NOW, "tags": "hot"})  # type: ignore
    producer.send(READINGS, reading, key={"sensr": "s"})  # type: ignore
    producer.send(COMMANDS, {"idd": 5})  # type: ignore
    producer.send(DOORS, {"door": "d", "event": {"kind": "opened"}})  # type: ignore
    producer.send(DOORS, reading)  # type: ignore
    reading["cuont"]  # type: ignore
    reading["place"]["room"]  # type: ignore
    Consumer(DOORS, "monitor", on_reading)  # type: ignore
    Consumer(DOORS, "monitor", on_readings, batch_size=10)  # type: ignore
    Consumer(READINGS, "monitor", on_readings)  # type: ignore
    Table(DOORS)["d"]["sensor"]  # type: ignore
    Table(READINGS)[5]  # type: ignore
    FakeProducer().send(READINGS, {"sensor": "s"})  # type: ignore
    message({"door": "d"}, topic=DOORS)  # type: ignore
    deliver(on_door, FakeProducer().messages(READINGS))  # type: ignore
