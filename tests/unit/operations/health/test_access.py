"""Which of a state's ACLs count as missing."""

from unittest.mock import Mock

import pytest

from messaging.admin.acls import HiddenAclsError
from messaging.cluster.findings import Severity
from messaging.conventions import tokens
from messaging.operations.health import access, diagnosis
from messaging.operations.health.answers import Answers
from messaging.operations.health.questions import NotShownError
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


def test_a_cluster_without_an_authorizer_lacks_no_acl(monkeypatch):
    monkeypatch.setattr(access, "read_acls", lambda _: None)

    assert access.missing_acls(Mock(), [ACL]) == []


def test_acls_that_this_login_cannot_see_are_not_taken_for_complete(monkeypatch):
    monkeypatch.setattr(access, "read_acls", Mock(side_effect=HiddenAclsError("denied")))

    with pytest.raises(NotShownError):
        access.missing_acls(Mock(), [ACL])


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


def test_acls_count_on_each_provider_with_the_platforms_address_and_with_a_secret_principal(monkeypatch):
    monkeypatch.setattr(access, "read_acls", lambda _: set())
    servers = {tokens.KAFKA_CLUSTER: "localhost:9392", "mine": "127.0.0.1:9392", "foreign": "other:9392"}
    providers = [
        {"urn": urn, "type": tokens.KAFKA_PROVIDER, "inputs": {"bootstrapServers": f'["{address}"]'}}
        for urn, address in servers.items()
    ]
    secret = ACL | {"inputs": INPUTS | {"aclPrincipal": {"ciphertext": "v1:"}}}
    acls = [secret | {"provider": f"{urn}::1", "id": f"User:{urn}|*|Write"} for urn in servers]
    replaced = ACL | {"provider": "mine::1", "delete": True}

    missing = access.missing_acls(Mock(), access.in_cluster([*providers, *acls, replaced], providers[:1]))

    assert {acl.principal for acl in missing} == {f"User:{tokens.KAFKA_CLUSTER}", "User:mine"}
