"""The advice for a change that breaks a subject's level in several ways."""

import json

from messaging.streams.catalogue import loading
from tests.support.schema_advice import named_level
from tests.unit.streams.catalogues import ENTRY, refusal, save, write


def test_the_other_level_is_said_to_cure_all_faults(folder):
    old = json.loads((folder / "readings.avsc").read_text())
    new = old | {"fields": [{"name": name, "type": "int"} for name in "ab"]}
    save(folder, {"history/readings-value/1.avsc": json.dumps(old), "readings.avsc": json.dumps(new)})
    write(folder, {"readings": ENTRY})

    message = refusal(folder)
    write(folder, {"readings": ENTRY | dict([named_level(message)])})

    assert "all 2 faults of readings-value" in message
    assert loading.load(folder).streams
