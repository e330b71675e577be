"""Shared types are changed, reverted, removed and restored, on the real registry and through commands."""

from itertools import chain, repeat

from tests.fakes import confluent_registry
from tests.schema_cases.trips import KINDS, Trips, assert_readable, assert_restores, back_up
from tests.support.backups import empty_registry


def with_long_history(url, kind):
    trips = Trips(url, kind)
    for fields in (["lat"], ["lat", "lon"], ["lat"], ["lat", "lon"]):
        trips.deploy(*fields)
    trips.up()
    trips.deploy("lat", "lon")
    return trips


def test_messages_outlive_changes_a_removal_and_restores_into_either_registry(platform):
    with empty_registry(platform) as old:
        streams = [with_long_history(old, kind) for kind in KINDS]
        assert_readable(old, *streams)
        backup = back_up(old)

    with empty_registry(platform) as real, confluent_registry.running() as fake:
        for url in (real, fake.url):
            assert_restores(url, backup)
            assert_readable(url, *streams)


def test_an_early_backup_of_confluents_registry_with_maps_and_deleted_types_restores_whole(platform):
    with confluent_registry.running() as old:
        streams = [Trips(old.url, kind) for kind in KINDS]
        for trips in streams:
            trips.deploy("lat")
            trips.deploy("lat", "lon")
            trips.take_back_unguarded()
        backup = back_up(old.url, is_early=True)

    with empty_registry(platform) as new:
        assert_restores(new, backup)
        assert_readable(new, *streams)
        for kind in KINDS:
            Trips(new, kind).deploy("lat", "lon")
        assert_readable(new, *streams)


def test_backup_and_restore_outlast_a_slow_registry_and_end_with_3_for_a_lost_schema(platform, kafka):
    file = str(kafka.folder / "trips.backup")
    brokers = kafka.servers["bootstrap.servers"]

    def messaging(registry, *words):
        registry.errors = chain([50001, 0, 0, 0, 50002], repeat(0))
        return platform.command(
            "messaging", "--brokers", brokers, "--registry", registry.url, *words, check=False
        )

    with confluent_registry.running() as old, confluent_registry.running() as new:
        damaged, whole = (Trips(old.url, kind) for kind in ("AVRO", "PROTOBUF"))
        for trips in (damaged, whole):
            trips.deploy("lat")
            trips.up()
        assert messaging(old, "schema", "delete", damaged.type, "--yes").code == 1
        del old.subjects[damaged.type]

        saved = messaging(old, "backup", "create", file, "-t", kafka.topic())
        restored = messaging(new, "restore", file, "--only", "schemas", "--execute")

        for done in (saved, restored):
            assert (done.code, damaged.type in done.text) == (3, True), done.text
        assert_readable(new.url, whole)
