"""Decides what one stack gets of a catalogue: its entries, their sizes, and what it may delete. Pure.

A catalogue lists the stacks that it tells apart, so that a misspelled name is a fault for every reader, even
in an application's repository, which has no stack's file. Every other stack counts as `dev` or `prod`.
"""

from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import replace
from difflib import get_close_matches

from messaging.errors import MessagingError
from messaging.streams.catalogue.keys import ENVIRONMENTS
from messaging.streams.catalogue.names import entries_with_paths
from messaging.streams.model import Catalogue, StreamEntry


def for_stack(catalogue: Catalogue, stack: str, environment: str) -> Catalogue:
    """Returns a stack's entries, with its settings, and its sizes under the name of its environment."""
    if (declared := catalogue.stacks.get(stack, environment)) != environment:
        raise MessagingError(
            f"streams.yaml has `{stack}: {declared}` under `stacks`, but the environment of the stack "
            f"{stack} is {environment}. Write `{stack}: {environment}` there, or correct the stack"
        )
    name = stack if stack in catalogue.stacks else environment

    def chosen(entries: Iterable[StreamEntry]) -> tuple[StreamEntry, ...]:
        return tuple(
            replace(
                entry,
                settings=entry.settings_in(name),
                sizes={environment: replace(entry.sizes[name], settings={})},
            )
            for entry in entries
            if name in entry.sizes
        )

    deletions = (item.partition("@") for item in catalogue.deleted)
    return replace(
        catalogue,
        streams=chosen(catalogue.streams),
        topics=chosen(catalogue.topics),
        deleted=tuple(dict.fromkeys(topic for topic, _, only in deletions if only in ("", name))),
        elsewhere={
            entry.name: f"{entry.name}@{name}" for entry in catalogue.entries if name not in entry.sizes
        },
    )


def in_order(catalogue: Catalogue, entries: Sequence[str], deleted: Sequence[str]) -> Catalogue:
    """Sorts the entries and `deleted` like those of an earlier run, with new ones at the end.

    Lists in the state and in containers' settings follow this order, so a moved entry would change them.
    """
    ranks = {name: rank for rank, name in enumerate(entries)}

    def ordered(given: Iterable[StreamEntry]) -> tuple[StreamEntry, ...]:
        return tuple(sorted(given, key=lambda entry: ranks.get(entry.name, len(ranks))))

    return replace(
        catalogue,
        streams=ordered(catalogue.streams),
        topics=ordered(catalogue.topics),
        deleted=tuple(deleted) if sorted(deleted) == sorted(catalogue.deleted) else catalogue.deleted,
    )


def deletion_faults(catalogue: Catalogue) -> Iterator[tuple[str, str]]:
    """Yields each item of `deleted` that names an unknown stack or a declared topic, with its problem."""
    owners = {
        name: (at[0], entry) for at, entry in entries_with_paths(catalogue) for name in entry.topic_names
    }
    stacks = (*ENVIRONMENTS, *catalogue.stacks)
    for item in catalogue.deleted:
        name, _, stack = item.partition("@")
        if stack and stack not in stacks:
            yield item, f"has {item}, but the stack {stack} is not known. Valid here: {', '.join(stacks)}"
        elif name in owners:
            section, entry = owners[name]
            others = [f"{name}@{other}" for other in stacks if other not in entry.sizes]
            if not stack:
                advice = (
                    f". To delete it only where it is left out, write {' or '.join(others)}. To delete it in "
                    "all stacks, remove its entry"
                    if others
                    else ": remove one of them"
                )
                yield item, f"has {name}, which is still among the {section}{advice}"
            elif stack in entry.sizes:
                advice = f"Give it a list `stacks` without {stack}, or remove {item}"
                yield item, f"has {item}, but that stack still has {entry.name}. {advice}"


def unknown_stacks(catalogue: Catalogue, existing: Collection[str]) -> Iterator[str]:
    """Yields a warning for each stack of the catalogue that is not among the project's `existing` ones."""
    for name in catalogue.stacks:
        if existing and name not in existing:
            close = get_close_matches(name, {*existing} - {*catalogue.stacks, *ENVIRONMENTS}, n=1)
            suggestion = f"Did you mean {close[0]}? " if close else ""
            yield (
                f"streams.yaml has {name} under `stacks`, but the project has no Pulumi.{name}.yaml. "
                f"{suggestion}Correct the name, or create that stack"
            )


def refuse_misspelled(catalogue: Catalogue, stack: str, environment: str, existing: Collection[str]) -> None:
    """Refuses a stack whose name the catalogue seems to misspell: it could never shrink its partitions."""
    if stack in (*catalogue.stacks, *ENVIRONMENTS):
        return
    absent = {name.lower(): name for name in catalogue.stacks if name not in existing}
    if close := get_close_matches(stack.lower(), absent, n=1, cutoff=0.8):
        name = absent[close[0]]
        raise MessagingError(
            f"streams.yaml has {name} under `stacks`, but there is no Pulumi.{name}.yaml, and this stack is "
            f"{stack}. It would get the entries and sizes of {environment}. Correct the name; or if these "
            f"are two stacks, add `{stack}: {environment}`"
        )
