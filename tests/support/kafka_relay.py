"""Relays on 127.0.0.1 in front of a single plaintext broker: a slow network, and a change of leader."""

import contextlib
import queue
import socket
import threading
import time

from confluent_kafka import KafkaError

from tests.support.relay import Relay

PRODUCE = 0
METADATA = 3
FIRST_WITH_TOPIC_IDS = 13


class KafkaRelay(Relay):
    """Delays each response by `latency` seconds. Metadata names the relay, so clients stay with it."""

    def __init__(self, port, latency=0.0):
        super().__init__(port, "127.0.0.1")
        self.brokers = self.url.removeprefix("http://")
        self._latency = latency

    def _serve(self, client):
        responses = queue.SimpleQueue()
        delivering = threading.Thread(target=_deliver, args=(responses, client), daemon=True)
        with client, socket.create_connection(("127.0.0.1", self._port)) as broker:
            for connection in (client, broker):
                connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            self._open.add(client)
            delivering.start()
            with contextlib.suppress(OSError):
                while not self._is_away:  # Kafka, too, handles a connection's requests one after another
                    response = self._respond(_receive(client), broker)
                    responses.put((time.monotonic() + self._latency, response))
            responses.put(None)
            delivering.join()
            self._open.discard(client)

    def _respond(self, request, broker):
        _send(broker, request)
        response = _receive(broker)
        if int.from_bytes(request[:2]) != METADATA:
            return response
        own_port = self._listener.getsockname()[1]
        return response.replace(b"localhost" + self._port.to_bytes(4), b"127.0.0.1" + own_port.to_bytes(4))


class LeaderChange(KafkaRelay):
    """Hangs up once the broker has stored `last_value`, then answers some writes with NOT_LEADER.

    All writes must go to one partition.
    """

    def __init__(self, port, last_value, refusals):
        super().__init__(port, latency=0.05)
        self.refusals_left = refusals
        self._last_value = last_value
        self._lost_response = b""

    def _respond(self, request, broker):
        if int.from_bytes(request[:2]) == PRODUCE:
            if not self._lost_response and self._last_value in request:
                self._lost_response = super()._respond(request, broker)
                raise ConnectionAbortedError
            if self._lost_response and self.refusals_left:
                self.refusals_left -= 1
                return _refusal(request, self._lost_response, KafkaError.NOT_LEADER_FOR_PARTITION)
        return super()._respond(request, broker)


class FirstWriteFails(KafkaRelay):
    """Answers the first write as a leader does that lacks followers, before or after it has stored it."""

    def __init__(self, port, *, is_stored):
        super().__init__(port, latency=0.3)
        self._is_stored = is_stored
        self._has_failed = False

    def _respond(self, request, broker):
        if int.from_bytes(request[:2]) != PRODUCE or self._has_failed:
            return super()._respond(request, broker)
        self._has_failed = True
        if self._is_stored:
            response = super()._respond(request, broker)
            return _refusal(request, response, KafkaError.NOT_ENOUGH_REPLICAS_AFTER_APPEND)
        damaged = bytearray(request)
        damaged[-10] ^= 1  # within the records, so the broker stores nothing
        return _refusal(request, super()._respond(bytes(damaged), broker), KafkaError.NOT_ENOUGH_REPLICAS)


def _refusal(request, other_response, code):
    response = bytearray(other_response)
    response[:4] = request[4:8]  # the correlation id
    topic_bytes = 16 if int.from_bytes(request[2:4]) >= FIRST_WITH_TOPIC_IDS else response[6]
    # The header and the number of topics, the topic, the number of partitions and the first one's index.
    error = 6 + topic_bytes + 5
    response[error : error + 2] = code.to_bytes(2)
    return bytes(response)


def _deliver(responses, client):
    with contextlib.suppress(OSError):
        for due, response in iter(responses.get, None):
            time.sleep(max(0, due - time.monotonic()))
            _send(client, response)


def _receive(connection):
    size = int.from_bytes(connection.recv(4, socket.MSG_WAITALL))
    if not size or len(frame := connection.recv(size, socket.MSG_WAITALL)) < size:
        raise ConnectionResetError
    return frame


def _send(connection, frame):
    connection.sendall(len(frame).to_bytes(4) + frame)
