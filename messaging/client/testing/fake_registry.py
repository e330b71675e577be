"""The schemas of a catalogue and of stream handles, in memory."""

from collections.abc import Mapping
from itertools import count
from pathlib import Path

from messaging.client.codec import Codec
from messaging.client.handle_schemas import HandleSchema
from messaging.languages.interface import Coder, Schema
from messaging.registry.client import RegisteredSchema, RegistryClient, SchemaReference
from messaging.streams import model, schema_history

_FIRST_ID_OF_HANDLES = 1_000_000


class FakeRegistry(RegistryClient):
    """Answers a codec's requests. A stream's value has its recorded versions, and then that of its file."""

    def __init__(self, catalogue: model.Catalogue | None = None, folder: Path = Path()) -> None:
        self._by_subject: dict[str, list[RegisteredSchema]] = {}
        self._by_id: dict[int, RegisteredSchema] = {}
        if catalogue is None:
            return
        subjects = (*catalogue.registered, *(subject for subject, _ in catalogue.pinned))
        self._earlier_ids = count(len(subjects) + 1)
        values = {f"{stream.name}-value" for stream in catalogue.streams}
        for number, subject in enumerate(subjects, 1):
            recorded = schema_history.versions(folder, subject.name) if subject.name in values else ()
            is_current = schema_history.is_recorded(subject, recorded)
            for version in recorded[:-1] if is_current else recorded:
                self._add_recorded(subject.name, version.schema)
            self._add(subject.name, number, subject.schema, {name: name for name in subject.references})

    def _add_recorded(self, subject: str, whole: Schema) -> None:
        """A recorded version has its shared types as they were then, so they get subjects of their own."""
        number = next(self._earlier_ids)
        types = whole.types if whole.references and isinstance(whole.types, Mapping) else {}
        for name, shared in types.items():
            self._add(f"{number}/{name}", next(self._earlier_ids), shared, {})
        self._add(subject, number, whole, {name: f"{number}/{name}" for name in types})

    def _add(self, subject: str, number: int, schema: Schema, subjects_of_types: Mapping[str, str]) -> None:
        versions = self._by_subject.setdefault(subject, [])
        self._by_id[number] = RegisteredSchema(
            id=number,
            version=len(versions) + 1,
            text=schema.text,
            kind=schema.kind,
            references=tuple(
                SchemaReference(name=name, subject=shared, version=1)
                for name, shared in subjects_of_types.items()
            ),
        )
        versions.append(self._by_id[number])

    def versions(self, subject: str, *, hidden: bool = False) -> tuple[int, ...]:
        """The numbers of a subject's versions."""
        del hidden
        return tuple(schema.version for schema in self._by_subject.get(subject, ()))

    def latest(self, subject: str) -> RegisteredSchema | None:
        """The version of the subject's file."""
        return self._by_subject[subject][-1] if subject in self._by_subject else None

    def version(self, subject: str, number: int, *, hidden: bool = False) -> RegisteredSchema | None:
        """A version of a subject."""
        del hidden
        return next((each for each in self._by_subject.get(subject, ()) if each.version == number), None)

    def by_id(self, number: int) -> RegisteredSchema | None:
        """The schema with an id."""
        return self._by_id.get(number)


class FakeCodec(Codec):
    """The real codec, for which the schemas of every handle count as deployed."""

    def __init__(self, registry: FakeRegistry) -> None:
        super().__init__(registry, is_deployed=False)
        self._ids = count(_FIRST_ID_OF_HANDLES)

    def writer_of(self, schema: HandleSchema) -> Coder:
        """Gives the schema an id, without making it the newest version for anybody who uses a name."""
        writer = schema.coder(next(self._ids))
        self._schemas[writer.id] = writer
        return writer
