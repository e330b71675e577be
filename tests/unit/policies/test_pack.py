"""The pack as Pulumi calls it: names and levels, unknown values, and exceptions."""

import json
from datetime import date, timedelta
from typing import TYPE_CHECKING, Any

import pytest
from pulumi_policy import ResourceValidationArgs, StackValidationArgs, StackValidationPolicy
from pulumi_policy.proxy import UNKNOWN_STRING_VALUE, UnknownValueError, unknown_checking_proxy

from messaging.guardrails import exceptions, levels, pack
from messaging.guardrails.exceptions import Exceptions, ExceptionsError
from messaging.guardrails.reading import STREAM, TOPIC
from messaging.guardrails.rule import RULES
from tests.support.harness import ROOT
from tests.unit.policies.judging import QUEUES, broker, resource, stack, topic

if TYPE_CHECKING:
    from pathlib import Path

FOLDER = ROOT / "policies"
TODAY = date(2026, 11, 25)


def reported(policy: str, target: Any, granted: Exceptions | None = None) -> list[str]:
    """The violations that a policy reports for one resource, or for a whole stack."""
    reports: list[str] = []
    (selected,) = (
        candidate for candidate in pack.policies(granted or no_exceptions()) if candidate.name == policy
    )
    if isinstance(target, list):
        selected.validate(StackValidationArgs(target, {}), lambda message, _urn=None: reports.append(message))
        return reports
    thresholds = RULES[policy].thresholds
    props = unknown_checking_proxy(target.props)
    args = ResourceValidationArgs(
        target.resource_type, props, target.urn, target.name, target.opts, None, thresholds
    )
    selected.validate(args, reports.append)
    return reports


def test_stack_policy_sees_inputs_although_pulumi_passes_outputs() -> None:
    policies = pack.policies(no_exceptions())
    reports: list[str] = []
    declared = stack(
        plain=resource(STREAM, "Orders", {"queues": []}), big=topic("Orders", replicationFactor=4.0)
    )
    for item in declared:
        args = ResourceValidationArgs(
            item.resource_type, item.props, item.urn, item.name, item.opts, None, {}
        )
        next(policy for policy in policies if policy.name == "auto-creation-off").validate(
            args, reports.append
        )
        if item.resource_type in {STREAM, TOPIC}:
            item.props = {}  # as in a preview whose Kafka provider has no certificate yet

    for policy in policies:
        if isinstance(policy, StackValidationPolicy):
            policy.validate(
                StackValidationArgs(declared, {}), lambda *_, name=policy.name: reports.append(name)
            )

    assert reports == ["replication-fits-brokers"]


def test_a_misspelled_policy_or_threshold_in_the_levels_is_refused(tmp_path: Path) -> None:
    policies = pack.policies(no_exceptions())
    entries = {"Image_Digest": "mandatory", "backup-configured": {"enable": True}}
    (tmp_path / "prod.json").write_text(json.dumps(entries))

    report = levels.report(tmp_path, policies)

    assert "Did you mean image-digest?" in report
    assert "Did you mean enabled?" in report
    assert not levels.report(FOLDER, policies)


def test_backup_policy_reports_only_if_it_is_enabled() -> None:
    (policy,) = (entry for entry in pack.policies(no_exceptions()) if entry.name == "backup-configured")
    shipped = json.loads((FOLDER / "prod.json").read_text())["backup-configured"]
    reports: list[str] = []

    policy.validate(StackValidationArgs(stack(backup=None), {}), lambda message, _: reports.append(message))
    assert reports == []
    policy.validate(
        StackValidationArgs(stack(backup=None), shipped), lambda message, _: reports.append(message)
    )
    assert len(reports) == 1


def no_exceptions() -> Exceptions:
    return Exceptions(granted=(), today=TODAY)


def test_readme_lists_every_policy_with_its_levels() -> None:
    prod, dev = (json.loads((FOLDER / f"{name}.json").read_text()) for name in ("prod", "dev"))
    rows = [row.split(" | ") for row in (FOLDER / "README.md").read_text().splitlines() if row[:3] == "| `"]
    documented = {
        row[0].strip("| `"): [level.replace("off", "disabled") for level in row[1:3]] for row in rows
    }
    names = [entry.name for entry in pack.policies(no_exceptions())]

    prod["backup-configured"] = prod["backup-configured"]["enforcementLevel"]
    assert documented == {name: [given.get(name, given["all"]) for given in (prod, dev)] for name in names}
    assert {*prod, *dev} <= {"all", *names}


@pytest.mark.parametrize(
    ("policy", "unknown"),
    [
        ("topic-min-isr", topic(config=UNKNOWN_STRING_VALUE)),
        ("image-pinned", broker(image=UNKNOWN_STRING_VALUE)),
        ("no-secret-in-sight", broker(envs=UNKNOWN_STRING_VALUE)),
    ],
)
def test_unknown_value_raises_the_error_that_postpones_the_check(policy: str, unknown: Any) -> None:
    with pytest.raises(UnknownValueError):
        reported(policy, unknown)


def test_resources_outside_of_the_target_are_not_checked() -> None:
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


def test_exception_also_applies_to_a_stack_policy(tmp_path: Path) -> None:
    big = stack(big=topic("scratch", replicationFactor=4.0))

    assert reported("replication-fits-brokers", big)
    assert not reported(
        "replication-fits-brokers", big, load(tmp_path, GRANTED | {"policy": "replication-fits-brokers"})
    )


def test_active_and_expired_exceptions_of_the_stack_are_reported(tmp_path: Path) -> None:
    elsewhere = GRANTED | {"resource": "other", "stack": "staging"}
    granted = load(tmp_path, GRANTED, GRANTED | {"resource": "old", "until": "2026-11-24"}, elsewhere)

    in_force, expired = reported(pack.EXCEPTION_RULE, stack(), granted)

    assert all(word in in_force for word in ("scratch", "topic-min-isr", "2026-12-31", "Ada Lovelace"))
    assert all(word in expired for word in ("old", "topic-min-isr", "2026-11-24"))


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
def test_invalid_exception_is_refused_with_its_number(tmp_path: Path, entry: Any, named: str) -> None:
    with pytest.raises(ExceptionsError, match="exception 2") as refused:
        load(tmp_path, GRANTED, entry)
    assert named in str(refused.value)


def test_committed_exceptions_load_and_a_broken_file_is_named(tmp_path: Path) -> None:
    exceptions.load(FOLDER / "exceptions.json", RULES, date.today())  # noqa: DTZ011 - its last days are local
    (tmp_path / "broken.json").write_text("nonsense")
    with pytest.raises(ExceptionsError, match=r"broken\.json"):
        exceptions.load(tmp_path / "broken.json", RULES, TODAY)
