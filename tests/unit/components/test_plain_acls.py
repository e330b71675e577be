"""A program's own ACL that Kafka would refuse, or that matches nothing, shows in the preview."""

import pulumi
import pytest
from google.protobuf.struct_pb2 import Struct
from pulumi.runtime import rpc

from messaging.components import plain_acls
from messaging.components.runtime.registration import Registration
from messaging.conventions import tokens
from messaging.conventions.urns import Urn

VALID = {"aclPrincipal": "User:ann", "aclResourceType": "Topic", "aclResourceName": "orders"}


def warnings_of(monkeypatch, **inputs):
    warnings = []
    monkeypatch.setattr(pulumi.log, "warn", warnings.append)
    properties = Struct()
    properties.update(VALID | inputs)
    urn = Urn.of("dev", "shop", tokens.ACL, "mine")
    plain_acls.check(Registration(urn=urn, parent=Urn(""), properties=properties, options=None))
    return warnings


@pytest.mark.parametrize(
    ("inputs", "advice"),
    [
        ({"aclResourceType": "Cluster", "aclResourceName": "*"}, "kafka-cluster"),
        ({"aclPrincipal": "ann"}, "User:"),
    ],
)
def test_acl_that_kafka_would_refuse_is_refused(monkeypatch, inputs, advice):
    with pytest.raises(plain_acls.AclError, match=f"mine.*{advice}"):
        warnings_of(monkeypatch, **inputs)


def test_star_in_a_name_gets_a_warning_that_names_the_prefix(monkeypatch):
    (warning,) = warnings_of(monkeypatch, aclResourceName="ord*")

    assert '"ord"' in warning
    assert "Prefixed" in warning


@pytest.mark.parametrize(
    "inputs",
    [
        {"aclResourceName": "*"},
        {"aclResourceType": "Cluster", "aclResourceName": "kafka-cluster"},
        {"aclResourceType": "Cluster", "aclResourceName": rpc.UNKNOWN, "aclPrincipal": rpc.UNKNOWN},
        {"aclPrincipal": rpc.wrap_rpc_secret("Group:admins")},
    ],
)
def test_valid_or_unknown_acl_passes_without_a_remark(monkeypatch, inputs):
    assert warnings_of(monkeypatch, **inputs) == []


@pytest.mark.parametrize(
    ("inputs", "meant"),
    [
        ({"aclPrincipal": "user:ann"}, {"aclPrincipal": "User:ann"}),
        ({"aclPrincipal": "User:team-*"}, {"aclPrincipal": "User:*"}),
        ({"aclResourceName": "*", "resourcePatternTypeFilter": "Prefixed"}, {"aclResourceName": "*"}),
    ],
)
def test_an_acl_for_nobody_or_nothing_gets_a_warning(monkeypatch, inputs, meant):
    assert warnings_of(monkeypatch, **inputs)
    assert not warnings_of(monkeypatch, **meant)
