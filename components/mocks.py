"""Mocks for unit tests of a Pulumi program with these components. They need neither Docker nor Kafka."""

from collections.abc import Mapping
from typing import Any

import pulumi
from pulumi.runtime import MockCallArgs, MockResourceArgs, rpc

from messaging.components.dynamic.certificates import Authority, Certificate
from messaging.components.dynamic.password import Password
from messaging.components.runtime.deployed import revealed

_GENERATED = {resource.__name__: resource for resource in (Authority, Certificate, Password)}
_DYNAMIC = "pulumi-python:dynamic/messaging:"
_STACK_REFERENCE = "pulumi:pulumi:StackReference"


class Mocks(pulumi.runtime.Mocks):
    """Answers as if every operation succeeded. Certificates and passwords are real, and new in each run.

    Pass an instance to ``pulumi.runtime.set_mocks``. Every other resource gets its inputs as its outputs:
    override ``new_resource`` or ``call`` for those that need more.
    """

    resources: list[MockResourceArgs]
    """The resources that the program has registered so far, each with its type, name and inputs."""

    def __init__(self, stacks: Mapping[str, Mapping[str, Any]] | None = None) -> None:
        """``stacks`` maps the name of another stack to the outputs that a ``StackReference`` gets from it."""
        self.resources = []
        self._stacks = stacks or {}

    def inputs(self, kind: str) -> dict[str, dict[str, Any]]:
        """Returns the inputs of all resources of a kind, such as ``Topic``, by logical name.

        Secrets are in plain text.
        """
        return {
            resource.name: revealed(resource.inputs)
            for resource in self.resources
            if resource.typ.rpartition(":")[2] == kind
        }

    def new_resource(self, args: MockResourceArgs) -> tuple[str | None, dict[str, Any]]:
        """Returns a resource's id and outputs."""
        self.resources.append(args)
        outputs = dict(args.inputs)
        if args.typ == _STACK_REFERENCE:
            return args.name, outputs | {"outputs": dict(self._stacks.get(outputs["name"], {}))}
        if resource := _GENERATED.get(args.typ.removeprefix(_DYNAMIC)):
            outputs |= resource.provider().apply({}, revealed(args.inputs)) or {}
            # Pulumi's engine makes this output a secret; Pulumi's mocks ignore that option.
            secret = resource.computed[-1]
            outputs[secret] = rpc.wrap_rpc_secret(outputs[secret])
        return (f"{args.name}-id" if args.custom else None), outputs

    def call(self, args: MockCallArgs) -> tuple[dict[str, Any], list[tuple[str, str]] | None]:
        """Raises if the program invokes a provider's function. The components invoke none."""
        raise NotImplementedError(f"the program calls {args.token}. Override Mocks.call to answer it")
