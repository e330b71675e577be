"""`messaging generate` writes modules from a catalogue's folder, checks them, and spares other files."""

import json

import pytest
from typer.testing import CliRunner

from messaging.cli.generate import app
from messaging.errors import MessagingError
from messaging.streams.catalogue import loading
from tests.unit.codegen.catalogue import record
from tests.unit.streams.catalogues import ENTRY, TOPIC, save

BOTH = ("--python", "app/streams.py", "--typescript", "src/streams.ts")


def schema(name, **fields):
    members = [{"name": field, "type": type_} for field, type_ in fields.items()]
    return json.dumps({"type": "record", "name": name, "fields": members})


def declare(folder, streams, **more):
    """Writes and records a catalogue; `streams` has the schema of each."""
    entries = {name: ENTRY | {"value": f"{name}.avsc"} for name in streams}
    files = {f"{name}.avsc": text for name, text in streams.items()}
    save(folder, files | {loading.FILE: json.dumps({"streams": entries, **more})})
    record(folder)


@pytest.fixture
def schemas(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    declare(tmp_path / "schemas", {"doors": schema("Door", a="int"), "lamps": schema("Lamp", a="int")})
    return tmp_path / "schemas"


def generate(*arguments):
    return CliRunner().invoke(app, arguments, catch_exceptions=False).output


def test_check_takes_windows_line_ends_and_names_the_stream_that_changed(schemas, tmp_path):
    with pytest.raises(MessagingError, match=r"streams\.py is missing; .*streams\.ts is missing"):
        generate(*BOTH, "--check")
    generate(*BOTH)
    module = tmp_path / "app/streams.py"
    module.write_bytes(saved := module.read_bytes().replace(b"\n", b"\r\n"))
    generate(*BOTH, "--check")

    declare(schemas, {"doors": schema("Door", a="int"), "lamps": schema("Lamp", a="long")})
    with pytest.raises(
        MessagingError, match=r"streams\.py differs in lamps; .*streams\.ts differs in lamps\."
    ):
        generate(*BOTH, "--check")
    generate(*BOTH, "--dry-run")
    assert module.read_bytes() == saved
    generate(*BOTH)
    assert '"version": 2' in module.read_text()


def test_the_order_of_the_catalogue_and_its_place_do_not_change_the_modules(schemas, tmp_path):
    generate(*BOTH)
    declare(schemas, {"lamps": schema("Lamp", a="int"), "doors": schema("Door", a="int")})
    generate(*BOTH, "--check", "--schemas", str(schemas.rename(tmp_path / "elsewhere")))
    with pytest.raises(MessagingError, match="--schemas"):
        generate(*BOTH)


@pytest.mark.parametrize("own", ["", "print('mine')\n"])
def test_a_file_of_the_user_stays_and_nothing_is_written(schemas, tmp_path, own):
    save(tmp_path, {"src/streams.ts": own})
    with pytest.raises(MessagingError, match=r"streams\.ts was not written by this command"):
        generate(*BOTH)
    assert (tmp_path / "src/streams.ts").read_text() == own
    assert not (tmp_path / "app").exists()


def test_swapped_options_are_refused(schemas):
    with pytest.raises(MessagingError, match=r"--python is a\.ts.*--typescript is a\.py"):
        generate("--python", "a.ts", "--typescript", "a.py")


def test_a_service_gets_the_streams_that_it_may_use_whatever_the_others_lack(schemas, tmp_path):
    streams = {"doors": schema("Door", a="int"), "lamps": schema("Lamp", a="int")}
    services = {"watch": {"consume": ["do*"], "produce": ["raw"]}, "idle": {"inspect": "metadata"}}
    declare(schemas, streams, topics={"raw": TOPIC}, services=services)
    save(schemas, {"lamps.avsc": schema("Lamp", a="long")})

    generate("--python", "streams.py", "--service", "watch")

    text = (tmp_path / "streams.py").read_text()
    assert [name for name in ("DOORS", "LAMPS", "RAW") if name in text] == ["DOORS", "RAW"]
    for arguments, advice in (
        ((), "messaging schema record"),
        (("--service", "wach"), "There are: idle, watch"),
        (("--stream", "door"), "There are: doors, lamps"),
        (("--service", "watch", "--stream", "lamps"), "messaging schema record"),
        (("--service", "idle"), "nothing to generate"),
    ):
        with pytest.raises(MessagingError, match=advice):
            generate("--python", "streams.py", *arguments)


def test_equal_types_are_one_and_types_that_differ_deep_inside_both_lose_their_name(schemas, tmp_path):
    def holding(name, number):
        inner = json.loads(schema("Inner", a=number, again=["null", "Outer"]))
        return schema(
            name, same=json.loads(schema("Same", a="int")), outer=json.loads(schema("Outer", i=inner))
        )

    declare(tmp_path / "other", {"doors": holding("Door", "int"), "lamps": holding("Lamp", "string")})
    generate("--python", "streams.py", "--schemas", "other")

    module = {}
    exec((tmp_path / "streams.py").read_text(), module)  # noqa: S102
    assert {"Same", "DoorsOuter", "LampsOuter", "DoorsInner", "LampsInner"} <= module.keys()
    assert "Outer" not in module


def test_deeply_nested_unions_give_a_small_module(schemas, tmp_path):
    type_ = "int"
    for _ in range(40):
        type_ = ["int", "long", {"type": "array", "items": type_}]
    declare(tmp_path / "deep", {"doors": schema("Door", a=type_)})
    generate(*BOTH, "--schemas", "deep")
    assert max((tmp_path / name).stat().st_size for name in BOTH[1::2]) < 20_000
