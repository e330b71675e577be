"""The sequences of faults cover every kind, and each of their checks can fail."""

from dataclasses import replace

import pytest

from tests.support.sequences import advice, figures, judging
from tests.support.sequences.drawing import FIXED_SEEDS, OF_ROOM, Event, Kind, draw
from tests.support.sequences.messages import KEYS, Name, content, name_of
from tests.support.sequences.record import Claim, Reads, Record, Report, Stored, Writes

NAMES = [Name("run", number) for number in range(3 * KEYS)]
"""One message a second, all in one partition."""
LOG = [Stored(0, name.number, name) for name in NAMES]
END = 300


def record(**changes):
    """Returns the record of a sequence in which nothing went wrong, with changes."""
    flawless = Record(
        writes=writes(),
        earlier=frozenset(),
        groups={"readers": reads(LOG)},
        reports=answers(lambda _: "healthy"),
        kafka=LOG,
        backup=LOG,
        claims=[Claim(point=1, partition=0, complete_at=100, end=100)],
        ended=END,
    )
    return replace(flawless, **changes)


def writes(*, outage=range(0), refused=()):
    """Returns writes that are answered at once, or at the end of an outage."""
    answered = {name: outage.stop if name.number in outage else name.number + 0.1 for name in NAMES}
    return Writes(
        sent={name: name.number for name in NAMES},
        acknowledged={name: at for name, at in answered.items() if name.number not in refused},
        refused={name: at for name, at in answered.items() if name.number in refused},
    )


def reads(messages, *, outage=range(0), since=0):
    times = [outage.stop if message.offset in outage else message.offset + 0.2 for message in messages]
    return Reads(since=since, messages=list(zip(messages, times, strict=True)))


def answers(status_at):
    return [Report(began=at, ended=at + 1, status=status_at(at)) for at in range(0, END, 5)]


def held_by(holder, messages):
    return record(**{"groups": {"readers": reads(messages)}} if holder == "group" else {holder: messages})


def failures(observed):
    return [*judging.losses(observed), *judging.false_health(observed)]


def report_of(*findings):
    plain = {"kind": "", "subject": "Kafka", "cause": "", "cure": "", "status": "degraded"}
    return Report(began=0, ended=1, status="degraded", findings=[plain | finding for finding in findings])


def test_the_fixed_seeds_have_each_kind_of_fault_and_each_event():
    sequences = [draw(seed) for seed in FIXED_SEEDS]

    assert {fault.kind for sequence in sequences for fault in sequence.faults} == set(Kind)
    assert {sequence.event for sequence in sequences} == {*Event, None}


def test_a_seed_always_draws_the_same_one_or_two_faults_which_can_be_there_together():
    sequences = [draw(seed) for seed in range(300)]

    assert sequences == [draw(seed) for seed in range(300)]
    assert {len(sequence.faults) for sequence in sequences} == {1, 2}
    for faults in (sequence.faults for sequence in sequences):
        assert len({fault.kind for fault in faults}) == len({fault.place for fault in faults}) == len(faults)
        assert sum(fault.kind in OF_ROOM for fault in faults) <= 1


@pytest.mark.parametrize("member", content("run", 7))
def test_a_message_with_any_changed_member_has_no_name(member):
    value = content("run", 7)

    assert name_of(value) == Name("run", 7)
    assert name_of(value | {member: 8 if member == "timestamp" else "other"}) is None


def test_a_flawless_record_passes_also_with_repeats_and_refused_messages():
    repeating = {"readers": reads([*LOG[:100], *LOG[20:]])}
    without_one = [*LOG[:7], *LOG[8:]]

    assert failures(record()) == []
    assert failures(record(groups=repeating)) == []
    assert not list(judging.losses(record(writes=writes(refused={7}), kafka=without_one, backup=without_one)))


@pytest.mark.parametrize("holder", ["kafka", "group", "backup"])
@pytest.mark.parametrize(
    ("messages", "evidence"),
    [
        ([*LOG[:7], *LOG[8:]], "run:7"),
        (LOG[:-1], f"run:{len(LOG) - 1}"),
        ([*LOG, Stored(0, 999, None)], "offset 999"),
        ([*LOG[:7], *LOG[8:], LOG[7]], "run:7"),
    ],
    ids=["a gap", "a lost end", "a changed message", "a key out of order"],
)
def test_a_fault_of_the_messages_is_found_wherever_it_is(holder, messages, evidence):
    losses = [loss.lower() for loss in judging.losses(held_by(holder, messages))]

    assert any(holder in loss and evidence in loss for loss in losses), losses


def test_messages_of_different_keys_may_change_places():
    assert failures(held_by("group", [LOG[1], LOG[0], *LOG[2:]])) == []


def test_a_message_of_an_earlier_sequence_is_missed_in_kafka_and_in_the_backup():
    losses = failures(record(earlier=frozenset({Name("earlier", 3)})))

    assert ["earlier:3" in loss for loss in losses] == [True, True]


def test_a_backup_with_the_same_messages_at_other_offsets_fails():
    assert failures(record(backup=[message._replace(offset=message.offset + 1) for message in LOG]))


def test_a_restore_point_that_lacks_what_was_acknowledged_before_its_time_fails():
    (failure,) = failures(record(claims=[Claim(point=4, partition=0, complete_at=100, end=99)]))

    assert "point 4" in failure


def test_a_sequence_without_an_acknowledged_message_fails():
    assert failures(record(writes=Writes(), kafka=[], backup=[], groups={}))


@pytest.mark.parametrize(
    "standstill",
    [
        {"writes": writes(outage=range(50, 110))},
        {"writes": writes(refused=range(50, 110))},
        {"groups": {"readers": reads(LOG, outage=range(50, 110))}},
    ],
    ids=["writes wait", "writes are refused", "reads wait"],
)
def test_a_client_may_stand_still_only_while_health_says_that_something_is_wrong(standstill):
    honest = answers(lambda at: "degraded" if 65 <= at <= 150 else "healthy")

    assert len(failures(record(**standstill))) == 1
    assert failures(record(**standstill, reports=honest)) == []


def test_a_group_that_never_gets_a_message_stands_still_until_the_end():
    assert list(judging.false_health(record(groups={"readers": reads(LOG[:50])})))


def test_a_short_wait_and_a_group_that_was_paused_on_purpose_are_no_standstill():
    paused = {"readers": reads(LOG, outage=range(50, 110), since=105)}

    assert failures(record(writes=writes(outage=range(50, 70)))) == []
    assert failures(record(groups=paused)) == []


def test_the_figures_have_the_longest_waits_and_the_first_time_of_each_finding():
    observed = record(writes=writes(outage=range(50, 70)), groups={"a": reads(LOG, outage=range(100, 140))})
    found = report_of({"kind": "cut-off", "subject": "p1-kafka-2"})
    reports = [replace(found, ended=at) for at in (112, 120)]

    assert "write 20.0 s, longest read 39.9 s" in figures.of_traffic(observed)
    assert figures.of_health(reports, since=100, prefix="p1-") == "cut-off kafka-2 +12 s"


def test_the_operator_runs_each_cure_once_and_no_hint():
    repair = {"cure": "messaging repair --stack prod"}
    report = report_of(repair, {}, repair, {"cure": "messaging start", "status": "healthy"})

    assert advice.commands(report) == [["messaging", "repair", "--stack", "prod", "--yes"]]
    assert not advice.gives_up_data(advice.commands(report)[0])
    assert advice.gives_up_data(["messaging", "repair", "--accept-loss"])


def test_the_operator_undoes_a_fault_only_after_a_finding_of_its_kind_about_its_broker():
    report = report_of({"kind": "cut-off", "subject": "kafka-2"})

    assert advice.asks_to_undo(report, Kind.CUT_OFF, "kafka-2")
    assert not advice.asks_to_undo(report, Kind.CUT_OFF, "kafka-1")
    assert not advice.asks_to_undo(report, Kind.CLOCK, "kafka-2")
