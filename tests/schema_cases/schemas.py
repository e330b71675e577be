"""Draws schemas, and changes to them, from a seeded generator. Shares no code with the platform."""

import json
from contextlib import suppress
from copy import deepcopy
from dataclasses import dataclass

PRIMITIVES = ("null", "boolean", "int", "long", "float", "double", "bytes", "string")
INSIDE = {"array": "items", "map": "values"}
TIMES = [
    ("int", "date"),
    ("int", "time-millis"),
    ("long", "time-micros"),
    *(
        ("long", f"{zone}timestamp-{unit}")
        for zone in ("", "local-")
        for unit in ("millis", "micros", "nanos")
    ),
]
LOGICAL = [
    *({"type": kind, "logicalType": name} for kind, name in TIMES),
    *[{"type": "string", "logicalType": "uuid"}] * 2,
    *(
        {"type": "bytes", "logicalType": "decimal", "precision": precision, "scale": scale}
        for precision, scale in ((9, 2), (1, 1), (38, 0), (64, 30))
    ),
    {"type": "bytes", "logicalType": "decimal", "precision": 5},
]
IGNORED = [
    {"type": "string", "logicalType": "varchar", "maxLength": 20},
    {"type": "bytes", "logicalType": "decimal", "precision": 64, "scale": 127},
    {"type": "bytes", "logicalType": "decimal", "precision": 5, "scale": -2},
    {"type": "bytes", "logicalType": "decimal", "precision": 0},
    {"type": "bytes", "logicalType": "decimal", "precision": "9", "scale": "2"},
    {"type": "bytes", "logicalType": "decimal"},
    {"type": "string", "logicalType": "decimal", "precision": 9, "scale": 2},
    {"type": "int", "logicalType": "timestamp-millis"},
    {"type": "string", "logicalType": "date"},
    {"type": "long", "logicalType": "uuid"},
    {"type": "string", "avro.java.string": "String"},
    {"type": "long", "connect.name": "io.debezium.time.MicroTimestamp"},
]
"""Logical types that are unknown or invalid, and attributes of other tools."""
FIXED = [
    {"size": 1},
    {"size": 3},
    {"size": 16, "logicalType": "uuid"},
    {"size": 12, "logicalType": "duration"},
    {"size": 5, "logicalType": "decimal", "precision": 11, "scale": 3},
    {"size": 16, "logicalType": "decimal", "precision": 38, "scale": 10},
    {"size": 2, "logicalType": "decimal", "precision": 9, "scale": 2},  # too small, so it is ignored
]
FIELDS = ("id", "a", "b", "value", "type", "name", "items", "class", "_1", "constructor", "toString", "long")
PROMOTIONS = {
    "int": ("long", "float", "double"),
    "long": ("float", "double"),
    "float": ("double",),
    "string": ("bytes",),
    "bytes": ("string",),
}
DEFAULTS = {
    "null": [None],
    "boolean": [True, False],
    "int": [0, 1, -(2**31), 2**31 - 1],
    "long": [0, 1, -(2**63), 2**63 - 1, 2**53 + 1, -5000000000000001],
    "float": [0, 1.5, 0.1],
    "double": [1, -0.1, 1e300],
    "bytes": ["\u0001", "\u0000\u00ff", "5"],
    "string": ["", "é€😀", "// no comment", "null"],
}
ILLEGAL = [
    [{"name": "bad", "type": "int", "default": 2**31}],
    [{"name": "bad", "type": ["null", "long"], "default": "1"}],
    [{"name": "bad", "type": {"type": "array", "items": "int"}, "default": [None]}],
    [{"name": "bad", "type": ["long", {"type": "long", "logicalType": "time-micros"}]}],
    [{"name": "bad", "type": ["null", ["int"]]}],
    [{"name": "bad", "type": {"type": "enum", "name": "Bad", "symbols": ["A", "A"]}}],
    [{"name": "bad", "type": {"type": "fixed", "name": "Bad", "size": -1}}],
    [{"name": "bad", "type": "int"}] * 2,
]
"""Fields that make a schema invalid."""


@dataclass
class Model:
    """A schema whose named types are stored separately, and refer to each other by their full names."""

    root: object
    types: dict

    def kind(self, type_):
        if isinstance(type_, list):
            return "union"
        kind = type_["type"] if isinstance(type_, dict) else self.types.get(type_, {"type": type_})["type"]
        return "record" if kind == "error" else kind

    def text(self, root=None, without=()):
        """A type as JSON, each definition where it is first used; the types `without` are only named."""
        placed = set(without)

        def put(type_, space):
            if isinstance(type_, list):
                return [put(branch, space) for branch in type_]
            if isinstance(type_, dict):
                inner = INSIDE.get(type_["type"])
                return type_ | {inner: put(type_[inner], space)} if inner else type_
            if type_ in PRIMITIVES:
                return type_
            own, _, short = type_.rpartition(".")
            if type_ in placed:
                return short if own == space else type_
            placed.add(type_)
            definition = {"name": short} | self.types[type_]
            if own != space:
                definition |= {"name": type_} if own and len(placed) % 2 else {"namespace": own}
            if "fields" in definition:
                definition["fields"] = [f | {"type": put(f["type"], own)} for f in definition["fields"]]
            return definition

        return json.dumps(put(root or self.root, ""))

    def files(self):
        """The texts of the types that can be shared, then that of the schema that references them."""
        shared = []
        for name, definition in self.types.items():
            used = {other for other in self.types if json.dumps(other) in json.dumps(definition)}
            if name != self.root and used <= {*shared, name}:
                shared.append(name)
        texts = [self.text(name, shared[:number]) for number, name in enumerate(shared)]
        return (*texts, self.text(without=shared))


class Drawer:
    """Draws a model, and changes of it."""

    def __init__(self, random):
        self._random = random
        self._model = Model(None, {})
        self._count = 0
        self._open = []
        """The records whose fields are being drawn."""

    def model(self):
        is_record = self._random.random() < 0.85
        self._model.root = self._record(3) if is_record else self._type(2)
        if self._model.kind(self._model.root) == "null":
            self._model.root = ["null", "string"]
        return deepcopy(self._model)

    def changed(self):
        """The model after a few changes; most of them let it read its earlier data."""
        changes = (self._retype, self._retype, self._retype, self._add, self._add, self._drop, self._rename)
        for _ in range(self._random.choice((0, 1, 2, 4))):
            records = [name for name in self._model.types if self._model.kind(name) == "record"]
            if records:
                self._random.choice((*changes, self._resymbol, self._move))(self._random.choice(records))
        for name, type_ in self._model.types.items():
            self._open = [name]  # Java cannot parse a default that holds the record around it
            for field in type_.get("fields", ()):
                if field.pop("default", ...) is not ...:  # its type may have changed
                    with suppress(LookupError):
                        field["default"] = self._default(field["type"], 6)
        root = self._model.root
        if self._random.random() < 0.04 and self._model.kind(root) == "record":
            self._model.types[root]["fields"] += deepcopy(self._random.choice(ILLEGAL))
        if isinstance(root, str) and root in self._model.types:
            self._model.types[root]["doc"] = "Changed."
        elif isinstance(root, list):
            root.append({"type": "enum", "name": "Added", "symbols": ["ADDED"]})
        else:
            self._model.root = ["null", root]
        return self._model

    def _name(self):
        self._count += 1
        return f"{self._random.choice(('lab.', 'lab.', 'com.example.deep.', ''))}T{self._count}"

    def _define(self, definition):
        name = self._name()
        self._model.types[name] = definition
        return name

    def _type(self, depth):  # noqa: PLR0911 - one for each kind
        random = self._random
        kinds = ["primitive"] * 4 + ["logical"] * 3 + ["ignored", "enum", "fixed", "known"]
        match random.choice(kinds + ["union", "union", "union", "record", "array", "map"] * (depth > 0)):
            case "logical":
                return dict(random.choice(LOGICAL))
            case "ignored":
                return dict(random.choice(IGNORED))
            case "enum":
                symbols = random.sample(("A", "B", "null", "ON", "_9"), random.randint(1, 4))
                return self._define({"type": "enum", "symbols": symbols})
            case "fixed":
                return self._define({"type": "fixed", **random.choice(FIXED)})
            case "known" if self._model.types:
                return random.choice(list(self._model.types))
            case "union":
                return self._union(depth)
            case "record":
                return self._record(depth)
            case "array" | "map" as kind:
                return {"type": kind, INSIDE[kind]: self._type(depth - 1)}
        primitive = random.choice(PRIMITIVES)
        return primitive if random.random() < 0.9 else {"type": primitive}

    def _union(self, depth):
        random = self._random
        drawn = [self._type(depth - 1) for _ in range(random.choice((1, 1, 2, 3, 5)))]
        if random.random() < 0.25:  # records that differ only in the type of a field
            twins = random.sample((*PRIMITIVES, *LOGICAL), 3)
            drawn += [self._define({"type": "record", "fields": [{"name": "x", "type": t}]}) for t in twins]
        branches = self._distinct([*drawn, *["null"] * (random.random() < 0.6)]) or ["null"]
        return random.sample(branches, len(branches))

    def _distinct(self, branches):
        flat = [branch for branch in branches if not isinstance(branch, list)]
        return list({b["type"] if isinstance(b, dict) else b: b for b in flat}.values())

    def _record(self, depth):
        random = self._random
        name = self._name()
        self._open.append(name)
        names = random.sample(FIELDS, random.randint(2, 7) if depth == 3 else random.randint(0, 3))
        fields = [self._field(field, depth, random.random() < 0.3) for field in names]
        if random.random() < 0.15:
            # Inside a namespace, Java cannot refer to an enclosing record that has no namespace.
            has_namespace = any("." in outer for outer in self._open)
            again = random.choice([outer for outer in self._open if "." in outer or not has_namespace])
            type_ = random.choice((["null", again], {"type": "array", "items": again}))
            fields.append({"name": "again", "type": type_})
        self._open.pop()
        self._model.types[name] = {"type": "error" if random.random() < 0.1 else "record", "fields": fields}
        return name

    def _field(self, name, depth, has_default):
        field = {"name": name, "type": self._type(depth - 1)}
        try:
            return field | {"default": self._default(field["type"], 6)} if has_default else field
        except LookupError:  # it holds a record that is not complete, or holds itself
            return field

    def _default(self, type_, depth):
        random = self._random
        kind = self._model.kind(type_)
        if depth < 0 or (isinstance(type_, str) and self._holds_open(type_)):
            raise LookupError
        definition = self._model.types.get(type_, {}) if isinstance(type_, str) else type_
        match kind:
            case "union":
                # Against the specification, Java takes any text for an enum or a fixed, any number for an
                # integer (0.1 becomes 0), and anything for a type that holds others.
                kinds = [self._model.kind(branch) for branch in type_]
                last = next((n for n, kind in enumerate(kinds) if kind in {"record", *INSIDE}), len(kinds))
                groups = {"enum": "string", "fixed": "string", "bytes": "string"}
                groups |= dict.fromkeys(("int", "long", "float", "double"), "number")
                safe = list(zip(kinds, type_[: last + 1], strict=False))
                firsts = {groups.get(kind, kind): branch for kind, branch in reversed(safe)}
                return self._default(random.choice((type_[0], *firsts.values())), depth)
            case "record":
                return {
                    field["name"]: self._default(field["type"], depth - 1) for field in definition["fields"]
                }
            case "array":
                return [self._default(type_["items"], depth - 1) for _ in range(random.randint(0, 2))]
            case "map":
                return {"k": self._default(type_["values"], depth - 1)} if random.random() < 0.5 else {}
            case "enum":
                return random.choice(definition["symbols"])
            case "fixed":
                return "\u0000" * (definition["size"] - 1) + "\u00e9"
        return random.choice(DEFAULTS[kind])

    def _holds_open(self, name):
        reached = [name]
        for outer in reached:
            text = json.dumps(self._model.types.get(outer))
            reached += [
                inner for inner in {*self._model.types, *self._open} - {*reached} if f'"{inner}"' in text
            ]
        return any(name in self._open for name in reached)

    def _retype(self, record):
        if fields := self._model.types[record]["fields"]:
            field = self._random.choice(fields)
            field["type"] = self._wider(field["type"])
            field.pop("default", None)

    def _wider(self, type_):
        random = self._random
        kind = self._model.kind(type_)
        if kind == "union":
            wider = [self._wider(branch) if random.random() < 0.3 else branch for branch in type_]
            flat = [inner for branch in wider for inner in (branch if isinstance(branch, list) else [branch])]
            branches = self._distinct([random.choice(PRIMITIVES), *flat])
            return random.sample(branches, len(branches))
        if kind in INSIDE and random.random() < 0.7:
            return type_ | {INSIDE[kind]: self._wider(type_[INSIDE[kind]])}
        same = [dict(logical) for logical in LOGICAL if logical["type"] == kind] + [kind] * (
            kind in PRIMITIVES
        )
        other = random.choice(PRIMITIVES)
        union = self._distinct([*PROMOTIONS.get(kind, ()), other, type_])
        return random.choice(
            (*PROMOTIONS.get(kind, ()), *random.sample(same, min(2, len(same))), union, other)
        )

    def _add(self, record):
        fields = self._model.types[record]["fields"]
        self._count += 1
        field = self._field(f"new{self._count}", 3, has_default=True)
        fields.insert(self._random.randint(0, len(fields)), field)

    def _drop(self, record):
        fields = self._model.types[record]["fields"]
        self._random.shuffle(fields)
        del fields[:1]

    def _rename(self, record):
        for field in [] if record.startswith("moved.") else self._model.types[record]["fields"][:1]:
            field |= {"name": f"{field['name']}_2", "aliases": [*field.get("aliases", ()), field["name"]]}

    def _resymbol(self, _):
        for enum in (type_ for type_ in self._model.types.values() if type_["type"] == "enum"):
            symbols = [*dict.fromkeys(("UNKNOWN", *enum["symbols"][self._random.randint(0, 1) :]))]
            enum |= {"symbols": self._random.sample(symbols, len(symbols)), "default": "UNKNOWN"}

    def _move(self, _):
        """Gives a type another namespace, or another name and an alias."""
        # Java loses the aliases of fields when their record gets another namespace.
        if names := [n for n, type_ in self._model.types.items() if "." in n and "aliases" not in str(type_)]:
            old = self._random.choice(names)
            new = self._random.choice((f"moved.{old}", f"{old}b"))
            text = json.dumps([self._model.root, self._model.types])
            self._model = Model(*json.loads(text.replace(json.dumps(old), json.dumps(new))))
            if new.endswith("b"):
                self._model.types[new]["aliases"] = [self._random.choice((old, old.rpartition(".")[2]))]
