"""Turns the `$ref`s between files in folders into names that every registry and client resolves. Pure.

Confluent's registry keeps all references of a schema, also the indirect ones, in one table by name. It
resolves these names against the outermost schema's `$id`, but each `$ref` against the file that has it. Its
serializer for Python does not resolve the names. All agree only if no name has a slash, and no file an `$id`.
`testing/jsonFiles.ts` does the same for the Node.js test kit.
"""

import json
import posixpath
import re
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass
from urllib.parse import unquote, urljoin

from messaging.languages.interface import MAX_SIZE
from messaging.languages.json_schema.document import INERT_ID, MAX_DEPTH, file_of, is_address, parts
from messaging.languages.tree import Tree
from messaging.texts.documents import DocumentError, read_json

_STRING = r'"[^"\\]*(?:\\.[^"\\]*)*"'
_MEMBER = re.compile(rf"(?P<key>{_STRING})(?:\s*:\s*(?P<value>{_STRING}))?")


@dataclass(frozen=True, slots=True)
class _Link:
    """A `$ref` or an `$id`, and where the text has it."""

    keyword: str
    value: str
    is_at_root: bool
    match: re.Match[str]


def address(text: str) -> str:
    """The `$id` of a whole file; empty if it has none."""
    return _own_address(_links(text))


def used_files(text: str, file: str, tree: Tree) -> list[str]:
    """The paths of the other files that a file refers to, also of those that the tree lacks.

    A `$ref` that means no path inside the schemas' folder is returned as it is.
    """
    return [*dict.fromkeys(path for _, path in _targets(_links(text), file, tree) if path != file)]


def linked(text: str, file: str, tree: Tree, *, is_shared: bool) -> str:
    """The text with the tree's name in each `$ref` to a file. All lines keep their numbers.

    A file that the tree lacks gets its path, so that a fault can name it.
    """
    links = _links(text)
    targets = [*_targets(links, file, tree)]
    edits = {}
    for link, path in targets:
        _, mark, fragment = link.value.partition("#")
        ref = f"#{fragment}" if path == file else tree.names.get(path, path) + mark + fragment
        if ref != link.value.removeprefix("./"):
            edits[link.match.span("value")] = json.dumps(ref, ensure_ascii=False)
    if _loses_address(file, [path for _, path in targets if path != file], tree, is_shared=is_shared):
        ids = (link for link in links if link.keyword == "$id" and link.is_at_root)
        edits |= {link.match.span("key"): json.dumps(INERT_ID) for link in ids}
        own = _own_address(links)
        edits |= {link.match.span("value"): '"#"' for link in _to_ids(links) if _is_root(link, links, own)}
    pieces = []
    position = 0
    for (start, end), replacement in sorted(edits.items()):
        pieces += [text[position:start], replacement]
        position = end
    return "".join((*pieces, text[position:]))


def _loses_address(file: str, others: list[str], tree: Tree, *, is_shared: bool) -> bool:
    """Whether a file that refers to `others` is registered without its `$id`.

    Files outside folders keep it, as in earlier releases, and so does a file that was only moved, if it can.
    """

    def has_folders_in_name(path: str) -> bool:
        return "/" in path and tree.names.get(path) != posixpath.basename(path)

    if is_shared and file in tree.pinned:
        return False
    if is_shared and "/" in file and (others or has_folders_in_name(file)):
        return True
    return any(map(has_folders_in_name, others))


def _targets(links: list[_Link], file: str, tree: Tree) -> Iterator[tuple[_Link, str]]:
    """Each `$ref` to a file, with the file's path."""
    own = _own_address(links)
    inner = {link.value for link in _to_ids(links)}
    for link in links:
        if link.keyword == "$ref" and link.value not in inner and (ref := file_of(link.value)):
            yield link, _path(ref, file, own, tree)


def _path(ref: str, file: str, own: str, tree: Tree) -> str:
    """The file that a `$ref` means. A relative .json file is looked for by its path first, then by `$id`."""
    ref = re.sub(r"^file:(?!/)", "", ref)
    if is_address(ref) or not ref.endswith(".json"):
        with suppress(ValueError):  # it is no URL
            absolute = urljoin(own, ref)
            return file if absolute == own else tree.addresses.get(absolute, ref)
        return ref
    folder = posixpath.dirname(file)
    literal, path = (posixpath.normpath(posixpath.join(folder, each)) for each in (ref, unquote(ref)))
    if literal in tree.names:
        return literal
    if path not in tree.names:
        with suppress(ValueError, KeyError):
            return tree.addresses[urljoin(own, ref)]
    return ref if "\\" in ref or path.split("/")[0] in ("", "..") else path


def _own_address(links: list[_Link]) -> str:
    return next((file_of(link.value) for link in links if link.keyword == "$id" and link.is_at_root), "")


def _to_ids(links: list[_Link]) -> list[_Link]:
    """The `$ref`s that name an `$id` of their own file. :mod:`forms` turns them into pointers."""
    ids = {link.value for link in links if link.keyword == "$id" and not link.value.endswith(".json")}
    return [link for link in links if link.keyword == "$ref" and link.value in ids]


def _is_root(ref: _Link, links: list[_Link], own: str) -> bool:
    """Whether only the whole file has the `$id` that a `$ref` names."""
    return file_of(ref.value) == own and not any(
        link.keyword == "$id" and link.value == ref.value and not link.is_at_root for link in links
    )


def _links(text: str) -> list[_Link]:
    """The `$ref`s and `$id`s of a file's schemas, without those in data such as `examples`.

    Empty if the text is no JSON, which reading it reports.
    """
    matches: list[re.Match[str]] = []

    def numbered(match: re.Match[str]) -> str:
        if not match["value"] or json.loads(match["key"]) not in ("$ref", "$id"):
            return match[0]
        matches.append(match)
        return f'{match["key"]}:"{len(matches) - 1}"'

    if len(text) > MAX_SIZE:
        return []
    try:
        read_json(text, depth=MAX_DEPTH)
    except DocumentError:
        return []
    document = json.loads(_MEMBER.sub(numbered, text))
    places = (
        (keyword, node is document, matches[int(node[keyword])])
        for _, node in parts(document)
        for keyword in ("$ref", "$id")
        if isinstance(node.get(keyword), str)
    )
    return [_Link(keyword, json.loads(match["value"]), is_root, match) for keyword, is_root, match in places]
