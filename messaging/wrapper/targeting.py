"""Whether `--target` or `--exclude` gets past a guard of data. Pure.

Pulumi runs no check of a resource that is left out. So a preview of the whole stack must show that these
guards agree, and that none of them has work to do before a Kafka node changes.
"""

from typing import TYPE_CHECKING

from messaging.conventions import tokens
from messaging.report.preview import CREATE, DELETE, REFRESH, REPLACE, SAME
from messaging.texts.text import short_list
from messaging.wrapper.flags import matches

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from messaging.report.preview import Preview
    from messaging.wrapper.flags import Flags
    from messaging.wrapper.graph import Graph, Resource

_OF_NODES = frozenset({tokens.CLUSTER_IDENTITY, tokens.BROKER_DRAIN, tokens.BROKER_GATE})
_GUARDS = _OF_NODES | {
    *(tokens.PREFLIGHT, tokens.EXISTING_IDENTITY, tokens.CLUSTER_SETTINGS, tokens.BACKUP_STORE),
    *(tokens.CATALOGUE_CHECK, tokens.STREAM_CHECK),
}
_GUARDED = frozenset(
    {
        *(tokens.TOPIC, tokens.SUBJECT, tokens.VOLUME, tokens.DATA_FOLDER, tokens.KEPT_VOLUMES),
        *(tokens.NETWORK, tokens.AUTHORITY, tokens.BROKER_DRAIN, tokens.BROKER_GATE),
    }
)
_TRANSITIONS = ("security", "spread")
"""Inputs of a cluster's identity that record a step which all nodes have made."""


class PartialUpdate:
    """An update of the resources that the flags select."""

    def __init__(self, graph: Graph, flags: Flags) -> None:
        self._graph = graph
        self._flags = flags
        self._urns = graph.updated(flags)
        self._selected = [resource for resource in graph.among(self._urns) if resource.is_ours]
        stores = {item.urn for item in graph.resources if item.type == tokens.BACKUP_STORE}
        guarded = [
            item
            for item in self._selected
            if item.type in _GUARDED
            or item.is_node
            or (item.type == tokens.CONTAINER and item.needs & stores)
        ]
        self._skipped = self._skipped_guards(guarded)
        identities = {item.urn for item in self._selected if item.type == tokens.CLUSTER_IDENTITY}
        self._nodes_left_out = [
            item
            for item in graph.resources
            if item.is_node and item.urn not in self._urns
            if item.needs & identities
        ]

    @property
    def needs_preview(self) -> bool:
        """Whether the state alone cannot show that the update is harmless."""
        return bool(self._skipped or self._nodes_left_out)

    def refusals(self, whole: Preview) -> list[str]:
        """Returns the reasons against this update, given the preview of the whole stack."""
        steps = {step.urn: step for step in whole.steps if step.operation != REFRESH}
        passed = steps.keys() - {error.urn for error in whole.errors}
        nodes = [item for item in self._selected if item.is_node]
        needed = (*self._skipped, *nodes, *self._nodes_left_out)
        if whole.failed and (unchecked := [item.name for item in needed if item.urn not in passed]):
            return [
                f"a partial update needs the checks of the whole stack, and {unchecked[0]} has not passed:",
                *(error.text for error in whole.errors),
                *(violation.message for violation in whole.violations if violation.mandatory),
            ]
        return [*self._without_gate(whole, nodes), *self._half_transitions(whole)]

    def _without_gate(self, whole: Preview, nodes: Iterable[Resource]) -> Iterator[str]:
        changed = {step.urn for step in whole.steps if step.operation not in {SAME, REFRESH}}
        stopping = {step.urn for step in whole.steps if step.operation in {REPLACE, DELETE}}
        stopped = [node for node in nodes if node.urn in stopping]
        due = [
            guard
            for guard in self._skipped_guards(stopped)
            if guard.type in _OF_NODES and guard.urn in changed
            if guard.type != tokens.BROKER_GATE or any(guard.parent == node.parent for node in stopped)
        ]
        if due:
            names = short_list([node.object_name for node in stopped])
            yield f"this update would stop {names} without the steps that make it safe. {self._include(due)}"

    def _half_transitions(self, whole: Preview) -> Iterator[str]:
        advancing = {
            step.urn
            for step in whole.steps
            if step.type == tokens.CLUSTER_IDENTITY and step.operation not in {SAME, REFRESH}
            if any(step.old.get(key) != step.new.get(key) for key in _TRANSITIONS)
        }
        if behind := [node for node in self._nodes_left_out if node.needs & advancing]:
            yield (
                "the state would record a step of a transition that not all Kafka nodes have made. "
                f"{self._include(behind)}"
            )

    def _skipped_guards(self, guarded: Iterable[Resource]) -> list[Resource]:
        left_out = self._graph.with_needed(resource.urn for resource in guarded) - self._urns
        return [resource for resource in self._graph.among(left_out) if resource.type in _GUARDS]

    def _include(self, resources: Iterable[Resource]) -> str:
        if self._flags.targets:
            return "Add " + " ".join(f"--target '**::{resource.name}'" for resource in resources)
        return f"Do not exclude {', '.join(resource.name for resource in resources)}"


def excluded_creations(whole: Preview, flags: Flags) -> list[str]:
    """Returns the names of new resources that are excluded. Pulumi would save references to them."""
    return [
        step.name for step in whole.steps if step.operation == CREATE and matches(step.urn, flags.excludes)
    ]


def destroy_refusals(graph: Graph, flags: Flags) -> list[str]:
    """Refuses a destroy that deletes topics or subjects from a cluster that stays: no check would run."""
    destroyed = graph.destroyed(flags)
    names = [
        item.name
        for item in graph.among(destroyed)
        if item.is_ours and item.type in {tokens.TOPIC, tokens.SUBJECT}
        if item.deleted_with and item.deleted_with not in destroyed
    ]
    reason = (
        f"destroying this part of the stack would delete {short_list(names)}, with their messages and "
        "schemas, from a cluster that stays. To delete a stream, remove its declaration and name it in "
        "`deleted`"
    )
    return [reason] if names else []
