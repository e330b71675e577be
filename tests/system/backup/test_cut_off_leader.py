"""The backup of three brokers, one of which is cut off from its peers or has a damaged replica."""

from contextlib import closing

import pytest
from confluent_kafka.admin import NewTopic

from messaging.backup.archive import snapshot
from messaging.backup.archive.archive import ArchiveReader, ArchiveWriter
from messaging.backup.log.views import UNCONFIRMED
from messaging.backup.restore import source
from messaging.backup.store import Notes
from messaging.kafka.cluster import quorum, read_view
from tests.support import cluster, harness
from tests.support.faults import files, network
from tests.support.rounds import Site, numbered, span_of

IS_LEAN = True
NUMBERS = (1, 2, 3)
pytestmark = [
    harness.needs("nft", root=True),
    pytest.mark.filterwarnings("ignore:(read|open)_text is deprecated"),  # kafka-python's
]


@pytest.fixture
def nodes(production):
    cluster.wait_until_healthy(production, 180)
    containers = [production.container(f"kafka-{number}") for number in NUMBERS]
    yield containers
    network.heal(*containers)


@pytest.fixture
def site(production, nodes, tmp_path):
    (tmp_path / "store").mkdir()
    with closing(Site(cluster.bootstrap(production), tmp_path / "store")) as opened:
        yield opened


def peers_of(number):
    return [other for other in NUMBERS if other != number]


def led_by(site, leader, settings=None):
    """Creates a topic whose leader is that broker."""
    topic = NewTopic(site.prefix, 1, replica_assignment=[[leader, *peers_of(leader)]], config=settings or {})
    site.admin.create_topics([topic])[site.prefix].result()
    return site.prefix


def wait_for_new_leader(production, topic, old):
    peers = peers_of(old)

    def leader():
        partitions = read_view(cluster.broker(production, peers[0])).partitions
        return next(each.leader for each in partitions if each.topic == topic)

    # After the active controller is cut off, questions about the quorum can go unanswered for over 30 s.
    # The backup needs that answer to trust the new leader.
    def reach_controller():
        return all(quorum(cluster.broker(production, peer)).leader_id in peers for peer in peers)

    harness.wait_for(lambda: leader() in peers, "a new leader", 120)
    harness.wait_for(reach_controller, "the controller's answer through each other broker", 120)


@pytest.mark.parametrize("is_controller", [True, False], ids=["active-controller", "other-node"])
def test_backup_follows_the_new_leader_and_does_not_trust_the_old_one(
    production, nodes, site, tmp_path, is_controller
):
    controller = quorum(cluster.broker(production, 1)).leader_id
    old = controller if is_controller else peers_of(controller)[0]
    peers = [nodes[number - 1] for number in peers_of(old)]
    topic = led_by(site, old)
    values = site.write(topic, numbered(0, 5))
    rounds = site.start()
    rounds.take()
    network.cut_off(nodes[old - 1], peers)
    wait_for_new_leader(production, topic, old)
    others = {"bootstrap.servers": ",".join(str(cluster.broker(production, peer)) for peer in peers_of(old))}
    values += site.write(topic, numbered(5, 9), others)

    complete = rounds.take().point
    with closing(ArchiveWriter(tmp_path / "file")) as writer:
        counts = snapshot.take(site.cluster, None, writer, [topic], records=True)
        writer.complete()
    assert (site.values(complete, topic), span_of(complete, topic).complete_at) == (values, complete.time)
    with closing(ArchiveReader(tmp_path / "file")) as archive:
        assert source.of_archive(archive).log((topic, 0)).total == len(values)
    assert "unconfirmed" not in counts

    site.write(topic, numbered(9, 12), others)
    for node in peers:
        network.refuse_applications(node)
    doubtful = site.start(bootstrap=str(cluster.broker(production, old))).take()
    assert span_of(doubtful.point, topic) == span_of(complete, topic)
    assert doubtful.point.notes[Notes.UNCONFIRMED] == [f"{topic}-0"]
    assert any(UNCONFIRMED in problem for problem in doubtful.problems)

    network.heal(*peers)
    healed = rounds.take().point
    assert (site.values(healed, topic), healed.gaps) == (numbered(0, 12), ())


def test_backup_notices_a_hidden_segment_and_goes_on_with_a_good_replica(production, nodes, site):
    topic = led_by(site, 1, {"compression.type": "uncompressed", "segment.bytes": str(1 << 20)})
    values = site.write(topic, numbered(0, 30, size=100_000), {"batch.num.messages": 1})
    batch = [each for each in files.batches(nodes[0], f"{topic}-0") if not each.position][1]
    files.change_bit(batch.segment, batch.position + 8)  # its length now reaches beyond the file
    rounds = site.start()

    stopped = rounds.take().point
    nodes[0].stop(timeout=120)
    try:
        wait_for_new_leader(production, topic, 1)
        continued = rounds.take()
    finally:
        files.change_bit(batch.segment, batch.position + 8)
        nodes[0].start()

    assert site.values(stopped, topic) == values[: batch.offsets[0]]
    assert f"offset {batch.offsets[0]} on broker 1" in stopped.notes[Notes.DAMAGED_BATCHES][0]
    assert site.values(continued.point, topic) == values
    assert span_of(continued.point, topic).complete_at == continued.point.time
