"""A registry gets a catalogue's versions in order, and keeps what it has."""

import json
from contextlib import closing, suppress
from itertools import chain, count, repeat

import pytest

from messaging.operations import catalogue_contents, missing_versions
from messaging.registry.client import RegistryClient, RegistryError
from messaging.registry.reading import registered
from messaging.streams import schema_history
from tests.fakes import confluent_registry
from tests.support import versioned_catalogue

STREAM = "orders-avsc-value"


@pytest.fixture
def fake():
    with confluent_registry.running() as running:
        yield running


@pytest.fixture
def client(fake):
    with closing(RegistryClient(fake.url)) as opened:
        yield opened


def write(folder, *fields, **options):
    versioned_catalogue.write(folder, *fields, suffixes=["avsc"], **options)


def apply(client, folder):
    planned = missing_versions.plan(client, catalogue_contents.of_files(folder, "dev").versions)
    missing_versions.carry_out(client, planned)
    return planned


def history(client, subject):
    return [registered(client, client.version(subject, number)) for number in client.versions(subject)]


def recorded(folder, subject):
    return [version.schema for version in schema_history.versions(folder, subject)]


def test_each_language_gets_its_recorded_versions_in_order_and_only_once(client, tmp_path):
    versioned_catalogue.write(tmp_path, "a", "x")
    versioned_catalogue.write(tmp_path, "ab", "xy")

    subjects = apply(client, tmp_path).subjects

    assert subjects == [*schema_history.subjects(tmp_path)]
    assert [history(client, name) for name in subjects] == [recorded(tmp_path, name) for name in subjects]
    assert apply(client, tmp_path) == missing_versions.Plan()


def test_a_run_that_failed_at_a_write_is_finished_by_the_next(client, fake, tmp_path):
    write(tmp_path, "a", "x", level="FULL")
    write(tmp_path, "ab", "x", level="FULL")
    versions = catalogue_contents.of_files(tmp_path, "dev").versions
    whole = missing_versions.plan(client, versions)

    for answered in count(0, 3):
        fake.subjects, fake.levels = {}, {"": "BACKWARD"}
        fake.errors = chain(repeat(0, answered), repeat(50003))
        with suppress(RegistryError):
            missing_versions.carry_out(client, whole)
            break
        fake.errors = iter(())
        missing_versions.carry_out(client, missing_versions.plan(client, versions))

        assert history(client, STREAM) == recorded(tmp_path, STREAM)
        assert fake.levels == {"": "BACKWARD", STREAM: "FULL", "shop.Place": "FULL"}


def test_a_grown_catalogue_adds_its_versions_and_another_draft_is_only_reported(client, tmp_path):
    write(tmp_path, "a", "x")
    apply(client, tmp_path)
    write(tmp_path, "ab", "x", record=False)
    assert apply(client, tmp_path).subjects == [STREAM]

    write(tmp_path, "ac", "x", record=False)

    assert [*apply(client, tmp_path).differences] == [STREAM]
    assert client.versions(STREAM) == (1, 2)


def test_another_level_stays_and_so_does_a_stream_that_needs_a_new_version_of_that_type(client, tmp_path):
    write(tmp_path, "a", "x")
    apply(client, tmp_path)
    client.set_compatibility("shop.Place", "NONE")
    write(tmp_path, "a", "xy")

    planned = apply(client, tmp_path)

    assert (planned.subjects, [*planned.differences]) == ([], ["shop.Place", STREAM])
    assert client.compatibility("shop.Place") == "NONE"


def test_a_schema_that_a_rollback_brought_back_is_the_newest(client, tmp_path):
    for fields in ("a", "ab", "a"):
        write(tmp_path, fields, "x")

    apply(client, tmp_path)

    assert history(client, STREAM) == recorded(tmp_path, STREAM)[1:]


def test_a_pinned_type_is_registered_under_its_subject(client, tmp_path):
    write(tmp_path, "a", "x", record=False)
    file = tmp_path / "streams.yaml"
    catalogue = json.loads(file.read_text())
    catalogue["types"]["place.avsc"] |= {"subject": "places-value", "version": 7}
    file.write_text(json.dumps(catalogue))

    apply(client, tmp_path)

    assert [reference.subject for reference in client.latest(STREAM).references] == ["places-value"]
    assert apply(client, tmp_path) == missing_versions.Plan()
