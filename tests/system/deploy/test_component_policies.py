"""The policy pack on a user's own program, which has no folder `policies`. No run has a Docker engine."""

import re

import pytest

from tests.support import harness, manual, programs

PROGRAM = """
import pulumi, pulumi_docker as docker
from messaging.components import KafkaPlatform, Stream

for name, offset, environment in (("a", 1000, "prod"), ("b", 2000, "prod"), ("c", 3000, "dev")):
    kafka = KafkaPlatform(name, {"environment": environment, "port_offset": offset})
    stream = {"platform": kafka, "owner": "shop", "purpose": "Orders.", "value": '"string"', "name": "orders"}
    Stream(f"{name}-stream", stream | ({"min_insync_replicas": 1} if name == "b" else {}))
    envs = ["KAFKA_SASL_PASSWORD_FILE=/run/password", "POSTGRES_PASSWORD=theirs"]
    options = pulumi.ResourceOptions(provider=kafka.docker_provider)
    docker.Container(name, image="app", envs=envs, opts=options)
"""


@pytest.fixture(params=["checkout", "package"])
def environment(request):
    """A virtual environment with the components. Each of the two has the pack in another place."""
    return harness.BIN.parent if request.param == "checkout" else request.getfixturevalue("installed")


def test_only_min_isr_1_is_refused_among_three_platforms_and_applications(tmp_path, environment):
    variables = {"DOCKER_HOST": manual.NO_ENGINE, "PULUMI_CONFIG_PASSPHRASE": "of this test"}
    shop = programs.project(tmp_path / "shop", environment, PROGRAM, stack="prod", **variables)

    run = shop.pulumi("preview", check=False)

    refused = re.findall(r"(?m)^ +([a-z-]+) \((\S+)\): ", run.text)
    assert run.code != 0
    assert "Traceback" not in run.text
    assert {policy for policy, _ in refused} == {"topic-min-isr"}, run.text
    assert all(name.startswith("b-") for _, name in refused), run.text
