"""The pack as the engine meets it: names and levels, unknown values, hints, and exceptions."""

from __future__ import annotations

import json
from datetime import date, timedelta
from typing import TYPE_CHECKING, Any

import pytest
from guardrails import exceptions, pack
from guardrails.exceptions import Exceptions, ExceptionsError
from guardrails.reading import STREAM, TOPIC
from guardrails.rule import RULES
from pulumi_policy import ResourceValidationArgs, StackValidationArgs, StackValidationPolicy
from pulumi_policy.proxy import UNKNOWN_STRING_VALUE, UnknownValueError, unknown_checking_proxy

from tests.conftest import PROJECT
from tests.unit.policies.judging import QUEUES, broker, resource, stack, topic

if TYPE_CHECKING:
    from pathlib import Path

FOLDER = PROJECT / "policies"
TODAY = date(2026, 11, 25)


def reported(policy: str, judged: Any, granted: Exceptions | None = None) -> list[str]:
    """What the engine is told of one resource, or of a whole stack."""
    found: list[str] = []
    (asked,) = (one for one in pack.policies(granted or load_none()) if one.name == policy)
    if isinstance(judged, list):
        asked.validate(StackValidationArgs(judged, {}), lambda said, _urn=None: found.append(said))
        return found
    given = RULES[policy].thresholds
    props = unknown_checking_proxy(judged.props)
    args = ResourceValidationArgs(
        judged.resource_type, props, judged.urn, judged.name, judged.opts, None, given
    )
    asked.validate(args, found.append)
    return found


def test_a_policy_of_the_whole_stack_gets_inputs_although_the_engine_passes_outputs() -> None:
    policies = pack.policies(load_none())
    found: list[str] = []
    declared = stack(
        plain=resource(STREAM, "Orders", {"queues": []}), big=topic("Orders", replicationFactor=4.0)
    )
    for one in declared:
        args = ResourceValidationArgs(one.resource_type, one.props, one.urn, one.name, one.opts, None, {})
        next(policy for policy in policies if policy.name == "auto-creation-off").validate(args, found.append)
        if one.resource_type in {STREAM, TOPIC}:
            one.props = {}  # as in a preview whose Kafka provider has no certificate yet

    for policy in policies:
        if isinstance(policy, StackValidationPolicy):
            policy.validate(
                StackValidationArgs(declared, {}), lambda *_, name=policy.name: found.append(name)
            )

    assert found == ["replication-fits-brokers"]


def test_levels_that_do_not_know_the_backups_policy_never_stop_a_stack_without_a_backup() -> None:
    (policy,) = (one for one in pack.policies(load_none()) if one.name == "backup-configured")
    shipped = json.loads((FOLDER / "prod.json").read_text())["backup-configured"]
    found: list[str] = []

    policy.validate(StackValidationArgs(stack(backup=None), {}), lambda said, _: found.append(said))
    assert found == []
    policy.validate(StackValidationArgs(stack(backup=None), shipped), lambda said, _: found.append(said))
    assert len(found) == 1


def load_none() -> Exceptions:
    return Exceptions(granted=(), today=TODAY)


def test_the_readme_tells_of_every_policy_and_its_levels() -> None:
    prod, dev = (json.loads((FOLDER / f"{name}.json").read_text()) for name in ("prod", "dev"))
    rows = [row.split(" | ") for row in (FOLDER / "README.md").read_text().splitlines() if row[:3] == "| `"]
    told = {row[0].strip("| `"): [level.replace("off", "disabled") for level in row[1:3]] for row in rows}
    names = [one.name for one in pack.policies(load_none())]

    prod["backup-configured"] = prod["backup-configured"]["enforcementLevel"]
    assert told == {name: [given.get(name, given["all"]) for given in (prod, dev)] for name in names}
    assert {*prod, *dev} <= {"all", *names}


@pytest.mark.parametrize(
    ("policy", "unknown"),
    [
        ("topic-min-isr", topic(config=UNKNOWN_STRING_VALUE)),
        ("image-pinned", broker(image=UNKNOWN_STRING_VALUE)),
        ("no-secret-in-sight", broker(envs=UNKNOWN_STRING_VALUE)),
    ],
)
def test_what_a_preview_cannot_know_is_left_to_the_update(policy: str, unknown: Any) -> None:
    with pytest.raises(UnknownValueError):
        reported(policy, unknown)


def test_what_a_run_with_targets_does_not_make_yet_is_left_to_the_run_that_makes_it() -> None:
    for policy in RULES:
        for kind in RULES[policy].types:
            assert reported(policy, resource(kind, "new", {})) == []
    assert reported("stream-dead-letters", stack(**{QUEUES[0]: None}))
    assert not reported("stream-dead-letters", stack(**{QUEUES[0]: resource(TOPIC, "new", {})}))


GRANTED = {
    "policy": "topic-min-isr",
    "stack": "prod",
    "resource": "scratch",
    "reason": "It is rebuilt every night.",
    "approvedBy": "Ada Lovelace",
    "until": "2026-12-31",
}


def load(folder: Path, *entries: Any, today: date = TODAY) -> Exceptions:
    file = folder / "exceptions.json"
    file.write_text(json.dumps(entries))
    return exceptions.load(file, RULES, today)


@pytest.mark.parametrize(
    ("changed", "days", "passes"),
    [
        ({}, 0, True),
        ({}, 1, False),
        ({"resource": "metrics"}, 0, False),
        ({"policy": "topic-replication"}, 0, False),
        ({"stack": "staging"}, 0, False),
    ],
)
def test_an_exception_is_for_one_policy_one_stack_and_one_resource_until_its_last_day(
    tmp_path: Path, changed: dict[str, str], days: int, *, passes: bool
) -> None:
    granted = load(tmp_path, GRANTED | changed, today=date(2026, 12, 31) + timedelta(days=days))

    assert (reported("topic-min-isr", topic("scratch", config=None), granted) == []) is passes


def test_an_exception_holds_for_policies_of_the_whole_stack_too(tmp_path: Path) -> None:
    big = stack(big=topic("scratch", replicationFactor=4.0))

    assert reported("replication-fits-brokers", big)
    assert not reported(
        "replication-fits-brokers", big, load(tmp_path, GRANTED | {"policy": "replication-fits-brokers"})
    )


def test_every_preview_tells_of_exceptions_in_force_and_of_those_that_ran_out(tmp_path: Path) -> None:
    elsewhere = GRANTED | {"resource": "other", "stack": "staging"}
    granted = load(tmp_path, GRANTED, GRANTED | {"resource": "old", "until": "2026-11-24"}, elsewhere)

    in_force, run_out = reported(pack.EXCEPTION_RULE, stack(), granted)

    assert all(word in in_force for word in ("scratch", "topic-min-isr", "2026-12-31", "Ada Lovelace"))
    assert all(word in run_out for word in ("old", "topic-min-isr", "2026-11-24"))


@pytest.mark.parametrize(
    ("entry", "named"),
    [
        ("all", "'all'"),
        ({"policy": "topic-min-isr"}, "approvedBy"),
        (GRANTED | {"resource": "*"}, "pattern"),
        (GRANTED | {"reason": " "}, "reason"),
        (GRANTED | {"until": "soon"}, "soon"),
        (GRANTED | {"until": "2027-11-25"}, "2027-11-25"),
        (GRANTED | {"policy": "topic-min-isrs"}, "topic-min-isrs"),
    ],
)
def test_an_exception_that_is_not_one_complete_change_is_refused(
    tmp_path: Path, entry: Any, named: str
) -> None:
    with pytest.raises(ExceptionsError, match="exception 2") as refused:
        load(tmp_path, GRANTED, entry)
    assert named in str(refused.value)


def test_the_committed_exceptions_are_complete_and_a_broken_file_is_named(tmp_path: Path) -> None:
    exceptions.load(FOLDER / "exceptions.json", RULES, date.today())  # noqa: DTZ011 - its last days are local
    (tmp_path / "broken.json").write_text("nonsense")
    with pytest.raises(ExceptionsError, match=r"broken\.json"):
        exceptions.load(tmp_path / "broken.json", RULES, TODAY)
