"""Reads the stream catalogue: ``schemas/streams.yaml``, the files it includes, schemas and their versions.

All faults are reported at once, each with file, line and allowed values. :mod:`messaging.streams.model`
decides which topics and subjects a stream becomes.
"""

from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path
from typing import Any

from messaging.config.fields import Fault, Fields
from messaging.config.rules import INVALID_NAME, read
from messaging.errors import MessagingError
from messaging.streams import fault_list, managed_topics, mqtt
from messaging.streams.catalogue import defaults, misplaced_keys, schema_paths, stacks, warnings
from messaging.streams.catalogue import files as catalogue_files
from messaging.streams.catalogue.entries import EntryReader
from messaging.streams.catalogue.files import FILE
from messaging.streams.catalogue.keys import CATALOGUE, STRING_KEY, UNSET
from messaging.streams.catalogue.names import entries_with_paths, name_faults
from messaging.streams.catalogue.service_rights import service_faults, topic_advice
from messaging.streams.catalogue.versions import VersionReader
from messaging.streams.devices.faults import payload_faults
from messaging.streams.model import Catalogue, PayloadRules, ServiceRights, StreamEntry, entry_files
from messaging.texts import slips
from messaging.texts.phrases import phrase

__all__ = ["FILE", "CatalogueError", "CatalogueReader", "load", "plain_topic"]

_WITHOUT_SCHEMA = ". Declare a topic without a schema under `topics`"


class CatalogueError(MessagingError):
    """The catalogue or its schemas are invalid; the message lists every fault."""


def load(folder: Path) -> Catalogue:
    """Reads the catalogue in a folder; raises a CatalogueError with all faults."""
    reader = CatalogueReader(folder)
    catalogue = reader.catalogue()
    if reader.faults:
        listed = "\n".join(f"  {line}" for line in fault_list.lines(folder.name, reader.faults, reader.paths))
        count = "1 fault" if len(reader.faults) == 1 else f"{len(reader.faults)} faults"
        causes = "".join(f"\n  {text}." for text in reader.unread_files())
        raise CatalogueError(f"the stream catalogue has {count}:\n{listed}{causes}")
    return catalogue


def plain_topic(name: str, entry: Mapping[str, Any]) -> tuple[StreamEntry, list[str]]:
    """Reads one entry for `topics` without a file; returns it with its faults."""
    reader = CatalogueReader(Path())
    topic = reader.topic(name, reader.values({"topics": {name: entry}})["topics"][name])
    problems = [problem.removeprefix(f"topics.{name}.") for _, _, problem in sorted(reader.faults)]
    return topic, problems + [problem for _, problem in name_faults(Catalogue(streams=(), topics=(topic,)))]


class CatalogueReader(EntryReader, VersionReader):
    """Reads a catalogue's folder and collects its faults. Use each instance only once."""

    _has_levels_of_files = True
    """Whether a fault may say where in a file a key belongs."""

    def unread_files(self) -> list[str]:
        """Warnings of files that are not read, which explain why schemas seem unused; unless a fault does."""
        if not self._files.is_complete and (self._folder / FILE).exists():
            return []
        return [*warnings.about_files(self._folder, self._files.patterns)]

    def catalogue(self) -> Catalogue:
        """Reads everything, and records the faults."""
        self._files = files = catalogue_files.read(self._folder)
        self.faults |= files.faults
        if FILE not in files.documents:
            return Catalogue(streams=())
        if isinstance(files.document, dict):
            self._refuse_indented_sections(files.document)
            self._refuse_ambiguous_paths(files.document)
        self._has_unread_schema = not files.is_complete
        values = self.values(files.document)
        entries = values["streams"]
        plain = values["topics"]
        self._refuse_unquoted(values)
        if not (entries or plain or values["services"] or self.faults):
            self._fault(
                ("streams",), "must name at least one stream, `topics` a topic, or `services` a service"
            )
        if not self._read_types(values["types"]):
            # everything that uses a broken type would be reported, too
            self._name_missing_types(values)
            self._drop_repeated_faults()
            return Catalogue(streams=())
        streams = tuple(self._stream(name, entry) for name, entry in entries.items())
        catalogue = Catalogue(
            streams=streams,
            topics=tuple(self.topic(name, entry) for name, entry in plain.items()),
            types=tuple(type_ for name, type_ in self._types.items() if name not in self._pins),
            pinned=tuple((self._types[name], pin) for name, pin in self._pins.items()),
            deleted=tuple(files.deleted),
            include=files.patterns,
            stacks=values["stacks"],
            defaults=tuple(files.document.get("defaults") or ()) if not self.faults else (),
            services=tuple(ServiceRights(name=name, **entry) for name, entry in values["services"].items()),
        )
        for path, problem in name_faults(catalogue, self._place):
            self._fault(path, problem)
        for item, problem in stacks.deletion_faults(catalogue):
            self.faults.add((*files.deleted[item], f"deleted {problem}"))
        self._refuse_wrong_services(catalogue)
        self._refuse_case_twins()
        if files.is_complete:
            for file in self._name_missing_types(values):
                advice = self._unless_lost(f"name it in {FILE}, move it into a subfolder, or remove it")
                self.faults.add((file, 1, f"is used by no stream. {advice}"))
        self._compare_with_history(catalogue)
        self._refuse_wrong_mqtt(streams)
        self._drop_repeated_faults()
        return replace(
            catalogue,
            files=entry_files(catalogue.entries) | self._type_files(),
            types=self._with_unjudged(catalogue.types),
            streams=tuple(
                replace(stream, subjects=self._with_unjudged(stream.subjects)) for stream in streams
            ),
        )

    def values(self, document: object) -> dict[str, Any]:
        """Checks a document by the catalogue's keys, and fills in the defaults."""
        completed = defaults.complete(document)
        self._unused_sizes = completed.unused
        self._origins = completed.origins
        self._fallbacks = {
            path: other
            for path, other in completed.fallbacks.items()
            if (*path[:2], "environments", other[-1]) not in completed.unused
        }
        faults = completed.faults
        values = read(Fields(completed.document, faults), CATALOGUE)
        for fault in faults:
            if not (fault.is_missing and fault.path[:4] in completed.unused):
                # A wrong default is one fault, however many entries take it.
                path = completed.origins.get(fault.path, fault.path)
                written = replace(fault, path=path)
                problem = (
                    misplaced_keys.problem(written, completed.document)
                    if self._has_levels_of_files
                    else fault.problem
                )
                self._fault(path, phrase(problem, _advice(written, completed.document)))
        self._invalid_paths = {fault.path for fault in faults}
        for entry in values["streams"].values():
            entry |= {part: schema_paths.plain(entry[part]) for part in ("key", "value")}
        values["types"] = self._by_plain_path(values["types"])
        return values

    def _refuse_indented_sections(self, document: dict[str, Any]) -> None:
        for fault in [*misplaced_keys.indented(document)]:
            self._fault(fault.path, fault.problem)
            self._files.is_complete = False
            del document[fault.path[0]][fault.path[1]]

    def _refuse_ambiguous_paths(self, document: Mapping[str, Any]) -> None:
        for (section, name), file in self._files.homes.items():
            entry = document[section].get(name)
            paths: dict[tuple[str, ...], object] = {(section, name): name} if section == "types" else {}
            if section == "streams" and isinstance(entry, Mapping):
                paths = {(section, name, part): entry.get(part) for part in ("key", "value")}
            for at, written in paths.items():
                if problem := catalogue_files.ambiguity(self._folder, file, written):
                    self._fault(at, problem)

    def _type_files(self) -> dict[str, str]:
        files = {name: self._included_file(("types", type_.file)) for name, type_ in self._types.items()}
        return {f"type {name}": file for name, file in files.items() if file}

    def _place(self, path: tuple[str, ...]) -> str:
        file, line = self._files.place(path)
        return f"{self._folder.name}/{file}:{line}"

    def _by_plain_path(self, types: Mapping[str, Any]) -> dict[str, Any]:
        """The entries of `types` without `./` before their files."""
        entries = {}
        for written, entry in types.items():
            file = schema_paths.plain(written)
            if file in entries:
                self._fault(("types", written), f"names {file} a second time. Remove one entry")
            if file != written and ("types", written) in self._files.lines:
                self._files.lines.setdefault(("types", file), self._files.lines["types", written])
                self._files.homes.setdefault(("types", file), self._files.place(("types", written))[0])
            entries[file] = entry
        return entries

    def _refuse_unquoted(self, values: Mapping[str, Any]) -> None:
        """Finds names that YAML has read as something else, such as 007 as 7, or on as True."""
        for key in ("streams", "topics"):
            written = {path[-1] for path in self._files.lines if path[:-1] == (key,)}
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
            if not stream.mqtt_topic and (at in self._files.lines or stream.mqtt_payload != PayloadRules()):
                self._fault(at, "needs a topic, such as devices/{id}/readings")
            elif stream.mqtt_topic:
                for problem in (*mqtt.faults(stream), *mqtt.overlaps(stream, streams[:number])):
                    self._fault((*at, "topic"), problem)
                for key, problem in payload_faults(stream):
                    self._fault((*at, key), problem)


def _advice(fault: Fault, document: Any) -> str:
    """What to add to the refusal of a schema's path, a service's name or a prefix."""
    match fault.path:
        case ("types", file):
            return schema_paths.advice(file, is_key=False) if fault.problem.startswith(INVALID_NAME) else ""
        case ("streams", name, "key" | "value" as part) if not fault.is_missing:
            given = {str(key): entry for key, entry in document["streams"].items()}[name][part]
            if part == "key" and slips.word(str(given), [STRING_KEY]):
                return "" if fault.example else f". Write it as {STRING_KEY}"
            advice = "" if fault.example else schema_paths.advice(given, is_key=part == "key")
            return advice or (_WITHOUT_SCHEMA if part == "value" and not fault.example else "")
        case (*_, "settings", _) if fault.problem.startswith("is empty"):
            return f". To leave the setting out, write {UNSET}"
        case ("services", name) if fault.problem.startswith(INVALID_NAME):
            return managed_topics.name_advice(manages=bool(_right(document, name, "manage")))
        case ("services", name, "manage", *_):
            return managed_topics.underscore_advice(_right(document, name, "manage"))
        case ("services", name, "produce" | "consume" as right):
            return topic_advice(_right(document, name, right))
    return ""


def _right(document: Any, service: object, right: str) -> object:
    """One of a service's rights as it is written."""
    entry = document["services"].get(service)
    return entry.get(right) if isinstance(entry, dict) else None
