"""Says what is wrong with a value for Protobuf, and where. Pure.

A fault gets its words only when they are needed: by then its path is known, and valid values pay nothing.
"""

from collections.abc import Callable, Mapping, Sequence
from difflib import get_close_matches
from functools import partial
from typing import Any

from messaging.texts.text import LONGEST_SHOWN, shown

type Fault = Callable[[str], str]
"""Says what is wrong with a value, given its path."""

MOST_FAULTS = 20
_ANY = "google.protobuf.Any"
_WHOLE = object()
"""Stands for all members of a value."""


class Members:
    """Finds the fields that the members of a mapping set, and says what is wrong with them."""

    def __init__(self, descriptor: Any, *, is_json: bool) -> None:
        self._descriptor = descriptor
        self._is_any = descriptor.full_name == _ANY
        self._is_json = is_json
        self._fields = {
            getattr(field, spelling): (field.name, field.containing_oneof or field)
            for spelling in ("json_name", "name")
            for field in descriptor.fields
        }
        """For each spelling: the field's name, and what only one member may set."""

    def _refusal(self, value: Any) -> Fault | None:
        """The fault of a value that cannot be taken member by member."""
        if not isinstance(value, dict | Mapping):
            name = self._descriptor.name
            return lambda path: f"{path or 'the message'} is {shown(value)}, and takes the fields of {name}"
        if self._is_any and "@type" in value:
            encoding = " as base64" if self._is_json else ""
            return lambda path: (
                f"{path or 'the message'} is an Any with `@type`, and takes `type_url` and `value`, the "
                f"packed message's bytes{encoding}: docs/reference/records.md#protobufs-any"
            )
        return None

    def sorted_out(self, given: Any) -> tuple[dict[str, Any], dict[Any, Fault]]:
        """The values by the names of their fields, and the fault of each member that sets none."""
        if refusal := self._refusal(given):
            return {}, {_WHOLE: refusal}
        values = {}
        refusals: dict[Any, Fault] = {}
        setters: dict[Any, str] = {}
        for name, value in given.items():
            if name not in self._fields:
                if len(refusals) < MOST_FAULTS:
                    refusals[name] = partial(self._unknown, name)
            elif value is not None:
                field, place = self._fields[name]
                if setters.setdefault(place, name) is name:
                    values[field] = value
                else:
                    refusals[name] = partial(_excluded, setters[place], name)
        return values, refusals

    def faults(
        self, given: Mapping[Any, Any], refusals: Mapping[Any, Fault], misfits: Mapping[str, list[Fault]]
    ) -> list[Fault]:
        """The first faults, in the order of the members. `misfits` are by the names of fields."""
        if _WHOLE in refusals:
            return [refusals[_WHOLE]]
        faults: list[Fault] = []
        for name, value in given.items():
            if name in refusals:
                faults.append(refusals[name])
            elif value is not None and name in self._fields:
                faults += _moved(misfits.get(self._fields[name][0], ()), partial(_path_of, name))
        return faults[:MOST_FAULTS]

    def _unknown(self, name: Any, path: str) -> str:
        close = get_close_matches(str(name)[:LONGEST_SHOWN], self._descriptor.fields_by_name, n=1)
        return f"there is no field {_path_of(name, path)}" + "".join(
            f" (did you mean {other}?)" for other in close
        )


def misfit(value: Any, expected: str) -> list[Fault]:
    """The fault of a value of the wrong type or range."""
    return [lambda path: f"{path} is {shown(value)}, and takes {expected}"]


def _excluded(first: str, second: str, path: str) -> str:
    return f"{_path_of(first, path)} and {_path_of(second, path)} exclude each other: give one"


def _path_of(name: Any, path: str) -> str:
    return f"{path}.{name}" if path else f"{name}"


def at_item(place: Any, faults: Sequence[Fault]) -> list[Fault]:
    """The faults of an item, as those of its list or map."""
    return _moved(faults, lambda path: f"{path}[{place!r}]")


def _moved(faults: Sequence[Fault], inner_path: Callable[[str], str]) -> list[Fault]:
    """The faults of a part, as those of the value that holds it."""
    return [partial(lambda fault, path: fault(inner_path(path)), fault) for fault in faults]
