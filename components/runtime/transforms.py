"""Refuses transforms and transformations that change a Kafka node's container or volume.

A gate compares the running container with the planned one. It would not see a later change, so all brokers
would be replaced without waiting for their replicas. Each check here runs after the user's functions.

The gate cannot hash the transformed inputs: the engine runs transforms after the gate is registered.
"""

from collections.abc import Mapping, Sequence
from typing import Any

import pulumi
from google.protobuf.struct_pb2 import Value

from messaging.components.runtime import sdk
from messaging.components.runtime.deployed import revealed
from messaging.components.runtime.registration import Registration, values_of
from messaging.conventions import tokens
from messaging.conventions.naming import ROLE_LABEL
from messaging.conventions.urns import Urn
from messaging.errors import MessagingError

_OPTIONS = ("replace_on_changes", "replace_with", "replacement_trigger", "delete_before_replace")


class NodeWatch:
    """Compares the container and the volume of one node, as they are registered, with the declared ones."""

    def __init__(self, node: pulumi.Resource, cluster: pulumi.Resource, role: str) -> None:
        """Watches the children that ``node`` gets from now on. ``role`` is their container's role label."""
        self._role = role
        self._cluster = cluster.pulumi_resource_name
        self._gate: pulumi.Resource | None = None
        self._declared: dict[tuple[str, str], dict[str, Any]] = {}
        sdk.surround_transformations(node, self._record, self._check)

    def check_transformed(self, resource: Registration) -> None:
        """Compares what the program has sent with what the transforms have made of it."""
        urn, sent, options = resource.urn, resource.sent, resource.options
        if (urn.type, urn.name) not in self._declared or sent is None:
            return
        given = (sent.replaceOnChanges, sent.replace_with, sent.replacement_trigger, sent.deleteBeforeReplace)
        declared = _decisive(urn.type, revealed(values_of(sent.object)), sent.ignoreChanges, given)
        final = _decisive(urn.type, resource.inputs, options.ignore_changes, _options_of(options))
        gates = {known for known in sent.dependencies if Urn(known).type == tokens.BROKER_GATE}
        if changed := _changes(urn.type, declared, final, has_gate=gates.issubset(options.depends_on)):
            raise MessagingError(self._refusal("transform", urn.type, urn.name, changed))

    def _record(self, args: pulumi.ResourceTransformationArgs) -> None:
        if args.type_ == tokens.BROKER_GATE:
            self._gate = args.resource
        if args.type_ in (tokens.CONTAINER, tokens.VOLUME):
            self._declared[args.type_, args.name] = _compared(args)

    def _check(self, args: pulumi.ResourceTransformationArgs) -> None:
        if (args.type_, args.name) not in self._declared:
            return
        waits_for = args.opts.depends_on
        has_gate = isinstance(waits_for, pulumi.Output) or self._gate in (waits_for or ())  # type: ignore[operator]
        declared = self._declared[args.type_, args.name]
        if changed := _changes(args.type_, declared, _compared(args), has_gate=has_gate):
            raise pulumi.RunError(self._refusal("transformation", args.type_, args.name, changed))

    def _refusal(self, kind: str, type_: str, name: str, changed: Sequence[str]) -> str:
        start = f"KafkaCluster {self._cluster!r}: a {kind} changes {', '.join(changed)} of {name}"
        if type_ == tokens.VOLUME:
            return (
                f"{start}. That would replace the volume and delete the node's data. Skip this volume in it"
            )
        return (
            f"{start}. That would restart Kafka nodes without waiting for in-sync replicas. Skip containers "
            f"with the label {ROLE_LABEL}={self._role} in it, and change nodes through the platform's "
            "arguments, such as docker.labels. If the running nodes already have this change, skipping them "
            "replaces them, too: then change the cluster's heap by 1m in the same update, so that each node "
            "waits for the one before it"
        )


def _changes(
    type_: str, declared: Mapping[str, Any], final: Mapping[str, Any], *, has_gate: bool
) -> list[str]:
    # Removing this option is allowed, because that causes no replacement.
    final = {"the option replace_on_changes": declared.get("the option replace_on_changes"), **final}
    changed = sorted(key for key in {*declared, *final} if declared.get(key) != final.get(key))
    return changed if has_gate or type_ != tokens.CONTAINER else [*changed, "the option depends_on"]


def _compared(args: pulumi.ResourceTransformationArgs) -> dict[str, Any]:
    return _decisive(args.type_, args.props, args.opts.ignore_changes or (), _options_of(args.opts))


def _options_of(options: object) -> list[Any]:
    return [getattr(options, option) for option in _OPTIONS]


def _decisive(type_: str, inputs: Any, ignored: Sequence[str], options: Sequence[Any]) -> dict[str, Any]:
    """Returns a copy of the inputs and options that decide whether a resource is replaced."""
    values: dict[str, Any] = _as_sent(inputs)
    if type_ == tokens.VOLUME and "labels" in ignored:
        values.pop("labels", None)
    named = zip(_OPTIONS, options, strict=True)
    return values | {f"the option {option}": _as_sent(value) for option, value in named if _is_set(value)}


def _is_set(option: object) -> bool:
    if isinstance(option, Value):  # a transform gets replacement_trigger as a Value, even if it is unset
        return option.WhichOneof("kind") not in (None, "null_value")
    return isinstance(option, pulumi.Output) or bool(option)


def _as_sent(value: Any) -> Any:
    """Returns a value as Pulumi's engine gets it: keys in camel case, and without those that are None."""
    if isinstance(value, Mapping):
        return {sdk.camel_case(key): _as_sent(item) for key, item in value.items() if item is not None}
    return [_as_sent(item) for item in value] if isinstance(value, list | tuple) else value
