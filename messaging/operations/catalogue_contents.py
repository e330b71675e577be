"""Finds the topics and subjects that `apply`, `create-iot-topics` and `register-iot-schemas` provide.

They are those of the stack's last update. A cluster that is named by its address, as in an application's CI,
needs no deployed stack: it then gets those of the catalogue's files.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path

from messaging.errors import CommandError
from messaging.registry.check import subject_from_inputs
from messaging.registry.subject import Subject
from messaging.stack import Stack, declared
from messaging.stack.connection import not_deployed
from messaging.stack.state_file import find_project
from messaging.streams import model, subject_versions
from messaging.streams.catalogue import loading, stacks
from messaging.streams.catalogue.keys import ENVIRONMENTS
from messaging.workspace.stack_files import short_name

_SCHEMAS = "schemas"


@dataclass(frozen=True, kw_only=True, slots=True)
class WantedTopic:
    """The size and settings of a topic."""

    partitions: int
    replicas: int | None
    """None for the cluster's default."""
    config: Mapping[str, str]


@dataclass(frozen=True, kw_only=True, slots=True)
class Contents:
    """What a cluster and its registry should have."""

    topics: Mapping[str, WantedTopic]
    subjects: tuple[Subject, ...]
    """Each comes after the subjects that it references."""
    versions: tuple[Subject, ...] = ()
    """Of a catalogue's files: the subjects with their recorded versions, in the order of registration."""
    is_deployed: bool


def find(name: str, platform: str, *, is_by_address: bool) -> Contents:
    """Return the contents for the stack with this `name`. They have at least one topic."""
    if is_by_address and Path(_SCHEMAS, loading.FILE).is_file() and not _is_in_project():
        return of_files(Path.cwd() / _SCHEMAS, name)
    stack = Stack(find_project(), name, platform)
    deployed = declared.read(stack.resources)
    if deployed.deployed_topics:
        topics = {
            topic.name: WantedTopic(partitions=topic.partitions, replicas=topic.replicas, config=topic.config)
            for topic in deployed.deployed_topics
        }
        subjects = tuple(map(subject_from_inputs, deployed.subject_inputs))
        return Contents(topics=topics, subjects=subjects, is_deployed=True)
    # On the stack's cluster, the first update would refuse topics that it has not created.
    if not (is_by_address and (stack.folder / _SCHEMAS / loading.FILE).is_file()):
        raise not_deployed(name)
    return of_files(stack.folder / _SCHEMAS, short_name(name), str(stack.config.get("environment") or ""))


def _is_in_project() -> bool:
    try:
        find_project()
    except CommandError:
        return False
    return True


def of_files(folder: Path, stack: str, environment: str = "") -> Contents:
    """Return what the catalogue in `folder` gives a stack. By default, it also names the environment."""
    whole = loading.load(folder)
    environment = environment or whole.stacks.get(stack, stack)
    if environment not in ENVIRONMENTS:
        known = ", ".join(dict.fromkeys((*ENVIRONMENTS, *whole.stacks)))
        raise CommandError(f"the catalogue has no sizes for {environment}. Give --stack one of: {known}")
    part = stacks.for_stack(whole, stack, environment)
    if not part.entries:
        raise CommandError(
            f"the catalogue has no stream or topic for the stack {stack}. Name another --stack"
        )
    topics = {}
    for entry in part.entries:
        size = entry.sizes[environment]
        # Unless the entry states them, the cluster's defaults apply: it may have one broker, or many.
        unstated = () if size.min_insync_replicas else ("min.insync.replicas",)
        for topic in model.topics(entry, environment, min_insync_replicas=1, replication_factor=1):
            config = {key: value for key, value in topic.config.items() if key not in unstated}
            topics[topic.name] = WantedTopic(
                partitions=topic.partitions, replicas=size.replicas, config=config
            )
    versions = subject_versions.in_order(folder, part)
    return Contents(topics=topics, subjects=part.registered, versions=versions, is_deployed=False)
