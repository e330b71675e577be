"""Gives each unpacked object the form that its Avro type takes. Pure."""

from collections.abc import Mapping
from functools import cached_property, partial
from typing import Any

from messaging.languages.avro.encoder import Encoder, named_branch
from messaging.languages.avro.scalars import INSIDE, Encode, MisfitError, definition, name_of, varint
from messaging.languages.interface import WireError
from messaging.languages.objects import SCALARS, Choice, Instance, fields_of, has_objects, without_schema


class AvroObjects:
    """Converts the objects in values of one schema."""

    def __init__(self, named: Mapping[str, Any]) -> None:
        self._named = named
        self._encoders: dict[int, Encode] = {}

    @cached_property
    def _encoder(self) -> Encoder:
        return Encoder(self._named)

    def has_choice(self, type_: Any) -> bool:
        """Whether the schema with this root has a union in which an object's class may choose the branch."""
        waiting = [
            type_,
            *(field["type"] for named in self._named.values() for field in named.get("fields", ())),
        ]
        for part in waiting:
            if isinstance(part, list):
                kinds = [
                    definition(branch, self._named)["type"] for branch in part if name_of(branch) != "null"
                ]
                if len(kinds) > 1 and not {"record", *INSIDE}.isdisjoint(kinds):
                    return True
                waiting += part
            elif not isinstance(part, str) and part["type"] in INSIDE:
                waiting.append(part[INSIDE[part["type"]]])
        return False

    def plain(self, type_: Any, value: Any, path: str = "") -> Any:
        """The value without objects. Raises a WireError if an object's branch of a union is undecided."""
        if not has_objects(value):
            return value
        if isinstance(value, Choice):
            return value.first(
                lambda form: self._encoded(type_, form) is not None, partial(self.plain, type_)
            )
        if isinstance(type_, list):
            return self._in_union(type_, value, path)
        defined = definition(type_, self._named)
        value = fields_of(value)
        prefix = f"{path}." if path else ""
        if defined["type"] == "array" and isinstance(value, list | tuple):
            return [self.plain(defined["items"], item, f"{prefix}{at}") for at, item in enumerate(value)]
        if defined["type"] not in ("record", "map") or not isinstance(value, Mapping):
            return without_schema(value)
        types = {field["name"]: field["type"] for field in defined.get("fields", ())}
        members = {
            name if type(name) is str else self.plain("string", name): member
            for name, member in value.items()
        }
        return {
            name: member
            if type(member) in SCALARS
            else self.plain(types.get(name, defined.get("values", "null")), member, f"{prefix}{name}")
            for name, member in members.items()
        }

    def _in_union(self, types: list[Any], value: Any, path: str) -> Any:
        branches = {name_of(branch): branch for branch in types}
        name, inner = named_branch(value, branches, self._named)
        if name:
            form = self.plain(branches[name], inner, path)
            if type(value) is not dict or self._encoded(branches[name], form) is not None:
                return name, form
        names = [name for name in branches if name != "null"]
        if isinstance(value, Instance):
            names = [name for name in names if name.rpartition(".")[2] == value.class_name] or names
        if len(names) == 1:
            return names[0], self.plain(branches[names[0]], value, path)
        forms = self._fitting({name: branches[name] for name in names}, value, path)
        records = [name for name in forms if name in self._named]
        if isinstance(value, Instance) and len(records) > 1:
            raise WireError(
                f"{path or 'the message'} is a {value.class_name}, which fits {' and '.join(records)}. "
                f'Name the class like its record, or give ("{records[0]}", value)'
            )
        if isinstance(value, Instance) and records:
            return records[0], forms[records[0]]
        for name, form in forms.items():  # as the encoder chooses for a plain dict
            if (self._encoded(types, form) or b"").startswith(varint([*branches].index(name))):
                return name, form
        return next(iter(forms.items()), without_schema(value))

    def _fitting(self, branches: Mapping[str, Any], value: Any, path: str) -> dict[str, Any]:
        """The value's form in each branch that it fits."""
        forms = {name: self.plain(branch, value, path) for name, branch in branches.items()}
        return {name: form for name, form in forms.items() if self._encoded(branches[name], form) is not None}

    def _encoded(self, type_: Any, value: Any) -> bytearray | None:
        if id(type_) not in self._encoders:  # the schema keeps its types alive
            self._encoders[id(type_)] = self._encoder.of(type_)
        data = bytearray()
        try:
            self._encoders[id(type_)](data, value)
        except MisfitError:
            return None
        return data
