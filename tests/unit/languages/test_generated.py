"""Generated Protobuf and JSON schemas that the catalogue accepts also work in state, history and coders."""

import json

import pytest

from messaging.admin.json_text import json_line
from messaging.admin.record import parse_json
from messaging.registry.check import subject_from_inputs, subject_to_inputs
from messaging.streams import schema_history, stream_docs
from tests.schema_cases.languages import cases, is_valid
from tests.support import seeds


def coder(catalogue, number):
    subject = catalogue.subjects[-1]
    return subject.language.coder(number, subject.resolved_schema())


def is_preserved(old, new):
    """Whether a value that a later schema has read is unchanged in all fields that both schemas have."""
    if isinstance(old, dict) and isinstance(new, dict):
        return all(is_preserved(old[name], new[name]) for name in old.keys() & new.keys())
    return (
        all(map(is_preserved, old, new, strict=False)) and len(old) == len(new)
        if isinstance(old, list)
        else old == new
    )


@pytest.mark.parametrize("language", ["protobuf", "json"])
@pytest.mark.parametrize("seed", seeds.chosen(1))
def test_values_stay_exact_and_a_compatible_schema_reads_old_messages(tmp_path, language, seed):
    verdicts = set()
    for case in cases(language, seed, 40):
        old, new = case.versions(tmp_path / case.name)
        subject = old.subjects[-1]
        writer = coder(old, 1)
        is_compatible = new is not None and not new.subjects[-1].unjudged
        verdicts.add(is_compatible)

        assert (
            subject_from_inputs(json.loads(json.dumps(subject_to_inputs(subject)))).resolved_schema()
            == subject.resolved_schema()
        )
        assert (
            schema_history.versions(tmp_path / case.name, subject.name)[0].schema == subject.resolved_schema()
        )
        printed = subject.language.shown(subject.schema.text)
        assert subject.language.read(printed, subject.references) == subject.schema
        assert case.name in stream_docs.generate(old)["docs/streams/README.md"]
        for value in case.values:
            data = writer.write(value)
            assert writer.read(data) == value, case.name
            assert writer.write_saved(parse_json(json_line(writer.read(data, logical=False)))) == data, (
                case.name
            )
            if is_compatible:
                assert is_preserved(value, writer.read(data, coder(new, 2))), case.name
                assert language != "json" or is_valid(value, case.new), case.name
    assert verdicts == {True, False}
