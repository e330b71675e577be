"""The documentation that is generated from the catalogue is current and complete."""

import io
import json
from dataclasses import replace
from pathlib import Path

import fastavro
from hypothesis import given
from hypothesis import strategies as st
from markdown_it import MarkdownIt

from messaging.languages.avro import schema
from messaging.streams import stream_docs
from messaging.streams.catalogue import keys as catalogue_keys
from messaging.streams.catalogue import loading
from tests.unit.streams.catalogues import ENTRY

ROOT = Path(__file__).resolve().parents[3]
OURS = loading.load(ROOT / "schemas")


def test_committed_files_match_the_generated_ones() -> None:
    """If this fails, run `make docs`."""
    generated = stream_docs.generate(OURS)

    assert {path for path in generated if (ROOT / path).read_text() != generated[path]} == set()
    existing = {str(file.relative_to(ROOT)) for file in (ROOT / stream_docs.FOLDER).iterdir()}
    assert existing == {path for path in generated if path.startswith(stream_docs.FOLDER)}


def test_the_page_has_every_stream_with_its_owner_and_fields() -> None:
    page = stream_docs.generate(OURS)[f"{stream_docs.FOLDER}/README.md"]
    for stream in OURS.streams:
        assert f"| {stream.name} | {stream.owner} |" in page
        for subject in stream.subjects:
            assert f"`{subject.name}`" in page
            for field in subject.schema.types[subject.schema.name]["fields"]:
                assert f"| `{field['name']}` |" in page
                assert field["doc"] in page.replace("\\", "")


def test_page_of_keys_lists_every_key_of_the_catalogue() -> None:
    page = stream_docs.generate(OURS)[f"{stream_docs.FOLDER}/catalogue_keys.md"]
    keys = [key for section in catalogue_keys.CATALOGUE for key in section.rule.keys]
    for key in keys:
        keys += key.rule.keys

    assert [key.path for key in keys if f"{key.path}` |" not in page] == []


@given(st.lists(st.sampled_from([*"a1 \r\n<>/*_`#[]()!&;|\\-+.~=", "<b>", "&lt;"]), max_size=12).map("".join))
def test_a_purpose_is_shown_as_it_was_written(text):
    stream = replace(OURS.streams[0], purpose=f"{text}z")
    page = stream_docs.generate(replace(OURS, streams=(stream,), topics=()))[
        f"{stream_docs.FOLDER}/README.md"
    ]

    section = page.partition(f"## {stream.name}\n")[2]
    _, paragraph, end, *_ = MarkdownIt("gfm-like", {"linkify": False}).parse(section)

    assert (end.type, end.level) == ("paragraph_close", 0)
    assert [(part.type, part.content) for part in paragraph.children] == [
        ("text", " ".join(f"{text}z".split()))
    ]


def test_asyncapi_has_every_stream_with_its_schema() -> None:
    document = stream_docs.asyncapi(OURS)

    assert list(document["channels"]) == [stream.name for stream in OURS.streams]
    for stream in OURS.streams:
        (message,) = document["channels"][stream.name]["messages"].values()
        assert schema.same(json.dumps(message["payload"]["schema"]), stream.subjects[-1].schema.text)


def test_asyncapi_inlines_shared_types(tmp_path: Path) -> None:
    (tmp_path / "unit.avsc").write_text(json.dumps({"type": "enum", "name": "Unit", "symbols": ["K"]}))
    fields = [{"name": "unit", "type": "Unit"}, {"name": "other", "type": "Unit"}]
    (tmp_path / "readings.avsc").write_text(json.dumps({"type": "record", "name": "R", "fields": fields}))
    types = {"unit.avsc": {"owner": "a", "compatibility": "FULL"}}
    (tmp_path / loading.FILE).write_text(json.dumps({"types": types, "streams": {"readings": ENTRY}}))

    channel = stream_docs.asyncapi(loading.load(tmp_path))["channels"]["readings"]

    payload = channel["messages"]["R"]["payload"]["schema"]
    fastavro.schemaless_writer(io.BytesIO(), fastavro.parse_schema(payload), {"unit": "K", "other": "K"})
