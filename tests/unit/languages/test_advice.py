"""Each refusal of a schema gives advice that gets the change through at the stream's level."""

import re
import string

import pytest

from messaging.languages.avro.compatibility import CompatibilityRule
from messaging.languages.compatibility import LEVELS, Version
from messaging.languages.json_schema.refusals import JsonRule
from messaging.languages.protobuf.refusals import ProtobufRule
from messaging.streams.rollbacks import refusals
from tests.schema_cases.refused_changes import CHANGES
from tests.support.schema_advice import named_level, sentences, steps

CHECKED = [level for level in LEVELS if level != "NONE"]
each_change = pytest.mark.parametrize("change", CHANGES, ids=lambda change: change.name)


def history(change):
    """Two versions, so that a transitive level has an older one to compare with."""
    subjects = [change.subject(change.old, "NONE", note=note) for note in ("first", "")]
    return [Version(number, subject.resolved_schema()) for number, subject in enumerate(subjects, 1)]


def reasons(change, level):
    return refusals(change.subject(change.new, level), history(change))


@each_change
def test_each_sentence_of_advice_gets_the_change_through_at_each_level(change):
    advised = {
        (level, text) for level in CHECKED for why in reasons(change, level) for text in sentences(why)
    }

    for level, sentence in advised:
        versions = history(change)
        for subject in steps(change, sentence, level):
            assert refusals(subject, versions) == [], f"at {level}, after: {sentence}"
            versions.append(Version(len(versions) + 1, subject.resolved_schema()))
    assert {sentence for _, sentence in advised} == change.fixes.keys()


@each_change
def test_a_refusal_names_a_level_at_which_the_change_passes_if_there_is_one(change):
    refused = {level: text for level in CHECKED if (text := "\n".join(reasons(change, level)))}
    passing = {("compatibility", level) for level in CHECKED if level not in refused}

    for text in refused.values():
        assert named_level(text) in (passing or {None})


def pattern(template):
    parts = string.Formatter().parse(template)
    return "".join(re.escape(text) + (".+" if name else "") for text, name, _, _ in parts)


@pytest.mark.parametrize("rules", [CompatibilityRule, ProtobufRule, JsonRule])
def test_each_rule_has_a_case_for_each_fix_in_each_direction(rules):
    printed = {}
    for change in CHANGES:
        old, new = (change.subject(schema, "NONE") for schema in (change.old, change.new))
        for is_forward, pair in ((False, (new, old)), (True, (old, new))):
            for mismatch in new.language.mismatches(*(subject.resolved_schema() for subject in pair)):
                printed.setdefault((mismatch.rule, is_forward), set()).update(change.fixes)

    assert {rule for rule, _ in printed} <= {r.value for r in (*CompatibilityRule, *ProtobufRule, *JsonRule)}
    for rule in rules:
        for is_forward in (False, True):
            words = (is_forward and rule.value.forward) or rule.value.backward
            applied = printed.get((rule.value, is_forward), ())
            for fix in words.fixes:
                assert any(re.fullmatch(pattern(fix.text), text) for text in applied), (rule.name, fix.text)
            for level in CHECKED:
                if not level.startswith("BACKWARD" if is_forward else "FORWARD"):
                    assert any(not fix.levels or level in fix.levels for fix in words.fixes), (
                        rule.name,
                        level,
                    )
