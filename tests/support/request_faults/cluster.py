"""librdkafka's mock broker behind a relay, which notes each request and lets a fault strike it.

The mock takes any write of an idempotent producer, so the relay checks sequence numbers as Kafka does.
Without that, each refused write would put the messages behind it out of order.
"""

import asyncio
import contextlib
import re
import struct
from collections import Counter, defaultdict, deque
from dataclasses import dataclass, field

from confluent_kafka import KafkaError
from kafka.protocol.api_key import ApiKey
from kafka.record import MemoryRecords, MemoryRecordsBuilder

from tests.fakes import client_brokers
from tests.support.request_faults.faults import AFTER_WRITING, Course, Mishap

TOPIC = GROUP = "readings"
QUEUE = "readings.dlq"
PARTITIONS = 2
KEYS = 4
_MARK = re.compile(rb"<(\d+)>")
_LAST_PLAIN_PRODUCE = 8
"""The last version with fields of a fixed size."""


def key_of(number):
    return f"key-{number % KEYS}"


class _Mock(client_brokers.Broker):
    def __init__(self):
        super().__init__()
        self.port = int(self.kafka["bootstrap.servers"].rpartition(":")[2])
        for topic in (TOPIC, QUEUE):
            self.create(topic, PARTITIONS)
        self._call("set_apiversion", ApiKey.Produce, 0, _LAST_PLAIN_PRODUCE)

    def _call(self, name, *arguments):
        client_brokers._call(f"rd_kafka_mock_{name}", self._cluster, *arguments)

    def throttle(self, request, seconds):
        self._call("broker_push_request_throttle", client_brokers._BROKER, request, 1, int(seconds * 1000))

    def set_topic_error(self, code):
        for topic in (TOPIC, QUEUE):
            self._call("topic_set_error", topic.encode(), code)

    def close(self):
        self._owner.close()


@dataclass
class _ProducerState:
    """What a partition knows of an idempotent producer."""

    epoch: int
    next_sequence: int
    answers: deque = field(default_factory=lambda: deque(maxlen=5))
    """The first sequence number of each of its last batches, and the answer."""


class Cluster:
    """One broker, with a topic and its dead letter queue. A message is known by the `<number>` in it."""

    def __init__(self, clock, late_seconds):
        """`late_seconds` is above the clients' timeout for a request."""
        self.requests = Counter()
        self.stored = defaultdict(list)
        """The numbers in TOPIC and in QUEUE, which stands for all queues, in the order of writing."""
        self.strikes = []
        """When the fault has struck."""
        self.fault = None
        """The fault while it is armed."""
        self.is_forgetting = False
        """Whether the next heartbeat's member will be unknown."""
        self._clock = clock
        self._late_seconds = late_seconds
        self._to_spare = 0
        self._connections = {}
        self._producers = {}
        self._checks_first_sequence = False
        """Whether it refuses an unknown producer that does not begin at 0, as Kafka did before 2.5."""
        # The mock gives an error to whichever request of its kind comes next.
        self._turns = {key: asyncio.Lock() for key in (ApiKey.Produce, ApiKey.Metadata, ApiKey.OffsetFetch)}

    async def __aenter__(self):
        self._mock = await asyncio.to_thread(_Mock)
        self._server = await asyncio.start_server(self._serve, "127.0.0.1", 0)
        self.address = f"127.0.0.1:{self._server.sockets[0].getsockname()[1]}"
        self._mock.advertise(self.address)
        self._own = await asyncio.open_connection("127.0.0.1", self._mock.port)
        return self

    async def __aexit__(self, *_):
        self._server.close()
        self._own[1].close()
        while self._connections:
            self._cut_all()
            await asyncio.wait(self._connections)
        await asyncio.to_thread(self._mock.close)

    def arm(self, fault):
        self.fault = fault
        self._to_spare = fault.spared

    def restart(self, *, forgets_members):
        self._cut_all()
        self.is_forgetting = forgets_members

    async def write(self, numbers):
        """Stores messages, whatever the fault. A message's number modulo PARTITIONS is its partition."""
        for partition in {number % PARTITIONS for number in numbers}:
            batch = MemoryRecordsBuilder(magic=2, compression_type=0, batch_size=2**20)
            for number in numbers:
                if number % PARTITIONS == partition:
                    batch.append(None, key_of(number).encode(), b"<%d>" % number)
            batch.close()
            records = bytes(batch.buffer())
            head = struct.pack(">hhii", -1, -1, 1000, 1) + _text(TOPIC)
            body = head + struct.pack(">iii", 1, partition, len(records)) + records
            await self._ask(ApiKey.Produce, 3, body)
        self.stored[TOPIC] += numbers

    async def committed(self):
        """The numbers of the messages before the group's committed offsets."""
        numbers = set()
        for partition in range(PARTITIONS):
            topic = struct.pack(">i", 1) + _text(TOPIC)
            body = _text(GROUP) + topic + struct.pack(">ii", 1, partition)
            answer = await self._ask(ApiKey.OffsetFetch, 1, body)
            (offset,) = struct.unpack_from(">q", answer, 4 + len(topic) + 8)
            own = [number for number in self.stored[TOPIC] if number % PARTITIONS == partition]
            numbers.update(own[: max(offset, 0)])
        return numbers

    async def _ask(self, key, version, body):
        async with self._turns[key]:
            return await _exchange(self._own, struct.pack(">hhih", key, version, 0, -1) + body)

    def _cut_all(self):
        for task in self._connections:
            task.cancel()

    def _serve(self, reader, writer):
        task = asyncio.create_task(self._relay(reader, writer))
        self._connections[task] = writer
        task.add_done_callback(lambda _: self._connections.pop(task).close())

    async def _relay(self, reader, writer):
        """Handles a connection's requests one after another, as Kafka does."""
        async with until_closed(writer), contextlib.AsyncExitStack() as cleanup:
            broker = await asyncio.open_connection("127.0.0.1", self._mock.port)
            await cleanup.enter_async_context(until_closed(broker[1]))
            while not writer.is_closing():
                request = await _receive(reader)
                key = ApiKey(int.from_bytes(request[:2]))
                self.requests[key] += 1
                effect = self._strike(key)
                if effect == Mishap.HANG:
                    while await reader.read(2**16):
                        pass
                if effect in (Mishap.CUT, Mishap.HANG):
                    return
                if effect == Mishap.LATE_REQUEST:
                    await asyncio.sleep(self._late_seconds)
                answer = await self._carry_out(broker, key, request, effect)
                if effect == Mishap.LOST_ANSWER:
                    return
                if effect == Mishap.LATE_ANSWER:
                    await asyncio.sleep(self._late_seconds)
                writer.write(len(answer).to_bytes(4) + answer)
                if effect == Mishap.THROTTLE:
                    await asyncio.sleep(self._late_seconds)

    def _strike(self, key):
        """Returns what happens to a request; empty for nothing."""
        if key == ApiKey.Heartbeat and self.is_forgetting:
            self.is_forgetting = False
            return "UNKNOWN_MEMBER_ID"
        if not (fault := self.fault) or fault.request != key:
            return ""
        self._to_spare -= 1
        if self._to_spare >= 0:
            return ""
        self.strikes.append(self._clock.now)
        if fault.course == Course.BRIEF and len(self.strikes) == fault.times:
            self.fault = None
        return fault.effect

    async def _carry_out(self, broker, key, request, effect):
        async def in_turn():
            async with self._turns[key]:
                return await self._answer(broker, key, request, effect)

        if key not in self._turns:
            return await self._answer(broker, key, request, effect)
        # A restart must not come between a write and the note of it.
        task = asyncio.create_task(in_turn())
        try:
            return await asyncio.shield(task)
        finally:
            await task

    async def _answer(self, broker, key, request, effect):
        code = getattr(KafkaError, effect) if effect.isupper() else 0
        if effect == "UNKNOWN_PRODUCER_ID":  # only such a broker gives this answer
            self._checks_first_sequence = True
        if effect == Mishap.THROTTLE:
            self._mock.throttle(key, self._late_seconds)
        if key == ApiKey.Produce and (not code or effect in AFTER_WRITING):
            answer = await self._append(broker, request)
            if not code:
                return answer
        if code and key == ApiKey.Metadata:
            self._mock.set_topic_error(code)
            try:
                return await _exchange(broker, request)
            finally:
                self._mock.set_topic_error(0)
        return await self._forward(broker, request, code)

    async def _forward(self, broker, request, code):
        if code:
            self._mock.refuse(int.from_bytes(request[:2]), code)
        return await _exchange(broker, request)

    async def _append(self, broker, request):
        topic, partition, records = _written(request)
        producer, epoch, sequence, count = struct.unpack_from(">qhii", records, 43)
        place = (topic, partition, producer)
        state = self._producers.get(place) if producer >= 0 else None
        if state and epoch < state.epoch:
            return await self._forward(broker, request, KafkaError.INVALID_PRODUCER_EPOCH)
        if state and epoch == state.epoch and (first_answer := dict(state.answers).get(sequence)):
            await self._forward(broker, request, KafkaError.DUPLICATE_SEQUENCE_NUMBER)  # uses up a throttle
            return request[4:8] + first_answer[4:]
        if not state and sequence > 0 and self._checks_first_sequence:
            return await self._forward(broker, request, KafkaError.UNKNOWN_PRODUCER_ID)
        # Today's Kafka takes any sequence number from a producer that the partition does not know.
        if state and sequence != (state.next_sequence if epoch == state.epoch else 0):
            return await self._forward(broker, request, KafkaError.OUT_OF_ORDER_SEQUENCE_NUMBER)
        answer = await _exchange(broker, request)
        if not state or epoch > state.epoch:
            state = self._producers[place] = _ProducerState(epoch, sequence)
        state.next_sequence = sequence + count
        state.answers.append((sequence, answer))
        for record in MemoryRecords(records).next_batch():
            self.stored[TOPIC if topic == TOPIC else QUEUE] += map(int, _MARK.findall(record.value or b""))
        return answer


@contextlib.asynccontextmanager
async def until_closed(writer):
    """Ends a block quietly when the other side hangs up, and closes the connection."""
    try:
        with contextlib.suppress(OSError, asyncio.IncompleteReadError):
            yield
    finally:
        writer.close()
        with contextlib.suppress(OSError):
            await writer.wait_closed()


def _written(request):
    """The topic, the partition and the batch of a write."""
    position = 10 + int.from_bytes(request[8:10])  # after the client's id
    _, _, _, topics, length = struct.unpack_from(">hhiih", request, position)
    position += 14 + length
    partitions, partition, size = struct.unpack_from(">iii", request, position)
    assert (topics, partitions) == (1, 1), "librdkafka now writes to several partitions in one request"
    return request[position - length : position].decode(), partition, request[position + 12 :][:size]


def _text(text):
    return len(text).to_bytes(2) + text.encode()


async def _receive(reader):
    return await reader.readexactly(int.from_bytes(await reader.readexactly(4)))


async def _exchange(connection, request):
    reader, writer = connection
    writer.write(len(request).to_bytes(4) + request)
    return await _receive(reader)
