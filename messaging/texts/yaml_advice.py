"""Explains the errors of YAML's parser that a tab or missing quotes have caused. Pure."""

import re
from typing import Any

_TAB = "there is a tab, and YAML is indented with spaces only. Replace the line's tabs with spaces"
_INDICATORS = ("*", "&", "!", "@", "`", "%", "|", ">")
_WITH_COLON = re.compile(r"""\s*(- )?[^\s:]+: +[^\s'"{\[#].*:(\s|$)""")
_WITH_BRACES = re.compile(r"""(: +|[\[,] *|- )[^\s'",{\[]*\{\w+\}""")
_QUOTE = "put the whole value in quotes, like '…'"
"""The advice never repeats the value, which may be a secret."""


def problem(text: str, error: Any) -> str:
    """The problem of a `MarkedYAMLError` in a text, with what to write instead if that is clear."""
    lines = text.splitlines()
    marks = [mark for mark in (error.problem_mark, error.context_mark) if mark and mark.line < len(lines)]
    if not marks or marks[0] is not error.problem_mark:
        return str(error.problem)
    line = lines[marks[0].line]
    if line.startswith("\t", marks[0].column):
        return _TAB
    for column in (mark.column for mark in marks if mark.line == marks[0].line):
        is_value = line.startswith(_INDICATORS, column) and re.search(r"[:\[,-]\s*$|^\s+$", line[:column])
        if is_value and type(error).__name__ != "ParserError" and "duplicate" not in str(error.context):
            if "undefined alias" in error.problem:
                return f"this file has no such anchor before this line. If the value is a text, {_QUOTE}"
            return f"YAML gives {line[column]} a meaning at the start of a value, so {_QUOTE}"
    if "mapping values are not allowed" in error.problem and _WITH_COLON.match(line):
        return f"the value has a colon. If it is one text, {_QUOTE}"
    if re.search(r"[:\[,-] *\*[\w-]+ +$", line[: marks[0].column]):
        return f"YAML gives * a meaning at the start of a value, so {_QUOTE}"
    if _WITH_BRACES.search(line):
        return f"YAML gives braces a meaning here, so {_QUOTE}"
    return str(error.problem)
