"""The project's plugins accept the platform's resources, and the state of an earlier release."""

import json
from pathlib import Path
from typing import TYPE_CHECKING, Any

import pytest
from pulumi.runtime.proto import provider_pb2

from messaging.plugins.docker.package import DockerPackage
from messaging.plugins.kafka.package import KafkaPackage
from messaging.plugins.provider.service import Service
from messaging.plugins.provider.values import to_struct

if TYPE_CHECKING:
    from tests.fakes.pulumi_engine import PulumiEngine


RELEASED = Path(__file__).resolve().parents[2] / "data" / "released" / "dev.json"


@pytest.mark.parametrize("stack", ["program", "production_program"])
def test_plugins_accept_all_inputs_of_the_program(stack: str, request: pytest.FixtureRequest) -> None:
    program: PulumiEngine = request.getfixturevalue(stack)
    context: Any = None
    for package in (DockerPackage(), KafkaPackage()):
        types = {resource.type for resource in program.registered} & package.resources.keys()
        assert types
        for resource in program.registered:
            is_provider = resource.type == f"pulumi:providers:{package.schema['package']}"
            if is_provider or resource.type in types:
                inputs = provider_pb2.CheckRequest(
                    urn=f"::::{resource.type}::it", news=to_struct(resource.inputs)
                )
                check = Service(package).CheckConfig if is_provider else Service(package).Check
                assert not check(inputs, context).failures


def given(inputs: Any) -> Any:
    """Inputs as the program gave them, without what a provider added."""
    if isinstance(inputs, list):
        return [given(item) for item in inputs]
    if not isinstance(inputs, dict):
        return inputs
    added = {"__defaults", *inputs.get("__defaults", ())}
    return {name: given(value) for name, value in inputs.items() if name not in added}


def test_resources_of_an_earlier_release_show_no_diff() -> None:
    context: Any = None
    compared = set()
    resources = json.loads(RELEASED.read_text())["checkpoint"]["latest"]["resources"]
    for package in (DockerPackage(), KafkaPackage()):
        service = Service(package)
        for resource in resources:
            if resource["type"] not in package.resources:
                continue
            urn = resource["urn"]
            inputs = to_struct(resource["inputs"])
            outputs = to_struct(resource["outputs"])
            check = provider_pb2.CheckRequest(urn=urn, news=to_struct(given(resource["inputs"])), olds=inputs)
            checked = service.Check(check, context)
            assert not checked.failures
            request = provider_pb2.DiffRequest(urn=urn, id=resource["id"], olds=outputs, news=checked.inputs)
            assert not service.Diff(request, context).diffs
            compared.add(resource["type"])
    assert len(compared) == 4
