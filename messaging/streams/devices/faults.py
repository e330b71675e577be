"""Finds settings in a stream's ``mqtt`` that would make the bridge reject every payload. Pure."""

from collections.abc import Iterator

from messaging.errors import MessagingError, SchemaError
from messaging.languages import TITLES
from messaging.languages.interface import Coder
from messaging.languages.shape import Kind
from messaging.streams.devices import zones
from messaging.streams.devices.reading import time_for
from messaging.streams.model import PayloadRules, StreamEntry
from messaging.streams.mqtt import Pattern
from messaging.texts.phrases import bare_key, phrase

Fault = tuple[str, str]
"""A key below ``mqtt``, and the rest of a sentence about it."""
_SOME_TIME_MS = 1_800_000_000_123


def payload_faults(stream: StreamEntry) -> list[Fault]:
    """Returns all faults but those of the topic."""
    rules = stream.mqtt_payload
    value = next((subject for subject in stream.subjects if subject.name == f"{stream.name}-value"), None)
    if value is None or rules == PayloadRules():
        return []
    names = Pattern(stream.mqtt_topic).names
    try:
        coder = value.language.coder(0, value.resolved_schema())
        return [*_format_faults(rules, coder), *_field_faults(rules, names, coder)]
    except (MessagingError, SchemaError):  # the faults of a schema are reported at its file
        return []


def _format_faults(rules: PayloadRules, coder: Coder) -> Iterator[Fault]:
    if rules.time_unit and not (rules.arrival_time or coder.shape.has_timestamps):
        advice = phrase("Give it Avro's type timestamp-millis, or name it in ", bare_key("mqtt.arrivalTime"))
        yield "timeUnit", phrase("has no effect: the value does not say which field is a time. ", advice)
    if rules.time_zone and not any(map(zones.takes_zone, coder.shape.inside())):
        yield (
            "timeZone",
            "has no effect: the value has no timestamp of Avro or Protobuf. Add one, or remove the key",
        )
    if not rules.is_binary:
        return
    if not coder.takes_binary:
        yield "payload", f"is protobuf, but the value is {TITLES[coder.kind]}. Use the devices' .proto file"
    for key, is_given in (
        ("field", rules.field),
        ("split", rules.split),
        ("timeUnit", rules.time_unit),
        ("timeZone", rules.time_zone),
    ):
        if is_given:
            yield key, "does not go with the payload protobuf, which is one whole message. Remove one of them"


def _field_faults(rules: PayloadRules, names: tuple[str, ...], coder: Coder) -> Iterator[Fault]:
    named = [
        (key, name) for key, name in (("field", rules.field), ("arrivalTime", rules.arrival_time)) if name
    ]
    named += [("constants", name) for name in rules.constants]
    filled = dict.fromkeys(names, "topic")
    for key, name in named:
        if name not in (coder.fields or ()):
            known = ", ".join(coder.fields or ()) or "none"
            yield key, f"names {name}, which is not a field of the value. It has: {known}"
        elif filled.setdefault(name, key) != key:
            yield (
                key,
                phrase(
                    f"names {name}, which mqtt.", bare_key(filled[name]), " fills already. Remove one of them"
                ),
            )
        elif problem := _misfit(key, name, rules, coder):
            yield key, problem
    for group in coder.shape.exclusive:
        if (rivals := [name for name in filled if name in group])[1:]:
            yield filled[rivals[1]], f"cannot work: {' and '.join(rivals)} exclude each other. Fill only one"
    missing = [name for name in coder.shape.required if name not in filled]
    if rules.field in filled and missing:
        advice = phrase("Fill each from the topic, ", bare_key("mqtt.arrivalTime"), " or mqtt.constants")
        yield (
            "field",
            phrase(f"fills only {rules.field}, but the value also needs {', '.join(missing)}. ", advice),
        )


def _misfit(key: str, name: str, rules: PayloadRules, coder: Coder) -> str:
    if key == "constants":
        problem = coder.misfit(name, rules.constants[name])
        return problem and f"does not fit the value: {problem}"
    if key == "arrivalTime" and coder.misfit(name, time_for(coder.shape, name, _SOME_TIME_MS)):
        return f"names {name}, which cannot hold a time. Name a timestamp, a number of 64 bits or a string"
    if key == "field" and coder.shape.fields[name].kinds <= {Kind.OBJECT, Kind.NULL}:
        return f"names {name}, which takes an object. Name a field for a number, a word or an array"
    return ""
