"""Reads the lines of a client's settings file: Java's properties, or librdkafka's form.

In librdkafka's form every line is ``name=value``, and a backslash is an ordinary character. Java also takes a
colon or a blank, and a backslash starts an escape or continues the line. A file is Java's if it has anything
that librdkafka could not use. No fault quotes a line, since any line may be part of a secret.
"""

import re
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path

from messaging.errors import CommandError
from messaging.texts.text import read_text

_BLANKS = " \t\f"
_LINE_END = re.compile(r"\r\n|\r|\n")
_PLAIN = re.compile(r"([^\s:=\\]+)\s*=(.*)", re.DOTALL)
_JAVA_NAME = re.compile(r"sasl\.jaas|ssl\.(truststore|keystore\.(type|key|certificate))")
_JAVA_ESCAPE = re.compile(
    r"(bootstrap\.servers|security\.protocol|sasl\.mechanisms?|[\w.]+\.pem)\s*=.*\\"
    r"|[\w.]+\.url\s*=\s*(https?)?\\"
    r"|[\w.]+\.user\.info\s*=[^:]*\\:"
)
"""Backslashes that can be no part of their value."""
_LIBRDKAFKA_NAME = re.compile(r"sasl\.(username|password)|ssl\.(ca|certificate|key)\.location")
_ENTRY = re.compile(r"((?:[^ \t\f:=\\]|\\.)*)[ \t\f]*([:=]?)[ \t\f]*(.*)", re.DOTALL)
_ESCAPE = re.compile(r"\\(u[0-9A-Fa-f]{4}|.)", re.DOTALL)
_SWALLOWED = re.compile(r"(security\.protocol|sasl\.mechanisms?|bootstrap\.servers)[ \t\f:=]")


@dataclass(frozen=True, slots=True)
class Entry:
    """A name with its value, and the number of the line at which they start."""

    line: int
    name: str
    value: str = field(repr=False)
    has_equals_sign: bool = True


def read(file: Path) -> str:
    """Return a file's text."""
    try:
        return read_text(file)
    except (OSError, ValueError) as error:
        raise CommandError(f"{file} cannot be read: {error}") from None


def entries(text: str, faults: dict[int, str]) -> list[Entry]:
    """Return the entries of a file in either form. Add to ``faults``, by line, what cannot be read."""
    lines = {
        number: line
        for number, line in enumerate(map(str.strip, _LINE_END.split(text)), start=1)
        if line and line[0] not in "#!"
    }
    plain = [
        Entry(number, match[1], match[2].strip())
        for number, line in lines.items()
        if (match := _PLAIN.fullmatch(line))
    ]
    if any(map(_JAVA_NAME.match, lines.values())):
        return java_entries(text, faults)
    java_line = next(
        (number for number, line in lines.items() if not _PLAIN.match(line) or _JAVA_ESCAPE.match(line)), None
    )
    if java_line is None:
        return plain
    for entry in plain:
        if "\\" in entry.value and _LIBRDKAFKA_NAME.fullmatch(entry.name):
            faults[entry.line] = (
                f"has a backslash, which kcat keeps and Java reads as an escape, and line {java_line} is not "
                "in kcat's form. Write every line as name=value, without escapes"
            )
    return java_entries(text, faults)


def java_entries(text: str, faults: dict[int, str]) -> list[Entry]:
    """Return the entries as ``java.util.Properties`` reads them."""
    parsed = []
    for number, line in _joined_lines(text, faults):
        match = _ENTRY.fullmatch(line)
        name, separator, value = match.groups() if match else (line, "", "")
        if "u" in _ESCAPE.findall(line):
            faults.setdefault(number, r"has \u without four hexadecimal digits. Write a backslash as \\")
        if not separator and not value:
            faults.setdefault(number, "has no value. Write it as name=value, or start a comment with #")
        parsed.append(Entry(number, unescaped(name), unescaped(value), separator == "="))
    return parsed


def unescaped(text: str) -> str:
    """Replace Java's escapes. Two of them may be the halves of one character."""
    return _ESCAPE.sub(_character, text).encode("utf-16", "surrogatepass").decode("utf-16", "replace")


def _character(escape: re.Match[str]) -> str:
    code = escape[1]
    if len(code) > 1:
        return chr(int(code[1:], 16))
    return {"n": "\n", "t": "\t", "r": "\r", "f": "\f"}.get(code, code)


def _joined_lines(text: str, faults: dict[int, str]) -> Iterator[tuple[int, str]]:
    """Yield each line with its continuation lines, and its number. A comment is never continued."""
    parts: list[str] = []
    start = 0
    for number, indented in enumerate([*_LINE_END.split(text), ""], start=1):
        line = indented.lstrip(_BLANKS)
        if not parts:
            if not line.strip() or line[0] in "#!":
                continue
            start = number
        elif _SWALLOWED.match(line):
            faults[number] = (
                f"would be part of the value above, because line {number - 1} ends with a backslash. "
                "Remove that backslash, or double it"
            )
        if (len(line) - len(line.rstrip("\\"))) % 2 == 0:
            yield start, "".join([*parts, line])
            parts = []
        elif line != "\\":
            parts.append(line[:-1])
