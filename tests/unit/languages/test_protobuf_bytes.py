"""The Protobuf coder gives the library's bytes and values, whether a message's fields are unrolled or not."""

from datetime import UTC, datetime, timedelta, timezone

import pytest
from google.protobuf import descriptor_pool, message_factory

from messaging import languages
from messaging.languages.interface import HEADER, PROTOBUF, WireError
from messaging.languages.protobuf.values import holds_map
from messaging.languages.source import MOST_UNROLLED

SIZES = [2**bits + step for bits in range(7, 64, 7) for step in (-1, 0)]
SIGNED = {bits: [0, 1, -1, 2 ** (bits - 1) - 1, -(2 ** (bits - 1))] for bits in (32, 64)}
VALUES = {
    **{f"{kind}{bits}": SIGNED[bits] for kind in ("int", "sint", "sfixed") for bits in SIGNED},
    **{f"{kind}32": [0, 127, 128, 2**32 - 1] for kind in ("uint", "fixed")},
    **{f"{kind}64": [0, *SIZES, 2**64 - 1] for kind in ("uint", "fixed")},
    "double": [0.0, -0.0, 1e-50, 21.5, float("inf")],
    "float": [0.0, -0.0, 21.5, 2.0**127],
    "bool": [False, True],
    "string": ["", "é", "x" * 127, "x" * 128],
    "bytes": [b"", b"\0", bytes(20_000)],
    "Kind": ["NONE", "BELOW", 7],
    "Part": [{"name": ""}, {"name": "x" * 125}, {"name": "x" * 126}],
}
TYPES = "enum Kind { NONE = 0; BELOW = -1; } message Part { string name = 1; }"
PADDING = " ".join(f"optional bool unset_{number} = {number + 100};" for number in range(MOST_UNROLLED))


def coder_of(text):
    language = languages.of_kind(PROTOBUF)
    return language.coder(1, language.resolve_references(language.read(text), {}))


def librarys_message(descriptor, value):
    """The library's constructor takes a dict for a message, except in a map."""
    members = dict(value)
    for field in filter(holds_map, descriptor.fields):
        if held := field.message_type.fields_by_name["value"].message_type:
            members[field.name] = {
                key: librarys_message(held, part) for key, part in value[field.name].items()
            }
    return message_factory.GetMessageClass(descriptor)(**members)


def librarys_bytes(coder, value):
    return librarys_message(coder.descriptor, value).SerializePartialToString()


def payload(data):
    return data[HEADER + 1 :]


@pytest.mark.parametrize("padding", ["", PADDING], ids=["unrolled", "looping"])
def test_each_type_in_each_kind_of_field_gets_the_librarys_bytes_and_is_read_back(padding):
    messages = (
        f"""message M_{kind} {{
          optional {kind} maybe = 16; {kind} plain = 1; repeated {kind} many = 3000;
          map<int32, {kind}> named = 2;
          oneof choice {{ {kind} first = 4; bool second = 5; }} {padding}
        }}"""
        for kind in VALUES
    )
    file = coder_of(f'syntax = "proto3"; {TYPES} {" ".join(messages)}')
    for kind, values in VALUES.items():
        coder = file.for_message(f"M_{kind}")
        for part in values:
            value = {"maybe": part, "plain": part, "many": values, "named": {-1: part}, "first": part}

            data = coder.write(value)

            assert data.endswith(librarys_bytes(coder, value)), (kind, part)
            assert {name: each for name, each in coder.read(data).items() if each is not None} == value


def test_a_long_list_of_floats_is_checked_like_a_short_one():
    coder = coder_of('syntax = "proto3"; message M { repeated float levels = 1; }')
    levels = [0.5] * 40

    assert payload(coder.write({"levels": levels})) == librarys_bytes(coder, {"levels": levels})
    for misfit in (True, 1e39):
        with pytest.raises(WireError, match=r"^levels\[40\] is"):
            coder.write({"levels": [*levels, misfit]})


def test_proto2_has_groups_declared_defaults_unpacked_lists_and_closed_enums():
    coder = coder_of("""message M {
      optional group Inner = 1 { optional int32 a = 1; } repeated group Item = 2 { optional int32 b = 1; }
      optional int32 level = 3 [default = 7]; repeated int32 many = 4; optional Kind kind = 5;
      enum Kind { GAS = 3; }
    }""")
    value = {"inner": {"a": 0}, "item": [{"b": 1}, {"b": None}], "many": [0, 300]}

    data = coder.write(value)

    assert payload(data) == librarys_bytes(coder, value)
    assert coder.read(data) == value | {"level": 7, "kind": None}
    with pytest.raises(WireError, match="kind is 4, and takes one of GAS"):
        coder.write({"kind": 4})


@pytest.mark.parametrize(
    ("kind", "keys"),
    [("string", ["", "a", "ab", "B", "é", "😀"]), ("sint64", [-5, 0, 9, -1]), ("bool", [False, True])],
)
def test_a_map_has_the_librarys_order_whichever_it_is_given_in(kind, keys):
    text = f'syntax = "proto3"; message M {{ map<{kind}, int32> counts = 1; }}'
    file = languages.of_kind(PROTOBUF).read(text).descriptor.SerializeToString()
    described = descriptor_pool.DescriptorPool().AddSerializedFile(file).message_types_by_name["M"]
    expected = message_factory.GetMessageClass(described)(counts=dict.fromkeys(keys, 1))

    for given in (keys, keys[::-1]):
        data = coder_of(text).write({"counts": dict.fromkeys(given, 1)})
        assert data[HEADER + 1 :] == expected.SerializeToString(deterministic=True)


def test_a_missing_required_field_is_named_in_a_message_with_a_map():
    coder = coder_of("""message M { map<string, int32> counts = 1; map<int32, Part> parts = 2; }
      message Part { required int32 size = 1; }""")
    value = {"counts": {"a": 1}, "parts": {7: {}}}
    incomplete = librarys_message(coder.descriptor, value)

    for refused in (value, incomplete):
        with pytest.raises(WireError, match=r"is missing required fields: parts\[7\]\.size$"):
            coder.write(refused)
    with pytest.raises(WireError, match=r"it lacks parts\[7\]\.size$"):
        coder.read(coder.write({}) + librarys_bytes(coder, value))


def test_a_time_is_kept_to_the_microsecond_unless_it_is_out_of_range_in_utc():
    coder = coder_of(
        'import "google/protobuf/timestamp.proto"; message M { optional google.protobuf.Timestamp at = 1; }'
    )
    east = timezone(timedelta(hours=3))

    for time in (datetime(1969, 12, 31, 1, 2, 3, 4, east), datetime.max.replace(tzinfo=UTC)):
        assert coder.read(coder.write({"at": time})) == {"at": time}
    with pytest.raises(WireError, match="takes a time with its zone"):
        coder.write({"at": datetime(1, 1, 1, tzinfo=east)})
    with pytest.raises(WireError, match="Timestamp is not valid"):
        coder.read(coder.write({}) + librarys_bytes(coder, {"at": {"nanos": -1}}))


def test_a_zero_from_the_mqtt_topic_replaces_the_value_in_a_binary_payload():
    coder = coder_of('syntax = "proto3"; message M { int32 floor = 1; int32 level = 2; }')

    data = coder.write_binary(librarys_bytes(coder, {"floor": 3, "level": 4}), {}, {"floor": 0})

    assert coder.read(data) == {"floor": 0, "level": 4}


@pytest.mark.parametrize("name", ["lambda", "None", "value", "message", "c0", "HasField"])
def test_names_that_look_like_code_are_only_data(name):
    coder = coder_of(f'syntax = "proto3"; message M {{ optional int32 {name} = 1; }}')

    assert coder.read(coder.write({name: 0})) == {name: 0}
