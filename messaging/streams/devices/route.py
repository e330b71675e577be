"""Turns the payload of an MQTT message into records of its stream, or into a dead letter. Pure."""

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import asdict, dataclass, replace
from functools import lru_cache
from typing import Any, NamedTuple, Self
from zoneinfo import ZoneInfo

from messaging.languages import time_limit
from messaging.languages.interface import Coder, TooLargeError, WireError
from messaging.languages.shape import declares_more, remove_unknown
from messaging.streams.dead_letters import DeadLetterClass, queue_name
from messaging.streams.devices import keys, reading, rejected, times, zones
from messaging.streams.devices.rejected import KEPT_BYTES
from messaging.streams.devices.traces import Trace
from messaging.streams.model import PayloadRules, StreamEntry
from messaging.streams.mqtt import Pattern

__all__ = ["KEPT_BYTES", "LARGEST_PACKET", "OUTPUT", "Converted", "OutgoingRecord", "Route", "TooLargeError"]

LARGEST_PACKET = 16 * 2**20
"""The size limit of an MQTT packet in bytes. The bridge holds a whole packet in memory."""
TOPIC_HEADER = "mqtt.topic"
OUTPUT = "mqttRoute"
"""The output of a stream's component with its route, as JSON text: Pulumi would round large numbers."""
MOST_SECONDS = 2.0
"""The limit of CPU time for converting one payload."""
MOST_BYTES = 4 * 2**20
"""The size limit of all records of one payload together, unless the stream's limit is larger."""
_SMALL_BYTES = 1000
"""A message up to this size is converted without a time limit, unless its schema is costly to check."""
_FRAME_BYTES = 150
"""What Kafka's format and compression add to a batch with one record, and the name of its header."""
_TRACE_FRAME_BYTES = 30
"""The names of the two trace headers, and their lengths."""
_PLAIN_JSON = PayloadRules()
_declares_more = lru_cache(1024)(declares_more)


class OutgoingRecord(NamedTuple):
    """The arguments of `Producer.send_bytes`."""

    topic: str
    value: bytes
    key: bytes
    headers: tuple[tuple[str, bytes], ...] = ()


class Converted(NamedTuple):
    """What one MQTT message has become. An empty array has no records."""

    records: tuple[OutgoingRecord, ...]
    ignored_fields: int


@dataclass(frozen=True, kw_only=True, slots=True)
class Route:
    """Where the messages of some MQTT topics go."""

    stream: str
    pattern: Pattern
    queue: str
    limit: int
    """The stream's ``max.message.bytes``."""
    has_key_schema: bool = False
    """Whether messages must wait for a key schema, which `pulumi up` may register after the value's."""
    rules: PayloadRules = _PLAIN_JSON

    @classmethod
    def of_stream(cls, stream: StreamEntry, largest_bytes: int | str) -> Self:
        """Returns a stream's route. `largest_bytes` is the brokers' default for its limit."""
        preferred = DeadLetterClass.VALIDATION_ERROR
        return cls(
            stream=stream.name,
            pattern=Pattern(stream.mqtt_topic),
            queue=queue_name(
                stream.name, preferred if preferred in stream.queues else DeadLetterClass.GENERAL
            ),
            has_key_schema=any(subject.name == f"{stream.name}-key" for subject in stream.subjects),
            limit=int(float(stream.settings.get("max.message.bytes", largest_bytes))),
            rules=stream.mqtt_payload,
        )

    @classmethod
    def of_plain(cls, plain: Mapping[str, Any]) -> Self:
        """Reads what `to_plain` has returned."""
        return cls(
            stream=plain["stream"],
            pattern=Pattern(plain["pattern"]),
            queue=plain["queue"],
            has_key_schema=plain.get("has_key_schema", False),
            limit=plain["limit"],
            rules=PayloadRules(**plain.get("rules", {})),
        )

    def to_plain(self) -> dict[str, Any]:
        """Returns the route as JSON, without the rules that have their default."""
        rules = {name: value for name, value in asdict(self.rules).items() if value}
        return {
            "stream": self.stream,
            "pattern": self.pattern.text,
            "queue": self.queue,
            "has_key_schema": self.has_key_schema,
            "limit": self.limit,
            **({"rules": rules} if rules else {}),
        }

    def convert(
        self,
        topic: str,
        payload: bytes,
        arrived_ms: int,
        of_value: Coder,
        of_key: Coder | None,
        earlier: Sequence[Coder] = (),
    ) -> Converted:
        """Returns all records of a message, or raises a WireError: a TooLargeError if it is past a limit.

        If the newest version refuses the payload, or ignores some fields, the `earlier` ones are tried.
        """
        if len(payload) > self.limit:
            raise TooLargeError(f"{self.stream} takes at most {self.limit} bytes")
        conversion: _Conversion | _Versions = (
            _Versions(self, topic, arrived_ms, of_value, of_key, earlier)
            if earlier
            else _Conversion(self, topic, arrived_ms, of_value, of_key)
        )
        try:
            if len(payload) + len(topic) <= _SMALL_BYTES and not of_value.shape.is_costly:
                return conversion.of(payload)
            return time_limit.within(MOST_SECONDS, lambda: conversion.of(payload))
        except time_limit.TimeLimitError:
            raise TooLargeError(f"checking it takes more than {MOST_SECONDS:g} seconds") from None
        except RecursionError:
            raise WireError("the message is nested too deeply") from None

    def traced(self, records: Sequence[OutgoingRecord], trace: Trace) -> Sequence[OutgoingRecord]:
        """Adds the trace to each record that has room for it: Kafka must not refuse one for its trace."""
        if not trace:
            return records
        room = self.limit - _TRACE_FRAME_BYTES - sum(len(value) for _, value in trace)
        return [
            record._replace(headers=record.headers + trace) if _size(record) <= room else record
            for record in records
        ]

    def dead_letter(
        self,
        topic: str,
        payload: bytes,
        reason: str,
        arrived_ms: int,
        *,
        is_cut: bool = False,
        sequence: int | None = None,
        trace: Trace = (),
        of_value: Coder | None = None,
        of_key: Coder | None = None,
    ) -> OutgoingRecord:
        """Returns the dead letter that keeps a payload, or with `is_cut` its beginning."""
        levels = dict(zip(self.pattern.names, self.pattern.match(topic) or (), strict=False))
        known = dict(self.rules.constants)
        of_payload = [name for name in of_key.fields or () if name not in levels] if of_key else []
        # An array may hold several devices. Its sender's letters keep their order under one key.
        if of_payload and of_value and not self.rules.split and len(payload) <= self.limit:
            known |= keys.fields_in(payload, of_payload, of_value)
        key = keys.of_dead_letter("/".join(levels.values()) or topic, levels, known, of_key)
        headers = rejected.headers(topic, reason, arrived_ms, len(payload) if is_cut else None, sequence)
        kept = payload[:KEPT_BYTES] if is_cut else payload
        return OutgoingRecord(self.queue, kept, key, (*headers.items(), *trace))


@dataclass(slots=True)
class _Versions:
    """Chooses the version of the schema for one MQTT message: a fleet is not upgraded in one step."""

    route: Route
    topic: str
    arrived_ms: int
    newest: Coder
    of_key: Coder | None
    earlier: Sequence[Coder]

    def of(self, payload: bytes) -> Converted:
        """Converts with the highest version that ignores the fewest fields; raises the newest's refusal."""
        conversion = _Conversion(self.route, self.topic, self.arrived_ms, self.newest, self.of_key)
        try:
            converted = conversion.of(payload)
        except TooLargeError:
            raise
        except WireError:
            if older := self._best(payload, self.earlier, None):
                return older
            raise
        if not converted.ignored_fields:
            return converted
        fuller = [coder for coder in self.earlier if _declares_more(coder.shape, self.newest.shape)]
        return self._best(payload, fuller, converted) or converted

    def _best(self, payload: bytes, coders: Sequence[Coder], best: Converted | None) -> Converted | None:
        if coders and not time_limit.is_set():
            return time_limit.within(MOST_SECONDS, lambda: self._best(payload, coders, best))
        for coder in coders:
            time_limit.check()
            try:
                converted = self._with_earlier(payload, coder)
            except WireError:
                continue
            if not converted.ignored_fields:
                return converted
            if best is None or converted.ignored_fields < best.ignored_fields:
                best = converted
        return best

    def _with_earlier(self, payload: bytes, coder: Coder) -> Converted:
        """If the route fills a field that this version lacks, the newest is written, and counts the loss."""
        route = self.route
        filled = {*route.pattern.names, *route.rules.constants, route.rules.arrival_time}
        lacking = filled.intersection(self.newest.fields or ()).difference(coder.fields or ())
        of_key = None if lacking else self.of_key
        conversion = _Conversion(
            route, self.topic, self.arrived_ms, coder, of_key, newest=self.newest, unfilled=lacking
        )
        converted = conversion.of(payload)
        for record in converted.records:
            coder.refuse_unreadable(record.value, self.newest)
        if not lacking:
            return converted
        lenient = replace(route, rules=replace(route.rules, ignores_unknown=True))
        return _Conversion(lenient, self.topic, self.arrived_ms, self.newest, self.of_key).of(payload)


class _Conversion:
    """Converts one MQTT message, and holds the values that its records share."""

    def __init__(
        self,
        route: Route,
        topic: str,
        arrived_ms: int,
        of_value: Coder,
        of_key: Coder | None,
        *,
        newest: Coder | None = None,
        unfilled: Collection[str] = (),
    ) -> None:
        """If `of_value` is an earlier version, no field of the `newest` counts as unknown."""
        pattern = route.pattern
        levels = pattern.match(topic)
        if levels is None:
            raise WireError(f"its topic does not match {pattern.text}")
        if "" in levels:
            raise WireError(f"its topic has no {pattern.names[levels.index('')]}")
        self._route = route
        self._of_value = of_value
        self._newest = newest
        self._of_key = of_key
        self._levels = {name: levels[number] for name, number in pattern.positions}
        self._key_text = "/".join(levels) or topic
        self._topic = topic.encode(errors="replace")
        self._ignored = 0
        self._defaults = route.rules.constants
        if unfilled:
            self._levels = {name: level for name, level in self._levels.items() if name not in unfilled}
            self._defaults = {name: value for name, value in self._defaults.items() if name not in unfilled}
        if (name := route.rules.arrival_time) and name not in unfilled:
            self._defaults = {**self._defaults, name: reading.time_for(of_value.shape, name, arrived_ms)}

    def of(self, payload: bytes) -> Converted:
        """Returns the records of the message's payload."""
        route = self._route
        rules = route.rules
        if rules.is_binary:
            if not payload:  # valid Protobuf, but in MQTT it clears a retained message
                raise WireError("it is empty")
            data, self._ignored = self._of_value.known_binary(payload, may_drop=rules.ignores_unknown)
            if self._ignored and self._newest:
                whole, kept = (self._newest.known_binary(each, may_drop=True)[0] for each in (payload, data))
                if len(kept) < len(whole):
                    raise WireError("it has a field of a later version")
            contents = [data]
        elif rules.field or rules.split:
            contents = reading.contents(payload, rules, self._of_value.shape)
        else:
            contents = [reading.json_of(payload)]
        records = tuple(self._elements(contents)) if len(contents) != 1 else (self._record(contents[0]),)
        return Converted(records, self._ignored)

    def _elements(self, contents: list[Any]) -> Iterator[OutgoingRecord]:
        """Checks sizes, too: if Kafka refused one element, a replay would repeat the others."""
        route = self._route
        total = 0
        for number, content in enumerate(contents, 1):
            time_limit.check()
            try:
                record = self._record(content)
            except WireError as error:
                kind = TooLargeError if isinstance(error, TooLargeError) else WireError
                raise kind(f"element {number} of {len(contents)}: {error}") from None
            size = _size(record)
            if size > route.limit:
                raise TooLargeError(
                    f"element {number} needs {size} bytes, and {route.stream} takes at most {route.limit}"
                )
            total += size
            self._refuse_large(total)
            yield record

    def _refuse_large(self, size: int) -> None:
        if size > MOST_BYTES and size > self._route.limit:
            raise TooLargeError(f"its records have more than {max(MOST_BYTES, self._route.limit)} bytes")

    def _record(self, content: Any) -> OutgoingRecord:
        rules = self._route.rules
        if rules.ignores_unknown:
            shapes = [self._of_value.shape, self._newest.shape] if self._newest else [self._of_value.shape]
            self._ignored += remove_unknown(content, shapes)
        if zone := rules.time_zone:
            content = zones.with_zone(content, [self._of_value.shape], ZoneInfo(zone))
        content = times.in_field_units(content, rules, self._of_value)
        if self._of_value.shape.text_fields.issuperset(self._levels):
            return self._written(content, self._levels, is_text=True)
        reasons = []
        for levels in keys.readings(tuple(self._levels.values())):
            time_limit.check()
            try:
                return self._written(content, dict(zip(self._levels, levels, strict=True)), is_text=False)
            except TooLargeError:
                raise
            except WireError as error:
                reasons.append(str(error))
        raise WireError(min(reasons, key=len))

    def _written(self, content: Any, fields: Mapping[str, str | int], *, is_text: bool) -> OutgoingRecord:
        of_value = self._of_value
        of_key = self._of_key
        if isinstance(content, bytes):
            data = of_value.write_binary(content, self._defaults, fields)
        else:
            content = self._filled(content, fields)
            data = of_value.write_json(content)
        self._refuse_large(len(data))
        of_payload = [name for name in of_key.fields or () if name not in fields] if of_key else ()
        if of_payload or not is_text:
            fields = of_value.read_fields(data, content, (*fields, *of_payload))
            keys.refuse_other_numbers(fields, self._levels)
        key = keys.of_message(self._key_text, fields, of_key)
        return OutgoingRecord(self._route.stream, data, key, ((TOPIC_HEADER, self._topic),))

    def _filled(self, content: Any, fields: Mapping[str, str | int]) -> Any:
        """Adds the defaults that the content lacks. Fields from the MQTT topic override the content's."""
        if not (fields or self._defaults):
            return content
        if not isinstance(content, dict):
            raise WireError("it is not a JSON object")
        field_of = self._of_value.field_of
        filled = {name: value for name, value in content.items() if field_of(name) not in fields}
        if self._defaults:
            given = {field_of(name) for name, value in filled.items() if value is not None}
            for group in self._of_value.shape.exclusive:
                given.update(() if given.isdisjoint(group) else group)
            filled.update((name, value) for name, value in self._defaults.items() if name not in given)
        filled.update(fields)
        return filled


def _size(record: OutgoingRecord) -> int:
    """Returns the most that a batch with only this record can take."""
    size = len(record.value) + len(record.key) + sum(len(value) for _, value in record.headers)
    return size + _FRAME_BYTES + size // 1000
