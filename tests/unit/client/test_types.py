"""mypy ties values, keys and handlers to a stream's handle, and still accepts programs that use names."""

import re
import subprocess
import sys

from tests.support.harness import ROOT

PROGRAM = """
from typing import NotRequired, TypedDict
from messaging.client import Consumer, Message, Producer, StreamHandle
from messaging.client.testing import FakeProducer, deliver, message
class Reading(TypedDict):
    id: str
    t: float
class ReadingInput(TypedDict):
    id: str
    t: NotRequired[float]
class Command(TypedDict):
    cmd: int
READINGS: StreamHandle[Reading, str, ReadingInput] = StreamHandle({})
COMMANDS: StreamHandle[Command, int, Command] = StreamHandle({})
def of_reading(m: Message[Reading]) -> None: ...
async def of_reading_async(m: Message[Reading, str]) -> None: ...
def of_batch(m: list[Message[Reading]]) -> None: ...
def of_tombstones(m: Message[Reading | None]) -> None: ...
def of_both(m: Message[Reading | Command]) -> None: ...
def of_both_in_batches(m: list[Message[Reading | Command]]) -> None: ...
def untyped(m: Message) -> None: ...
producer = Producer()
read: Reading
maybe: Reading | None
Consumer(READINGS, "g", of_reading)
Consumer(READINGS, "g", of_reading_async, attempts=3)
Consumer(READINGS, "g", of_batch, batch_size=3)
Consumer(READINGS, "g", of_tombstones, tombstones=True)
Consumer(READINGS, "g", untyped)
Consumer(READINGS, "g", of_both)
Consumer(READINGS.queues, "g", of_reading)
Consumer([READINGS, COMMANDS], "g", of_both)
Consumer([READINGS, COMMANDS], "g", of_both_in_batches, batch_size=2)
Consumer([READINGS, COMMANDS], "g", untyped)
Consumer([READINGS, "x"], "g", untyped)
Consumer("x", "g", lambda m: m.value["a"])
Consumer(["x"], "g", of_reading, plain=True)
Consumer("x", "g", of_batch, batch_size=2)
Consumer(READINGS, "g", lambda m: m.value["id"])
producer.send(READINGS, {"id": "a"}, key="a")
producer.send(READINGS, None, key="a")
producer.send(READINGS, maybe, key="a")
FakeProducer().send(READINGS, {"id": "a"})
Consumer(READINGS, "g", lambda m: producer.send(READINGS, m.value, key=m.key))
producer.send("x", {"q": 1}, key=3)
deliver(of_reading, [message({"id": "a"}, topic=READINGS)])
deliver(of_reading, [message(read, topic=READINGS)])
deliver(of_reading, [message({"x": "a"})])
deliver(lambda m: m.value, [message({"x": "a"})])
deliver(lambda m: len(m), [message({"x": "a"})], batch_size=2)
deliver(of_batch, FakeProducer("x").messages(READINGS), batch_size=2)
FakeProducer("x").messages("a")[0].value["z"]
Consumer(COMMANDS, "g", of_reading)  # wrong
Consumer([READINGS, COMMANDS], "g", of_reading)  # wrong
Consumer(READINGS, "g", of_batch)  # wrong
Consumer(READINGS, "g", of_reading, batch_size=2)  # wrong
Consumer(READINGS, "g", of_reading, tombstones=True)  # wrong
Consumer(READINGS, "g", lambda m: m.value["idd"])  # wrong
producer.send(READINGS, {"idd": "a"})  # wrong
producer.send(READINGS, {"id": "a", "x": 1})  # wrong
producer.send(READINGS, {"id": "a"}, key=3)  # wrong
deliver(of_reading, [message({"cmd": 1}, topic=COMMANDS)])  # wrong
message({"idd": "a"}, topic=READINGS)  # wrong
FakeProducer().send(READINGS, {"id": 1})  # wrong
"""


def test_mypy_refuses_exactly_the_wrong_lines_and_names_a_misspelt_field(tmp_path):
    program = tmp_path / "program.py"
    program.write_text(PROGRAM)
    command = [sys.executable, "-m", "mypy", "--follow-imports=silent", program]

    output = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False).stdout

    refused = {int(number) for number in re.findall(r"(?m)program\.py:(\d+): error", output)}
    wrong = {number for number, line in enumerate(PROGRAM.splitlines(), 1) if line.endswith("# wrong")}
    assert refused == wrong, output
    assert 'Extra key "idd"' in output
