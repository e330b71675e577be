"""Converts labels between Pulumi and Docker, and recognizes a stack's own objects by them."""

from typing import Any

from plugins.docker.connection import Connection
from plugins.provider.resource import ProviderError
from plugins.provider.values import Values


def to_docker(inputs: Values) -> dict[str, str]:
    """A resource's labels for Docker."""
    return {label["label"]: label["value"] for label in inputs.get("labels", ())}


def from_docker(details: dict[str, Any], known: Values) -> Values:
    """Docker's labels for Pulumi, sorted by name; left out if there are none and none were declared."""
    labels = details["Labels"] or {}
    kept = [{"label": name, "value": value} for name, value in sorted(labels.items())]
    return {"labels": kept} if kept or "labels" in known else {}


def find_leftover(system: Connection, kind: str, inputs: Values) -> dict[str, Any] | None:
    """An object of this stack with the resource's name, which an interrupted run did not record.

    The program labels everything that it creates with its project, its stack, and a hash of its definition.

    Raises:
        ProviderError: The existing object lacks one of the resource's labels, or the resource has none.
    """
    name, wanted = inputs["name"], to_docker(inputs)
    details = system.inspect(kind, name)
    if details is None:
        return None
    labels = details.get("Config", details)["Labels"] or {}
    if wanted and wanted.items() <= labels.items():
        return details
    remove = "docker rm -f" if kind == "container" else f"docker {kind} rm"
    shown = ", ".join(f"{label}={labels[label]}" for label in sorted(wanted.keys() & labels.keys()))
    raise ProviderError(
        f"the name {name} is taken by a {kind} (labels: {shown or 'none of this program'}) that this stack "
        f"does not know: choose another name, or if nobody needs it, `{remove} {name}`"
    )
