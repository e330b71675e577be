"""What `messaging health` says about devices."""

import pytest

from messaging.cluster.findings import Severity
from messaging.operations.health import devices
from messaging.operations.health.answers import Answers, DeviceStatus
from messaging.operations.health.questions import NoAnswer


def findings(status, at_fault=()):
    return [*devices.judge(Answers(stack="prod", devices=status), at_fault)]


@pytest.mark.parametrize(("days", "word"), [(180, "soon"), (0, "soon"), (-1, "have expired")])
def test_only_certificates_that_are_due_are_named_with_the_renewal(days, word):
    (finding,) = findings(DeviceStatus({"due": days, "fresh": 181}))

    assert word in finding.cause
    assert "(due)" in finding.cause
    assert "messaging device add --file due.txt --stack prod" in finding.advice


def test_certificates_of_an_earlier_authority_need_a_renewal():
    (finding,) = findings(DeviceStatus({"s": 999}, of_other_authority=["s"]))

    assert finding.kind == "device-certificate"


def test_a_revoked_device_that_gets_in_is_critical_and_no_cure_locks_strangers_out():
    revoked, strangers = findings(DeviceStatus({}, not_revoked=["s"], strangers=["t"]))

    assert (revoked.status, revoked.cure) == (Severity.CRITICAL, "messaging device sync --stack prod")
    assert not strangers.cure


def test_a_missing_answer_is_a_finding_unless_a_known_fault_explains_it():
    assert [finding.status for finding in findings(NoAnswer("late"))] == [Severity.UNKNOWN]
    assert findings(NoAnswer("late"), at_fault={"rabbitmq"}) == []
