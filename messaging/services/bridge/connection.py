"""A connection to an MQTT broker that stays open while the bridge has no room to read from it."""

import math
import select
import socket
import ssl
import tempfile
import threading
import time
from collections import deque
from collections.abc import Iterator, Mapping
from contextlib import contextmanager, suppress
from urllib.parse import urlsplit

from messaging.conventions import ports
from messaging.errors import MessagingError
from messaging.security.tls import distrust, verify_alike
from messaging.services.bridge import packets
from messaging.services.bridge.packets import Answer, ConnAck, ConnectRequest, MqttMessage, PingAnswer

_ANSWER_SECONDS = 30.0
_CONNECT_SECONDS = 5.0
_CLOSE_SECONDS = 2.0
_STEP_SECONDS = 0.2
_READ_BYTES = 2**16


class MqttConnection:
    """An MQTT connection for one thread. Sending and receiving raise an OSError once it has ended."""

    def __init__(self, stream: socket.socket, request: ConnectRequest, stop: threading.Event) -> None:
        """Waits for the answer to a request that was sent, or for `stop`."""
        self._socket = stream
        self._received = bytearray()
        self._silent_seconds = 0.0
        """For how long `receive` has waited since the broker last sent anything."""
        self._open_pings: deque[float] = deque()
        self.answered_at = -math.inf
        """When the broker last answered a ping."""
        began_at = time.monotonic()
        self._pinged_at = -math.inf  # the first ping goes at once, to measure the round trip
        self._keep_alive_seconds = request.keep_alive_seconds
        grant = None
        deadline = began_at + _ANSWER_SECONDS
        while grant is None and not stop.is_set() and time.monotonic() < deadline:
            self._fill(_STEP_SECONDS)
            grant = self._next_packet()
        if not isinstance(grant, ConnAck):
            raise ConnectionError("it does not answer as an MQTT broker does")
        self.grant = grant
        self.round_trip = time.monotonic() - began_at
        """The shortest time in which the broker has answered, in seconds."""
        self._keep_alive_seconds = grant.keep_alive_seconds or request.keep_alive_seconds

    def send(self, data: bytes = b"") -> None:
        """Sends packets, and a ping if one is due. Call it every second, also without packets."""
        if time.monotonic() - self._pinged_at > self._keep_alive_seconds / 3:
            self._pinged_at = time.monotonic()
            self._open_pings.append(self._pinged_at)
            data += packets.PING
        if data:
            self._socket.sendall(data)

    def ping_soon(self) -> None:
        """Makes a ping due, unless one is unanswered."""
        if not self._open_pings:
            self._pinged_at = -math.inf

    def receive(self, seconds: float) -> MqttMessage | Answer | ConnAck | None:
        """Returns the next packet; None if the broker sends nothing for `seconds`."""
        while (packet := self._next_packet()) is None and self._fill(seconds):
            self.send()  # a large packet on a slow line must not hold up the pings
        return packet

    def disconnect(self) -> None:
        """Lets the broker close first: closing with unread data can lose the last acknowledgements."""
        deadline = time.monotonic() + _CLOSE_SECONDS
        with suppress(OSError):
            self.send(packets.DISCONNECT)
            while time.monotonic() < deadline and self._fill(_CLOSE_SECONDS):
                self._received.clear()

    def _next_packet(self) -> MqttMessage | Answer | ConnAck | None:
        while (bounds := packets.bounds(self._received)) and bounds[1] <= len(self._received):
            start, end = bounds
            packet = packets.read(self._received[0], memoryview(self._received)[start:end])
            del self._received[:end]
            if not isinstance(packet, PingAnswer):
                return packet
            self.answered_at = time.monotonic()
            if self._open_pings:
                self.round_trip = min(self.round_trip, self.answered_at - self._open_pings.popleft())
        return None

    def _fill(self, seconds: float) -> bool:
        """Waits up to `seconds` for data, buffers it, and returns whether any arrived."""
        is_decrypted = isinstance(self._socket, ssl.SSLSocket) and self._socket.pending()
        if not is_decrypted and not select.select([self._socket], [], [], seconds)[0]:
            self._silent_seconds += seconds
            if self._silent_seconds > self._keep_alive_seconds:
                raise ConnectionError(f"the broker has not answered for {self._keep_alive_seconds} s")
            return False
        data = self._socket.recv(_READ_BYTES)
        if not data:
            raise ConnectionError("the broker closed the connection")
        self._received += data
        self._silent_seconds = 0.0
        return True


class MqttBroker:
    """An MQTT broker, and the login there."""

    def __init__(self, settings: Mapping[str, str]) -> None:
        """Raises a MessagingError if the certificates cannot be used."""
        self.url = settings["url"]
        self._login = (settings.get("user", ""), settings.get("password", ""))
        self._settings = settings
        self._tls = _tls(settings) if self.url.startswith("mqtts:") else None

    @contextmanager
    def connect(self, request: ConnectRequest, stop: threading.Event) -> Iterator[MqttConnection]:
        """Opens a connection; raises an OSError if the broker does not accept it."""
        url = urlsplit(self.url)
        if "pairFile" in self._settings:  # `pulumi up` renews that file in the running container
            self._tls = _tls(self._settings)
        port = url.port or (ports.MQTT_TLS if self._tls else ports.MQTT)
        with socket.create_connection((url.hostname, port), _CONNECT_SECONDS) as plain:
            plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            plain.settimeout(_ANSWER_SECONDS)
            with _secured(plain, self._tls, url.hostname) if self._tls else plain as stream:
                stream.sendall(packets.connect(request, *self._login))
                connection = MqttConnection(stream, request, stop)
                yield connection
                connection.disconnect()


def _secured(plain: socket.socket, tls: ssl.SSLContext, host: str | None) -> ssl.SSLSocket:
    try:
        return tls.wrap_socket(plain, server_hostname=host)
    except ssl.SSLCertVerificationError as error:
        raise ConnectionError(f"it {distrust(error, 'mqtt.authority')}") from None


def _tls(settings: Mapping[str, str]) -> ssl.SSLContext:
    try:
        context = ssl.create_default_context(
            cafile=settings.get("authorityFile"), cadata=settings.get("authority")
        )
        verify_alike(context)
        if "pairFile" in settings:
            context.load_cert_chain(settings["pairFile"], password="")
        elif "pair" in settings:
            with tempfile.NamedTemporaryFile("w") as file:  # Python reads keys only from files
                file.write(settings["pair"])
                file.flush()
                context.load_cert_chain(file.name, password="")
    except ssl.SSLError as error:
        raise MessagingError(f"mqtt.authority, mqtt.certificate or its key cannot be used: {error}") from None
    return context
