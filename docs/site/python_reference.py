# noqa: INP001 - a plugin of the site's tools
"""Prepares what Griffe has read from the sources for the site's Python reference."""

import re
from typing import Any

import griffe

_ROLE = re.compile(r":(?:attr|class|data|exc|func|meth|mod):(?=`)")
_WITHOUT_HEADING = ("messaging.components.stream", "messaging.config.argument_types")
"""Modules whose classes stand below a component's heading, where their own docstring would be misplaced."""


class PythonReference(griffe.Extension):
    """Shows each TypedDict as a table of its keys, and removes Sphinx's roles from docstrings."""

    def on_instance(self, *, obj: griffe.Object, **_: Any) -> None:
        """Turns a role into plain code."""
        if obj.docstring:
            obj.docstring.value = _ROLE.sub("", obj.docstring.value)

    def on_class_members(self, *, cls: griffe.Class, **_: Any) -> None:
        """Hides how a constructor computes attributes. Replaces the members of a TypedDict by a table."""
        for member in cls.members.values():
            if isinstance(member, griffe.Attribute) and "class-attribute" not in member.labels:
                member.value = None
                member.annotation = member.annotation or _parameter_type(cls, member.name)
        if "TypedDict" not in map(str, cls.bases):
            return
        rows = [
            griffe.DocstringAttribute(
                name, annotation=key.annotation, description=key.docstring.value if key.docstring else ""
            )
            for name, key in cls.members.items()
        ]
        cls.members.clear()
        _add_table(cls, rows)

    def on_module_members(self, *, mod: griffe.Module, **_: Any) -> None:
        """Does the same for a TypedDict that is written as a call, because a key is a Python keyword."""
        if mod.path in _WITHOUT_HEADING:
            mod.docstring = None
        for name, member in list(mod.members.items()):
            if isinstance(member, griffe.Attribute) and str(member.value).startswith("TypedDict("):
                mod.set_member(name, _as_class(member))


def _parameter_type(cls: griffe.Class, name: str) -> str | griffe.Expr | None:
    constructor = cls.members.get("__init__")
    return constructor.parameters[name].annotation if constructor and name in constructor.parameters else None


def _as_class(call: griffe.Attribute) -> griffe.Class:
    """The call's docstring has a line ``key: meaning`` for each key."""
    summary, _, lines = (call.docstring.value if call.docstring else "").partition("\n\n")
    meanings = dict(line.split(": ", 1) for line in lines.splitlines())
    fields = call.value.arguments[1]
    names = [key.strip("'") for key in fields.keys]
    rows = [
        griffe.DocstringAttribute(name, annotation=annotation, description=meanings.get(name, ""))
        for name, annotation in zip(names, fields.values, strict=True)
    ]
    cls = griffe.Class(call.name, lineno=call.lineno, docstring=griffe.Docstring(summary))
    _add_table(cls, rows)
    return cls


def _add_table(cls: griffe.Class, rows: list[griffe.DocstringAttribute]) -> None:
    cls.docstring = cls.docstring or griffe.Docstring("")
    text = griffe.DocstringSectionText(cls.docstring.value)
    cls.docstring.parsed = [text, griffe.DocstringSectionAttributes(rows, title="Keys:")]
