"""What `health` finds where consumer groups stand, and that it says what it has not checked."""

import re
import shlex
import threading
from unittest.mock import Mock

import pytest

from messaging.admin.groups import GroupLag, GroupList, PartitionLag
from messaging.admin.model import Watermarks
from messaging.admin.timed_reads import ReadError
from messaging.cluster.findings import Severity
from messaging.cluster.roll import NodeFacts
from messaging.kafka import replica_reads
from messaging.kafka.model import Group, View
from messaging.kafka.protocol import Address, import_library
from messaging.operations.health import access, checks, consumers, diagnosis, group_offsets
from messaging.operations.health.answers import Answers, ExpiredOffsets, SurveyedNode
from messaging.operations.health.client_view import ClientSurvey
from messaging.operations.health.questions import DiagnosisDeadline, Gaps, NotShownError
from messaging.stack.state import StackState
from tests.fakes.damaged_log import DamagedLog

NODES = [SurveyedNode(1, "kafka-1", broker=True)]


def group(name, committed, *, state="empty", topic="payments", partition=0, low=0, high=30):
    marks = Watermarks(low=low, high=high)
    part = PartitionLag(topic=topic, partition=partition, committed=committed, offsets=marks)
    return GroupLag(group=Group(id=name, state=state), partitions=(part,))


def listing(*rows, problems=()):
    return GroupList(rows=rows, more=0, problems=problems, listed=len(rows))


def facts(port=1):
    partitions = [Mock(key=("payments", number), leader=1, epoch=0) for number in (0, 1)]
    view = View(cluster_id="", brokers=(), partitions=partitions)
    address = Address(host="127.0.0.1", port=port)
    return {"kafka-1": NodeFacts(container=None, view=view, quorum="", address=address)}


def check_batches(rows, port=1):
    deadline = DiagnosisDeadline(30)
    gaps = Gaps()
    batches = consumers.BatchChecks(deadline, deadline.ask(lambda: listing(*rows)), NODES, facts(port))
    return batches.damaged(rows, gaps), gaps


@pytest.fixture
def port():
    """That of a broker on which the batch at offset 27 of partition 0 is damaged."""
    import_library()
    with DamagedLog() as log:
        log.damage(27, "payload")
        yield int(log.brokers.rpartition(":")[2])


@pytest.mark.parametrize(
    "at_the_batch",
    [group("a", 27, state="stable"), group("a", 27), group("a", None, low=27), group("a", 3, low=27)],
    ids=["live", "has died", "has no offset", "has an expired offset"],
)
def test_a_damaged_batch_is_found_behind_groups_with_more_lag(port, at_the_batch):
    idle = [group(f"idle-{number}", number, partition=1, high=1000) for number in range(70)]

    damaged, _ = check_batches([*idle, at_the_batch], port)

    assert damaged == {("payments", 0): (1, range(27, 30))}


@pytest.mark.parametrize(("answered", "gap"), [(0, "unknown"), (1, "skipped"), (2, None)])
def test_live_groups_come_first_and_unchecked_offsets_are_named(monkeypatch, answered, gap):
    def reads(_broker, positions, _most):
        return [(position, None) for position in [*positions][:answered]]

    monkeypatch.setattr(replica_reads, "damaged_batches", reads)

    _, gaps = check_batches([group("idle", 29), group("live", 0, state="stable")])

    assert (bool(gaps.unknown), bool(gaps.skipped)) == (gap == "unknown", gap == "skipped")


def gaps_of(monkeypatch, groups, *, seconds=30, is_broker_up=True, **failing):
    for module, name in ((checks, "partly_restored"), (checks, "blocked"), (access, "missing_acls")):
        monkeypatch.setattr(module, name, Mock(return_value=[], side_effect=failing.get(name)))
    deadline = DiagnosisDeadline(seconds)
    survey = ClientSurvey(deadline, Mock(), Mock(), StackState(), deadline.ask(groups))
    known = facts() if is_broker_up else {"kafka-1": NodeFacts(container=None, view="down", quorum="")}
    gaps = Gaps()
    survey.answers(Answers(stack="dev", nodes=NODES, facts=known), gaps)
    return gaps


@pytest.mark.parametrize("is_broker_up", [True, False])
def test_late_groups_leave_acls_unchecked_which_is_unknown_unless_a_broker_is_down(monkeypatch, is_broker_up):
    ended = threading.Event()

    gaps = gaps_of(monkeypatch, ended.wait, seconds=0.05, is_broker_up=is_broker_up)
    ended.set()

    assert "ACLs" in str(gaps.unknown if is_broker_up else gaps.skipped)
    assert bool(gaps.unknown) == is_broker_up


@pytest.mark.parametrize("check", ["partly_restored", "blocked", "missing_acls"])
def test_a_check_that_fails_is_unknown(monkeypatch, check):
    assert [*gaps_of(monkeypatch, listing, **{check: ReadError("no reply")}).unknown.values()] == ["no reply"]


def test_an_incomplete_list_of_groups_is_unknown(monkeypatch):
    gaps = gaps_of(monkeypatch, lambda: listing(problems=["no coordinator"]))

    assert [*gaps.unknown.values()] == ["no coordinator"]


def test_what_a_login_may_not_see_is_shown_as_not_checked_and_is_no_fault(monkeypatch):
    gaps = gaps_of(monkeypatch, listing, missing_acls=NotShownError("hidden"))

    result = diagnosis.judge(Answers(stack="dev", unknown=gaps.unknown, skipped=gaps.skipped))

    assert result.status is Severity.HEALTHY
    assert result.plain()["notChecked"] == [{"what": "the ACLs", "reason": "hidden"}]
    assert any("hidden" in line for line in result.summary())


def expiry_findings(*rows, earlier=()):
    return list(group_offsets.judge_expired(Answers(stack="dev", **consumers.answers_of(rows, earlier))))


def test_a_group_before_the_start_of_a_log_is_named_with_the_expired_offsets():
    (finding,) = expiry_findings(
        group("late", 5, low=20),
        group("just-in-time", 20, low=20),
        group("new", None, low=20),
        group("messaging-replay.payments.dlq", 5, low=20),
        group("streams", 5, low=20, topic="streams-sum-repartition"),
    )

    assert (finding.kind, finding.subject, finding.status) == ("group-expired", "late", Severity.DEGRADED)
    assert "5 to 19 of payments-0" in finding.cause


def test_one_expired_offset_is_a_hint_because_it_may_be_the_end_of_a_transaction():
    assert [finding.status for finding in expiry_findings(group("a", 19, low=20))] == [Severity.HEALTHY]


def test_a_group_that_has_jumped_ahead_is_named_while_it_exists():
    earlier = [ExpiredOffsets(name, "payments", 0, range(5, 20)) for name in ("deleted", "jumped", "stands")]

    findings = expiry_findings(group("jumped", 25, low=20), group("stands", 5, low=20), earlier=earlier)

    assert {each.subject: each.kind for each in findings} == {
        "stands": "group-expired",
        "jumped": "group-skipped",
    }
    assert "5 to 19 of payments-0" in findings[1].cause


@pytest.mark.parametrize(
    ("name", "word"),
    [("a;touch b", "a;touch b"), ("it's $(id)", "it's $(id)")]
    + [(name, "GROUP") for name in ("a`;id;`", "a\nb", "a\u202eb", "--all", "a\\", "a  b")],
)
def test_a_groups_name_is_one_word_of_an_advised_command_or_is_left_out(name, word):
    (finding,) = expiry_findings(group(name, 5, low=20))

    (command,) = re.findall("`(.+?)`", finding.advice)

    assert command.startswith(f"messaging group reset-offsets {shlex.quote(word)} -t ")
