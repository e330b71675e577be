"""Reads the stream catalogue: ``schemas/streams.yaml``, its schemas and their recorded versions. Pure.

All faults are reported at once, each with file, line and allowed values. :mod:`messaging.streams.model`
decides which topics and subjects a stream becomes.
"""

from collections.abc import Callable, Mapping
from dataclasses import replace
from graphlib import CycleError, TopologicalSorter
from pathlib import Path
from typing import Any, TypeVar

from messaging import languages
from messaging.config.fields import Fault, Fields
from messaging.config.rules import FOREVER, RETENTION, read
from messaging.documents import line_and_problem, read_yaml_with_lines
from messaging.errors import MessagingError, SchemaError
from messaging.languages.compatibility import Version, unjudged, violations
from messaging.languages.interface import Language, MissingLibraryError, Schema, referenced
from messaging.phrases import phrase
from messaging.registry.subject import Pin, Subject
from messaging.streams import mqtt, schema_history, unnamed_files
from messaging.streams.catalogue_keys import (
    ALL_QUEUES,
    CATALOGUE,
    ENVIRONMENTS,
    GENERAL_QUEUE,
    NO_QUEUE,
    STRING_KEY,
)
from messaging.streams.catalogue_names import entries_with_paths, name_faults
from messaging.streams.dead_letters import DeadLetterClass
from messaging.streams.devices.faults import payload_faults
from messaging.streams.model import Catalogue, PayloadRules, Quota, ServiceRights, StreamEntry, StreamSize
from messaging.streams.service_rights import service_faults
from messaging.text import read_text

FILE = "streams.yaml"
Result = TypeVar("Result")
_WITHOUT_SCHEMA = ". Declare a topic without a schema under `topics`"
_QUEUES = {ALL_QUEUES: tuple(DeadLetterClass), GENERAL_QUEUE: (DeadLetterClass.GENERAL,), NO_QUEUE: ()}


class CatalogueError(MessagingError):
    """The catalogue or its schemas are invalid; the message lists every fault."""


def load(folder: Path) -> Catalogue:
    """Reads the catalogue in a folder; raises a CatalogueError with all faults."""
    reader = CatalogueReader(folder)
    catalogue = reader.catalogue()
    if reader.faults:
        listed = "\n".join(
            f"  {folder.name}/{file}:{line}: {problem}." for file, line, problem in sorted(reader.faults)
        )
        count = "1 fault" if len(reader.faults) == 1 else f"{len(reader.faults)} faults"
        raise CatalogueError(f"the stream catalogue has {count}:\n{listed}")
    return catalogue


def plain_topic(name: str, entry: Mapping[str, Any]) -> tuple[StreamEntry, list[str]]:
    """Reads one entry for `topics` without a file; returns it with its faults."""
    reader = CatalogueReader(Path())
    topic = reader.topic(name, reader.values({"topics": {name: entry}})["topics"][name])
    problems = [problem.removeprefix(f"topics.{name}.") for _, _, problem in sorted(reader.faults)]
    return topic, problems + [problem for _, problem in name_faults(Catalogue(streams=(), topics=(topic,)))]


class CatalogueReader:
    """Reads a catalogue's folder and collects its faults. Use each instance only once."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self.faults: set[tuple[str, int, str]] = set()
        self._lines: dict[tuple[str, ...], int] = {}
        self._invalid_paths: set[tuple[str, ...]] = set()
        """Keys that break their rule."""
        self._texts: dict[str, str] = {}
        """The contents of the files that the catalogue names."""
        self._types: dict[str, Subject] = {}
        self._has_unread_schema = False
        self._pins: dict[str, Pin] = {}
        self._unjudged: dict[str, tuple[str, ...]] = {}

    def catalogue(self) -> Catalogue:
        """Reads everything, and records the faults."""
        try:
            document, self._lines = read_yaml_with_lines(read_text(self._folder / FILE))
        except (OSError, ValueError) as error:
            self.faults.add((FILE, *line_and_problem(1, f"cannot be read: {error}")))
            return Catalogue(streams=())
        values = self.values(document)
        entries = values["streams"]
        plain = values["topics"]
        self._refuse_unquoted(values)
        if not entries and not plain and not self.faults:
            self._fault(("streams",), "must name at least one stream, or `topics` a topic")
        if not self._read_types(values["types"]):
            # everything that uses a broken type would be reported, too
            self._name_missing_types(values)
            return Catalogue(streams=())
        streams = tuple(self._stream(name, entry) for name, entry in entries.items())
        catalogue = Catalogue(
            streams=streams,
            topics=tuple(self.topic(name, entry) for name, entry in plain.items()),
            types=tuple(type_ for name, type_ in self._types.items() if name not in self._pins),
            pinned=tuple((self._types[name], pin) for name, pin in self._pins.items()),
            deleted=values["deleted"],
            services=tuple(ServiceRights(name=name, **entry) for name, entry in values["services"].items()),
        )
        for path, problem in name_faults(catalogue):
            self._fault(path, problem)
        self._refuse_wrong_services(catalogue)
        for file in self._name_missing_types(values):
            self.faults.add((file, 1, f"is used by no stream. Name it in {FILE}, or remove it"))
        self._compare_with_history(catalogue)
        self._refuse_wrong_mqtt(streams)
        return replace(
            catalogue,
            types=self._with_unjudged(catalogue.types),
            streams=tuple(
                replace(stream, subjects=self._with_unjudged(stream.subjects)) for stream in streams
            ),
        )

    def values(self, document: object) -> dict[str, Any]:
        """Checks a document by the catalogue's keys, and fills in the defaults."""
        faults: list[Fault] = []
        values = read(Fields(document, faults), CATALOGUE)
        for fault in faults:
            is_value = fault.path[:1] + fault.path[2:] == ("streams", "value") and not fault.is_missing
            self._fault(fault.path, phrase(fault.problem, _WITHOUT_SCHEMA if is_value else ""))
        self._invalid_paths = {fault.path for fault in faults}
        return values

    # --- streams ---

    def _stream(self, name: str, entry: Mapping[str, Any]) -> StreamEntry:
        at = ("streams", name)
        subjects = (self._subject(at, part, entry) for part in ("key", "value"))
        return StreamEntry(
            low_volume=entry["volume"] == "low",
            subjects=tuple(subject for subject in subjects if subject),
            queues=_QUEUES[entry["deadLetters"]["queues"]],
            mqtt_topic=entry["mqtt"]["topic"],
            mqtt_payload=mqtt.payload_rules(entry["mqtt"]),
            **self._shared(at, entry),
        )

    def topic(self, name: str, entry: Mapping[str, Any]) -> StreamEntry:
        """Returns a plain topic from its checked values."""
        return StreamEntry(low_volume=False, subjects=(), queues=(), **self._shared(("topics", name), entry))

    def _shared(self, at: tuple[str, str], entry: Mapping[str, Any]) -> dict[str, Any]:
        """The fields that streams and plain topics have in common, as arguments of the model."""
        quotas = []
        for client, limits in entry["quotas"].items():
            rates = {"consumer_byte_rate": limits["consume"], "producer_byte_rate": limits["produce"]}
            config = {name: str(mib * 1024 * 1024) for name, mib in rates.items() if mib}
            quotas.append(Quota(client=client, config=config))
            if not config:
                self._fault((*at, "quotas", client), "limits nothing. It must have produce or consume")
        return {
            "name": at[1],
            "owner": entry["owner"],
            "purpose": entry["purpose"],
            "cleanup": entry["cleanup"],
            "sizes": {environment: self._size(at, environment, entry) for environment in ENVIRONMENTS},
            "settings": {name: _as_kafka(value) for name, value in entry["settings"].items() if value != ""},
            "inherited": frozenset(entry["inherit"]),
            "quotas": tuple(quotas),
            **entry["access"],
        }

    def _subject(self, at: tuple[str, str], part: str, entry: Mapping[str, Any]) -> Subject | None:
        file = entry[part]
        if not languages.FILE.fullmatch(file) or not (schema := self._schema(file, (*at, part))):
            self._has_unread_schema |= (part, file) != ("key", STRING_KEY)
            return None
        level = entry["compatibility" if part == "value" else "keyCompatibility"]
        subject = self._subject_of(f"{at[1]}-{part}", file, schema, level)
        return (
            replace(subject, message=self._message(at, entry["message"], subject))
            if part == "value"
            else subject
        )

    def _message(self, at: tuple[str, str], name: str, subject: Subject) -> str:
        """The full name of a stream's message, if its file has several."""
        messages = subject.language.messages(subject.schema)
        short = ", ".join(message.rpartition(".")[2] for message in messages)
        named = [message for message in messages if name in (message, message.rpartition(".")[2])]
        if name and not named:
            problem = f"has the top-level messages {short}" if messages else "has no messages to choose from"
            self._fault((*at, "message"), f"is {name}, but {subject.file} {problem}")
        elif not name and len(messages) > 1:
            self._fault((*at, "message"), f"is missing. It must be one of {subject.file}: {short}")
        elif subject.language.has_forms and not messages:
            self._fault((*at, "value"), f"is {subject.file}, which has no message")
        return named[0] if named and len(messages) > 1 else ""

    def _size(self, at: tuple[str, ...], environment: str, entry: Mapping[str, Any]) -> StreamSize:
        values = entry["environments"][environment]
        dead_letters = entry.get("deadLetters")
        retention_ms = _milliseconds(values["retention"])
        setting_ms = entry["settings"]["retention.ms"]
        key_path = (*at, "environments", environment, "retention")
        if setting_ms != "" and retention_ms is not None:
            self._fault(key_path, "is overruled by settings.retention.ms. Remove one of them")
        elif (
            setting_ms == ""
            and retention_ms is None
            and "retention.ms" not in entry["inherit"]
            and self._invalid_paths.isdisjoint((key_path, (*at, "settings", "retention.ms")))
        ):
            self._fault(key_path, f"is missing. It must be {RETENTION.allowed}")
        topic_ms = setting_ms if setting_ms != "" and entry["cleanup"] != "compact" else retention_ms
        queue_ms = _milliseconds(dead_letters["retention"][environment] if dead_letters else 0) or topic_ms
        if (
            topic_ms is not None
            and queue_ms not in (FOREVER, None)
            and (topic_ms == FOREVER or queue_ms < topic_ms)
        ):
            problem = "is shorter than the stream's own retention; dead letters must outlast it"
            self._fault((*at, "deadLetters", "retention", environment), problem)
        replicas = values["replicas"]
        needed = values["minInsyncReplicas"]
        if replicas and needed > replicas:
            problem = f"is {needed}, and there are {replicas} replicas: it must not be more"
            self._fault((*at, "environments", environment, "minInsyncReplicas"), problem)
        return StreamSize(
            partitions=values["partitions"],
            retention_ms=retention_ms,
            dead_letter_retention_ms=queue_ms,
            replicas=replicas or None,
            min_insync_replicas=needed or None,
            dead_letter_partitions=(dead_letters and dead_letters["partitions"]) or None,
        )

    def _refuse_unquoted(self, values: Mapping[str, Any]) -> None:
        """Finds names that YAML has read as something else, such as 007 as 7, or on as True."""
        for key in ("streams", "topics"):
            written = {path[-1] for path in self._lines if path[:-1] == (key,)}
            if "<<" not in written and written and (misread := values[key].keys() - written):
                for name in written - values[key].keys():
                    problem = f"is read by YAML as {' or '.join(sorted(misread))}. Put the name in quotes"
                    self._fault((key, name), problem)

    def _refuse_wrong_services(self, catalogue: Catalogue) -> None:
        owners: dict[str, str] = {}
        for at, stream in entries_with_paths(catalogue):
            for quota in stream.quotas:
                # Kafka has one quota for each client, whatever it reads or writes
                if (other := owners.setdefault(quota.client, stream.name)) != stream.name:
                    problem = f"has its quota in the stream {other} already; a client has one"
                    self._fault((*at, "quotas", quota.client), problem)
        for path, problem in service_faults(catalogue):
            if not any(invalid[:2] == path for invalid in self._invalid_paths):
                self._fault(path, problem)

    def _refuse_wrong_mqtt(self, streams: tuple[StreamEntry, ...]) -> None:
        for number, stream in enumerate(streams):
            at = ("streams", stream.name, "mqtt")
            if not stream.mqtt_topic and (at in self._lines or stream.mqtt_payload != PayloadRules()):
                self._fault(at, "needs a topic, such as devices/{id}/readings")
            elif stream.mqtt_topic:
                for problem in (*mqtt.faults(stream), *mqtt.overlaps(stream, streams[:number])):
                    self._fault((*at, "topic"), problem)
                for key, problem in payload_faults(stream):
                    self._fault((*at, key), problem)

    # --- schemas ---

    def _read_types(self, entries: Mapping[str, Mapping[str, Any]]) -> bool:
        """Reads the shared types in the order of their references; returns whether all are valid."""
        files: dict[str, str] = {}
        for file in entries:
            if outline := self._from_file(
                file, ("types", file), lambda language, text, file: language.outline(text, file)
            ):
                name = outline[0]
                if name in files:
                    self.faults.add((file, 1, f"defines {name}, which {files[name]} does already"))
                files[name] = file
        needs = {
            name: languages.of_file(file).outline(self._texts[file], file, files.__contains__)[1]
            for name, file in files.items()
        }
        try:
            order = tuple(TopologicalSorter(needs).static_order())
        except CycleError as error:
            self._fault(("types",), f"name each other in a circle: {', '.join(error.args[1])}")
            return False
        for name in filter(files.get, order):
            if schema := self._schema(files[name], ("types", files[name])):
                entry = entries[files[name]]
                self._types[name] = self._subject_of(name, files[name], schema, entry["compatibility"])
                if entry["version"]:
                    self._pins[name] = Pin(subject=entry["subject"] or name, version=entry["version"])
                elif entry["subject"]:
                    problem = (
                        "needs `version`, too. A type that the stack registers has its own name as subject"
                    )
                    self._fault(("types", files[name], "subject"), problem)
        return len(self._types) == len(entries)

    def _name_missing_types(self, values: Mapping[str, Any]) -> list[str]:
        """Reports the files that `types` lacks, and returns the other files that nothing names."""
        unnamed = unnamed_files.in_folder(self._folder, self._texts)
        if needed := unnamed_files.needed(self._folder, unnamed, self._texts):
            users = (*values["streams"].values(), *values["types"].values())
            owner = next((entry["owner"] for entry in users if entry["owner"]), "TEAM")
            lines = "".join(f"\n    {file}: {{owner: {owner}, compatibility: BACKWARD}}" for file in needed)
            problem = f"lacks files whose types your schemas use. Add under `types:`{lines}"
            self._fault(("types",), f"{problem}\n  See docs/streams.md#shared-types")
        return [file for file in unnamed if file not in needed]

    def _subject_of(self, name: str, file: str, schema: Schema, level: str) -> Subject:
        references = referenced(schema, self._known(schema.kind))
        pins = {type_: pin for type_, pin in self._pins.items() if type_ in references}
        return Subject(
            name=name, schema=schema, compatibility=level, file=file, references=references, pins=pins
        )

    def _known(self, kind: str) -> dict[str, Schema]:
        return {name: type_.schema for name, type_ in self._types.items() if type_.schema.kind == kind}

    def _schema(self, file: str, at: tuple[str, ...]) -> Schema | None:
        """The schema of an entry; None if it is invalid."""
        return self._from_file(
            file, at, lambda language, text, file: language.read(text, self._known(language.kind), file)
        )

    def _from_file(
        self, file: str, at: tuple[str, ...], read: Callable[[Language[Any], str, str], Result]
    ) -> Result | None:
        """Calls `read` with a file's language, text and name. On failure, adds a fault and returns None."""
        text = self._text(file, at)
        try:
            return None if text is None else read(languages.of_file(file), text, file)
        except SchemaError as error:
            self.faults |= {(file, *line_and_problem(*fault)) for fault in error.faults}
        except MissingLibraryError as error:
            self.faults.add((file, 1, str(error)))
        return None

    def _text(self, file: str, at: tuple[str, ...]) -> str | None:
        if not (self._folder / file).is_file():
            self._fault(at, f"is {file}, but there is no {self._folder.name}/{file}")
            return None
        # Earlier releases followed the links of Avro files.
        if not (
            file.endswith(".avsc") or (self._folder / file).resolve().is_relative_to(self._folder.resolve())
        ):
            self._fault(at, f"is {file}, a link that leaves {self._folder.name}/. Copy the file there")
            return None
        try:
            self._texts[file] = self._texts.get(file) or read_text(self._folder / file)
        except (OSError, ValueError) as error:
            self._texts[file] = ""
            self.faults.add((file, 1, f"cannot be read: {error}"))
            return None
        return self._texts[file]

    # --- versions ---

    def _compare_with_history(self, catalogue: Catalogue) -> None:
        owners = {f"{name}-{part}" for name in catalogue.deleted for part in ("key", "value")}
        for subject in catalogue.subjects:
            try:
                recorded = schema_history.versions(self._folder, subject.name)
            except schema_history.HistoryError as error:
                self.faults |= set(error.faults)
                return  # the types inside these versions are unknown
            # a type that is no longer shared may be inside old versions
            owners |= {subject.name} | {name for version in recorded for name in version.schema.types}
            if not schema_history.is_recorded(subject, recorded):
                self._check_new_schema(subject, recorded)
            elif recorded[1:]:
                self._unjudged[subject.name] = (
                    *unjudged(subject.compatibility, recorded[-1].schema, recorded[:-1]),
                )
        if self._has_unread_schema:  # its subject, and the types inside its versions, are unknown
            return
        for name in schema_history.subjects(self._folder):
            if name not in owners:
                problem = "holds versions of a subject that no stream has. Remove it, or add its stream"
                self.faults.add((schema_history.folder_of(name), 1, problem))

    def _check_new_schema(self, subject: Subject, recorded: tuple[Version, ...]) -> None:
        """Checks a new schema: whether it is valid, and compatible with the recorded versions."""
        try:
            subject.language.parse(self._texts[subject.file], self._known(subject.schema.kind), subject.file)
            schema = subject.resolved_schema()
            # as in a registry, an existing version is not checked again when the level changes
            known = any(version.schema == schema for version in recorded)
            reasons = [] if known else violations(subject.compatibility, schema, recorded)
            self._unjudged[subject.name] = (*unjudged(subject.compatibility, schema, recorded),)
        except SchemaError as error:
            self.faults |= {(subject.file, line, problem) for line, problem in error.faults}
            return
        for breach in reasons:
            problem = (
                f"{subject.name} must stay {subject.compatibility} compatible: {breach}. Or use a new "
                "stream beside this one: docs/streams.md#breaking-changes"
            )
            self.faults.add((subject.file, 1, problem))

    def _with_unjudged(self, subjects: tuple[Subject, ...]) -> tuple[Subject, ...]:
        return tuple(replace(subject, unjudged=self._unjudged.get(subject.name, ())) for subject in subjects)

    def _fault(self, path: tuple[str, ...], problem: str) -> None:
        key_path = path
        while key_path and key_path not in self._lines:  # a missing value is reported at its parent
            key_path = key_path[:-1]
        self.faults.add((FILE, self._lines.get(key_path, 1), f"{'.'.join(path) or 'the file'} {problem}"))


def _milliseconds(seconds: int) -> int | None:
    return FOREVER if seconds == FOREVER else seconds * 1000 or None


def _as_kafka(value: object) -> str:
    return str(value).lower() if isinstance(value, bool) else str(value)
