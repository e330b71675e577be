"""Reads the stack's state from before this run, for decisions that no resource's check can make."""

import json
import os
import re
from collections.abc import Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass
from typing import Any

import grpc
import pulumi
from google.protobuf import json_format
from pulumi.runtime import rpc, settings
from pulumi.runtime.proto import resource_pb2

from messaging.components.runtime.monitor import once_per_run
from messaging.components.runtime.sdk import is_mocked
from messaging.conventions import tokens
from messaging.conventions.naming import OUTLINE_FILE
from messaging.conventions.urns import Urn
from messaging.errors import CommandError
from messaging.stack import pulumi_cli, state_file
from messaging.waiting import until

RETRY_SECONDS = 15.0
"""Reading fails for a moment while another run saves the state, or a backend drops a request."""
_READ = "pulumi:pulumi:readStackResourceOutputs"
"""A built-in function of Pulumi's engine. No SDK calls it any more, so a later engine may lack it."""
_NO_SUCH_FUNCTION = re.compile(r"(unrecognized|unknown|unsupported) (function|invoke|token)", re.IGNORECASE)
_NO_ORGANIZATION = "organization"


@dataclass(frozen=True, slots=True)
class _State:
    by_urn: Mapping[str, dict[str, Any]]
    by_name: Mapping[tuple[str, str], dict[str, Any]]


def outputs(kind: str, name: str) -> dict[str, Any]:
    """Returns the outputs of the resource with this type and logical name; empty if there is none."""
    return dict(_state().by_name.get((kind, name), {}))


def has(kind: str, name: str) -> bool:
    """Returns whether there is a resource with this type and logical name."""
    return (kind, name) in _state().by_name


def all_of(kind: str) -> Iterator[dict[str, Any]]:
    """Yields the outputs of each resource of a type."""
    return (outputs(*key) for key in _state().by_name if key[0] == kind)


def by_urn() -> dict[str, dict[str, Any]]:
    """Returns the outputs of all resources, with their secrets in plain text: pass none on to a resource."""
    return {urn: revealed(stored) for urn, stored in _state().by_urn.items()}


def records() -> dict[str, Mapping[str, Any]]:
    """Returns each resource as the state file has it. Pulumi's engine tells a program only the outputs.

    This may start Pulumi's CLI. It returns nothing if that finds no state, as for an inline program.
    """
    with suppress(CommandError, OSError, ValueError):
        resources = state_file.read_file(state_file.find_project(), stack_name())
        resources = resources or (pulumi_cli.deployment(stack_name()) or {}).get("resources") or ()
        return {item["urn"]: item for item in resources if not item.get("delete")}
    return {}


def registered(urn: str) -> dict[str, Any]:
    """Returns ``id`` and ``state`` of a resource that this run has finished; empty for any other."""
    request = resource_pb2.ResourceInvokeRequest(tok="pulumi:pulumi:getResource")
    request.args["urn"] = urn
    engine: Any = settings.get_monitor()
    with suppress(grpc.RpcError):
        return plain(getattr(engine.Invoke(request), "return"))
    return {}


def outputs_at(urn: str) -> dict[str, Any]:
    """Returns the outputs of the resource with this URN, with secrets in plain text; empty without one."""
    return dict(revealed(_state().by_urn.get(urn, {})))


def uploaded_file(container: str, path: str) -> str:
    """Returns the text of a file that the stack has put into a container; empty if there is none."""
    stored = next((item for item in all_of(tokens.CONTAINER) if item.get("name") == container), {})
    return next(
        (item["content"] for item in revealed(stored.get("uploads")) or () if item["file"] == path), ""
    )


def plain(properties: Any) -> dict[str, Any]:
    """Converts properties from Pulumi's protocol to a dictionary, with secrets in plain text."""
    return dict(revealed(json_format.MessageToDict(properties)))


def revealed(value: Any) -> Any:
    """Unwraps all secrets in a value."""
    value = rpc.unwrap_rpc_secret(value)
    if isinstance(value, dict):
        return {key: revealed(item) for key, item in value.items()}
    return [revealed(item) for item in value] if isinstance(value, list) else value


def stack_name() -> str:
    """Returns the name by which Pulumi's backend finds the stack."""
    organization = pulumi.get_organization() or _NO_ORGANIZATION
    stack = pulumi.get_stack()
    return stack if organization == _NO_ORGANIZATION else f"{organization}/{pulumi.get_project()}/{stack}"


def is_known() -> bool:
    """Returns whether the state has resources. It has none before the first run, and under mocks."""
    return bool(_state().by_urn)


def _state() -> _State:
    if settings.get_monitor() is None or is_mocked():
        return _State({}, {})
    if os.environ.get(OUTLINE_FILE) and pulumi.runtime.is_dry_run():
        return _State({}, {})
    return once_per_run(_read)


def _read() -> _State:
    """Raises if the state cannot be read: the guards of data need it."""
    answer = until(_ask_engine, done=lambda answer: isinstance(answer, dict), seconds=RETRY_SECONDS)
    if isinstance(answer, str):
        raise pulumi.RunError(
            f"the program cannot read the state of the stack {stack_name()}, so it cannot tell what this run "
            f"would delete: {pulumi_cli.public(answer)}. Run it again when `pulumi stack --stack "
            f"{stack_name()}` works"
        )
    return _State(answer, {(Urn(urn).type, Urn(urn).name): stored for urn, stored in answer.items()})


def _ask_engine() -> dict[str, dict[str, Any]] | str:
    """Returns the outputs of each resource by URN, or the reason of a failure."""
    request = resource_pb2.ResourceInvokeRequest(tok=_READ)
    request.args["stackName"] = stack_name()
    engine: Any = settings.get_monitor()
    try:
        # The SDK's `invoke` would run the event loop in the middle of the program.
        response = engine.Invoke(request)
    except grpc.RpcError as error:
        reason = str(error.details())
        return _ask_cli() if _NO_SUCH_FUNCTION.search(reason) else reason
    listed = json_format.MessageToDict(getattr(response, "return")).get("outputs")
    if isinstance(listed, dict):
        return {urn: item["outputs"] for urn, item in listed.items()}
    return "; ".join(failure.reason for failure in response.failures) or "Pulumi's answer has no resources"


def _ask_cli() -> dict[str, dict[str, Any]] | str:
    """Does the same with `pulumi stack export`, which an inline program may lack the passphrase for."""
    try:
        exported = json.loads(pulumi_cli.ask("stack", "export", "--show-secrets", "--stack", stack_name()))
    except (CommandError, OSError, ValueError) as error:
        return str(error)
    resources = exported["deployment"].get("resources") or ()
    return {item["urn"]: _marked(item.get("outputs") or {}) for item in resources if not item.get("delete")}


def _marked(value: Any) -> Any:
    """Converts the secrets in an exported value to those of Pulumi's protocol."""
    if isinstance(value, list):
        return [_marked(item) for item in value]
    if rpc.is_rpc_secret(value):
        return rpc.wrap_rpc_secret(_marked(json.loads(value["plaintext"])))
    return {key: _marked(item) for key, item in value.items()} if isinstance(value, dict) else value
