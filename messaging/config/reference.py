"""The table of keys in docs/configuration.md. ``python -m messaging.config.reference`` writes it anew."""

import re
from pathlib import Path

from messaging.config.environments import LEVELS
from messaging.config.keys import KEYS
from messaging.config.rules import Key

PAGE = Path(__file__).parents[2] / "docs" / "configuration.md"
_TABLE = re.compile(r"(?<=\| --- \| --- \| --- \| --- \|\n)(\| .*\n)+")


def page(text: str) -> str:
    """Return the page with its table of keys regenerated."""
    rows = [
        f"| `{key.path}` | {key.rule.allowed.partition(', such as')[0]} | {_default(key)} | {key.means} |\n"
        for key in KEYS
    ]
    return _TABLE.sub(lambda _: "".join(rows), text, count=1)


def _default(key: Key) -> str:
    values = {name: value for name in LEVELS if (value := key.default_in(name)) not in {None, ""}}
    if key.follows or not values:
        return key.follows
    if len(values) == len(LEVELS) and len(set(values.values())) == 1:
        return f"`{values.popitem()[1]}`"
    return ", ".join(f"{name} `{value}`" for name, value in values.items())


if __name__ == "__main__":
    PAGE.write_text(page(PAGE.read_text(encoding="utf-8")), encoding="utf-8")
