"""Subjects get the right versions on registries that behave differently from Confluent's."""

import json
import re
from typing import TYPE_CHECKING, Any

import pytest

from messaging.components.dynamic.catalogue import CatalogueCheckProvider
from messaging.components.dynamic.subject import SubjectProvider
from messaging.languages.avro import schema

if TYPE_CHECKING:
    from collections.abc import Callable

    from tests.fakes.registry import FakeRegistry

NAME = "readings-value"
UNIT = "lab.Unit"


@pytest.fixture
def registry_ignoring_docs(registry: FakeRegistry) -> FakeRegistry:
    """A registry that treats schemas as equal if only documentation or an enum's default differ."""

    def without_docs(text: str) -> object:
        def drop_ignored(pairs: list[tuple[str, Any]]) -> dict[str, Any]:
            attributes = dict(pairs)
            attributes.pop("doc", None)
            if "symbols" in attributes:
                attributes.pop("default", None)
            return attributes

        return json.loads(text, object_pairs_hook=drop_ignored)

    def alike(texts: dict[int, str], text: str) -> int | None:
        """The number of the identical text, or else of one that differs only in what is ignored."""
        same = [number for number, stored in texts.items() if stored == text]
        other = [number for number, stored in texts.items() if without_docs(stored) == without_docs(text)]
        return next(iter(same + other), None)

    def find(subject: str, body: dict[str, Any]) -> int | None:
        candidates = {
            number: text
            for number, text in enumerate(registry.versions.get(subject, []), 1)
            if registry.references.get((subject, number), []) == body.get("references", [])
        }
        return alike(candidates, body["schema"])

    def id_of(text: str) -> int:
        all_texts = dict.fromkeys(stored for texts in registry.versions.values() for stored in texts)
        return alike(dict(enumerate(all_texts, 1)), text) or 0

    registry._find, registry._id = find, id_of  # type: ignore[method-assign]
    return registry


def unit(registry: FakeRegistry, **more: Any) -> dict[str, Any]:
    """A shared type."""
    text = schema.one_line({"type": "enum", "name": UNIT, "symbols": ["K"], **more})
    return {"registryUrl": registry.url, "subject": UNIT, "schema": text, "compatibility": "BACKWARD"}


def referring_to(type_: dict[str, Any], *fields: dict[str, Any], **more: Any) -> dict[str, Any]:
    """A stream's schema that refers to a shared type."""
    named = {"name": "unit", "type": UNIT}
    text = schema.one_line({"type": "record", "name": "Reading", "fields": [named, *fields], **more})
    references = [{"name": UNIT, "subject": UNIT, "schema": type_["schema"]}]
    return type_ | {"subject": NAME, "schema": text, "references": references}


def up(registry: FakeRegistry, *wanted: dict[str, Any]) -> list[int]:
    """Previews and registers the subjects, and returns their versions."""
    subjects = {subject["subject"]: subject for subject in wanted}
    news = {"registryUrl": registry.url, "streams": [], "deleted": [], "subjects": subjects}
    assert CatalogueCheckProvider().check({}, news).failures == []
    outputs = [SubjectProvider().create(subject).outs or {} for subject in wanted]
    for subject in outputs:
        assert schema.same(
            registry.versions[subject["subject"]][int(subject["version"]) - 1], subject["schema"]
        )
        assert SubjectProvider().read(subject["subject"], subject).outs == subject, "a refresh finds no drift"
    return [int(subject["version"]) for subject in outputs]


@pytest.mark.parametrize("change", [{"doc": "Kelvin"}, {"default": "K"}], ids=["words", "an enum's default"])
def test_a_new_doc_or_enum_default_adds_a_version_to_a_shared_type_and_its_referrers(
    registry_ignoring_docs: FakeRegistry, change: dict[str, Any]
) -> None:
    first = unit(registry_ignoring_docs)
    second = unit(registry_ignoring_docs, **change)

    assert up(registry_ignoring_docs, first, referring_to(first)) == [1, 1]
    assert up(registry_ignoring_docs, second, referring_to(second)) == [2, 2]
    assert up(registry_ignoring_docs, second, referring_to(second, doc="one reading")) == [2, 3]
    assert up(registry_ignoring_docs, second, referring_to(second, doc="a reading")) == [2, 4]
    assert up(registry_ignoring_docs, first, referring_to(first)) == [1, 1], "set back"


def override_answers(
    registry: FakeRegistry, override: Callable[[str, str, dict[str, Any]], tuple[int, Any] | None]
) -> None:
    """Lets a registry give other answers to some requests."""
    original_answer = registry.answer
    registry.answer = lambda method, path, body: (
        override(method, path, body) or original_answer(method, path, body)
    )  # type: ignore[method-assign]


def test_removing_a_field_with_a_shared_type_succeeds_if_the_registry_cannot_check_it(
    registry: FakeRegistry,
) -> None:
    """Such a registry reads old versions with the new version's references."""

    def cannot_judge(method: str, path: str, body: dict[str, Any]) -> tuple[int, Any] | None:
        asks = re.fullmatch(rf"/(compatibility/)?subjects/{NAME}/versions(/\w+)?", path) and method == "POST"
        if (
            asks
            and not body.get("references")
            and registry.levels.get(NAME) != "NONE"
            and registry.versions.get(NAME)
        ):
            return 422, {
                "error_code": 42201,
                "message": "Could not execute compatibility rule on invalid schema",
            }
        return None

    override_answers(registry, cannot_judge)
    type_ = unit(registry)
    up(registry, type_, referring_to(type_))
    without = type_ | {"subject": NAME, "schema": '{"type":"record","name":"Reading","fields":[]}'}

    assert up(registry, type_, without) == [1, 2]
    assert registry.levels[NAME] == "BACKWARD"

    breaking = without | {"schema": '{"type":"record","name":"Reading","fields":[{"name":"a","type":"int"}]}'}
    with pytest.raises(Exception, match="cannot be registered"):
        SubjectProvider().create(breaking)
    assert registry.levels[NAME] == "BACKWARD"


def test_deleting_a_shared_type_that_is_still_referenced_leaves_it_registered(
    registry: FakeRegistry, capsys: pytest.CaptureFixture[str]
) -> None:
    override_answers(
        registry,
        lambda method, path, _: (
            (422, {"error_code": 42206, "message": "There are subjects referencing it"})
            if method == "DELETE"
            else None
        ),
    )
    outs = SubjectProvider().create(unit(registry)).outs or {}

    SubjectProvider().delete(UNIT, outs)

    assert UNIT in registry.versions
    assert f"{UNIT} stays" in capsys.readouterr().out


def test_adding_a_null_default_adds_a_version_even_if_the_registry_ignores_such_defaults(
    registry: FakeRegistry,
) -> None:
    original_find = registry._find

    def find(subject: str, body: dict[str, Any]) -> int | None:
        """Finds the same text, or else one that differs only in a null default or in documentation."""
        stored = [text.replace(',"default":null', "") for text in registry.versions.get(subject, [])]
        plain = re.sub(r',"default":null|,"doc":"\w*"', "", body["schema"])
        return original_find(subject, body) or (stored.index(plain) + 1 if plain in stored else None)

    registry._find = find  # type: ignore[method-assign]
    registry._id = lambda _: 1  # type: ignore[method-assign]
    note = {"name": "note", "type": ["null", "string"]}

    first, second = (
        unit(registry)
        | {"subject": NAME, "schema": schema.one_line({"type": "record", "name": "R", "fields": [field]})}
        for field in (note, note | {"default": None})
    )

    assert [*up(registry, first), *up(registry, second)] == [1, 2]


def test_extending_a_shared_type_succeeds_if_the_first_version_defined_it_inline(
    registry: FakeRegistry,
) -> None:
    """The level is transitive, and the registry cannot compare schemas that have references."""

    def cannot_judge(method: str, path: str, _: dict[str, Any]) -> tuple[int, Any] | None:
        if method != "POST" or f"/{NAME}/versions" not in path or registry.levels.get(NAME) == "NONE":
            return None
        if len(registry.versions.get(NAME, [])) < 2:
            return None
        return 422, {"error_code": 42201, "message": "Could not execute compatibility rule on invalid schema"}

    level = {"compatibility": "BACKWARD_TRANSITIVE"}
    small = unit(registry)
    large = unit(registry, symbols=["K", "C"])
    inside = json.loads(referring_to(small)["schema"])
    inside["fields"][0]["type"] = json.loads(small["schema"])
    up(registry, small, small | level | {"subject": NAME, "schema": schema.one_line(inside)})
    up(registry, small, referring_to(small) | level)
    override_answers(registry, cannot_judge)

    assert up(registry, large, referring_to(large) | level) == [2, 3]
    assert registry.levels[NAME] == "BACKWARD_TRANSITIVE"
