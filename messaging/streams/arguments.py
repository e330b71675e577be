"""Reads the arguments of a ``Stream`` by the catalogue's rules. Faults name the argument, not a file."""

import re
from collections.abc import Mapping
from dataclasses import replace
from difflib import get_close_matches
from os import PathLike
from os.path import abspath
from pathlib import Path
from typing import Any

from messaging import languages
from messaging.streams.catalogue import schema_paths
from messaging.streams.catalogue.keys import ENVIRONMENTS, STRING_KEY, is_unset
from messaging.streams.catalogue.loading import CatalogueReader
from messaging.streams.catalogue.names import name_faults
from messaging.streams.model import Catalogue
from messaging.texts.phrases import for_stream, snake_case
from messaging.texts.text import read_text, shown

_SIZE = {
    "partitions": "partitions",
    "retention": "retention",
    "replicas": "replicas",
    "min_insync_replicas": "minInsyncReplicas",
}
"""The arguments that the catalogue has below `environments`, each with its key."""
_TOPIC_ARGUMENTS = ("owner", "purpose", "cleanup", "settings", "inherit", "quotas")
_STREAM_ARGUMENTS = (
    "key",
    "value",
    "message",
    "compatibility",
    "key_compatibility",
    "volume",
    "dead_letters",
    "types",
    "mqtt",
)
ARGUMENTS = ("platform", "name", *_SIZE, *_TOPIC_ARGUMENTS, *_STREAM_ARGUMENTS)
_INSTEAD = {
    "access": "Give an application its rights with Client",
    "environments": f"Give {', '.join(_SIZE)} and settings for the platform's environment",
}
_SNAKE_CASE = {"keyCompatibility": "key_compatibility", "deadLetters": "dead_letters"} | {
    key: argument for argument, key in _SIZE.items()
}
_MQTT_KEYS = {
    "arrival_time": "arrivalTime",
    "time_unit": "timeUnit",
    "time_zone": "timeZone",
    "unknown_fields": "unknownFields",
}
DEFAULT_PARTITIONS = 1
DEFAULT_RETENTION = "7d"


def read_stream(name: str, args: Mapping[str, Any]) -> tuple[Catalogue, list[str]]:
    """Returns a catalogue with the one stream or plain topic and its shared types, and all faults."""
    reader = _Arguments()
    catalogue = reader.read(name, {key: value for key, value in args.items() if value is not None})
    return catalogue, reader.problems()


def unknown_arguments(args: Mapping[str, Any], known: tuple[str, ...]) -> list[str]:
    """Returns a fault for each argument that is not ``known``."""
    faults = []
    for key in args:
        if key not in known:
            close = get_close_matches(str(key), known, n=1)
            suggestion = f"Did you mean {close[0]}? " if close else ""
            faults.append(f"{key} is not known. {suggestion}Valid here: {', '.join(sorted(known))}")
    return faults


class _Arguments(CatalogueReader):
    """Gives each schema the name of a file, so that the catalogue's reader can check it."""

    _has_levels_of_files = False

    def __init__(self) -> None:
        super().__init__(Path())
        self._problems: list[str] = []
        self._arguments: dict[str, str] = {}
        """The argument that each schema comes from, by its file's name."""
        self._labels: dict[str, str] = {}
        """How faults name each schema, by its file's name: the argument, and the path if there is one."""

    def problems(self) -> list[str]:
        schema_problems = (
            f"{self._labels[file]}, line {line}: {problem}" for file, line, problem in sorted(self.faults)
        )
        return list(dict.fromkeys((*self._problems, *schema_problems)))

    def read(self, name: str, args: Mapping[str, Any]) -> Catalogue:
        self._problems += unknown_arguments({key: 0 for key in args if key not in _INSTEAD}, ARGUMENTS)
        self._problems += [f"{key} is not known. {_INSTEAD[key]}" for key in _INSTEAD if key in args]
        if "value" in args:
            catalogue = self._read_stream(name, args)
        else:
            self._problems += [
                f"{key} needs value: without it, this is a plain topic, with no schemas and no dead letters"
                for key in _STREAM_ARGUMENTS
                if key in args
            ]
            entry = self.values({"topics": {name: _topic_entry(args)}})["topics"][name]
            catalogue = Catalogue(streams=(), topics=(self.topic(name, entry),))
        for path, problem in name_faults(catalogue):
            self._fault(path, problem)
        return catalogue

    def _read_stream(self, name: str, args: Mapping[str, Any]) -> Catalogue:
        letters = args.get("dead_letters", {})
        if isinstance(letters, Mapping):
            letters = {key: value for key, value in letters.items() if value is not None}
            if "retention" in letters:
                letters["retention"] = dict.fromkeys(ENVIRONMENTS, letters["retention"])
        key = args.get("key", STRING_KEY)
        entry = _topic_entry(args) | {
            "key": key if key == STRING_KEY else self._file("key", key),
            "value": self._file("value", args["value"], _path_in_tree(args["value"], args.get("types"))),
            **({"message": args["message"]} if "message" in args else {}),
            "mqtt": _mqtt_entry(args.get("mqtt")),
            "compatibility": args.get("compatibility", "BACKWARD"),
            "keyCompatibility": args.get("key_compatibility", "FULL"),
            "volume": args.get("volume", "low"),
            "deadLetters": letters,
        }
        values = self.values({"streams": {name: entry}, "types": self._type_entries(args.get("types", ()))})
        if not self._read_types(values["types"]):
            # Everything that uses a broken type would be reported, too.
            values["streams"][name] |= {"key": "", "value": ""}
        catalogue = Catalogue(
            streams=(self._stream(name, values["streams"][name]),),
            types=tuple(type_ for type_name, type_ in self._types.items() if type_name not in self._pins),
        )
        for subject in catalogue.subjects:
            self._check_new_schema(subject, ())
        self._refuse_wrong_mqtt(catalogue.streams)
        return replace(catalogue, pinned=tuple((self._types[key], pin) for key, pin in self._pins.items()))

    def _type_entries(self, types: object) -> dict[str, Any]:
        if not isinstance(types, list | tuple):
            self._problems.append(f"types is {shown(types)}. It must be a list of schemas")
            return {}
        entries = {}
        for number, given in enumerate(types):
            entry = dict(given) if isinstance(given, Mapping) and "schema" in given else {"schema": given}
            file = self._file(f"types[{number}]", entry.pop("schema"), entry.pop("name", ""))
            # Only the catalogue's documentation shows a type's owner.
            entries[file] = {"owner": "shared", "compatibility": "BACKWARD"} | entry
        return entries

    def _file(self, argument: str, schema: object, name: object = "") -> str:
        """Keeps the text of a schema, and returns the name under which the reader asks for it."""
        text = self._read(argument, schema)
        path = Path(schema).name if isinstance(schema, PathLike) else ""
        language = languages.of_text(text or "", path)
        suffix = languages.SUFFIXES[language.kind]
        file = f"{argument.replace('[', '-').strip(']')}{suffix}"
        if language.file_of(file) == file:  # others refer to it by the name of its file
            if argument.startswith("types") and not (name or path):
                self._problems.append(
                    f"{argument} needs a name, by which others refer to it: give a Path, or `name`"
                )
            file = schema_paths.plain(str(name or "")) or (
                path if path.endswith(suffix) and languages.FILE.fullmatch(path) else file
            )
        self._arguments[file] = argument
        self._labels[file] = f"{argument} ({schema})" if path else argument
        if text is not None:
            self._texts[file] = text
        return file

    def _read(self, argument: str, schema: object) -> str | None:
        if isinstance(schema, PathLike):
            try:
                return read_text(Path(schema))
            except (OSError, ValueError) as error:
                reason = getattr(error, "strerror", None) or error
                self._problems.append(f"{argument} is {schema}, which cannot be read: {reason}")
        elif not isinstance(schema, str):
            self._problems.append(f"{argument} is {shown(schema)}. It must be a schema's text, or a Path")
        elif re.fullmatch(r"[^{\"\n]+\.(avsc|json|proto)", schema):
            self._problems.append(f"{argument} is the name of a file. Pass Path({schema!r})")
        else:
            return schema.removeprefix("\N{BYTE ORDER MARK}")
        return None

    def _text(self, file: str, _at: tuple[str, ...]) -> str | None:
        return self._texts.get(file)

    def _fault(self, path: tuple[str, ...], problem: str) -> None:
        if path[0] == "types":
            keys = [self._arguments.get(path[1], path[1]), *path[2:]] if path[1:] else ["types"]
        elif path[2:3] == ("environments",):
            keys = [*path[4:]]
        elif path[2:4] == ("deadLetters", "retention"):
            keys = [*path[2:4]]
        elif path[2:3] == ("mqtt",) and path[3:] and path[3] in _MQTT_KEYS.values():
            keys = ["mqtt", snake_case(path[3]), *path[4:]]
        else:
            keys = [*path[2:]] or ["name"]
        argument = ".".join((_SNAKE_CASE.get(keys[0], keys[0]), *keys[1:]))
        self._problems.append(f"{argument} {for_stream(problem)}")


def _path_in_tree(value: object, types: object) -> str:
    """The path of a JSON Schema from the folder at which its types' names begin; empty if that is unknown."""
    if not isinstance(value, PathLike) or not isinstance(types, list | tuple):
        return ""
    file = Path(abspath(value))  # noqa: PTH100 - links must stay as they are
    if not schema_paths.is_json(file.name):
        return ""
    for entry in types:
        if isinstance(entry, Mapping) and isinstance(entry.get("schema"), PathLike):
            path = Path(abspath(entry["schema"])).as_posix()  # noqa: PTH100
            root = path.removesuffix(f"/{schema_paths.plain(str(entry.get('name')))}")
            if root != path and file.is_relative_to(root):
                return file.relative_to(root).as_posix()
    return ""


def _mqtt_entry(given: object) -> object:
    if not isinstance(given, Mapping):
        return given
    return {
        _MQTT_KEYS.get(key, key): value for key, value in given.items() if value is not None or key == "topic"
    }


def _topic_entry(args: Mapping[str, Any]) -> dict[str, Any]:
    """Returns the keys that streams and plain topics share. The size is the same in each environment."""
    entry = {key: args[key] for key in _TOPIC_ARGUMENTS if key in args}
    if isinstance(entry.get("inherit"), tuple):
        entry["inherit"] = list(entry["inherit"])
    if isinstance(settings := entry.get("settings"), Mapping):
        stated = ((name, value) for name, value in settings.items() if value is not None)
        entry["settings"] = {name: value for name, value in stated if not is_unset(value)}
    size: dict[str, Any] = {"partitions": DEFAULT_PARTITIONS}
    if not any(
        isinstance(names := entry.get(key), Mapping | list | str) and "retention.ms" in names
        for key in ("settings", "inherit")
    ):
        size["retention"] = DEFAULT_RETENTION
    size |= {key: args[argument] for argument, key in _SIZE.items() if argument in args}
    return entry | {"environments": dict.fromkeys(ENVIRONMENTS, size)}
