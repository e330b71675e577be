"""Encodes dictionaries as Protobuf data exactly: values that do not fit their field are refused.

Each message, list and map becomes one function, which writes the bytes itself. Protobuf's library would take
true for a number and broken base64 for bytes, and filling its messages with checked values takes several
times as long.
"""

from collections.abc import Callable, Mapping
from datetime import datetime
from functools import partial
from typing import Any

from google.protobuf import message_factory
from google.protobuf.descriptor import FieldDescriptor as Field
from google.protobuf.message import EncodeError

from messaging.languages.protobuf import scalars, well_known
from messaging.languages.protobuf.faults import MOST_FAULTS, Fault, Members, at_item, misfit
from messaging.languages.protobuf.scalars import Encode, tag_of
from messaging.languages.protobuf.values import (
    MAX_DEPTH,
    TIMESTAMP,
    WITH_NOTATION,
    WRAPPERS,
    holds_many,
    holds_map,
)
from messaging.languages.source import Lines, Source, Unrolling, first_of, function
from messaging.languages.varints import varint

TOO_DEEP = "the message is nested too deeply"
_DESCENT = Source("if depth > $most:\n    raise RecursionError\ndepth += 1", most=MAX_DEPTH)
_FIELDS = """\
value = given = part
refusals = misfits = ()
if type(value) is not dict or not $has_names(value)$has_rivals:
    value, refusals = $members.sorted_out(value)
$fields
if misfits or refusals:
    faults = $members.faults(given, refusals, dict(misfits))
    $on_faults"""
_LIST = """\
def encode(out, items, depth):
    if type(items) is not list and not isinstance(items, (list, tuple)):
        return $refusal(items, "a list")
    item_faults = []
    if items:
        $loop
    return item_faults"""
_MAP = """\
def encode(out, items, depth):
    if type(items) is not dict and not isinstance(items, $mapping):
        return $refusal(items, "a mapping")
    item_faults = []
    for place, item in $in_order(items):
        $entry
    return item_faults"""
_ITEM_FAULTS = "item_faults += $faults\nif len(item_faults) >= $most:\n    return item_faults"
_LOOP = "for place, part in enumerate(items):\n    $item"
_RETURN = Source("return faults")
_SIZED = """\
out += $head
$start = len(out)
$content
size = len(out) - $start
if size < 128:
    out[$start - 1] = size
else:
    out[$start - 1 : $start] = $varint(size)"""


class Encoder:
    """Encodes messages. With `is_json`, bytes are base64 and numbers may be text."""

    def __init__(self, *, is_json: bool) -> None:
        self._is_json = is_json
        self._known: dict[Any, Encode] = {}
        self._unrolling = Unrolling()

    def write(self, descriptor: Any, value: Any, out: bytearray) -> list[str]:
        """Appends a message to `out`, or returns its first faults. It may lack required fields."""
        try:
            faults = (self._known.get(descriptor) or self._of(descriptor))(out, value, 0)
            return [fault("") for fault in faults] if faults else []
        except RecursionError:
            return [TOO_DEEP]

    def _of(self, descriptor: Any) -> Encode:
        """The function that encodes a message of this type, without a tag and a size."""
        return self._known.get(descriptor) or self._known.setdefault(descriptor, self._message(descriptor))

    def _message(self, descriptor: Any) -> Encode:
        if descriptor.file.name == WRAPPERS:
            return self._wrapper(descriptor.fields[0])
        by_fields = function(lambda: _function(Lines([_DESCENT, self._fields(descriptor, _RETURN)])))
        return self._notation(descriptor, by_fields) if descriptor.full_name in WITH_NOTATION else by_fields

    def _wrapper(self, field: Any) -> Encode:
        encode_scalar = scalars.encoder(field, tag_of(field), omits_zero=True, is_json=self._is_json)

        def encode(out: bytearray, value: Any, depth: int) -> list[Fault] | None:
            if depth > MAX_DEPTH:
                raise RecursionError
            return encode_scalar(out, value, depth)

        return encode

    def _notation(self, descriptor: Any, by_fields: Encode) -> Encode:
        generated = message_factory.GetMessageClass(descriptor)
        is_time = descriptor.full_name == TIMESTAMP

        def encode(out: bytearray, value: Any, depth: int) -> list[Fault] | None:
            if is_time and isinstance(value, datetime) and (fields := well_known.fields_of_time(value)):
                return by_fields(out, fields, depth)
            if depth > MAX_DEPTH:
                raise RecursionError
            message = generated()
            if problem := well_known.fill(message, value, MAX_DEPTH - depth, is_json=self._is_json):
                return [lambda path: f"{path} {problem}"]
            try:
                out += message.SerializeToString(deterministic=True)
            except EncodeError:
                raise RecursionError from None
            return None

        return encode

    def _fields(self, descriptor: Any, on_faults: Source) -> Source:
        """The statements that encode the fields of `part`. `on_faults` runs if there are `faults`."""
        fields = sorted(descriptor.fields, key=lambda field: field.number)
        if self._unrolling.take(len(fields)):
            lines: Source = Lines([_member(field.name, partial(self._field, field)) for field in fields])
        else:
            lines = Source(
                "for name, encode in $parts:\n    $member",
                parts=[(field.name, self._field_function(field)) for field in fields],
                member=_member(Source("name"), partial(_call, Source("encode"))),
            )
        has_rivals = Source("")
        for oneof in descriptor.oneofs:
            if len(oneof.fields) > 1:
                names = frozenset(field.name for field in oneof.fields)
                has_rivals = Source(
                    "$others or len(value) > 1 and len(value.keys() & $names) > 1",
                    others=has_rivals,
                    names=names,
                )
        return Source(
            _FIELDS,
            has_names=frozenset(descriptor.fields_by_name).issuperset,
            has_rivals=has_rivals,
            members=Members(descriptor, is_json=self._is_json),
            fields=lines,
            on_faults=on_faults,
        )

    def _field_function(self, field: Any) -> Encode:
        return function(lambda: _function(self._field(field, _RETURN)))

    def _field(self, field: Any, on_faults: Source) -> Source:
        """The same for `part` as the value of a field."""
        if holds_many(field):
            return _call(function(partial(self._map if holds_map(field) else self._list, field)), on_faults)
        return self._single(field, on_faults, omits_zero=not field.has_presence)

    def _single(self, field: Any, on_faults: Source, *, omits_zero: bool = False) -> Source:
        """The same for a singular field, or one item of a repeated field."""
        if not field.message_type:
            tag = b"" if field.is_packed else tag_of(field)
            encode = scalars.encoder(field, tag, omits_zero=omits_zero, is_json=self._is_json)
            return first_of(scalars.common_cases(field, tag, omits_zero=omits_zero), _call(encode, on_faults))
        return _framed(field, _call(self._of(field.message_type), on_faults), Source("start"))

    def _list(self, field: Any) -> Source:
        on_faults = _item_faults(Source("$at(place, faults)", at=at_item))
        held = field.message_type
        if held and held.file.name != WRAPPERS and held.full_name not in WITH_NOTATION:
            item = _framed(field, self._fields(held, on_faults), Source("entry"))  # saves a call for each
            loop: Source = Lines([_DESCENT, Source(_LOOP, item=item)])
        else:
            loop = Source(_LOOP, item=self._single(field, on_faults))
        if field.is_packed and not held:
            loop = _framed(field, first_of(scalars.packed_cases(field), loop), Source("start"))
        return Source(_LIST, refusal=misfit, loop=loop)

    def _map(self, field: Any) -> Source:
        keys, values = field.message_type.fields
        on_key_faults = Source("$add\ncontinue", add=_item_faults(Source("faults")))
        key = first_of(
            scalars.common_cases(keys, tag_of(keys), omits_zero=False),
            _call(scalars.key_encoder(keys, is_json=self._is_json), on_key_faults),
        )
        value = self._single(values, _item_faults(Source("$at(place, faults)", at=at_item)))
        entry = Source("part = place\n$key\npart = item\n$value", key=key, value=value)
        framed = _framed(field, entry, Source("entry"))
        return Source(_MAP, mapping=Mapping, refusal=misfit, in_order=scalars.map_order(keys), entry=framed)


def _member(name: str | Source, encoding: Callable[[Source], Source]) -> Source:
    step = encoding(Source("misfits += (($name, faults),)", name=name))
    return Source("part = value.get($name)\nif part is not None:\n    $step", name=name, step=step)


def _call(encode: Encode | Source, on_faults: Source) -> Source:
    return Source(
        "if faults := $encode(out, part, depth):\n    $on_faults", encode=encode, on_faults=on_faults
    )


def _function(statements: Source) -> Source:
    return Source("def encode(out, part, depth):\n    $statements", statements=statements)


def _framed(field: Any, content: Source, start: Source) -> Source:
    """Puts a tag and a size before what `content` appends, or tags around it. `start` is a free variable."""
    if field.type == Field.TYPE_GROUP:
        first, last = tag_of(field, scalars.GROUP_START), tag_of(field, scalars.GROUP_END)
        return Source("out += $first\n$content\nout += $last", first=first, content=content, last=last)
    head = tag_of(field, scalars.SIZED) + b"\0"
    return Source(_SIZED, head=head, start=start, content=content, varint=varint)


def _item_faults(faults: Source) -> Source:
    return Source(_ITEM_FAULTS, faults=faults, most=MOST_FAULTS)
