"""Whether a JSON Schema takes all that another one took. Pure.

The general question has no practical answer, and registries differ in theirs. So a change is accepted only if
it is known to widen, and refused only if it is known to narrow. All others are left to the registry.
"""

import json
import re
from collections.abc import Iterator
from itertools import combinations
from typing import Any

from messaging.languages.json_schema.document import BY_NAME, LOWER, NESTING, UPPER, WORDING, JsonFile, parts
from messaging.text import shown

Part = tuple[Any, str]
"""A part of a schema, and its file."""
_OBJECT = ("properties", "additionalProperties")
_OPEN = (
    "old messages may hold any value under that name, as the object is open. Only an object with "
    '"additionalProperties": false can get new properties. Set that while the stream is new; later, '
    "deploy it once with the compatibility NONE"
)
_OVERLAP = (
    "an old message may now fit two alternatives of `oneOf`, which refuses it. Give the alternatives "
    "different types, or a required property with different constants"
)


class Comparison:
    """Compares the whole schema of a reader with that of a writer."""

    def __init__(self, reader: JsonFile, writer: JsonFile) -> None:
        self._reader, self._writer = reader, writer
        self.breaks: list[str] = []
        self.unjudged: list[str] = []
        self._equal: set[tuple[int, int]] = set()
        self._waiting = [((reader.document, ""), (writer.document, ""), "")]
        seen = set()
        for new, old, path in self._waiting:
            try:
                now, was = reader.follow(*new), writer.follow(*old)
            except LookupError:
                self.unjudged.append(f"{_named(path)} has a $ref that cannot be followed")
                continue
            if isinstance(now[0], bool) or isinstance(was[0], bool) or (id(now[0]), id(was[0])) not in seen:
                seen.add((id(now[0]), id(was[0])))
                self._compare(now, was, path)

    def _compare(self, new: Part, old: Part, path: str) -> None:
        if old[0] is False and new[0] is not False:
            self.unjudged.append(f"{_named(path)} was not allowed")
        elif new[0] is False and old[0] is not False:
            self.breaks.append(f"{_named(path)} is no longer allowed")
        now, was = _keywords(new[0]), _keywords(old[0])
        changed = [
            keyword
            for keyword in {**was, **now}
            if keyword not in WORDING and not self._is_equal(keyword, (now, new[1]), (was, old[1]))
        ]
        # Registries compare an object by other rules if it has keywords that they combine with it.
        is_plain = not (now.keys() | was.keys()) & {"patternProperties", *NESTING} - {"items", *_OBJECT}
        for keyword in changed if old[0] is not False else ():
            if keyword == "items" and all(isinstance(it.get(keyword), dict) for it in (now, was)):
                self._waiting.append(((now[keyword], new[1]), (was[keyword], old[1]), f"{path}[]"))
            elif trap := self._trap(keyword, now, new[1]) or _pattern_trap(keyword, now, was):
                self.breaks.append(f"{_named(path)} has another `{keyword}`, and {trap}")
            elif keyword not in _OBJECT or "patternProperties" in {**now, **was}:
                self._compare_keyword(keyword, now, was, _named(path), is_plain=is_plain)
        if {*_OBJECT} & {*changed} and "patternProperties" not in {**now, **was} and old[0] is not False:
            self._compare_properties((now, new[1]), (was, old[1]), path)

    def _trap(self, keyword: str, now: Any, file: str) -> str:
        """Why a change inside a keyword may narrow although it looks wider. Apicurio overlooks that."""
        is_compared_further = keyword in _OBJECT and "patternProperties" not in now
        waiting = [({keyword: now[keyword]}, file)] if keyword in now and not is_compared_further else []
        seen = set()
        try:
            for schema, at in waiting:
                for _, node in parts(schema):
                    if "$ref" in node and id((target := self._reader.follow(node, at))[0]) not in seen:
                        seen.add(id(target[0]))
                        waiting.append(target)
                    if node.keys() & {"not", "if"}:
                        return (
                            "with `not` or `if` a wider part may refuse old messages. Add a property instead"
                        )
                    if not all(self._are_apart(*two, at) for two in combinations(node.get("oneOf", ()), 2)):
                        return _OVERLAP
        except LookupError:
            pass  # it is reported as not judged
        return ""

    def _are_apart(self, one: Any, other: Any, file: str) -> bool:
        """Whether no value fits both: by their types, or by a required property with another constant."""
        sides = [self._reader.follow(it, file) for it in (one, other)]
        one, other = (_keywords(node) for node, _ in sides)
        if "type" in one and "type" in other and _types(one["type"]).isdisjoint(_types(other["type"])):
            return True
        values = [[it["const"]] if "const" in it else it.get("enum") for it in (one, other)]
        if values[0] and values[1]:
            return not any(value in values[1] for value in values[0])
        for name in {*one.get("required", ())} & {*other.get("required", ())}:
            tags = [_keywords(it.get("properties", {}).get(name)) for it in (one, other)]
            values = [[it["const"]] if "const" in it else it.get("enum") for it in tags]
            is_object = "object" in (one.get("type"), other.get("type"))
            if is_object and values[0] and values[1] and not any(it in values[1] for it in values[0]):
                return True
        return False

    def _compare_keyword(self, keyword: str, now: Any, was: Any, at: str, *, is_plain: bool) -> None:
        if narrower := next(_narrower(keyword, now, was), ""):
            self.breaks.append(f"{at} {narrower}")
        elif not (is_plain and _is_wider(keyword, now, was)):
            self.unjudged.append(f"{at} has another `{keyword}`")

    def _compare_properties(self, new: Part, old: Part, path: str) -> None:
        now, was = (part[0].get("properties", {}) for part in (new, old))
        others, old_others = (part[0].get("additionalProperties", True) for part in (new, old))
        for name in {**was, **now}:
            inner = f"{path}.{name}" if path else name
            if name in now and name in was:
                self._waiting.append(((now[name], new[1]), (was[name], old[1]), inner))
            elif name in now and old_others is True and _keywords(now[name]).keys() - WORDING:
                self.breaks.append(f"property {inner} is not in the writer's schema: {_OPEN}")
            elif name in was and others is False and was[name] is not False:
                self.breaks.append(f"property {inner} is not in the reader's schema, whose object is closed")
            elif (old_others is not False) if name in now else (others is not True):
                self.unjudged.append(f"property {inner} is in only one version")
        if isinstance(others, dict) and isinstance(old_others, dict):
            self._waiting.append(((others, new[1]), (old_others, old[1]), f"{path}.*"))
        elif others is False and old_others is not False:
            self.breaks.append(f"{_named(path)} no longer allows other properties")
        elif others is not True and others is not old_others:
            self.unjudged.append(f"{_named(path)} has other `additionalProperties`")

    def _is_equal(self, keyword: str, new: Part, old: Part) -> bool:
        """Whether a keyword says the same in both, also in the schemas that it holds or refers to."""
        waiting, assumed = [(keyword, new, old)], set()
        for name, (parent, file), (old_parent, old_file) in waiting:
            if (name in parent) != (name in old_parent):
                return False
            pairs = _inner_pairs(name, parent[name], old_parent[name])
            if pairs is None:
                return False
            for inner, old_inner in pairs:
                try:
                    now, was = self._reader.follow(inner, file), self._writer.follow(old_inner, old_file)
                except LookupError:
                    return False
                if not (isinstance(now[0], dict) and isinstance(was[0], dict)):
                    if now[0] != was[0]:
                        return False
                elif (pair := (id(now[0]), id(was[0]))) not in assumed and pair not in self._equal:
                    assumed.add(pair)
                    waiting += [(word, now, was) for word in {**now[0], **was[0]} if word not in WORDING]
        self._equal |= assumed
        return True


def _pattern_trap(keyword: str, now: Any, was: Any) -> str:
    """Why a new property or pattern may restrict names that old messages have. Apicurio overlooks that."""
    names, patterns = was.get("properties", {}), was.get("patternProperties", {})
    added = (
        [name for name in now.get(keyword, ()) if name not in was.get(keyword, ())]
        if keyword in BY_NAME
        else []
    )
    try:
        if keyword == "properties":
            taken = [name for name in added if any(re.search(pattern, name) for pattern in patterns)]
        elif keyword == "patternProperties":
            taken = [it for it in added if patterns or any(re.search(it, name) for name in names)]
        else:
            taken = []
    except re.error:
        taken = added
    return f"old messages may hold other values under {taken[0]}. Choose another name" if taken else ""


def _inner_pairs(keyword: str, now: Any, was: Any) -> list[tuple[Any, Any]] | None:
    """The schemas in a keyword's two values, side by side; None if the values differ otherwise."""
    if keyword in BY_NAME and isinstance(now, dict) and isinstance(was, dict):
        return [(now[name], was[name]) for name in now] if now.keys() == was.keys() else None
    if keyword in NESTING and isinstance(now, list) and isinstance(was, list):
        # Apicurio counts two equal alternatives as one.
        is_paired = len(now) == len(was) and len(_texts(now)) == len(_texts(was))
        return list(zip(now, was, strict=True)) if is_paired else None
    return [(now, was)] if keyword in NESTING else [] if _texts([now]) == _texts([was]) else None


def _narrower(keyword: str, now: Any, was: Any) -> Iterator[str]:
    """Yields how a keyword refuses values that were allowed."""
    if keyword not in now:
        return
    value, before = now[keyword], was.get(keyword)
    if keyword == "required" and (added := [name for name in value if name not in (before or ())]):
        yield f"requires {', '.join(added)}, which the writer's schema does not. Leave it optional"
    elif keyword == "type" and before and _types(before) - _types(value):
        yield f"was written as {shown(before)} and would be read as {shown(value)}"
    elif keyword == "enum" and before and (lost := _texts(before) - _texts(value)):
        yield f"no longer allows {', '.join(sorted(lost))}. Keep the values of an enum"
    elif keyword in (*LOWER, *UPPER) and before is not None:
        if value > before if keyword in LOWER else value < before:
            yield f"has the {keyword} {value}, which was {before}. A limit can only get wider"
    elif keyword == "const" or (
        before is None and keyword in (*LOWER, *UPPER, "enum", "pattern", "multipleOf")
    ):
        yield f"has the {keyword} {shown(value)}, which old messages may not meet"


def _is_wider(keyword: str, now: Any, was: Any) -> bool:
    """Whether all registries take a change that is not narrower."""
    if keyword in ("type", "enum"):
        is_number = (was.get("type"), now.get("type")) == ("integer", "number") and "enum" not in {
            **now,
            **was,
        }
        return is_number if keyword == "type" else keyword in now
    has_type = isinstance(now.get("type"), str) and now["type"] == was.get("type")
    return has_type and (
        keyword in (*LOWER, *UPPER, "required") or (keyword == "pattern" and keyword not in now)
    )


def _keywords(schema: Any) -> dict[str, Any]:
    return schema if isinstance(schema, dict) else {}


def _types(value: Any) -> set[str]:
    names = {value} if isinstance(value, str) else set(value)
    return names | {"integer"} if "number" in names else names


def _texts(values: Any) -> set[str]:
    return {json.dumps(value, sort_keys=True, ensure_ascii=False) for value in values}


def _named(path: str) -> str:
    return f"property {path}" if path else "the message"
