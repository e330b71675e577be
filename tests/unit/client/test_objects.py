"""`send` takes dataclasses, pydantic models and enum members, in each schema language."""

import dataclasses
import enum
import json
from datetime import UTC, datetime

import pydantic
import pytest

from messaging import languages
from messaging.client import InvalidMessage
from messaging.client.codec import Codec
from messaging.client.testing import FakeProducer
from messaging.languages.avro.language import AvroCoder
from messaging.languages.objects import unpacked

SCHEMAS = {
    "door.avsc": json.dumps(
        {
            "type": "record",
            "name": "Door",
            "fields": [
                {"name": "id", "type": "string"},
                {"name": "state", "type": {"type": "enum", "name": "State", "symbols": ["OPEN", "SHUT"]}},
            ],
        }
    ),
    "door.proto": 'syntax = "proto3";\nenum State { OPEN = 0; SHUT = 1; }\n'
    "message Door { string id = 1; State state = 2; }\n",
    "door.json": json.dumps(
        {
            "type": "object",
            "properties": {"id": {"type": "string"}, "state": {"enum": ["OPEN", "SHUT"]}},
            "required": ["id", "state"],
            "additionalProperties": False,
        }
    ),
}
Counted = enum.Enum("Counted", "OPEN SHUT")
Lower = enum.Enum("Lower", {"OPEN": "open", "SHUT": "shut"})
Spelled = enum.Enum("Spelled", {"AJAR": "OPEN"})
Door = dataclasses.make_dataclass("Door", ["id", "state"])


class DoorModel(pydantic.BaseModel):
    door_id: str = pydantic.Field(alias="id")
    state: Spelled


def producer_for(folder, file, text):
    (folder / file).write_text(text)
    sizes = "{partitions: 1, retention: 7d}"
    (folder / "streams.yaml").write_text(
        f"streams: {{doors: {{owner: lab, purpose: A trial., key: string, value: {file}, "
        f"compatibility: NONE, volume: low, environments: {{dev: {sizes}, prod: {sizes}}}}}}}"
    )
    return FakeProducer(folder)


@pytest.fixture(params=SCHEMAS)
def producer(request, tmp_path):
    return producer_for(tmp_path, request.param, SCHEMAS[request.param])


@pytest.mark.parametrize(
    "door",
    [
        Door("d1", "OPEN"),
        Door("d1", Counted.OPEN),
        Door("d1", Lower.OPEN),
        {"id": "d1", "state": Spelled.AJAR},
        DoorModel(id="d1", state="OPEN"),
    ],
    ids=repr,
)
def test_an_object_is_written_like_its_dict(producer, door):
    producer.send("doors", door, key=Spelled.AJAR)

    (written,) = producer.messages("doors")
    assert (written.key, written.value) == ("OPEN", {"id": "d1", "state": "OPEN"})


def test_the_refusal_of_an_object_names_its_field(producer):
    with pytest.raises(InvalidMessage, match=r"\bid\b.*\[5\]"):
        producer.send("doors", Door([5], Counted.OPEN), key="a")


def test_a_model_fits_the_json_schema_that_it_has_generated(tmp_path):
    model = pydantic.create_model("Visit", at=(datetime, ...), state=(Counted, ...))
    producer = producer_for(tmp_path, "visit.json", json.dumps(model.model_json_schema()))
    visit = model(at=datetime(2027, 1, 5, tzinfo=UTC), state=Counted.SHUT)

    producer.send("doors", visit, key="a")

    assert model(**producer.messages("doors")[0].value) == visit


def record(name, **fields):
    return {"type": "record", "name": name, "fields": [{"name": n, "type": t} for n, t in fields.items()]}


STATES = ["UNKNOWN", "NEW", "PAID"]
STATE = {"$ref": "#/definitions/state"}
ORDERS = {
    "order.avsc": json.dumps(
        record(
            "Order",
            state={"type": "enum", "name": "State", "symbols": STATES},
            level="int",
            country="string",
            at="string",
            past={"type": "array", "items": "State"},
            parts=["null", "string", {"type": "map", "values": ["null", record("Part", state="State")]}],
        )
    ),
    "order.proto": 'syntax = "proto3";\nmessage Order { State state = 1; int32 level = 2; string country = 3;'
    "string at = 4; repeated State past = 5; map<string, Part> parts = 6;\n"
    "message Part { oneof kind { State state = 1; } } }\nenum State { UNKNOWN = 0; NEW = 1; PAID = 2; }\n",
    "order.json": json.dumps(
        {
            "type": "object",
            "definitions": {"state": {"enum": STATES}},
            "properties": {
                "state": STATE,
                "level": {"type": "integer"},
                "country": {"type": "string"},
                "at": {"type": "string"},
                "past": {"type": "array", "items": STATE},
                "parts": {
                    "anyOf": [
                        {"type": "null"},
                        {"type": "object", "additionalProperties": {"properties": {"state": STATE}}},
                    ]
                },
            },
        }
    ),
}
Level = enum.Enum("Level", {"HIGH": 3})
Country = enum.Enum("Country", {"GERMANY": "de"})
Part = dataclasses.make_dataclass("Part", ["state"])


@pytest.mark.parametrize("file", ORDERS)
@pytest.mark.parametrize("kind", [enum.Enum, enum.IntEnum, enum.StrEnum])
@pytest.mark.parametrize("is_model", [False, True])
def test_each_member_gets_the_form_that_its_own_field_takes(tmp_path, file, kind, is_model):
    producer = producer_for(tmp_path, file, ORDERS[file])
    state = kind("State", STATES)
    at = "2027-01-05T00:00:00Z"
    order = {"state": state.NEW, "level": Level.HIGH, "country": Country.GERMANY, "at": at}
    order |= {"past": [state.UNKNOWN], "parts": {Country.GERMANY: Part(state.PAID)}}
    if is_model:
        types = {name: (type(value), ...) for name, value in order.items()} | {"at": (datetime, ...)}
        order = pydantic.create_model("Order", **types)(**order)

    producer.send("doors", order, key="a")

    assert producer.messages("doors")[0].value == {
        "state": "NEW",
        "level": 3,
        "country": "de",
        "at": at,
        "past": ["UNKNOWN"],
        "parts": {"de": {"state": "PAID"}},
    }


@pytest.mark.parametrize("kind", [enum.Enum, enum.IntEnum])
@pytest.mark.parametrize("prefix", ["", "STATE_"])
def test_a_protobuf_enum_goes_by_the_name_of_a_member_and_not_by_its_number(tmp_path, kind, prefix):
    symbols = " ".join(f"{prefix}{name} = {number};" for number, name in enumerate(STATES))
    text = f'syntax = "proto3";\nmessage Order {{ State state = 1; }}\nenum State {{ {symbols} }}\n'
    producer = producer_for(tmp_path, "order.proto", text)

    producer.send("doors", {"state": kind("State", STATES).NEW}, key="a")

    assert producer.messages("doors")[0].value == {"state": f"{prefix}NEW"}
    with pytest.raises(InvalidMessage, match="state"):
        producer.send("doors", {"state": Counted.OPEN}, key="a")


def test_a_value_that_is_a_symbol_goes_before_the_name(producer):
    producer.send("doors", Door("d1", enum.Enum("Crossed", {"OPEN": "SHUT"}).OPEN), key="a")

    assert producer.messages("doors")[0].value["state"] == "SHUT"


def test_a_member_is_decided_by_the_schema_of_a_shared_type():
    language = languages.of_kind("JSON")
    shared = {"state.json": language.read(json.dumps({"enum": ["OPEN", "SHUT"]}), {}, "state.json")}
    door = language.read(json.dumps({"properties": {"state": {"$ref": "state.json"}}}), shared, "door.json")
    coder = language.coder(1, language.resolve_references(door, shared))

    assert coder.plain(unpacked(Door(Level.HIGH, Counted.SHUT))) == {"id": 3, "state": "SHUT"}


@pytest.fixture
def payments(tmp_path):
    union = ["null", record("shop.Card", ref="string"), record("shop.Refund", ref="string")]
    return producer_for(tmp_path, "order.avsc", json.dumps(record("Order", pay=union)))


def dataclass_of(name, **fields):
    return dataclasses.make_dataclass(name, fields)(**fields)


def model_of(name, **fields):
    types = {field: (type(value), ...) for field, value in fields.items()}
    return pydantic.create_model(name, **types)(**fields)


@pytest.mark.parametrize("make", [dataclass_of, model_of])
@pytest.mark.parametrize("name", ["Card", "Refund"])
def test_the_name_of_a_class_chooses_the_branch_of_an_avro_union(payments, make, name):
    payments.send("doors", make("Order", pay=make(name, ref="r")), key="a")

    assert payments.messages("doors")[0].value["pay"].branch == f"shop.{name}"


def test_the_name_of_a_class_chooses_its_branch_inside_arrays_and_maps(tmp_path):
    union = [record("Card", ref="string"), record("Refund", ref="string")]
    payments = ["null", {"type": "map", "values": {"type": "array", "items": union}}]
    producer = producer_for(tmp_path, "order.avsc", json.dumps(record("Order", pay=payments)))

    producer.send("doors", dataclass_of("Order", pay={"a": [dataclass_of("Refund", ref="r")]}), key="a")

    assert producer.messages("doors")[0].value["pay"]["a"][0].branch == "Refund"


def test_an_objects_none_is_left_out_to_fit_the_first_alternative(tmp_path):
    alternatives = [{"properties": {"note": {"type": kind}}} for kind in ("string", "null")]
    producer = producer_for(tmp_path, "door.json", json.dumps({"type": "object", "anyOf": alternatives}))

    producer.send("doors", dataclass_of("Door", id="d1", note=None), key="a")

    assert producer.messages("doors")[0].value == {"id": "d1"}


def test_an_object_that_holds_itself_is_refused(producer):
    door = Door("d1", None)
    door.state = door

    with pytest.raises(InvalidMessage, match="nested too deeply"):
        producer.send("doors", door, key="a")


@pytest.mark.parametrize("make", [dataclass_of, model_of])
def test_an_object_that_fits_several_branches_is_refused_until_one_is_named(payments, make):
    payment = make("Payment", ref="r")

    with pytest.raises(InvalidMessage, match=r"pay.*Card.*Refund"):
        payments.send("doors", {"pay": payment}, key="a")
    payments.send("doors", make("Order", pay=("shop.Refund", payment)), key="a")

    assert payments.messages("doors")[0].value["pay"].branch == "shop.Refund"


def test_a_key_is_decided_by_its_own_schema():
    state = {"type": "enum", "name": "State", "symbols": ["OPEN", "SHUT"]}
    schemas = {
        "doors-value": record("Door", id="string", state="string"),
        "doors-key": record("Key", state=state),
    }
    coders = {subject: AvroCoder(1, json.dumps(schema)) for subject, schema in schemas.items()}
    codec = Codec(None)
    codec.newest = coders.get
    expected = codec.write("doors", {"id": "d1", "state": "shut"}, "SHUT")

    for key in (None, Lower.SHUT, Part(Counted.SHUT)):
        assert codec.write("doors", Door("d1", Lower.SHUT), key) == expected
