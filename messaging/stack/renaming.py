"""Notices that a stack with containers was renamed. Pure."""

from collections.abc import Iterable, Mapping
from typing import Any

from messaging.workspace.stack_files import short_name


def refusal(claims: Iterable[Mapping[str, Any]], project: str, stack: str) -> str:
    """Says how to take the old name back; empty if the state's preflight ``claims`` have the present one.

    Docker cannot change a volume's labels, so under a new name the stack would take its data for another's.
    """
    name = short_name(stack)
    for claim in claims:
        old_project = claim.get("project", project)
        old_name = claim.get("stack", name)
        if (old_project, old_name) == (project, name):
            continue
        organization = stack.partition("/")[0] if "/" in stack else "organization"
        is_short = old_project == project and "/" not in stack
        former = old_name if is_short else f"{organization}/{old_project}/{old_name}"
        then = "" if old_project == project else f", then set `name: {old_project}` in Pulumi.yaml"
        return (
            f"this stack was deployed as {old_project}/{old_name}, and is now {project}/{name}. Its "
            "containers, its volumes and its cluster's id have the old name, and cannot change it. Nothing "
            f"is lost. Rename it back: `pulumi stack rename {former} --stack {stack}`{then}"
        )
    return ""
