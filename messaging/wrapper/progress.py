"""What ``make up`` shows of Pulumi's output. Only lines that are known to be routine are left out."""

import re

_STEP = re.compile(
    r" [ +~<=>-]{2} (?P<type>[\w-]+:[\w/]+:\w+) (?P<name>\S+) +"
    r"(?P<action>(creat|updat|delet|replac|refresh|read|runn)(e|ed|ing)?( replacement| original)?\b)?"
    r" ?(\([\d.]+s\))? ?(\[diff: [^\]]*\])?;? ?(?P<remark>.*)"
)
_NAMED_WHEN_NEW = ("docker:index:Container", "kafka:index:Topic")


def is_shown(line: str) -> bool:
    """Whether a person needs this line: a new container or topic, a change, a status, or anything unknown."""
    return bool(line.strip()) and not _is_routine(line.rstrip("\n"))


def _is_routine(line: str) -> bool:
    step = _STEP.fullmatch(line)
    if not step:
        return line.startswith("Loading policy packs...")
    if remark := step["remark"].strip():
        return remark.startswith(("warning:", "error:"))  # Pulumi repeats these in full, under "Diagnostics"
    if step["action"] == "created":
        return step["type"] not in _NAMED_WHEN_NEW or ".dlq" in step["name"]
    return step["action"] not in ("updated", "replaced", "deleted")
