"""Which of a state's ACLs count as missing."""

from unittest.mock import Mock

import pytest

from messaging.admin.acls import HiddenAclsError
from messaging.conventions import tokens
from messaging.kafka.findings import Severity
from messaging.operations.health import access, diagnosis
from messaging.operations.health.answers import Answers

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
