"""Which of a state's ACLs count as missing."""

from unittest.mock import Mock

import pytest

from messaging.admin.acls import HiddenAclsError
from messaging.conventions import tokens
from messaging.kafka.findings import Severity
from messaging.operations.health import access, diagnosis
from messaging.operations.health.answers import Answers
from messaging.operations.repair import plan

INPUTS = {
    "aclPrincipal": "User:checkout",
    "aclHost": "*",
    "aclOperation": "Write",
    "aclPermissionType": "Allow",
    "aclResourceType": "Topic",
    "aclResourceName": "orders",
}
ACL = {"type": tokens.ACL, "provider": f"{tokens.KAFKA_CLUSTER}${tokens.KAFKA_PROVIDER}", "inputs": INPUTS}


def test_a_missing_acl_degrades_the_platform(monkeypatch):
    monkeypatch.setattr(access, "read_acls", lambda _: set())

    result = diagnosis.judge(Answers(stack="prod", missing_acls=access.missing_acls(Mock(), [ACL, ACL])))

    (finding,) = (finding for finding in result.findings if finding.kind == "missing-acl")
    assert finding.cause == "Kafka lacks 1 declared ACL of checkout: Write on Topic orders"
    assert finding.status == Severity.DEGRADED


@pytest.mark.parametrize(
    ("answer", "changed"),
    [
        pytest.param(None, {}, id="no authorizer"),
        pytest.param(HiddenAclsError("denied"), {}, id="not shown to this login"),
        pytest.param(set(), {"provider": tokens.KAFKA_PROVIDER}, id="perhaps of another cluster"),
        pytest.param(set(), {"delete": True}, id="replaced"),
        pytest.param(set(), {"inputs": INPUTS | {"aclPrincipal": {"ciphertext": "x"}}}, id="secret"),
    ],
)
def test_an_acl_that_cannot_be_compared_is_not_reported(monkeypatch, answer, changed):
    monkeypatch.setattr(access, "read_acls", Mock(side_effect=[answer]))

    assert access.missing_acls(Mock(), [ACL | changed]) == []


@pytest.mark.parametrize(
    ("lacking", "cure"),
    [
        ({"kafka-2"}, "messaging repair --stack prod"),
        ({"kafka-1", "kafka-2"}, "pulumi up --stack prod --refresh"),
    ],
)
def test_a_lost_login_is_critical_and_a_repair_sets_only_one_that_a_broker_still_has(lacking, cure):
    missing = {name: {"checkout"} if name in lacking else set() for name in ("kafka-1", "kafka-2")}

    result = diagnosis.judge(Answers(stack="prod", missing_logins=missing))

    (finding,) = (finding for finding in result.findings if finding.kind == "missing-login")
    assert (finding.status, finding.cure) == (Severity.CRITICAL, cure)
    assert plan.cures(result) == [plan.SetPasswords(["checkout"])] * ("repair" in cure)
