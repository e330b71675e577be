"""Names a level at which a refused change would pass, and what that level means. Pure."""

from collections.abc import Callable

from messaging.registry.subject import Subject
from messaging.texts.text import shell_word

_ORDER_OF_UPGRADES = {
    "BACKWARD": "upgrade consumers first, as old ones may not read new messages",
    "FORWARD": "upgrade producers first, and consumers only when they need no old messages any more",
    "FULL": "upgrade producers and consumers in any order",
}


def advice(subject: Subject, passes: Callable[[str], bool], faults: int = 1) -> str:
    """A sentence that begins with a full stop; empty if the change passes at no level but NONE."""
    levels = dict.fromkeys((*subject.language.recommended_levels, *_candidates(subject.compatibility)))
    level = next((other for other in levels if other != subject.compatibility and passes(other)), None)
    if level is None:
        return ""
    direction, _, transitive = level.partition("_")
    meaning = "; ".join(
        filter(None, (_ORDER_OF_UPGRADES[direction], subject.language.level_remark(direction)))
    )
    if subject.compatibility.endswith("_TRANSITIVE") and not transitive:
        meaning += "; that level ignores all versions but the newest"
    change = f"The whole change, with all {faults} faults of {subject.name}," if faults > 1 else "The change"
    if not subject.is_declared:
        return f". {change} would pass after {level_command(subject, level)}: {meaning}"
    where = " in the type's entry" if subject.is_shared_type else ""
    return f". {change} would pass with `{level_key(subject)}: {level}`{where}: {meaning}"


def new_name_advice(subject: Subject) -> str:
    """The way out at any level. A new stream would not help a shared type, whose subject stays the same."""
    if subject.is_shared_type:
        return "Or leave this type as it was, and add the changed one under a new name"
    return "Or use a new stream beside this one"


def level_key(subject: Subject) -> str:
    """The key of the catalogue that sets a subject's level."""
    is_key = subject.name.endswith("-key") and not subject.is_shared_type
    return "keyCompatibility" if is_key else "compatibility"


def level_command(subject: Subject, level: str) -> str:
    """The command that sets the level of a subject that is not in the catalogue."""
    name = shell_word(subject.name, "SUBJECT")
    return f"`messaging schema config {name} --level {level}` on the same stack or cluster"


def _candidates(level: str) -> list[str]:
    """The levels to try, first those that keep the order of upgrades.

    What fails with the newest version fails with all, so only a transitive level leads to another such.
    """
    direction, _, transitive = level.partition("_")
    levels = ["BACKWARD", "FORWARD"]
    if transitive:
        levels = [direction, "BACKWARD_TRANSITIVE", "FORWARD_TRANSITIVE", *levels]
    return levels
