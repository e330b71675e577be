"""Rules for the values of keys, shared by validation, documentation and editors. Pure."""

import itertools
import re
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any

from messaging.config.environments import ENVIRONMENT_DEFAULTS
from messaging.config.fields import Fault, Fields, written
from messaging.texts import slips, spellings
from messaging.texts.phrases import phrase
from messaging.texts.slips import Meaning
from messaging.texts.text import shown

_LARGEST = 2**63 - 1

INVALID_NAME = "is not a valid"
"""How the fault of a name in a `mapping_of` begins."""


@dataclass(frozen=True, slots=True)
class ValueRule:
    """The values that a key accepts."""

    kind: str
    """What it accepts, in words."""
    read: Callable[[Fields, str, Any], Any]
    """Reads a key, given its default, and records a fault if the value is invalid."""
    schema: Mapping[str, Any]
    keys: "tuple[Key, ...]" = ()
    """For a mapping: its keys, or with ``is_named`` the keys of each entry."""
    is_named: bool = False
    """Whether it is a mapping of names that the user chooses."""
    example: str = ""
    is_path: bool = False
    words: tuple[str, ...] = ()
    """For a choice: its words."""
    tidy: Callable[[Any], Any] = lambda value: value
    """Returns a given value in its usual spelling, for code that looks at it without reading it.

    A word gets its own case, and one item becomes a list, in a mapping's keys too. Anything invalid stays.
    """

    @property
    def allowed(self) -> str:
        """What it accepts, with its example."""
        return phrase(self.kind, f", such as {self.example}") if self.example else self.kind


@dataclass(frozen=True, slots=True)
class Key:
    """A key of a stack's file or of the catalogue, with its rule, description and default."""

    path: str
    """Its dotted path, with ``N`` for a name that the user chooses."""
    rule: ValueRule
    means: str
    """Its description for the documentation and for editors, as part of a sentence."""
    default: Any = ""
    """One value, or a value for each environment that has the key; None for a required key."""
    deployment_field: str = ""
    """The field of ``DeploymentSettings`` that holds its default and receives its value."""
    follows: str = field(default="", kw_only=True)
    """Describes a default that depends on something else."""

    def default_in(self, environment: str) -> Any:
        """Return its default in an environment."""
        if self.deployment_field:
            return getattr(ENVIRONMENT_DEFAULTS[environment], self.deployment_field)
        return self.default.get(environment) if isinstance(self.default, Mapping) else self.default


def scalar(
    kind: str,
    parse: Callable[[Any], Any],
    schema: Mapping[str, Any],
    instead: Any,
    example: Any = "",
    *,
    spelled: Callable[[Any], Iterable[Any]] = lambda _: (),
) -> ValueRule:
    """A single value; reading continues with ``instead`` if there is neither value nor default.

    ``spelled`` returns what a refused value may stand for. The fault offers the first that is valid.
    """

    def read_key(fields: Fields, key: str, default: Any) -> Any:
        def meant(given: Any) -> list[Meaning]:
            number = spellings.for_kafka(key, str(given))
            values = [int(number)] if number else spelled(given)
            return [Meaning(value) for value in values if parse(value) is not None][:1]

        return fields.value(
            key, default, parse, rule.allowed, instead, example=example or instead, meant=meant
        )

    rule = ValueRule(
        kind, read_key, schema, example=example if isinstance(example, str) else written(example)
    )
    return rule


def text(kind: str, rule: str = "", *, example: str = "") -> ValueRule:
    """A string that matches a pattern, which ``kind`` describes."""
    pattern = re.compile(rule or r"(?s).*\S.*", re.ASCII)
    schema = {"type": "string", "pattern": f"^({rule})$" if rule else r"\S"}

    def parse(value: Any) -> Any:
        return value if _fits(pattern, value) else None

    def spelled(given: Any) -> list[str]:
        is_list = rule and isinstance(given, list) and all(_fits(pattern, item) for item in given)
        return [",".join(given)] if is_list else slips.texts(given)

    return scalar(kind, parse, schema, "", example, spelled=spelled)


def path(kind: str, *, example: str) -> ValueRule:
    """A file or a folder."""
    return replace(text(kind, example=example), is_path=True)


def texts(kind: str, rule: str, *, example: str = "") -> ValueRule:
    """A list of strings without duplicates, or one string. ``example`` is one item."""
    pattern = re.compile(rule, re.ASCII)

    def tidy(value: Any) -> Any:
        return [value] if value and isinstance(value, str) else value

    def parse(value: Any) -> tuple[str, ...] | None:
        given = tidy(value) or []
        is_valid = isinstance(given, list) and all(_fits(pattern, item) for item in given)
        return tuple(given) if is_valid and len(set(given)) == len(given) else None

    def spelled(given: Any) -> list[list[str]]:
        items = [
            next((text for text in slips.texts(part) if _fits(pattern, text)), "")
            for item in (given if isinstance(given, list) else [given])
            for part in (item.strip("[], ").split(",") if isinstance(item, str) else [item])
        ]
        return [[*dict.fromkeys(items)]]

    item = {"type": "string", "pattern": f"^({rule})$"}
    schema = {**item, "type": ["array", "string"], "items": item, "uniqueItems": True}
    kind = f"a list of {kind}, each once"
    return replace(scalar(kind, parse, schema, (), example and [example], spelled=spelled), tidy=tidy)


def _fits(pattern: re.Pattern[str], value: object) -> bool:
    return isinstance(value, str) and pattern.fullmatch(value) is not None


def choice(*words: str) -> ValueRule:
    """One of the given words, in any case."""
    by_lower_case = {word.lower(): word for word in words}

    def parse(value: Any) -> str | None:
        return by_lower_case.get(value.lower()) if isinstance(value, str) else None

    def spelled(given: Any) -> list[str]:
        return [slips.word(str(given), words)] if isinstance(given, str | list) else []

    # Editors complete the first alternative.
    pattern = spellings.any_case("|".join(words).replace("+", "[+]"))
    schema = {"anyOf": [{"enum": list(words)}, {"type": "string", "pattern": f"^({pattern})$"}]}
    rule = scalar(f"one of {', '.join(words)}", parse, schema, words[0], spelled=spelled)
    return replace(rule, words=words, tidy=lambda value: parse(value) or value)


def integer(least: int, most: int = _LARGEST) -> ValueRule:
    """An integer. Strings of digits count, because Pulumi passes configuration as text."""

    def parse(value: Any) -> int | None:
        digits = str(int(value)) if isinstance(value, float) and value.is_integer() else str(value)
        is_valid = re.fullmatch(r"-?\d{1,19}", digits, re.ASCII) and least <= int(digits) <= most
        return int(digits) if is_valid else None

    def spelled(given: Any) -> list[int]:
        is_grouped = re.fullmatch(r"[1-9]\d{0,2}([,_ ]\d{3}){1,6}", str(given), re.ASCII)
        return [int(re.sub(r"\D", "", str(given)))] if is_grouped else []

    schema = {"type": "integer", "minimum": least, "maximum": most}
    end = f"to {most}" if most < _LARGEST else "on"
    return scalar(f"a whole number from {least} {end}", parse, schema, least, spelled=spelled)


def _measured(
    kind: str,
    examples: tuple[str, str],
    pattern: str,
    parse: Callable[[str], int | None],
    meanings: Callable[[str], list[Meaning]],
    *,
    least: int = 1,
) -> ValueRule:
    def checked(value: Any) -> int | None:
        amount = parse(str(value)) if re.fullmatch(pattern, str(value)) else None
        return amount if amount == FOREVER or (amount or 0) >= least else None

    def read_key(fields: Fields, key: str, default: Any) -> Any:
        def meant(given: Any) -> list[Meaning]:
            return meanings(str(given))

        return fields.value(key, default, checked, rule.allowed, least, example=examples[0], meant=meant)

    rule = ValueRule(
        kind, read_key, {"type": "string", "pattern": f"^({pattern})$"}, example=" or ".join(examples)
    )
    return rule


def size(least: int = 1) -> ValueRule:
    """A size in MiB, of at least ``least``."""
    allowed = f"a size{f' of at least {least}m' if least > 1 else ''}"
    return _measured(
        allowed,
        ("512m", "2g"),
        f"(?!0){spellings.SIZE}",
        spellings.mebibytes,
        slips.sizes,
        least=least,
    )


_DURATION = f"(?!0){spellings.DURATION}"
DURATION = _measured("a duration", ("30s", "7d"), _DURATION, spellings.seconds, slips.durations)
"""In seconds."""
FOREVER = -1
_ENDLESS = ("forever", "infinite", "infinity", "unlimited")


def _retentions(given: str) -> list[Meaning]:
    is_endless = given in ("-1", "-1ms") or slips.word(given, _ENDLESS)
    return [Meaning("forever")] if is_endless else slips.durations(given)


RETENTION = _measured(
    "a duration or `forever`",
    ("30s", "7d"),
    f"{_DURATION}|{spellings.any_case('forever')}",
    lambda text: FOREVER if text.lower() == "forever" else spellings.seconds(text),
    _retentions,
)
"""In seconds, or :data:`FOREVER`."""


_TRUTHS = dict.fromkeys(("true", "yes", "y", "on", "1", "enabled"), True) | dict.fromkeys(
    ("false", "no", "n", "off", "0", "disabled"), False
)
TRUTH = scalar(
    "true or false",
    lambda value: {"true": True, "false": False}.get(str(value).lower()),
    {"type": "boolean"},
    instead=False,
    spelled=lambda given: [_TRUTHS.get(slips.word(str(given), ("true", "false")) or str(given).lower())],
)
SECRET = ValueRule("a secret", lambda fields, key, _: fields.secret(key), {"type": "string"})


def section(*keys: Key, elsewhere: Mapping[str, str] | None = None) -> ValueRule:
    """A mapping of known keys. `elsewhere` has the right key for names that people look for here."""

    def read_section(fields: Fields, key: str, _: Any) -> dict[str, Any]:
        if isinstance(given := fields.given(key), str | int | float):
            fields.refuse(
                key, f"must be a mapping of keys, but is {shown(given)}. {_places_for(given, keys)}"
            )
        below = fields.section(key)
        for name, right in (elsewhere or {}).items():
            below.refuse(name, f"cannot be set here. Use the key {right} instead")
        return read(below, keys)

    return ValueRule(
        "a mapping", read_section, object_schema(keys), keys, tidy=lambda value: tidied(value, keys)
    )


def is_valid(rule: ValueRule, value: object) -> bool:
    """Whether a rule accepts a value, apart from keys that it lacks."""
    faults: list[Fault] = []
    rule.read(Fields({"key": value}, faults, environment="prod"), "key", "")
    return all(fault.is_missing for fault in faults)


def _places_for(value: object, keys: Sequence[Key]) -> str:
    """Says under which of a section's keys a value may be meant."""
    names = [key.path for key in keys if is_valid(key.rule, value)] or [key.path for key in keys]
    return f"Put it below the key that you mean: {', '.join(names)}"


def mapping_of(rule: ValueRule, names: str = r"(?s).+", allowed: str = "name") -> ValueRule:
    """A mapping of names that the user chooses, each with the same rule."""

    def read_all(fields: Fields, key: str, _: Any) -> dict[str, Any]:
        below = fields.section(key)
        for name in below.names():
            if not re.fullmatch(names, name):
                below.fault(name, f"{INVALID_NAME} {allowed}")
        return {name: rule.read(below, name, None) for name in below.names()}

    def tidy(value: Any) -> Any:
        return (
            {name: rule.tidy(entry) for name, entry in value.items()} if isinstance(value, Mapping) else value
        )

    schema = {
        "type": "object",
        "propertyNames": {"pattern": f"^({names})$"},
        "additionalProperties": rule.schema,
    }
    kind = f"a mapping by {allowed.partition('. ')[0]}"
    return ValueRule(kind, read_all, schema, rule.keys, is_named=True, tidy=tidy)


def nested(keys: Iterable[Key]) -> tuple[Key, ...]:
    """Turn a table of dotted paths into nested sections."""
    tree = []
    for head, group in itertools.groupby(keys, lambda key: key.path.partition(".")[0]):
        below = [replace(key, path=key.path.partition(".")[2]) for key in group]
        inner = nested(below) if below[0].path else ()
        rule = mapping_of(inner[0].rule) if inner and inner[0].path == "N" else section(*inner)
        tree.append(Key(head, rule, "") if inner else replace(below[0], path=head))
    return tuple(tree)


def read(fields: Fields, keys: Iterable[Key]) -> dict[str, Any]:
    """Return the values of keys by name; an invalid one is a fault, and is replaced by a valid one."""
    environment = fields.environment
    values = {
        key.path: key.rule.read(fields, key.path, key.default_in(environment))
        for key in keys
        if not isinstance(key.default, Mapping) or environment in key.default
    }
    fields.done()
    return values


def tidied(values: Any, keys: Iterable[Key]) -> Any:
    """Return a mapping with its values in their usual spelling, as :attr:`ValueRule.tidy` does."""
    if not isinstance(values, Mapping):
        return values
    rules = {key.path: key.rule for key in keys}
    return {name: rules[name].tidy(value) if name in rules else value for name, value in values.items()}


def object_schema(keys: Iterable[Key]) -> dict[str, Any]:
    """Return the JSON schema of a mapping with these keys."""
    return {
        "type": "object",
        "properties": {
            key.path: {"description": f"{key.means[:1].upper()}{key.means[1:]}.", **key.rule.schema}
            for key in keys
        },
        "required": [key.path for key in keys if key.default is None],
        "additionalProperties": False,
    }
