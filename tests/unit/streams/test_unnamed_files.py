"""Avro files beside the catalogue: the error has the lines that are missing, and they work."""

import json
import re

import yaml

from messaging.streams.catalogue import loading
from tests.unit.streams.catalogues import ENTRY, refusal, write


def record(folder, file, name, uses):
    fields = [{"name": "part", "type": uses}]
    (folder / file).write_text(
        json.dumps({"type": "record", "name": name, "namespace": "lab", "fields": fields})
    )


def test_the_advised_lines_name_all_types_that_are_used_and_no_others(folder):
    write(folder, {"readings": ENTRY})
    record(folder, ENTRY["value"], "Door", "Place")
    record(folder, "place.avsc", "Place", "lab.Site")
    record(folder, "site.avsc", "Site", "string")
    record(folder, "other.avsc", "Other", "string")

    message = refusal(folder)

    assert re.findall(r"(\w+)\.avsc:1: is used by no stream", message) == ["other"]
    lines = re.findall(r"(?m)^    .*$", message)
    assert list(yaml.safe_load("\n".join(lines))) == ["place.avsc", "site.avsc"]
    (folder / "other.avsc").unlink()
    file = folder / loading.FILE
    file.write_text("\n".join((file.read_text(), "types:", *lines)))
    assert {type_.name for type_ in loading.load(folder).types} == {"lab.Place", "lab.Site"}


def test_what_macos_leaves_beside_a_schema_is_ignored(folder):
    write(folder, {"readings": ENTRY})
    (folder / f"._{ENTRY['value']}").write_bytes(b"\0\5\26\7\xff")
    history = folder / "history" / "readings-value"
    history.mkdir(parents=True)
    (history / ".DS_Store").touch()

    assert loading.load(folder).streams
