"""Devices that remember what the broker has acknowledged to them."""

import itertools
import socket
import ssl
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager, suppress

from paho.mqtt.client import Client
from paho.mqtt.enums import CallbackAPIVersion

from tests.support.devices import reading

TOPIC = "devices/{name}/readings"


class _ClosingSocket(ssl.SSLSocket):
    """paho-mqtt leaves its socket open if the handshake fails, as it does while a container starts."""

    def do_handshake(self, *options):
        try:
            super().do_handshake(*options)
        except OSError:
            self.close()
            raise


class Connection:
    """One MQTT connection. Its calls raise an OSError once the broker has refused or closed it."""

    def __init__(self, broker, client_id, *, tls=None, login=None, will=(), connect=(), **options):
        """`will` has the arguments of paho's `will_set`, `connect` those of its `connect`."""
        # The callbacks must not refer to self: in a cycle, the client's sockets may be collected unclosed.
        self.received = received = []
        self._answers = answers = {}
        self.client = Client(CallbackAPIVersion.VERSION2, client_id, reconnect_on_failure=False, **options)
        if context := tls or broker.tls(client_id):
            context.sslsocket_class = _ClosingSocket
            self.client.tls_set_context(context)
        if will:
            self.client.will_set(*will)
        self.client.max_inflight_messages = 0
        if login:
            self.client.username_pw_set(*login)
        self.client.on_message = lambda _client, _data, message: received.append(message)
        self.client.on_publish = lambda _client, _data, mid, code, _: answers.update({mid: code})
        self.client.on_subscribe = lambda _client, _data, mid, codes, _: answers.update({mid: codes[0]})
        self.client.connect(broker.host, broker.port, **dict(connect))
        self.wait(self.client.is_connected)

    def wait(self, condition):
        deadline = time.monotonic() + 120
        while not condition():
            assert time.monotonic() < deadline, "the broker neither answered nor closed the connection"
            if self.client.loop(0.5) and not condition():
                raise ConnectionError("the broker closed the connection")

    def wait_for_answer(self, mid):
        self.wait(lambda: mid in self._answers)
        if (code := self._answers.pop(mid)).is_failure:
            raise ConnectionError(code)

    def publish(self, topic, payload="", qos=1, **options):
        self.wait_for_answer(self.client.publish(topic, payload, qos, **options).mid)

    def subscribe(self, topic, qos=1):
        self.wait_for_answer(self.client.subscribe(topic, qos)[1])

    def vanish(self):
        """Ends the connection without a word, so that the broker publishes the will."""
        self.client.socket().shutdown(socket.SHUT_RDWR)
        self.client.loop(0)

    def close(self):
        self.client.disconnect()


class Fleet:
    """Admitted devices. Each reading has another number, and none is sent again: that could hide a loss."""

    def __init__(self, broker, names):
        self.acknowledged = []
        """Pairs of a device and a reading's number."""
        self._broker = broker
        self._names = names
        self._numbers = itertools.count(time.time_ns() // 1_000_000)

    def publish(self, each, topic=TOPIC):
        """Publishes `each` readings from every device, and waits for their acknowledgements."""

        def send(name):
            with closing(Connection(self._broker, name)) as connection:
                self._send(connection, name, each, topic)

        with ThreadPoolExecutor(8) as pool:
            list(pool.map(send, self._names))

    @contextmanager
    def publishing(self):
        """All devices publish meanwhile, and connect again when they are cut off."""
        stop = threading.Event()
        with ThreadPoolExecutor(len(self._names)) as pool:
            runs = [pool.submit(self._keep_sending, name, stop) for name in self._names]
            try:
                yield
            finally:
                stop.set()
        for run in runs:
            run.result()

    def _keep_sending(self, name, stop):
        while not stop.wait(0.5):
            with suppress(OSError), closing(Connection(self._broker, name)) as connection:
                while not stop.wait(0.2):
                    self._send(connection, name, 5, TOPIC)

    def _send(self, connection, name, count, topic):
        numbers = [next(self._numbers) for _ in range(count)]
        sent = [connection.client.publish(topic.format(name=name), reading(number), 1) for number in numbers]
        for number, message in zip(numbers, sent, strict=True):
            connection.wait_for_answer(message.mid)
            self.acknowledged.append((name, number))
