"""The packets of MQTT 5 that a subscriber writes and reads. Pure.

paho-mqtt encodes and decodes what comes from the bridge or the broker. It does not see a PUBLISH: that has
the properties of a device, and paho refuses some that brokers pass on.

Nor can the bridge use paho's client, which does not keep a connection alive while there is no room to read.
"""

from dataclasses import dataclass
from functools import lru_cache
from typing import Any, NamedTuple

from paho.mqtt.packettypes import PacketTypes
from paho.mqtt.properties import Properties, VariableByteIntegers
from paho.mqtt.reasoncodes import ReasonCode

from messaging.streams.devices import traces

FOREVER = 2**32 - 1
"""The expiry interval of a session that never ends."""
PING = bytes((PacketTypes.PINGREQ << 4, 0))
DISCONNECT = bytes((PacketTypes.DISCONNECT << 4, 0))
FIRST_FAILURE = 0x80
"""Reason codes from this one on are refusals."""

_SUBSCRIPTION_ID = 11
_USER_PROPERTY = 38
_FIXED_BYTES = {1: 1, 2: 4, 35: 2}
"""The sizes of payload format, message expiry and topic alias, by property."""
_STRINGS = (3, 8, 9)
"""Content type, response topic and correlation data."""
_QOS_1 = 0x01
_RETAINED_IF_NEW = 0x10
_NO_RETAINED = 0x20
_MORE = 0x80
"""The bit that says that another byte of a number follows."""
_SHORT_PROPERTIES_BYTES = 16
"""So few bytes hold no trace, and are the same in most messages of a subscription."""
_PUBACK = bytes((PacketTypes.PUBACK << 4, 2))


class MqttMessage(NamedTuple):
    """A PUBLISH."""

    topic: str
    payload: bytes
    packet_id: int = 0
    """0 with QoS 0, which is not acknowledged."""
    subscriptions: tuple[int, ...] = ()
    """The identifiers of the subscriptions for which the broker sends it."""
    is_repeat: bool = False
    is_retained: bool = False
    trace: traces.Trace = ()


class Answer(NamedTuple):
    """A SUBACK or an UNSUBACK, for one filter."""

    packet_id: int
    code: int
    reason: str


class PingAnswer:
    """A PINGRESP."""


@dataclass(frozen=True, kw_only=True, slots=True)
class ConnAck:
    """A CONNACK that accepts the connection. None means that the value of the client's request applies."""

    has_session: bool
    has_subscription_ids: bool = True
    session_seconds: int | None = None
    keep_alive_seconds: int | None = None


@dataclass(frozen=True, kw_only=True, slots=True)
class ConnectRequest:
    """A CONNECT."""

    client_id: str
    session_seconds: int
    """0 for a session that begins and ends with the connection."""
    window: int
    """How many messages the broker may send before it gets an acknowledgement."""
    largest_packet: int
    keep_alive_seconds: int = 60


def connect(request: ConnectRequest, user: str = "", password: str = "") -> bytes:
    """Returns a CONNECT."""
    flags = bool(user) << 7 | bool(password) << 6 | (not request.session_seconds) << 1
    properties = _properties(
        PacketTypes.CONNECT,
        SessionExpiryInterval=request.session_seconds,
        ReceiveMaximum=request.window,
        MaximumPacketSize=request.largest_packet,
    )
    header = _string("MQTT") + bytes((5, flags)) + request.keep_alive_seconds.to_bytes(2) + properties
    login = b"".join(_string(text) for text in (user, password) if text)
    return _packet(PacketTypes.CONNECT << 4, header + _string(request.client_id) + login)


def subscribe(packet_id: int, topic_filter: str, identifier: int = 0, *, with_retained: bool) -> bytes:
    """Returns a SUBSCRIBE with QoS 1. Only a new subscription can bring the retained messages."""
    properties = _properties(PacketTypes.SUBSCRIBE, SubscriptionIdentifier=identifier)
    options = _QOS_1 | (_RETAINED_IF_NEW if with_retained else _NO_RETAINED)
    body = packet_id.to_bytes(2) + properties + _string(topic_filter) + bytes((options,))
    return _packet(PacketTypes.SUBSCRIBE << 4 | 2, body)


def unsubscribe(packet_id: int, topic_filter: str) -> bytes:
    """Returns an UNSUBSCRIBE."""
    body = packet_id.to_bytes(2) + _properties(PacketTypes.UNSUBSCRIBE) + _string(topic_filter)
    return _packet(PacketTypes.UNSUBSCRIBE << 4 | 2, body)


def acknowledge(packet_id: int) -> bytes:
    """Returns a PUBACK."""
    return _PUBACK + packet_id.to_bytes(2)


def bounds(data: bytearray) -> tuple[int, int] | None:
    """Returns where the body of the first packet begins and ends; None if its header is not complete."""
    try:
        length, start = _number(data, 1)
    except IndexError:
        return None
    return start, start + length


def read(first_byte: int, body: memoryview) -> MqttMessage | Answer | ConnAck | PingAnswer:
    """Reads a packet. Raises a ConnectionError if the connection must end."""
    kind = first_byte >> 4
    if kind == PacketTypes.DISCONNECT:
        raise ConnectionError(f"the broker ended the connection: {_reason(kind, body[0] if body else 0)}")
    try:
        match kind:
            case PacketTypes.PUBLISH:
                return _message(first_byte, body)
            case PacketTypes.SUBACK | PacketTypes.UNSUBACK:
                return Answer(int.from_bytes(body[:2]), body[-1], _reason(kind, body[-1]))
            case PacketTypes.CONNACK:
                return _grant(bytes(body))
            case PacketTypes.PINGRESP:
                return PingAnswer()
    except ConnectionError:
        raise
    except Exception as error:  # noqa: BLE001 - paho raises errors of many classes
        raise ConnectionError(f"the broker sent a packet that is not valid MQTT 5: {error}") from None
    raise ConnectionError(f"the broker sent an unexpected packet of type {kind}")


def _message(first_byte: int, body: memoryview) -> MqttMessage:
    topic_end = 2 + (body[0] << 8 | body[1])
    has_id = first_byte & 0b0110
    length, start = _number(body, topic_end + 2 if has_id else topic_end)
    read_properties = _short_properties if length <= _SHORT_PROPERTIES_BYTES else _message_properties
    subscriptions, trace = read_properties(body[start : start + length].tobytes())
    topic = body[2:topic_end].tobytes().decode("utf-8", "replace")
    payload = body[start + length :].tobytes()
    packet_id = body[topic_end] << 8 | body[topic_end + 1] if has_id else 0
    is_repeat = first_byte & 0b1000 != 0
    is_retained = first_byte & 0b0001 != 0
    return MqttMessage(topic, payload, packet_id, subscriptions, is_repeat, is_retained, trace)


def _message_properties(properties: bytes) -> tuple[tuple[int, ...], traces.Trace]:
    """Returns the subscription identifiers and the trace. It stops at a malformed property."""
    identifiers = []
    user_properties = []
    position = 0
    while position < len(properties):
        name = properties[position]
        position += 1
        if name == _SUBSCRIPTION_ID:
            try:
                identifier, position = _number(properties, position)
            except IndexError:
                break
            identifiers.append(identifier)
        elif name in _FIXED_BYTES:
            position += _FIXED_BYTES[name]
        elif name in _STRINGS:
            _, position = _read_string(properties, position)
        elif name == _USER_PROPERTY:
            key, position = _read_string(properties, position)
            value, position = _read_string(properties, position)
            user_properties.append((key.decode("latin-1"), value))
        else:
            break
    return tuple(identifiers), traces.context(user_properties) if user_properties else ()


_short_properties = lru_cache(1024)(_message_properties)


def _read_string(data: bytes, position: int) -> tuple[bytes, int]:
    """Returns the bytes of a string, and the position after it."""
    end = position + 2 + int.from_bytes(data[position : position + 2])
    return data[position + 2 : end], end


def _grant(body: bytes) -> ConnAck:
    if code := body[1]:
        reason = _reason(PacketTypes.CONNACK, code) if code >= FIRST_FAILURE else "it has only MQTT 3"
        raise ConnectionError(f"the broker refuses the connection of MQTT 5: {reason}")
    properties: Any = Properties(PacketTypes.CONNACK)  # type: ignore[no-untyped-call]
    properties.unpack(body[2:])
    return ConnAck(
        has_session=bool(body[0] & 1),
        has_subscription_ids=bool(getattr(properties, "SubscriptionIdentifierAvailable", True)),
        session_seconds=getattr(properties, "SessionExpiryInterval", None),
        keep_alive_seconds=getattr(properties, "ServerKeepAlive", None),
    )


def _reason(kind: int, code: int) -> str:
    try:
        return str(ReasonCode(kind, identifier=code))
    except (KeyError, ValueError):
        return f"reason code {code}"


def _number(data: bytes | bytearray | memoryview, position: int) -> tuple[int, int]:
    """Returns a variable byte integer and the position after it; raises an IndexError if it is cut off."""
    value = shift = 0
    while (byte := data[position]) >= _MORE:
        value |= (byte - _MORE) << shift
        shift += 7
        position += 1
    return value | byte << shift, position + 1


def _properties(kind: int, **values: int) -> bytes:
    """Encodes the properties that are not 0."""
    properties: Any = Properties(kind)  # type: ignore[no-untyped-call]
    for name, value in values.items():
        if value:
            setattr(properties, name, value)
    return bytes(properties.pack())


def _string(text: str) -> bytes:
    data = text.encode()
    return len(data).to_bytes(2) + data


def _packet(first_byte: int, body: bytes) -> bytes:
    length: bytes = VariableByteIntegers.encode(len(body))  # type: ignore[no-untyped-call]
    return bytes((first_byte,)) + length + body
