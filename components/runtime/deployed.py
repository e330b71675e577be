"""Reads the stack's state from before this run, for decisions that no resource's check can make."""

import os
from collections.abc import Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass
from typing import Any

import grpc
import pulumi
from google.protobuf import json_format
from pulumi.runtime import rpc, settings
from pulumi.runtime.proto import resource_pb2

from components.runtime.sdk import is_mocked
from messaging.conventions import tokens
from messaging.conventions.naming import OUTLINE_FILE
from messaging.errors import CommandError
from messaging.stack import pulumi_cli, state_file
from messaging.waiting import until

RETRY_SECONDS = 15.0
"""Reading fails for a moment while another run saves the state, or a backend drops a request."""
_READ = "pulumi:pulumi:readStackResourceOutputs"
"""A built-in function of Pulumi's engine."""
_NO_ORGANIZATION = "organization"
_ATTRIBUTE = "messaging_state"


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


def providers(stack: str) -> dict[str, str]:
    """Returns the URN of each resource's provider, which Pulumi's engine does not tell a program.

    This may start Pulumi's CLI. It returns nothing if that finds no state, as for an inline program.
    """
    with suppress(CommandError, OSError, ValueError):
        resources = state_file.read_file(state_file.find_project(), stack)
        resources = resources or (pulumi_cli.deployment(stack) or {}).get("resources") or ()
        return {item["urn"]: item.get("provider", "").rpartition("::")[0] for item in resources}
    return {}


def registered(monitor: Any, urn: str) -> dict[str, Any]:
    """Returns ``state`` and ``provider`` of a resource after all transforms; empty unless this run has it."""
    request = resource_pb2.ResourceInvokeRequest(tok="pulumi:pulumi:getResource")
    request.args["urn"] = urn
    with suppress(grpc.RpcError):
        return plain(getattr(monitor.Invoke(request), "return"))
    return {}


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
    """Reads the state once for each run. Inline programs may share a process, but never a monitor."""
    monitor = settings.get_monitor()
    if monitor is None or is_mocked() or (os.environ.get(OUTLINE_FILE) and pulumi.runtime.is_dry_run()):
        return _State({}, {})
    if not hasattr(monitor, _ATTRIBUTE):
        listed = _read(monitor).items()
        by_name = {(item["type"], urn.split("::", 3)[3]): item["outputs"] for urn, item in listed}
        setattr(monitor, _ATTRIBUTE, _State({urn: item["outputs"] for urn, item in listed}, by_name))
    state: _State = getattr(monitor, _ATTRIBUTE)
    return state


def _read(monitor: Any) -> dict[str, Any]:
    """Returns type and outputs of each resource by URN. Raises if it cannot: guards of data need them."""
    request = resource_pb2.ResourceInvokeRequest(tok=_READ)
    request.args["stackName"] = stack_name()

    def attempt() -> dict[str, Any] | str:
        try:
            # The SDK's `invoke` would run the event loop in the middle of the program.
            response = monitor.Invoke(request)
        except grpc.RpcError as error:
            return str(error.details())
        listed = json_format.MessageToDict(getattr(response, "return")).get("outputs")
        reasons = "; ".join(failure.reason for failure in response.failures)
        return listed if isinstance(listed, dict) else reasons or "Pulumi's answer has no resources"

    answer = until(attempt, done=lambda answer: isinstance(answer, dict), seconds=RETRY_SECONDS)
    if isinstance(answer, str):
        raise pulumi.RunError(
            f"the program cannot read the state of the stack {stack_name()}, so it cannot tell what this run "
            f"would delete: {pulumi_cli.public(answer)}. Run it again when `pulumi stack --stack "
            f"{stack_name()}` works"
        )
    return answer
