"""The backup service through kills, an absent store, compaction, and a broker that loses records.

Takes Docker and five minutes; one test needs SeaweedFS.
"""

import random
import re
import shutil
import time
from contextlib import closing
from pathlib import Path
from unittest.mock import ANY
from urllib.parse import urlsplit

import pytest

from messaging.admin.alter import groups
from messaging.backup import quotas
from messaging.backup.log.reader import LogReader, watermarks
from messaging.backup.store import Location, Store, expire
from messaging.components.plan.broker_properties import DATA_FOLDER
from messaging.kafka.protocol import CLIENT_ID
from tests.support import backends, harness
from tests.support.backup_service import BackupService, in_bucket
from tests.support.relay import Relay
from tests.support.rounds import Site, numbered, span_of

pytestmark = pytest.mark.filterwarnings("ignore:(read|open)_text is deprecated")  # kafka-python's
COMPACTED = {
    "cleanup.policy": "compact",
    "segment.ms": "100",
    "min.cleanable.dirty.ratio": "0",
    "max.compaction.lag.ms": "100",
}


@pytest.fixture(scope="module")
def platform(tmp_path_factory):
    with harness.new_workspace(tmp_path_factory.mktemp("service")) as workspace:
        workspace.up("--skip-preview")
        yield workspace


@pytest.fixture
def bucket():
    with backends.s3() as variables:
        yield in_bucket(variables, "backup")


@pytest.fixture
def site(platform, tmp_path):
    (tmp_path / "store").mkdir()
    with closing(Site(f"localhost:{platform.port(9092)}", tmp_path / "store")) as opened:
        yield opened


def service_of(site, folder, store=None, **settings):
    store = store or {"to": site.store.location.to}
    return BackupService(folder, site.servers, store, **{"everySeconds": 0.2, **settings})


def state_of(records):
    return {key: value for key, value in {record.key: record.value for record in records}.items() if value}


def compact(site, topic, key, value=ANY):
    """Waits until the log has no record with this key and value."""

    def is_gone():
        site.write(topic, [(b"roll", b"the segment")])
        at = 0
        end = watermarks(site.cluster, [(topic, 0)])[topic, 0].high
        with closing(LogReader(site.cluster)) as log:
            while at < end:
                fetched = log.read((topic, 0), at)
                batches = fetched.committed()
                at = fetched.following(at)
                if (key, value) in [
                    (record.key, record.value) for batch in batches for record in batch.records()
                ]:
                    return False
        return True

    harness.wait_for(is_gone, "compaction", 240, pause=2)


def test_a_service_that_is_killed_at_any_moment_saves_each_record_once(site, tmp_path):
    topic = site.topic()
    values = []
    chance = random.Random(1)  # noqa: S311
    service = service_of(site, tmp_path)

    def pieces():
        return {piece for piece in site.store.stored() if f"/{topic}/" in piece.folder}

    for _ in range(5):
        before = pieces()
        values += site.write(topic, numbered(len(values), len(values) + 15_000, 1000))
        with service:
            harness.wait_for(lambda before=before: pieces() - before, "a piece", 240, pause=0.01)
            time.sleep(chance.uniform(0, 0.05))  # the moment of the kill
    with service:
        service.catch_up()

    assert site.values(site.store.newest(), topic) == values
    assert not site.damage()


@backends.NEEDS_S3
def test_an_unreachable_store_is_reported_and_the_backup_catches_up_afterwards(site, bucket, tmp_path):
    topic = site.topic()
    location = Location(
        bucket["to"], bucket["endpoint"], access_key=bucket["accessKey"], secret=bucket["secret"]
    )
    site.store = Store.open(location)
    with Relay(urlsplit(bucket["endpoint"]).port, "127.0.0.1") as relay:
        store = bucket | {"endpoint": relay.url}
        with service_of(site, tmp_path, store, behindSeconds=2) as service:
            site.write(topic, numbered(0, 100))
            service.catch_up()
            with relay.away():
                site.write(topic, numbered(100, 200))
                harness.wait_for(lambda: bucket["to"] in (service.status()["error"] or ""), "the error", 120)
                harness.wait_for(lambda: service.status()["behind"], "the backup is behind")
                assert service.get("/health").ok
            service.catch_up()
            assert bucket["secret"] not in service.log()
            assert "Traceback" not in service.log()

    assert site.values(site.store.newest(), topic) == numbered(0, 200)
    assert not site.damage()


def test_old_points_expire_and_damage_is_reported_and_repaired(site, tmp_path):
    topic = site.topic()
    service = service_of(site, tmp_path, keepSeconds=4)
    site.write(topic, numbered(0, 100))
    with service:
        service.catch_up()
        harness.wait_for(lambda: site.store.numbers()[0] > 1, "the expiry of the first point", 120)
    for piece in site.store.pieces(span_of(site.store.newest(), topic)):
        Path(site.store.location.to, piece.name).unlink()

    with service:
        harness.wait_for(lambda: service.metric("damaged"), "the damage is found", 120, pause=0.05)
        assert topic in service.status()["damage"][0]
        harness.wait_for(lambda: not service.metric("damaged"), "the damaged points have expired", 120)

    assert site.values(site.store.newest(), topic) == numbered(0, 100)


def test_a_store_that_was_emptied_while_the_service_was_stopped_is_reported(site, tmp_path):
    topic = site.topic()
    service = service_of(site, tmp_path)
    site.write(topic, numbered(0, 100))
    with service:
        service.catch_up()
    for folder in Path(site.store.location.to).iterdir():
        shutil.rmtree(folder)

    with service:
        service.catch_up()
        assert "has lost all its restore points" in service.status()["damage"][0]

    assert site.values(site.store.newest(), topic) == numbered(0, 100)


def test_a_key_whose_tombstone_was_removed_during_an_outage_stays_deleted(site):
    topic = site.topic(settings=COMPACTED | {"delete.retention.ms": "100"})
    site.write(topic, [(b"deleted", b"1"), (b"kept", b"1")])
    before = site.start().take().point
    site.write(topic, [(b"deleted", None), (b"kept", b"2")])
    compact(site, topic, b"deleted")
    after = site.start().take().point

    assert state_of(site.records(before, topic)) == {b"deleted": b"1", b"kept": b"1"}
    assert state_of(site.records(after, topic)) == {b"kept": b"2", b"roll": b"the segment"}
    assert not after.gaps
    assert not site.damage()


def test_a_compacted_topic_is_copied_again_after_the_keep_period_and_its_old_values_expire(site):
    topic = site.topic(settings=COMPACTED)
    rounds = site.start()
    for number in range(3):
        site.write(topic, [(b"key", b"%d" % number)])
        rounds.take()
    site.write(topic, [(b"key", b"last"), (b"marker", None)])
    kept = rounds.take().point

    def is_compacted():
        site.write(topic, [(b"roll", b"the segment")])
        records = site.records(site.start(keep=0.001).take().point, topic)
        return [record.value for record in records if record.key == b"key"] == [b"last"]

    assert len(site.records(kept, topic)) == 5
    harness.wait_for(is_compacted, "compaction", 240, pause=2)
    site.start().take()
    expire(site.store, 0)

    assert {piece.folder for piece in site.store.stored()} == {span_of(site.store.newest(), topic).folder}
    assert not site.damage()


def test_a_truncated_log_is_copied_again_even_if_it_has_regrown(site, platform):
    regrown = site.topic("-regrown")
    shorter = site.topic("-shorter")
    whole = site.topic("-whole")
    rounds = site.start()
    broker = platform.container("kafka-dev")
    topics = (regrown, shorter, whole)
    sizes = {}
    for topic in topics:
        site.write(topic, numbered(0, 10))
        file = f"{DATA_FOLDER}/{topic}-0/{0:020}.log"
        sizes[topic] = file, platform.execute("kafka-dev", "stat", "-c", "%s", file).strip()
        site.write(topic, numbered(10, 20))
    groups.commit(site.cluster, shorter, {(shorter, 0): 15})
    before = rounds.take().point

    broker.kill()
    broker.wait()
    cut = " && ".join(f"truncate -s {sizes[topic][1]} {sizes[topic][0]}" for topic in (regrown, shorter))
    harness.run_once(
        broker.attrs["Config"]["Image"], ["-c", cut], entrypoint="bash", volumes_from=[broker.id]
    )
    broker.start()
    watermarks(site.cluster, [(topic, 0) for topic in topics])
    site.write(regrown, numbered(100, 130), {"batch.num.messages": 5})
    after = rounds.take()

    assert not after.problems
    assert site.values(after.point, regrown) == numbered(0, 10) + numbered(100, 130)
    assert site.values(after.point, shorter) == numbered(0, 10)
    assert span_of(after.point, whole).folder == span_of(before, whole).folder
    assert [site.values(before, topic) for topic in topics] == [numbered(0, 20)] * 3
    assert not site.damage()
    assert {gap.topic for gap in after.point.gaps} == {regrown, shorter}
    assert after.point.groups[shorter] == [[shorter, 0, 0]], "its offset is one of the lost log"

    site.trim(shorter, -1)
    restore = ("messaging", "restore", site.store.location.to, "-t", shorter, "--execute")
    refused = platform.command(*restore, check=False)
    assert refused.code == 1
    platform.command(*restore, "--at", re.search(r"--at (@\S+)", refused.err)[1])
    assert len(platform.command("messaging", "topic", "consume", shorter).out.splitlines()) == 20


@pytest.mark.parametrize("is_restarted", [False, True])
def test_an_older_copy_of_the_volume_is_noticed_although_its_leader_epochs_repeat(
    site, platform, tmp_path, is_restarted
):
    written = {"longer": (100, 130), "as-long": (100, 110), "compacted": (100, 130)}
    topics = {name: site.topic(f"-{name}", COMPACTED if name == "compacted" else {}) for name in written}
    whole = site.topic("-whole")
    rounds = site.start()
    broker = platform.container("kafka-dev")
    copy = "/copy/data"
    mounted = {"volumes": [f"{tmp_path}:/copy"], "user": "root"}

    def write(topic, *numbers):
        site.write(topic, [(value, value) for value in numbered(*numbers)], {"batch.num.messages": 5})

    def while_stopped(script):
        broker.stop()
        image = broker.attrs["Config"]["Image"]
        harness.run_once(image, ["-c", script], entrypoint="bash", volumes_from=[broker.id], **mounted)
        broker.start()
        watermarks(site.cluster, [(topic, 0) for topic in (*topics.values(), whole)])

    for topic in (*topics.values(), whole):
        write(topic, 0, 10)
    while_stopped(f"cp -a {DATA_FOLDER} {copy}")
    for topic in topics.values():
        write(topic, 10, 20)
    before = rounds.take().point
    while_stopped(f"rm -r {DATA_FOLDER}/* && cp -aT {copy} {DATA_FOLDER} && rm -r {copy}")
    for name, numbers in written.items():
        write(topics[name], *numbers)
    after = (site.start() if is_restarted else rounds).take()

    assert not after.problems
    for name, topic in topics.items():
        assert span_of(after.point, topic).epoch == span_of(before, topic).epoch
        assert site.values(after.point, topic) == numbered(0, 10) + numbered(*written[name])
        assert site.values(before, topic) == numbered(0, 20)
    assert {gap.topic for gap in after.point.gaps} == {*topics.values()}
    assert span_of(after.point, whole).folder == span_of(before, whole).folder
    assert not site.damage()


def test_compaction_of_the_last_saved_batch_is_not_reported_as_a_gap(site):
    lasts = {"removed": [(b"old", b"1")], "thinned": [(b"old", b"1"), (b"b", b"1")], "marked": [(b"c", None)]}
    topics = {site.topic(f"-{name}", COMPACTED): last for name, last in lasts.items()}
    for topic, last in topics.items():
        site.write(topic, [(b"old", b"0"), (b"gone", b"0")])
        site.write(topic, last)
    before = site.start().take().point
    for topic in topics:
        site.write(topic, [(b"old", b"2"), (b"gone", b"2")])
    for topic in topics:
        compact(site, topic, b"gone", b"0")
    after = site.start().take().point

    assert not after.gaps
    assert [span_of(after, topic).folder for topic in topics] == [span_of(before, t).folder for t in topics]


def test_a_quota_leads_to_shorter_responses_and_the_round_completes(site):
    topic = site.topic()
    values = site.write(topic, numbered(0, 3000, 1000), {"batch.num.messages": 50})
    limit = {"entity": {"client-id": CLIENT_ID}, "limits": {"consumer_byte_rate": 200_000.0}}
    quotas.write(site.cluster, [limit])
    try:
        harness.wait_for(lambda: limit in quotas.read(site.cluster), "the quota")
        outcome = site.start().take()
    finally:
        quotas.write(site.cluster, [limit | {"limits": {"consumer_byte_rate": 1e12}}])

    assert not outcome.problems
    assert site.values(outcome.point, topic) == values
    assert len(site.store.pieces(span_of(outcome.point, topic))) > 1
    assert limit in site.store.document(outcome.point.documents["quotas"])
