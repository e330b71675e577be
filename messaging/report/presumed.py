"""A state as if a plan had been carried out, for checks that compare new inputs with old ones.

Nothing in it is protected, because only the real state knows what is.
"""

import json
from collections.abc import Iterable
from pathlib import Path
from typing import Any

from messaging.conventions import tokens
from messaging.conventions.urns import Urn
from messaging.texts.text import MAX_GENERATED_BYTES, read_text

_ID = "presumed"
_UNKNOWN = "04da6b54-80e4-46f7-96ec-b56ff0331ba9"
"""Pulumi's placeholder for values that only a deployment provides, such as a new provider's id."""
_COMPARED_TYPES = (tokens.CLUSTER_IDENTITY, tokens.TOPIC)
"""Types whose checks only compare inputs. Other checks would inspect the machine that runs the preview."""
_KEPT = ("urn", "type", "custom", "id", "parent", "provider", "inputs", "outputs")


def resources(lines: Iterable[str]) -> list[dict[str, Any]]:
    """The planned resources of these types with made-up ids, and their dependencies."""
    events = [json.loads(line.replace(_UNKNOWN, _ID)) for line in lines if line.startswith("{")]
    steps = [event["resourcePreEvent"]["metadata"] for event in events if "resourcePreEvent" in event]
    planned = {step["urn"]: step["new"] for step in steps if step["op"] == "create"}
    needed = [urn for urn, state in planned.items() if state["type"] in _COMPARED_TYPES]
    for urn in needed:  # the list grows: each resource is followed by its dependencies
        reference = planned[urn].get("provider") or ""
        provider = Urn.of_provider(reference)
        if provider and provider not in planned:  # the engine creates it without a step
            resource = {"urn": provider, "type": provider.type, "custom": True}
            planned[provider] = resource | {"id": reference.removeprefix(provider.with_id("")), "inputs": {}}
        needed += filter(None, (planned[urn].get("parent"), provider))
    return [_as_created(planned[urn]) for urn in dict.fromkeys(reversed(needed))]


def _as_created(state: dict[str, Any]) -> dict[str, Any]:
    kept = {key: state[key] for key in _KEPT if state.get(key)}
    if state.get("custom"):
        kept |= {"id": state.get("id") or _ID, "outputs": state.get("outputs") or state["inputs"]}
    return kept


def write_state(events: Path, state: Path) -> None:
    """Writes the resources from the events into a new stack's state."""
    document = json.loads(state.read_text(encoding="utf-8"))
    lines = read_text(events, MAX_GENERATED_BYTES).splitlines()
    document["checkpoint"]["latest"]["resources"] = resources(lines)
    state.write_text(json.dumps(document), encoding="utf-8")
