"""Reads the arguments of a ``KafkaPlatform``, and compares it with the program's other platforms."""

import weakref
from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

import pulumi
from pulumi.runtime.settings import get_monitor

from messaging.components import stack_catalogue
from messaging.components.plan import existing_cluster, neighbours, platform
from messaging.config import arguments, rules, settings, site
from messaging.config.fields import Fault, Fields
from messaging.config.keys import TREE
from messaging.config.sources import ArgumentSources
from messaging.conventions.naming import INSTANCE_RULE
from messaging.errors import MessagingError
from messaging.security.own_users import reserved
from messaging.streams.catalogue import loading as catalogue
from messaging.streams.catalogue.keys import ENVIRONMENTS
from messaging.streams.model import Catalogue
from messaging.texts.phrases import for_platform, snake_case
from messaging.workspace.stack_files import PREFIX

_platforms: dict[int, dict[str, platform.PlatformPlan]] = {}
"""The plans of each running program, by the name of their component."""


@dataclass(frozen=True, kw_only=True, slots=True)
class Arguments:
    """The checked arguments of a platform."""

    settings: settings.Settings
    catalogue: Catalogue
    services: tuple[str, ...]


def check_mapping(name: str, args: object) -> None:
    """Raises unless the arguments are a mapping."""
    if not isinstance(args, Mapping):
        example = '{"environment": "dev"}'
        raise pulumi.RunError(f"{title(name)}: the arguments must be a mapping, such as {example}")


def read(name: str, args: Mapping[str, Any], earlier: Iterable[Fault] = ()) -> Arguments:
    """Returns plain arguments with their defaults, or raises a ``SettingsError`` with all faults.

    ``earlier`` are the faults that were found before.
    """
    faults = [*earlier]
    values = {"instance": name} | arguments.to_keys(args, faults)
    if args.get("instance") is None and not INSTANCE_RULE.fullmatch(name):
        problem = (
            "is missing, and the component's name cannot stand in for it. It starts the containers' host "
            "names, so give a lower-case word of up to 20 characters, such as shop"
        )
        faults.append(Fault(("instance",), problem))
    given = {key.path: values.pop(key.path) for key in arguments.OWN_KEYS if key.path in values}
    own = rules.read(Fields(given, faults), arguments.OWN_KEYS)
    faults += (Fault(("services", user), why) for user in own["services"] if (why := reserved(user)))
    streams = Catalogue(streams=())
    if own["catalogue"]:
        try:
            folder = Path(own["catalogue"])
            streams = catalogue.load(folder)
            if (environment := str(values.get("environment")).lower()) in ENVIRONMENTS:  # or that is a fault
                streams = stack_catalogue.select(streams, folder, Path.cwd(), environment)
        except MessagingError as error:
            faults.append(Fault(("catalogue",), f"cannot be used: {error}".removesuffix(".")))
    present = {topic for entry in streams.entries for topic in entry.topic_names}
    problem = "has {}, which is still in the catalogue. Remove one of them"
    faults += (Fault(("deleted",), problem.format(topic)) for topic in own["deleted"] if topic in present)
    streams = replace(streams, deleted=(*streams.deleted, *own["deleted"]))
    checked = settings.read(ArgumentSources(title(name), values, Path.cwd(), faults))
    if from_site := site.own_values(checked.from_site):
        listed = ", ".join(f"{arguments.argument([key])}: {value}" for key, value in from_site.items())
        pulumi.warn(
            f"{title(name)} takes values from .site.yaml, which other operators and CI do not have. Give "
            f"them as arguments: {listed}"
        )
    _warn_of_stack_keys(name, values)
    with errors_of(name):
        existing = checked.existing
        plan = (
            existing_cluster.plan(checked, existing, streams, has_more_streams=True)
            if existing
            else platform.plan(checked, streams)
        )
    _check_neighbours(name, plan)
    return Arguments(settings=checked, catalogue=streams, services=own["services"])


def _warn_of_stack_keys(name: str, given: Mapping[str, object]) -> None:
    """Warns of keys in the stack's file that only the platform's own program would read."""
    config = pulumi.Config(PREFIX)
    # The user's program may read such a key itself, and pass it on. `pulumi` and commands read the others.
    keys = (key.path for key in TREE if key.path not in (*given, "environment", "overrides"))
    if pulumi.get_project() != PREFIX and (unused := [key for key in keys if config.get(key)]):
        pulumi.warn(
            f"{title(name)} does not read the stack's file, so {', '.join(map(config.full_key, unused))} "
            f"there has no effect on it. Use the arguments instead: {', '.join(map(snake_case, unused))}"
        )


def title(name: str) -> str:
    """Returns how messages name a platform."""
    return f"KafkaPlatform {name!r}"


@contextmanager
def errors_of(name: str) -> Iterator[None]:
    """Turns an error about settings into one about a platform's arguments, which ends without a traceback."""
    try:
        yield
    except (MessagingError, pulumi.RunError) as error:
        raise pulumi.RunError(f"{title(name)}: {for_platform(str(error))}") from None


def _check_neighbours(name: str, plan: platform.PlatformPlan) -> None:
    """Raises if an earlier platform of this program has the same names or ports."""
    monitor = get_monitor()
    if id(monitor) not in _platforms and monitor is not None:
        weakref.finalize(monitor, _platforms.pop, id(monitor), None)
    others = _platforms.setdefault(id(monitor), {})
    faults = [fault for other in others for fault in neighbours.clashes(plan, others[other], title(other))]
    if faults:
        raise settings.SettingsError(arguments.report(title(name), faults))
    others[name] = plan
