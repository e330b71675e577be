"""A recovery's plan takes only a location that the backup service's keys can write."""

from types import SimpleNamespace

import pytest

from messaging.backup.store import AwayError, Location, Store, StoreError
from messaging.config.backup_settings import StoreAccess
from messaging.errors import CommandError
from messaging.operations.recovery import locations
from messaging.stack import backup

OLD = "s3://acme/prod"


@pytest.fixture
def choose(monkeypatch):
    def run(writable, configured=OLD, given="", error=StoreError):
        def check(store):
            if store.location.access_key != "own" or not f"{store.location.to}/".startswith(writable):
                raise error("the server refuses")

        monkeypatch.setattr(Store, "open", lambda location, **_: Store(SimpleNamespace(location=location)))
        monkeypatch.setattr(Store, "numbers", lambda _: [])
        monkeypatch.setattr(Store, "check", check)
        monkeypatch.setattr(backup, "store_of", lambda _: StoreAccess(to=configured, access_key="own"))
        old = Location(
            configured if configured == "s3://acme" else OLD,
            access_key="own" if configured.startswith("s3://acme") else "reader",
        )
        return locations.choose(SimpleNamespace(section=lambda _: {"to": configured}), Store.open(old), given)

    return run


def test_the_backup_goes_beside_the_old_one_only_if_a_write_works_there(choose):
    assert choose("s3://acme/") == f"{OLD}-2"
    assert choose(f"{OLD}/") == f"{OLD}/recovered"
    assert choose("s3://acme/", "s3://acme") == "s3://acme/recovered"


@pytest.mark.parametrize("options", [{}, {"given": "s3://acme/next"}, {"configured": "s3://acme/next"}])
def test_a_location_that_the_keys_cannot_write_is_refused(choose, options):
    with pytest.raises(CommandError, match="the server refuses"):
        choose("nothing", **options)


def test_another_bucket_is_tried_with_the_stacks_keys_and_may_be_out_of_reach(choose):
    assert choose("s3://other/", "s3://other/prod") == "s3://other/prod"
    assert choose("nothing", "s3://other/prod", error=AwayError) == "s3://other/prod"
