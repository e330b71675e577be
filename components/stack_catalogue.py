"""Gives a program its stack's part of a catalogue, in the order in which it is deployed."""

from pathlib import Path

import pulumi

from messaging.components.dynamic import provider
from messaging.components.runtime import deployed
from messaging.conventions import tokens
from messaging.streams.catalogue import stacks, warnings
from messaging.streams.model import Catalogue


def select(catalogue: Catalogue, folder: Path, project: Path, environment: str) -> Catalogue:
    """Returns what this stack gets of the catalogue in a folder, and shows the catalogue's warnings."""
    stack = pulumi.get_stack()
    stacks.refuse_misspelled(catalogue, stack, environment, warnings.stacks_of(project))
    for warning in warnings.find(catalogue, folder, project):
        pulumi.log.warn(warning)
    provider.entry_files.update(catalogue.files)
    return stacks.for_stack(catalogue, stack, environment)


def in_deployed_order(catalogue: Catalogue, prefix: str = "") -> Catalogue:
    """Returns the catalogue in the order of the state, so that moving an entry changes no input."""
    before = deployed.outputs(tokens.CATALOGUE_CHECK, f"{prefix}streams-check")
    return stacks.in_order(catalogue, before.get("streams") or (), before.get("deleted") or ())
