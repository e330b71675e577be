"""Decodes Avro data so that another schema's encoder keeps its meaning. Pure.

A plain value shows neither its unit nor its union's branch: two records may have the same fields, and a
symbol looks like text.
"""

from typing import Any

from messaging.languages.avro import logical, matching, steps
from messaging.languages.avro.counterparts import Counterparts
from messaging.languages.avro.decoder import Decoder
from messaging.languages.avro.matching import Type
from messaging.languages.avro.scalars import MisfitError, definition, name_of, type_description
from messaging.languages.avro.schema import PRIMITIVES, AvroSchema
from messaging.languages.source import Source

_INT = {"type": "int"}
_STRING = {"type": "string"}
_RECORD_OR_MAP = ("record", "map")


class Copier:
    """Decodes data of a source schema into values for the encoder of a target schema."""

    def __init__(self, source: AvroSchema, target: AvroSchema) -> None:
        """Takes schemas with all their types."""
        self._source = source
        self._target = target
        self._decoder = _BranchDecoder(source, source, logical=True)
        self._known: dict[tuple[int, int], Counterparts] = {}

    def read(self, data: bytes, start: int) -> Any:
        """The value of valid data. In the target's unions, it names its branch unless it is primitive.

        Raises a MisfitError if a branch is in doubt, or if a time would change.
        """
        value, _ = self._decoder.read(data, start)
        return self._for_target(value, self._source.type, self._target.type)

    def _for_target(self, value: Any, source_type: Any, target_type: Any) -> Any:
        """`target_type` is None where the target has no such field."""
        written, value = value if isinstance(source_type, list) else (source_type, value)
        written = definition(written, self._source.types)
        is_time_as_number = isinstance(value, int) and logical.logical_type(written)
        if written["type"] in PRIMITIVES and not is_time_as_number:
            return value
        counterparts = self._counterparts(source_type, target_type)
        branch = counterparts.of(written, value)
        if is_time_as_number:
            branch = branch or next(iter(counterparts.target.namesakes(_INT)), None)
            value = _in_unit_of(branch, value, written)
        else:  # a map that has become a record, or the reverse, may have unions inside
            value = self._contents(value, written, branch or _only_record_or_map(counterparts.target))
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

    def _counterparts(self, source_type: Any, target_type: Any) -> Counterparts:
        key = id(source_type), id(target_type)
        if key not in self._known:
            self._known[key] = Counterparts(
                _as_union(source_type, self._source), _as_union(target_type, self._target)
            )
        return self._known[key]


class _BranchDecoder(Decoder):
    """Decodes the value of a union as a pair of its branch's type and the value itself."""

    def _of(self, written: Any, read: Any, schemas: tuple[AvroSchema, AvroSchema]) -> Source:
        """Unions are the same on both sides: the data is read with its own schema."""
        if not isinstance(written, list):
            return super()._of(written, read, schemas)
        return steps.union([_paired(branch, self._of(branch, branch, schemas)) for branch in written])

    def _scalar(self, written: Type, read: Type) -> Source:
        """A UUID stays text: in capitals or without hyphens, it is another key."""
        if logical.family(written) == "uuid":
            return super()._scalar(_STRING, _STRING)
        return super()._scalar(written, read)


def _paired(branch: Any, step: Source) -> Source:
    return steps.converted(step, lambda value: (branch, value))


def is_same_copy(wanted: Any, actual: Any) -> bool:
    """Whether two values of a Copier are the same, and `actual` has each branch that `wanted` names."""
    if isinstance(actual, tuple) and not isinstance(wanted, tuple):
        return is_same_copy(wanted, actual[1])
    if isinstance(wanted, dict) and isinstance(actual, dict):
        return all(is_same_copy(inner, actual.get(name)) for name, inner in wanted.items())
    if isinstance(wanted, list | tuple) and type(wanted) is type(actual):
        return all(map(is_same_copy, wanted, actual))
    return repr(wanted) == repr(actual)  # NaN differs from itself


def _as_union(type_: Any, schema: AvroSchema) -> matching.Union:
    """A type as a union, even if it has only one branch; None has no branch."""
    if isinstance(type_, list):
        return matching.Union(type_, schema.types)
    return matching.Union([type_] if type_ else [], schema.types)


def _in_unit_of(target: Type | None, number: int, written: Type) -> int:
    """Converts a time that Python's types cannot hold, such as one in nanoseconds."""
    if not target or logical.logical_type(target) in {"", logical.logical_type(written)}:
        return number
    if logical.family(target) == logical.family(written):
        converted, rest = divmod(number * logical.unit_of(written), logical.unit_of(target))
        if not rest:
            return converted
    problem = f"has the {type_description(written)} {number}, which a {type_description(target)}"
    raise MisfitError(("", f"{problem} cannot hold exactly"))


def _only_record_or_map(union: matching.Union) -> Type:
    """The only branch that is a record or a map; empty if there are several, or none."""
    branches = [branch for branch in union.branches if branch["type"] in _RECORD_OR_MAP]
    return branches[0] if len(branches) == 1 else {}


def _field_types(type_: Type) -> dict[str, Any]:
    """The types of a record's fields by their names; empty for any other type."""
    return (
        {field["name"]: field["type"] for field in type_["fields"]} if type_.get("type") == "record" else {}
    )
