"""Adds the versions of a catalogue that a Schema Registry lacks. What it has and differs stays as it is.

A subject is continued only if its newest version is one of the catalogue's. So a run finishes one that was
interrupted, and follows a catalogue that has grown.
"""

from collections.abc import Iterable, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import dataclass, field, replace

from messaging.errors import SchemaError
from messaging.registry import changes, check
from messaging.registry.client import RegisteredSchema, RegistryClient, RegistryError, UnreachableError
from messaging.registry.reading import registered
from messaging.registry.subject import Subject

_REMOVE = (
    "Deploy the stack that manages it; or in a registry for tests, remove it with `messaging schema delete`"
)
_THREADS = 8
"""A registry answers a write only after it has read it back from Kafka."""


@dataclass(kw_only=True)
class Plan:
    """What a registry lacks of a catalogue, and what it has in another form."""

    versions: list[Subject] = field(default_factory=list)
    """Each comes after its subject's earlier versions, and after the types that it references."""
    new: set[str] = field(default_factory=set)
    """The subjects that have no version yet."""
    differences: dict[str, str] = field(default_factory=dict)
    """By subject: why it cannot get the catalogue's schema or level."""

    @property
    def subjects(self) -> list[str]:
        """The subjects that get a version."""
        return sorted({version.name for version in self.versions})


def plan(registry: RegistryClient, versions: Sequence[Subject]) -> Plan:
    """Compare a registry with the `versions` of `subject_versions.in_order`. Changes nothing."""
    existing = registry.subjects()
    planned = Plan()
    missing: dict[str, Sequence[Subject]] = {}
    for name, history in _by_subject(versions).items():
        wanted = history[-1].compatibility
        newest = registry.latest(name) if name in existing else None
        if newest is None:
            planned.new.add(name)
            missing[name] = history
        elif (following := _following(registry, history, newest)) is None:
            problem = f"the registry has {name}, but not with the catalogue's schema. {_REMOVE}"
            planned.differences[name] = problem
        elif (level := registry.compatibility(name)) != wanted:
            planned.differences[name] = (
                f"{name} has the compatibility level {level}, and in the catalogue {wanted}. "
                "In a registry for tests, set it with `messaging schema config`"
            )
        else:
            missing[name] = following
    for version in versions:
        if version.name in planned.differences or not any(version is each for each in missing[version.name]):
            continue
        differing = sorted(_types(version) & planned.differences.keys())
        if differing and check.registered_references(registry, version) is None:
            planned.differences[version.name] = f"{version.name} needs the catalogue's {', '.join(differing)}"
        else:
            planned.versions.append(version)
    return planned


def refusals(registry: RegistryClient, planned: Plan) -> list[str]:
    """Why the registry would refuse the present schemas of new subjects. Takes six requests for each."""
    present = (history[-1] for name, history in _by_subject(planned.versions).items() if name in planned.new)
    # A pinned type may still be missing.
    return [reason for subject in present if (reason := check.refusal(registry, replace(subject, pins={})))]


def carry_out(registry: RegistryClient, planned: Plan) -> None:
    """Register the planned versions: those of shared types in order, then all other subjects at once."""
    if not planned.versions:
        return
    known = registry.subjects(hidden=True)
    unset = set(planned.new)

    def register(versions: Sequence[Subject]) -> None:
        for version in versions:
            is_first = version.name in unset
            unset.discard(version.name)
            try:
                if is_first:
                    _begin(registry, version, was_deleted=version.name in known)
                else:
                    _continue(registry, version)
            except RegistryError as error:
                raise RegistryError(f"{version.name} cannot be registered: {error}") from None

    types = {name for version in planned.versions for name in _types(version)}
    register([version for version in planned.versions if version.name in types])
    others = _by_subject(version for version in planned.versions if version.name not in types)
    with ThreadPoolExecutor(_THREADS, thread_name_prefix="register") as threads:
        list(threads.map(register, others.values()))


def _by_subject(versions: Iterable[Subject]) -> dict[str, list[Subject]]:
    histories: dict[str, list[Subject]] = {}
    for version in versions:
        histories.setdefault(version.name, []).append(version)
    return histories


def _types(version: Subject) -> set[str]:
    """The subjects of the types that a version references."""
    return {version.pins[name].subject if name in version.pins else name for name in version.references}


def _following(
    registry: RegistryClient, history: Sequence[Subject], newest: RegisteredSchema
) -> Sequence[Subject] | None:
    """The versions after the registry's `newest`; None if they cannot make the present schema the newest."""
    for place in reversed(range(len(history))):
        if _is(registry, history[place], newest):
            following = history[place + 1 :]
            lacking = [version for version in following if not _has(registry, version)]
            # Schemas name the version of a shared type, so any version will do.
            is_rollback = bool(following) and not (lacking and lacking[-1] is following[-1])
            return None if is_rollback and not history[-1].is_shared_type else lacking
    return None


def _is(registry: RegistryClient, wanted: Subject, version: RegisteredSchema) -> bool:
    references = check.registered_references(registry, wanted)
    if references is not None and changes.is_unchanged(registry, wanted, version, references):
        return True
    with suppress(SchemaError):  # a recorded version may have another form than the one that was registered
        whole = wanted.resolved_schema()
        return references is not None and registered(registry, version, wanted.name) == whole
    return False


def _has(registry: RegistryClient, wanted: Subject) -> bool:
    references = check.registered_references(registry, wanted)
    return references is not None and check.find_version(registry, wanted, references) is not None


def _begin(registry: RegistryClient, version: Subject, *, was_deleted: bool) -> None:
    """Register a subject's first version. Its level comes first, so that no interruption leaves it out."""
    registry.set_compatibility(version.name, version.compatibility)
    if was_deleted or version.references:
        changes.register(registry, version, as_newest=False)
    else:  # saves four requests that protect earlier versions
        registry.register(version.name, version.schema.text, kind=version.schema.kind)
    if registry.compatibility(version.name) != version.compatibility:  # some keep none for an unknown subject
        registry.set_compatibility(version.name, version.compatibility)


def _continue(registry: RegistryClient, version: Subject) -> None:
    """Register a version that the catalogue has accepted, perhaps at a lower level than today's."""
    try:
        changes.register(registry, version, as_newest=False)
    except UnreachableError:
        raise
    except RegistryError:
        registry.set_compatibility(version.name, "NONE")
        try:
            changes.register(registry, version, as_newest=False)
        finally:
            registry.set_compatibility(version.name, version.compatibility)
