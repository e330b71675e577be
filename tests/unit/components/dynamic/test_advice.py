"""Commands in a provider's messages can be pasted."""

import pytest

from messaging.cluster.findings import with_stack
from messaging.components.dynamic.provider import EmptyProvider, Refusal


def test_each_command_gets_the_stack_once_and_only_ours_get_the_platform():
    message = "`messaging repair --stack p`, `pulumi up --refresh`, `docker logs k`, then messaging health"

    assert with_stack(message, "p", "eu") == (
        "`messaging repair --stack p --platform eu`, `pulumi up --refresh --stack p`, `docker logs k`, "
        "then messaging health"
    )


def test_a_refusal_names_the_platform_of_its_own_cluster():
    class Refusing(EmptyProvider):
        def apply(self, _olds, _news):
            raise Refusal("Run `messaging repair`")

    checked = {
        name: Refusing().check({}, {"clusterId": f"id-{name}", "stackName": "p", "platformName": name}).inputs
        for name in ("eu", "us")
    }

    assert checked["eu"] == {"clusterId": "id-eu"}
    with pytest.raises(Refusal, match="`messaging repair --stack p --platform eu`"):
        Refusing().update("", checked["eu"], checked["eu"])
