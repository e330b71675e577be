"""Decodes Avro data so that another schema's encoder keeps the branches of its unions. Pure.

A plain value does not show its branch: two records may have the same fields, and a symbol looks like text.
"""

from typing import Any

from messaging.avro import logical, matching
from messaging.avro.decoder import Decode, Decoder, union_of
from messaging.avro.matching import Type
from messaging.avro.scalars import MisfitError, definition, name_of
from messaging.avro.schema import PRIMITIVES, AvroSchema

_STRING = {"type": "string"}
_RECORD_OR_MAP = ("record", "map")


class Copier:
    """Decodes data of a source schema into values for the encoder of a target schema."""

    def __init__(self, source: AvroSchema, target: AvroSchema) -> None:
        """Takes schemas with all their types."""
        self._source = source
        self._target = target
        self._decoder = _BranchDecoder(source, source, logical=True)
        self._unions: dict[int, matching.Union] = {}

    def read(self, data: bytes, start: int) -> Any:
        """The value of valid data. In the target's unions, it names the branch that Avro would read it with.

        The encoder chooses the branch for a primitive value, and for a type that the target does not name.
        Raises a MisfitError for a record that it could mistake for another record of the source.
        """
        value, _ = self._decoder.read(data, start)
        return self._for_target(value, self._source.type, self._target.type)

    def _for_target(self, value: Any, source_type: Any, target_type: Any) -> Any:
        """`target_type` is None where the target has no such field."""
        alternatives = source_type if isinstance(source_type, list) else []
        if alternatives:
            source_type, value = value
        written = definition(source_type, self._source.types)
        if written["type"] in PRIMITIVES:
            return value
        union = self._union(target_type)
        branch = union.branch(written)
        if branch is None and written["type"] == "record":
            self._refuse_other_record(written, alternatives, union)
        # A type that was only renamed, or a map that has become a record, still has unions inside.
        value = self._contents(value, written, branch or _only_record_or_map(union))
        return (name_of(branch), value) if branch and isinstance(target_type, list) else value

    def _contents(self, value: Any, written: Type, target: Type) -> Any:
        """The value, with its items or fields prepared for the target's."""
        if written["type"] == "array":
            return [self._for_target(item, written["items"], target.get("items")) for item in value]
        if written["type"] not in _RECORD_OR_MAP:
            return value
        source_fields = _field_types(written)
        target_fields = _field_types(target)
        return {
            name: self._for_target(
                inner,
                source_fields.get(name, written.get("values")),
                target_fields.get(name, target.get("values")),
            )
            for name, inner in value.items()
        }

    def _union(self, type_: Any) -> matching.Union:
        """A target's type as a union, even if it has only one branch or none."""
        if id(type_) not in self._unions:
            branches = type_ if isinstance(type_, list) else [type_] if type_ else []
            self._unions[id(type_)] = matching.Union(branches, self._target.types)
        return self._unions[id(type_)]

    def _refuse_other_record(self, written: Type, alternatives: list[Any], union: matching.Union) -> None:
        for alternative in alternatives:
            other = definition(alternative, self._source.types)
            if other["type"] == "record" and union.branch(other):
                problem = (
                    f"has the record {written['name']}, but the target's union has only others, such as "
                    f"{other['name']}. If it was renamed, give it its old name as an alias"
                )
                raise MisfitError(("", problem))


class _BranchDecoder(Decoder):
    """Decodes the value of a union as a pair of its branch's type and the value itself."""

    def _of(self, written: Any, read: Any, schemas: tuple[AvroSchema, AvroSchema]) -> Decode:
        """Unions are the same on both sides: the data is read with its own schema."""
        if not isinstance(written, list):
            return super()._of(written, read, schemas)
        return union_of([_paired(branch, self._of(branch, branch, schemas)) for branch in written])

    def _scalar(self, written: Type, read: Type) -> Decode:
        """A UUID stays text: in capitals or without hyphens, it is another key."""
        if logical.family(written) == "uuid":
            return super()._scalar(_STRING, _STRING)
        return super()._scalar(written, read)


def _paired(branch: Any, decode_value: Decode) -> Decode:
    def decode(data: bytes, at: int) -> tuple[Any, int]:
        value, at = decode_value(data, at)
        return (branch, value), at

    return decode


def has_branches(wanted: Any, actual: Any) -> bool:
    """Whether each branch that one value of a Copier names is the branch of another at the same place."""
    if isinstance(wanted, tuple):
        return isinstance(actual, tuple) and wanted[0] == actual[0] and has_branches(wanted[1], actual[1])
    if isinstance(actual, tuple):
        return has_branches(wanted, actual[1])
    if isinstance(wanted, dict) and isinstance(actual, dict):
        return all(has_branches(inner, actual.get(name)) for name, inner in wanted.items())
    if isinstance(wanted, list) and isinstance(actual, list):
        return all(map(has_branches, wanted, actual))
    return True


def _only_record_or_map(union: matching.Union) -> Type:
    """The only branch that is a record or a map; empty if there are several, or none."""
    branches = [branch for branch in union.branches if branch["type"] in _RECORD_OR_MAP]
    return branches[0] if len(branches) == 1 else {}


def _field_types(type_: Type) -> dict[str, Any]:
    """The types of a record's fields by their names; empty for any other type."""
    return (
        {field["name"]: field["type"] for field in type_["fields"]} if type_.get("type") == "record" else {}
    )
