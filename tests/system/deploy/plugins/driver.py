"""Drives a plugin as Pulumi's engine does: in a separate process, over gRPC.

Tests that are not marked `ours_only` check what the program relies on, in the spellings that it uses. `make
parity` runs them with Pulumi's own plugins.
"""

import os
import shutil
import subprocess
import sys
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

import grpc
import pytest
from pulumi.runtime.proto import provider_pb2, provider_pb2_grpc, status_pb2

from messaging.plugins.provider.values import from_struct, to_struct
from tests.support.harness import ROOT

if TYPE_CHECKING:
    from collections.abc import Sequence

    from messaging.plugins.provider.values import Values

IS_OFFICIAL = os.environ.get("PLUGINS") == "official"
"""Whether the tests run against Pulumi's official plugins, as in `make parity`."""
ours_only = pytest.mark.skipif(IS_OFFICIAL, reason="a promise of the project's own plugins")
TYPES = {
    "Container": "docker:index/container:Container",
    "Network": "docker:index/network:Network",
    "Volume": "docker:index/volume:Volume",
    "Topic": "kafka:index/topic:Topic",
    "Acl": "kafka:index/acl:Acl",
    "Quota": "kafka:index/quota:Quota",
    "UserScramCredential": "kafka:index/userScramCredential:UserScramCredential",
}


@dataclass(frozen=True)
class Made:
    """A resource as Pulumi's engine keeps it in the state."""

    kind: str
    id: str
    inputs: Values
    outputs: Values


class Refused(AssertionError):
    """The plugin refused or failed a request. `unfinished` is the resource that it left half created."""

    def __init__(self, message: str, unfinished: Made | None = None) -> None:
        super().__init__(message)
        self.unfinished = unfinished


class Driver:
    """Stands in for Pulumi's engine, with one plugin."""

    def __init__(self, package: str, config: Values) -> None:
        command = [sys.executable, "-m", f"messaging.plugins.{package}"]
        if IS_OFFICIAL:
            command = [shutil.which(f"pulumi-resource-{package}") or pytest.skip("not on PATH")]
        self.process = subprocess.Popen(
            command,
            cwd=ROOT,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
        )
        assert self.process.stdout
        port = self.process.stdout.readline().strip()
        self.channel = grpc.insecure_channel(f"127.0.0.1:{port}")
        self.stub: Any = provider_pb2_grpc.ResourceProviderStub(self.channel)
        self.call("Configure", provider_pb2.ConfigureRequest(args=to_struct(config)))

    def close(self) -> tuple[str, str]:
        """Stops the plugin, and returns its stdout (after the port) and its stderr."""
        self.channel.close()
        if IS_OFFICIAL:
            self.process.terminate()  # official plugins do not exit when their stdin closes
            self.process.communicate(timeout=20)
            return "", ""
        return self.process.communicate(timeout=20)

    def call(self, method: str, request: Any) -> Any:
        try:
            return getattr(self.stub, method)(request, timeout=100)
        except grpc.RpcError as error:
            raise Refused(str(error.details()), _unfinished(request, error)) from None

    def check(self, kind: str, inputs: Values, olds: Values | None = None) -> Values:
        request = provider_pb2.CheckRequest(urn=urn(kind), news=to_struct(inputs), olds=to_struct(olds or {}))
        answer = self.call("Check", request)
        if answer.failures:
            raise Refused("\n".join(f"{failure.property}: {failure.reason}" for failure in answer.failures))
        return from_struct(answer.inputs)

    def create(self, kind: str, inputs: Values) -> Made:
        checked = self.check(kind, inputs)
        answer = self.call("Create", provider_pb2.CreateRequest(urn=urn(kind), properties=to_struct(checked)))
        return Made(kind, answer.id, checked, from_struct(answer.properties))

    def read(self, made: Made) -> Made | None:
        request = provider_pb2.ReadRequest(
            urn=urn(made.kind), id=made.id, inputs=to_struct(made.inputs), properties=to_struct(made.outputs)
        )
        answer = self.call("Read", request)
        if not answer.id:
            return None
        return Made(made.kind, answer.id, from_struct(answer.inputs), from_struct(answer.properties))

    def diff(self, made: Made, inputs: Values, ignored: Sequence[str] = ()) -> Any:
        request = provider_pb2.DiffRequest(
            urn=urn(made.kind),
            id=made.id,
            olds=to_struct(made.outputs),
            news=to_struct(self.check(made.kind, inputs, made.inputs)),
            ignoreChanges=ignored,
        )
        return self.call("Diff", request)

    def changes(self, made: Made, inputs: Values) -> list[str]:
        return sorted(self.diff(made, inputs).diffs)

    def update(self, made: Made, inputs: Values) -> Made:
        checked = self.check(made.kind, inputs, made.inputs)
        request = provider_pb2.UpdateRequest(
            urn=urn(made.kind), id=made.id, olds=to_struct(made.outputs), news=to_struct(checked)
        )
        return Made(made.kind, made.id, checked, from_struct(self.call("Update", request).properties))

    def delete(self, made: Made, *, seconds: float = 0) -> None:
        request = provider_pb2.DeleteRequest(
            urn=urn(made.kind), id=made.id, properties=to_struct(made.outputs), timeout=seconds
        )
        self.call("Delete", request)


def urn(kind: str) -> str:
    return f"urn:pulumi:test::plugins::{TYPES[kind]}::it"


def _unfinished(request: Any, error: grpc.RpcError) -> Made | None:
    metadata: Any = error.trailing_metadata() or ()
    packed = dict(metadata).get("grpc-status-details-bin")
    if not isinstance(packed, bytes):
        return None
    failed = provider_pb2.ErrorResourceInitFailed()
    assert status_pb2.Status.FromString(packed).details[0].Unpack(failed)
    inputs = getattr(request, "properties", None) or request.news
    kind = next(name for name, token in TYPES.items() if token in request.urn)
    return Made(kind, failed.id, from_struct(inputs), from_struct(failed.properties))
