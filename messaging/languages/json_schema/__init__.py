"""JSON Schema as a language of streams."""

import json
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Any

from messaging.errors import SchemaError
from messaging.languages.interface import JSON, Language, refuse_large
from messaging.languages.json_schema import closing, document, forms, links
from messaging.languages.json_schema.coder import JsonCoder, first_line
from messaging.languages.json_schema.document import JsonFile
from messaging.languages.json_schema.rules import SchemaFinding, compare
from messaging.languages.json_schema.validation import check
from messaging.languages.references import referenced
from messaging.languages.tree import Tree
from messaging.texts.documents import DocumentError, read_json
from messaging.texts.mismatches import Mismatch

_SAVED = "x-shared-types"
"""The key under which a version in git keeps its referenced schemas, by name."""


class JsonSchema(Language[JsonFile]):
    """JSON Schema draft-07, the newest draft whose compatibility all registries can check."""

    kind = JSON
    proves_compatibility = True

    def read(self, text: str, known: Mapping[str, JsonFile] | None = None, file: str = "") -> JsonFile:
        del known  # others' schemas may refer to anything, and their messages can still be shown
        refuse_large(text)
        return forms.file_from(_json(text, document.MAX_DEPTH), file)

    def parse(self, text: str, known: Mapping[str, JsonFile], file: str = "") -> JsonFile:
        schema = self.read(text, known, file)
        whole = self.resolve_references(schema, known)
        faults = list(document.faults(whole))
        try:
            if not faults:
                check(whole)
        except ValueError as error:
            path = [*map(str, getattr(error, "instance_path", ()))]
            faults = [("".join(path[-1:]), f"not JSON Schema: {'/'.join(['#', *path])}: {first_line(error)}")]
        if faults:
            places = ((_position(shown, text), problem) for shown, problem in faults[:100])
            raise SchemaError([(text.count("\n", 0, max(at, 0)) + 1, problem) for at, problem in places])
        return schema

    def address(self, text: str) -> str:
        return links.address(text)

    def used_files(self, text: str, file: str, tree: Tree) -> list[str]:
        return links.used_files(text, file, tree)

    def linked(self, text: str, file: str, tree: Tree, *, is_shared: bool) -> str:
        return links.linked(text, file, tree, is_shared=is_shared)

    def resolve_references(
        self, schema: JsonFile, known: Mapping[str, JsonFile], message: str = ""
    ) -> JsonFile:
        del message
        return replace(schema, types=referenced(schema, known))

    def same(self, text: str, other: str) -> bool:
        try:
            return text == other or self.read(text) == self.read(other)
        except SchemaError:
            return False

    def earlier_text(self, schema: JsonFile) -> str:
        return schema.source

    def standalone(self, whole: JsonFile) -> str:
        return forms.without_shared_types(whole).text

    def undeliverable(self, reader: JsonFile, writer: JsonFile) -> list[str]:
        if not any(finding.is_break for finding in _compared(reader, writer)):
            return []
        return [str(finding) for finding in _compared(forms.opened(reader), writer) if finding.is_break]

    def mismatches(self, reader: JsonFile, writer: JsonFile) -> list[Mismatch]:
        return [mismatch for finding in _compared(reader, writer) if (mismatch := finding.mismatch())]

    def overlooked_types(self, reader: JsonFile, writer: JsonFile) -> list[str]:
        return [name for name, file in reader.types.items() if writer.types.get(name, file) != file]

    def unjudged(self, reader: JsonFile, writer: JsonFile) -> list[str]:
        return [str(finding) for finding in _compared(reader, writer) if not finding.is_break]

    def remarks(self, schema: JsonFile) -> list[str]:
        remarks = list(document.ignored(schema.document))
        if schema.references and "$id" in schema.document:
            remarks.append(
                "it has an `$id` and refers to other files, so Confluent's registry and serializers may try "
                "to download these. Remove the `$id`, or keep the shared files in a subfolder"
            )
        for pointer, node in document.parts(schema.document):
            if keywords := forms.unloadable(node):
                remarks.append(
                    f"{pointer} has a `{keywords[0]}` that a registry cannot load, so only the "
                    "platform's clients check it: docs/reference/schemas.md#what-is-registered"
                )
        return remarks

    def growth_advice(self, whole: JsonFile, users: Sequence[JsonFile], levels: Collection[str]) -> list[str]:
        return list(closing.advice(whole, users, levels))

    def saved(self, text: str, schema: JsonFile, whole: JsonFile) -> str:
        if not whole.types and self.read(text) == schema:
            return text
        shared = {_SAVED: {name: file.document for name, file in whole.types.items()}} if whole.types else {}
        return json.dumps(schema.document | shared, indent=2, ensure_ascii=False) + "\n"

    def restored(self, text: str) -> JsonFile:
        content = _json(text, document.MAX_DEPTH + 2)
        shared = content.pop(_SAVED, {}) if isinstance(content, dict) else {}
        return self.resolve_references(
            forms.file_from(content, ""), {name: forms.file_from(part, name) for name, part in shared.items()}
        )

    def fields(self, whole: JsonFile) -> Iterator[tuple[str, str, str]]:
        waiting = [("", (whole.document, ""))]
        seen = set()
        for path, place in waiting:
            nodes = [(node, file) for node, file in whole.with_all_of(*place) if id(node) not in seen]
            seen |= {id(node) for node, _ in nodes}
            required = {name for node, _ in nodes for name in node.get("required", ())}
            described: dict[str, dict[str, Any]] = {}
            for node, file in nodes:
                if isinstance(node.get("items"), dict):
                    waiting.append((f"{path}[]", (node["items"], file)))
                for name, part in node.get("properties", {}).items():
                    waiting.append((f"{path}.{name}" if path else name, (part, file)))
                    target = whole.with_all_of(part, file)[:1]
                    for side in (*(each for each, _ in target), part if isinstance(part, dict) else {}):
                        described[name] = described.get(name, {}) | side
            for name, keywords in described.items():
                kind = ("" if name in required else "optional ") + _type_of(keywords)
                yield f"{path}.{name}" if path else name, kind, str(keywords.get("description", ""))

    def asyncapi(self, whole: JsonFile, file: str) -> tuple[str, dict[str, Any]]:
        has_refs = any("$ref" in node for _, node in document.parts(whole.document))
        # In an inlined schema, references would be resolved against the AsyncAPI document.
        schema = {"$ref": file} if has_refs else json.loads(whole.source)
        payload = {"schemaFormat": "application/schema+json;version=draft-07", "schema": schema}
        return "", {"contentType": "application/json", "payload": payload}

    def coder(self, number: int, whole: JsonFile) -> JsonCoder:
        return JsonCoder(number, whole)


def _json(text: str, depth: int) -> Any:
    try:
        return read_json(text, depth=depth)
    except DocumentError as error:
        raise SchemaError([(1, str(error))]) from None


def _position(shown: str, text: str) -> int:
    return max(text.find(json.dumps(spelled, ensure_ascii=False)) for spelled in (shown, f"./{shown}"))


def _compared(reader: JsonFile, writer: JsonFile) -> list[SchemaFinding]:
    try:
        return compare(reader, writer)
    except (TypeError, AttributeError) as error:  # a registry may hold anything
        raise SchemaError([(1, f"not JSON Schema: {error}")]) from None


def _type_of(node: dict[str, Any]) -> str:
    if "enum" in node:
        return ", ".join(json.dumps(value, ensure_ascii=False) for value in node["enum"])
    kind = node.get("type") or next((word for word in document.IN_PLACE if word in node), "any")
    if isinstance(kind, list):
        return " or ".join(kind)
    return f"{kind} ({node['format']})" if "format" in node else kind
