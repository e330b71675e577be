"""Generates documentation from the catalogue: its streams, also as AsyncAPI, and its keys.

Pure: it returns texts by path. The command line writes and compares the files.
"""

import json
import re
from collections.abc import Iterable, Iterator, Sequence
from typing import Any
from urllib.parse import quote

from messaging.config.rules import Key
from messaging.registry.subject import Subject
from messaging.streams.catalogue.editor import json_schema
from messaging.streams.catalogue.keys import CATALOGUE, DEFAULTS, ENVIRONMENTS, SETTINGS
from messaging.streams.model import Catalogue, StreamEntry
from messaging.texts.spellings import DURATION_MS, format_amount
from messaging.texts.text import visible

FOLDER = "docs/streams"
"""The folder of the generated pages."""
STREAMS_PAGE = f"{FOLDER}/README.md"
KEYS_PAGE = f"{FOLDER}/catalogue_keys.md"
ASYNCAPI_FILE = f"{FOLDER}/asyncapi.json"

GENERATED = "<!-- Generated from schemas/ by `messaging docs`. Change it there. -->\n\n"
_ASYNCAPI_TITLE = "IoT platform messaging"
_KEY_COLUMNS = "key | meaning | default"
_SETTINGS_LINK = "[`streams.N.settings`](#streamsnsettings)"
_MARKUP = re.compile(r"[\\`*<\[~$]|&(?=#?\w+;)|(?<![^\W_])_|_(?![^\W_])|^[#>+=-]")
"""What Markdown would read as markup in a line of text."""


def generate(catalogue: Catalogue) -> dict[str, str]:
    """All generated files: texts by their paths from the project's folder."""
    return {
        "schemas/streams.schema.json": json.dumps(json_schema(catalogue.stacks, catalogue.defaults), indent=2)
        + "\n",
        STREAMS_PAGE: _streams_page(catalogue),
        KEYS_PAGE: _keys_page(),
        ASYNCAPI_FILE: json.dumps(asyncapi(catalogue), indent=2, ensure_ascii=False) + "\n",
    }


def is_generated(name: str, text: str) -> bool:
    """Whether this or an earlier release generated the file, even if it was edited or merged since."""
    if name.endswith(".json"):  # which cannot have a comment
        return json.dumps(_ASYNCAPI_TITLE) in text
    return text.startswith(GENERATED.rstrip())


def _table(head: str, rows: Iterable[Iterable[str]]) -> str:
    lines = [head, " | ".join("---" for _ in head.split(" | "))]
    lines += [" | ".join(cell.replace("|", "\\|").replace("\n", " ") for cell in row) for row in rows]
    return "".join(f"| {line} |\n" for line in lines)


def _text(text: str) -> str:
    """A user's text on one line, which Markdown shows as it was written."""
    escaped = _MARKUP.sub(r"\\\g<0>", visible(" ".join(text.split())))
    return re.sub(r"^(\d+)([.)] )", r"\1\\\2", escaped)  # or it would begin a list


def _streams_page(catalogue: Catalogue) -> str:
    about = (
        "All streams of the platform, with their fields. [The keys of their entries](catalogue_keys.md). "
        "[The same as AsyncAPI](asyncapi.json), for tools."
    )
    parts = [f"{GENERATED}# Streams\n\n{about}\n"]
    stacks = (*ENVIRONMENTS, *catalogue.stacks)
    parts += [_sizes("stream", catalogue.streams, stacks)] if catalogue.streams else []
    for stream in catalogue.streams:
        parts += [f"## {_text(stream.name)}\n\n{_text(stream.purpose)}\n", *map(_schema, stream.subjects)]
    if catalogue.topics:
        parts += ["## Plain topics\n", _sizes("topic", catalogue.topics, stacks)]
        purposes = ((_text(topic.name), _text(topic.purpose)) for topic in catalogue.topics)
        parts += [_table("topic | purpose", purposes)]
    return "\n".join(parts)


def _sizes(noun: str, entries: Sequence[StreamEntry], stacks: tuple[str, ...]) -> str:
    rows = (
        (_text(entry.name), _text(entry.owner), *(_size(entry, name) for name in stacks)) for entry in entries
    )
    table = _table(" | ".join((noun, "owner", *map(_text, stacks))), rows)
    if differing := [row for entry in entries for row in _differing_settings(entry, stacks)]:
        head = " | ".join((noun, "setting", *map(_text, stacks)))
        table += f"\nThese settings differ by stack:\n\n{_table(head, differing)}"
    return table


def _differing_settings(entry: StreamEntry, stacks: tuple[str, ...]) -> Iterator[tuple[str, ...]]:
    by_stack = {stack: entry.settings_in(stack) for stack in entry.sizes}
    for name in sorted({name for settings in by_stack.values() for name in settings}):
        values = {stack: settings.get(name, "not set") for stack, settings in by_stack.items()}
        if len({*values.values()}) > 1:
            yield _text(entry.name), f"`{name}`", *(values.get(stack, "not deployed") for stack in stacks)


def _size(entry: StreamEntry, environment: str) -> str:
    if environment not in entry.sizes:
        return "not deployed"
    size = entry.sizes[environment]
    partitions = f"{size.partitions} partition{'' if size.partitions == 1 else 's'}"
    if entry.cleanup == "compact":
        return f"{partitions}, compacted"
    kept = entry.settings_in(environment).get(
        "retention.ms", None if "retention.ms" in entry.inherited else size.retention_ms
    )
    if kept is None:
        return f"{partitions}, the cluster's retention"
    if int(kept) < 0:
        return f"{partitions}, forever"
    return f"{partitions}, {format_amount(int(kept), DURATION_MS) or '0s'}"


def _schema(subject: Subject) -> str:
    """The fields of a schema; those of inner types follow with their names in front."""
    fields = subject.language.fields(subject.resolved_schema())
    rows = [(_code(name), _type(type_), _text(doc)) for name, type_, doc in fields]
    file = f"[{subject.compatibility}]({_link(subject)})"
    return f"`{subject.name}`, {file}:\n\n{_table('field | type | meaning', rows)}"


def _type(text: str) -> str:
    """A type, without escapes if its brackets can begin no link."""
    return text if re.fullmatch(r"[\[\]A-Za-z0-9., ()-]*", text) and "](" not in text else _text(text)


def _code(name: str) -> str:
    return f"`{name}`" if re.fullmatch(r"[\w.\[\]-]+", name) else _text(name)


def _link(subject: Subject) -> str:
    return f"../../schemas/{quote(subject.file)}"


def _keys_page() -> str:
    """The catalogue's keys: a section for each top-level key, and one for each mapping in an entry."""
    about = "All keys of `schemas/streams.yaml` and its included files"
    parts = [f"{GENERATED}# Keys of the stream catalogue\n\n{about}. `N` stands for a name.\n"]
    first_paths: dict[int, str] = {}
    for section in CATALOGUE:
        parts += [f"## {section.path}\n\n{_meaning(section)}\n"]
        if section is DEFAULTS:  # its keys are those of a stream
            continue
        rows = []
        subsections = []
        for key in section.rule.keys:
            meaning = _meaning(key)
            if key.rule.keys:
                path = f"{_prefix(section)}{key.path}"
                first = first_paths.setdefault(id(key), path)  # streams and topics share some mappings
                meaning += f" See [`{first}`](#{first.replace('.', '').lower()})."
                if first == path:
                    subsections += [f"### {path}\n", _inner_table(key)]
            rows.append((f"`{key.path}`", meaning, _default(key)))
        if rows:
            parts += ["Each entry has these keys:\n", _table(_KEY_COLUMNS, rows), *subsections]
    return "\n".join(parts)


def _inner_table(mapping: Key) -> str:
    """The keys in a mapping. If all have the same description, as Kafka's settings do, it is the title."""
    keys = mapping.rule.keys
    if len(keys) > 1 and all(key.means == keys[0].means and not _default(key) for key in keys):
        return _table(f"{keys[0].means} | value", ((f"`{key.path}`", key.rule.kind) for key in keys))
    return _table(_KEY_COLUMNS, _rows(keys, _prefix(mapping)))


def _rows(keys: Iterable[Key], prefix: str) -> Iterator[tuple[str, ...]]:
    for key in keys:
        if key.rule is SETTINGS:
            yield f"`{prefix}{key.path}`", f"{_meaning(key)} See {_SETTINGS_LINK}.", ""
        else:
            yield f"`{prefix}{key.path}`", _meaning(key), _default(key)
            yield from _rows(key.rule.keys, prefix + _prefix(key))


def _prefix(mapping: Key) -> str:
    return f"{mapping.path}.N." if mapping.rule.is_named else f"{mapping.path}."


def _meaning(key: Key) -> str:
    return f"{key.means[0].upper()}{key.means[1:]}.<br>*Value:* {key.rule.kind}."


def _default(key: Key) -> str:
    if key.default is None:
        return "required"
    return key.follows or (f"`{key.default}`" if key.default else "")


def asyncapi(catalogue: Catalogue) -> dict[str, Any]:
    """The catalogue as an AsyncAPI document."""
    return {
        "asyncapi": "3.0.0",
        "info": {"title": _ASYNCAPI_TITLE, "version": "1"},
        "defaultContentType": "application/vnd.apache.avro",
        "channels": {stream.name: _channel(stream) for stream in catalogue.streams},
        "operations": {
            f"{verb}-{stream.name}": {
                "action": action,
                "channel": {"$ref": f"#/channels/{stream.name}"},
                "summary": stream.purpose,
            }
            for stream in catalogue.streams
            for verb, action in (("write", "send"), ("read", "receive"))
        },
    }


def _channel(stream: StreamEntry) -> dict[str, Any]:
    *keys, value = stream.subjects
    key = json.loads(keys[0].resolved_schema().text) if keys else {"type": "string"}
    name, members = value.language.asyncapi(value.resolved_schema(), _link(value))
    message = {
        "summary": value.resolved_schema().doc,
        **members,
        "bindings": {"kafka": {"key": key, "schemaIdLocation": "payload", "bindingVersion": "0.5.0"}},
    }
    return {
        "address": stream.name,
        "description": stream.purpose,
        "tags": [{"name": f"owner:{stream.owner}"}],
        "messages": {name.rpartition(".")[2] or stream.name: message},
    }
