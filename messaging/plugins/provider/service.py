"""Implements Pulumi's resource provider protocol for a package.

Inputs arrive without secret marks, as for the official providers; the engine restores them. So messages must
not contain values of resources.
"""

# ruff: noqa: N802 - the methods have the names of the protocol
import json
import threading
import traceback
from collections.abc import Callable, Iterable
from functools import wraps
from typing import Any

import grpc
from google.protobuf.empty_pb2 import Empty
from google.protobuf.struct_pb2 import Struct
from pulumi.runtime.proto import plugin_pb2, provider_pb2, provider_pb2_grpc

from messaging.conventions.urns import Urn
from messaging.plugins.provider.resource import (
    Call,
    Package,
    ProviderError,
    Resource,
    Unfinished,
    imitates_official,
)
from messaging.plugins.provider.schema import Failure, check, completed, unsupported
from messaging.plugins.provider.values import Values, from_struct, to_struct

_META = "__meta"
_ENGINE_KEYS = {"version", "pluginDownloadURL"}


def _rpc(method: Callable[[Any, Any], Any]) -> Callable[[Any, Any, grpc.ServicerContext], Any]:
    """Turns exceptions into errors for Pulumi's engine."""

    @wraps(method)
    def answer(self: Any, request: Any, context: grpc.ServicerContext) -> Any:
        try:
            return method(self, request)
        except ProviderError as error:
            if isinstance(error, Unfinished):
                context.set_trailing_metadata((("grpc-status-details-bin", _partial_state(error)),))
            context.abort(grpc.StatusCode.UNKNOWN, str(error))
        except Exception as error:  # noqa: BLE001 - the text of an unexpected error may hold a secret
            traceback.print_exc()
            fault = f"a bug in this plugin ({type(error).__name__}): --debug shows where"
            context.abort(grpc.StatusCode.INTERNAL, fault)

    return answer


def _partial_state(error: Unfinished) -> bytes:
    """Describes a resource that exists, but not as declared.

    Inputs are left out: the engine has them, and knows which are secret.
    """
    from google.protobuf.any_pb2 import Any as Packed  # loads slowly, and is rarely needed
    from pulumi.runtime.proto import status_pb2

    packed = Packed()
    packed.Pack(
        provider_pb2.ErrorResourceInitFailed(
            id=error.id, properties=to_struct(error.outputs), reasons=[str(error)]
        )
    )
    code = grpc.StatusCode.UNKNOWN.value[0]
    status: bytes = status_pb2.Status(code=code, message=str(error), details=[packed]).SerializeToString()
    return status


class Service(provider_pb2_grpc.ResourceProviderServicer):
    """The protocol's server for one package."""

    def __init__(self, package: Package) -> None:
        self._package = package
        self._cancelled = threading.Event()
        self._planned: set[str] = set()
        """URNs that `Check` has seen. A refresh calls `Diff` without `Check`, and is never refused."""

    @_rpc
    def Handshake(self, _request: Any) -> Any:
        """Says that this provider understands only plain values."""
        return provider_pb2.ProviderHandshakeResponse()

    @_rpc
    def GetPluginInfo(self, _request: Any) -> Any:
        """Reports the version of the package's SDK, which engines compare."""
        from importlib.metadata import version  # requested once

        return plugin_pb2.PluginInfo(version=version(f"pulumi_{self._package.schema['package']}"))

    @_rpc
    def Cancel(self, _request: Any) -> Empty:
        """Ends waiting calls; changes in progress are completed."""
        self._cancelled.set()
        return Empty()

    @_rpc
    def CheckConfig(self, request: Any) -> Any:
        """Checks the configuration, and spells lists like the official providers.

        Engines compare texts, so different spacing would be a change.
        """
        config = self._config(request.news)
        noun = f"{self._package.schema['package']} Provider"
        for name, field in request.news.fields.items():
            if field.string_value and isinstance(config.get(name), list):
                field.string_value = json.dumps(config[name], separators=(",", ":"), ensure_ascii=False)
        return _checked(request.news, check(self._package.schema["provider"], config, noun))

    @_rpc
    def Configure(self, request: Any) -> Any:
        """Takes the configuration."""
        self._package.configure(self._config(request.args))
        return provider_pb2.ConfigureResponse(supportsPreview=True)

    def _config(self, struct: Struct) -> Values:
        """Reads a provider's configuration, in which all values but strings are JSON texts."""
        config = from_struct(struct)
        properties = self._package.schema["provider"]
        for name, value in config.items():
            if name in properties and properties[name]["type"] != "string" and isinstance(value, str):
                try:
                    config[name] = json.loads(value)
                except ValueError:
                    continue  # the check will report the required type
        return {name: value for name, value in config.items() if name not in _ENGINE_KEYS}

    @_rpc
    def Check(self, request: Any) -> Any:
        """Checks inputs and adds defaults."""
        resource = self._resource(request.urn)
        self._planned.add(request.urn)
        news = from_struct(request.news)
        if failures := [*check(resource.type["properties"], news, type(resource).__name__)]:
            return _checked(request.news, failures)
        return _checked(to_struct(completed(resource.type["properties"], news)), ())

    @_rpc
    def Diff(self, request: Any) -> Any:
        """Compares outputs in the state with new inputs."""
        resource = self._resource(request.urn)
        olds = from_struct(request.olds)
        news = from_struct(request.news)
        declared = from_struct(request.old_inputs)
        is_guarded = request.urn in self._planned and not imitates_official()
        if is_guarded and (refusal := resource.refusal(declared, olds, news)):
            raise ProviderError(refusal)
        resource.preview(news)
        changes = resource.diff(olds, news, request.ignoreChanges)
        replaces = [name for name, replace in changes.items() if replace]
        return provider_pb2.DiffResponse(
            changes=provider_pb2.DiffResponse.DIFF_SOME if changes else provider_pb2.DiffResponse.DIFF_NONE,
            replaces=replaces,
            diffs=sorted(changes),  # the engine itself finds the details inside them
            deleteBeforeReplace=bool(replaces),  # a replacement needs the old resource's name
        )

    @_rpc
    def Create(self, request: Any) -> Any:
        """Creates a resource; a preview returns the known outputs."""
        resource = self._resource(request.urn)
        inputs = from_struct(request.properties)
        if request.preview:
            resource.preview(inputs)
            return provider_pb2.CreateResponse(properties=to_struct(inputs))
        identifier, outputs = resource.create(inputs, Call(self._cancelled, request.timeout))
        return provider_pb2.CreateResponse(id=identifier, properties=_stored_outputs(resource, outputs))

    @_rpc
    def Read(self, request: Any) -> Any:
        """Reads a resource from the state or by its id; the response has no id if it does not exist."""
        resource = self._resource(request.urn)
        known = from_struct(request.properties)
        outputs = resource.read(request.id, known)
        if outputs is None:
            return provider_pb2.ReadResponse()
        if known:
            inputs = _refreshed_inputs(resource, from_struct(request.inputs), outputs)
        else:
            inputs = {name: outputs[name] for name in resource.type["properties"] if name in outputs}
        return provider_pb2.ReadResponse(
            id=request.id, properties=_stored_outputs(resource, outputs), inputs=to_struct(inputs)
        )

    @_rpc
    def Update(self, request: Any) -> Any:
        """Changes a resource in place; a preview returns the known outputs."""
        resource = self._resource(request.urn)
        olds = from_struct(request.olds)
        news = from_struct(request.news)
        if request.preview:
            return provider_pb2.UpdateResponse(properties=to_struct(news))
        outputs = resource.update(request.id, olds, news, Call(self._cancelled, request.timeout))
        return provider_pb2.UpdateResponse(properties=_stored_outputs(resource, outputs))

    @_rpc
    def Delete(self, request: Any) -> Empty:
        """Deletes a resource."""
        known = from_struct(request.properties)
        self._resource(request.urn).delete(request.id, known, Call(self._cancelled, request.timeout))
        return Empty()

    def _resource(self, urn: str) -> Resource[Any]:
        token = Urn(urn).type
        if token not in self._package.resources:
            raise ProviderError(unsupported(token, token))
        return self._package.resources[token]


def _checked(inputs: Struct, failures: Iterable[Failure]) -> Any:
    faults = [provider_pb2.CheckFailure(property=path, reason=reason) for path, reason in failures]
    return provider_pb2.CheckResponse(inputs=inputs, failures=faults)


def _refreshed_inputs(resource: Resource[Any], inputs: Values, outputs: Values) -> Values:
    """Updates inputs to the values that were read; equivalent ones keep the program's spelling.

    Values that only a replacement could restore stay as well: the next run then knows that nobody declared
    the change. The official plugins update these, too.
    """
    known = resource.type["properties"]
    changes = resource.diff(outputs, inputs)
    undeclared = {name for name, replace in changes.items() if replace and not known[name].get("replace")}
    changed = changes.keys() - (set() if imitates_official() else undeclared)
    seen = {name: value for name, value in inputs.items() if name not in changed}
    return seen | {name: outputs[name] for name in changed & inputs.keys() & outputs.keys()}


def _stored_outputs(resource: Resource[Any], outputs: Values) -> Struct:
    """Outputs in the official provider's layout, with its version."""
    if not (version := resource.type["version"]):
        return to_struct(outputs)
    meta = json.dumps({"schema_version": str(version)}, separators=(",", ":"))
    return to_struct(outputs | {_META: meta})
