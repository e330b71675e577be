"""Subject against a registry over HTTP: registering, comparing, and leaving other people's versions alone."""

import json
from types import SimpleNamespace

import pytest

from messaging.components.dynamic import subject
from messaging.components.dynamic.provider import Refusal
from messaging.components.dynamic.subject import SubjectProvider
from messaging.registry.client import UnreachableError
from tests.support.closed_port import CLOSED_URL

NAME = "readings-value"


def schema(*fields):
    described = [{"name": name, "type": "string"} for name in fields]
    return json.dumps({"type": "record", "name": "Reading", "fields": described}, separators=(",", ":"))


def inputs(registry, **changes):
    return {
        "registryUrl": registry.url,
        "subject": NAME,
        "schema": schema("unit"),
        "compatibility": "BACKWARD",
    } | changes


def test_creating_registers_version_and_level(registry):
    created = SubjectProvider().create(inputs(registry, compatibility="FULL"))

    assert created.id == NAME
    assert created.outs is not None
    assert (created.outs["schemaId"], created.outs["version"]) == (1, 1)
    assert registry.versions == {NAME: [schema("unit")]}
    assert registry.levels == {NAME: "FULL"}


def test_a_new_level_is_set_before_the_version_that_may_need_it(registry):
    SubjectProvider().create(inputs(registry))
    registry.requests.clear()

    news = inputs(registry, schema=schema("unit", "place"), compatibility="NONE")
    SubjectProvider().update(NAME, inputs(registry), news)

    asked = registry.requests
    assert asked.index(f"PUT /config/{NAME}") < asked.index(f"POST /subjects/{NAME}/versions")


def test_an_incompatible_version_is_refused_with_the_registrys_reason(registry):
    registry.refuses = "READER_FIELD_MISSING_DEFAULT_VALUE"

    with pytest.raises(Refusal, match="409: READER_FIELD_MISSING_DEFAULT_VALUE"):
        SubjectProvider().create(inputs(registry))


@pytest.mark.parametrize(
    ("change", "changes", "replaces"),
    [
        ({}, False, []),
        ({"schema": json.dumps(json.loads(schema("unit")), indent=2)}, False, []),
        ({"schema": schema("unit", "place")}, True, []),
        ({"compatibility": "FULL"}, True, []),
        ({"registryUrl": CLOSED_URL}, True, []),
        ({"subject": "others-value"}, True, ["subject"]),
    ],
    ids=["nothing", "layout", "schema", "level", "address", "name"],
)
def test_diff_ignores_formatting_and_replaces_only_a_renamed_subject(registry, change, changes, replaces):
    result = SubjectProvider().diff(NAME, inputs(registry), inputs(registry) | change)

    assert (result.changes, result.replaces) == (changes, replaces)


def test_a_refresh_finds_no_drift_in_someone_elses_version(registry):
    outs = SubjectProvider().create(inputs(registry)).outs or {}
    registry.versions[NAME].append(schema("unit", "by hand"))

    read = SubjectProvider().read(NAME, outs)

    assert (read.id, read.outs) == (NAME, outs)


def test_a_refresh_sees_a_level_that_someone_changed(registry):
    outs = SubjectProvider().create(inputs(registry)).outs or {}
    registry.levels[NAME] = "NONE"

    read = SubjectProvider().read(NAME, outs)

    assert SubjectProvider().diff(NAME, read.outs or {}, inputs(registry)).changes is True


def test_a_refresh_reports_a_subject_that_is_gone(registry):
    outs = SubjectProvider().create(inputs(registry)).outs or {}
    registry.versions.clear()

    read = SubjectProvider().read(NAME, outs)

    assert (read.id, read.outs) == ("", {})


def test_delete_keeps_a_subject_with_someone_elses_version(registry, capsys):
    outs = SubjectProvider().create(inputs(registry)).outs or {}
    registry.versions[NAME].append(schema("unit", "by hand"))
    outs = SubjectProvider().update(NAME, outs, inputs(registry, schema=schema("unit", "place"))).outs or {}

    SubjectProvider().delete(NAME, outs)

    assert registry.versions == {NAME: [schema("unit"), schema("unit", "by hand"), schema("unit", "place")]}
    assert "someone else registered its version 2" in capsys.readouterr().out


def test_delete_recognizes_own_versions_that_arrive_as_floats(registry):
    outs = SubjectProvider().create(inputs(registry)).outs or {}

    SubjectProvider().delete(NAME, outs | {"ownVersions": [1.0], "version": 1.0})

    assert registry.versions == {}


def test_create_works_with_a_registry_behind_a_path_and_a_password(registry):
    registry.base = "/apis/ccompat/v7"
    registry.password = "secret word"
    access = {
        "registryUrl": f"{registry.url}/apis/ccompat/v7/",
        "registryUser": "ops",
        "registryPassword": "secret word",
    }

    SubjectProvider().create(inputs(registry, **access))

    assert registry.versions == {NAME: [schema("unit")]}


@pytest.mark.parametrize("name", ["registryPassword", "registryTrust", "registryLogin"])
def test_diff_reports_a_change_of_the_registrys_login(registry, name):
    assert (
        SubjectProvider().diff(NAME, inputs(registry) | {name: "a"}, inputs(registry) | {name: "b"}).changes
    )


def test_after_a_new_password_the_subject_can_be_read_and_removed(registry):
    provider = SubjectProvider()
    registry.password = "first"
    state = provider.create(inputs(registry, registryUser="ops", registryPassword="first")).outs
    registry.password = "second"

    state = provider.update(NAME, state, inputs(registry, registryUser="ops", registryPassword="second")).outs

    assert provider.read(NAME, state).id == NAME
    assert state["ownVersions"] == [1]
    provider.delete(NAME, state)
    assert registry.versions == {}


def test_a_wrong_password_is_refused_without_repeating_it(registry):
    registry.password = "secret word"

    with pytest.raises(Refusal, match=r"(?s)login.*status 401") as refused:
        SubjectProvider().create(inputs(registry, registryUser="ops", registryPassword="guessed"))
    assert "guessed" not in str(refused.value)


def test_delete_is_soft_and_idempotent(registry):
    outs = SubjectProvider().create(inputs(registry)).outs or {}

    SubjectProvider().delete(NAME, outs)
    SubjectProvider().delete(NAME, outs)

    assert registry.versions == {}
    assert not [request for request in registry.requests if "permanent" in request]


def test_registries_that_have_lost_their_leader_are_waited_for(registry):
    registry.leaderless = [50003, 50004]
    outs = SubjectProvider().create(inputs(registry)).outs or {}
    assert registry.versions == {NAME: [schema("unit")]}

    registry.leaderless = [50004]
    SubjectProvider().delete(NAME, outs)

    assert registry.versions == {}


def test_a_registry_that_starts_slowly_is_waited_for(clock, capsys):
    answers = [UnreachableError("status 503")] * 60

    def ask():
        if answers:
            raise answers.pop()

    subject.wait_until_ready(ask)

    assert clock.now == pytest.approx(1030)
    assert "waiting for the Schema Registry (20 s): status 503" in capsys.readouterr().out


def test_create_fails_after_the_timeout_if_the_registry_never_answers(clock, monkeypatch):
    monkeypatch.setattr(subject, "READY_SECONDS", 1.0)

    with pytest.raises(Refusal, match="does not answer"):
        SubjectProvider().create(inputs(SimpleNamespace(url=CLOSED_URL)))
    assert clock.now >= 1000 + subject.READY_SECONDS


def test_changing_only_the_level_registers_no_version_above_someone_elses(registry):
    state = SubjectProvider().create(inputs(registry)).outs
    registry.versions[NAME].append(schema("unit", "by hand"))

    SubjectProvider().update(NAME, state, inputs(registry, compatibility="NONE"))

    assert len(registry.versions[NAME]) == 2


def test_revert_that_cannot_become_the_newest_version_is_refused_with_the_version_to_delete(registry):
    registry.versions[NAME] = ['"int"', '"long"']

    with pytest.raises(Refusal, match="--version 2"):
        SubjectProvider().update(NAME, inputs(registry, schema='"long"'), inputs(registry, schema='"int"'))
