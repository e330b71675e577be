"""Turns the checked values of a catalogue's streams and plain topics into the model."""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from messaging import languages
from messaging.config.rules import FOREVER, RETENTION
from messaging.registry.subject import Subject
from messaging.streams import mqtt
from messaging.streams.catalogue.keys import ALL_QUEUES, GENERAL_QUEUE, NO_QUEUE, STRING_KEY, UNSET
from messaging.streams.catalogue.schemas import SchemaReader
from messaging.streams.dead_letters import DeadLetterClass
from messaging.streams.model import Quota, StreamEntry, StreamSize

_QUEUES = {ALL_QUEUES: tuple(DeadLetterClass), GENERAL_QUEUE: (DeadLetterClass.GENERAL,), NO_QUEUE: ()}


class EntryReader(SchemaReader):
    """The part of the catalogue's reader that reads single streams and topics."""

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
            "file": self._included_file(at),
            "owner": entry["owner"],
            "purpose": entry["purpose"],
            "cleanup": entry["cleanup"],
            "sizes": {
                name: self._size(at, name, entry)
                for name in entry["environments"]
                if (*at, "environments", name) not in self._unused_sizes
            },
            "settings": {name: value for name, value in _settings(entry).items() if value is not None},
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
        settings = _settings(values)
        setting = (_settings(entry) | settings).get("retention.ms")
        setting_ms = int(setting) if setting else None
        size_path = (*at, "environments", environment)
        key_path = (*size_path, "retention")
        paths = (key_path, *((*parent, "settings", "retention.ms") for parent in (at, size_path)))
        if setting_ms is not None and retention_ms is not None:
            self._fault(key_path, "is overruled by settings.retention.ms. Remove one of them")
        elif (
            setting_ms is None
            and retention_ms is None
            and "retention.ms" not in entry["inherit"]
            and self._invalid_paths.isdisjoint(paths)
        ):
            self._fault(key_path, f"is missing. It must be {RETENTION.allowed}")
        topic_ms = setting_ms if setting_ms is not None and entry["cleanup"] != "compact" else retention_ms
        queue_path = (*at, "deadLetters", "retention", environment)
        is_valid = dead_letters and queue_path not in self._invalid_paths
        queue_seconds = entry["deadLetters"]["retention"].get(environment, 0) if is_valid else 0
        queue_ms = _milliseconds(queue_seconds) or topic_ms
        if (
            topic_ms is not None
            and queue_ms not in (FOREVER, None)
            and (topic_ms == FOREVER or queue_ms < topic_ms)
        ):
            problem = "is shorter than the stream's own retention; dead letters must outlast it"
            self._fault(queue_path, problem)
        replicas = values["replicas"]
        needed = values["minInsyncReplicas"]
        if replicas and needed > replicas:
            problem = f"is {needed}, and there are {replicas} replicas: it must not be more"
            self._fault((*size_path, "minInsyncReplicas"), problem)
        return StreamSize(
            partitions=values["partitions"],
            retention_ms=retention_ms,
            dead_letter_retention_ms=queue_ms,
            replicas=replicas or None,
            min_insync_replicas=needed or None,
            dead_letter_partitions=(dead_letters and dead_letters["partitions"]) or None,
            settings=settings,
        )


def _milliseconds(seconds: int) -> int | None:
    return FOREVER if seconds == FOREVER else seconds * 1000 or None


def _settings(values: Mapping[str, Any]) -> dict[str, str | None]:
    """The settings that an entry or one of its sizes states; None for those that it leaves out."""
    stated = ((name, value) for name, value in values["settings"].items() if value != "")
    return {name: None if value == UNSET else _as_kafka(value) for name, value in stated}


def _as_kafka(value: object) -> str:
    return str(value).lower() if isinstance(value, bool) else str(value)
