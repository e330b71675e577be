"""The documents' links lead somewhere, and the commands that they print exist."""

import re
import shlex
from importlib.util import find_spec
from pathlib import Path

import pytest
from markdown_it import MarkdownIt
from typer.core import TyperGroup
from typer.main import get_command

from messaging.cli.main import app

ROOT = Path(__file__).parents[2]
DOCUMENTS = sorted(
    [
        *ROOT.glob("*.md"),
        *ROOT.glob("docs/**/*.md"),
        *(ROOT / name / "README.md" for name in ("images", "policies")),
    ]
)
each_document = pytest.mark.parametrize("document", DOCUMENTS, ids=lambda path: str(path.relative_to(ROOT)))


def anchors(document):
    """What a link may name in it."""
    titles = re.findall(r"(?m)^#+ (.+)$", document.read_text()) if document.suffix == ".md" else []
    return {re.sub(r"[^\w\- ]", "", title.lower()).replace(" ", "-") for title in titles}


def commands(document, program):
    """The arguments of each call of a program: in a line of a block, or between backticks."""
    text = document.read_text()
    found = re.findall(rf"(?m)(?:^|`|[|] ){re.escape(program)} ([^`|\n]+)", text)
    return [shlex.split(line, comments=True) for line in found]


@each_document
def test_every_link_leads_somewhere(document):
    links = re.findall(r"\]\(([^):\s]+)\)", document.read_text())

    for target, _, anchor in (link.partition("#") for link in links):
        led = document.parent / target if target else document
        assert led.exists(), target
        assert not anchor or anchor in anchors(led), f"{target}#{anchor}"


@each_document
def test_blocks_in_a_list_are_indented_as_the_site_needs_it(document):
    """With fewer than four spaces, the site ends the list there, and numbers the next step 1 again."""
    text = document.read_text()
    blocks = [token for token in MarkdownIt().parse(text) if token.level == 2 and token.map]
    first_lines = [text.splitlines()[block.map[0]] for block in blocks]

    assert [line for line in first_lines if re.match(r" {1,3}\S", line)] == []


def parsed(command, words):
    """The words that are left when a command has read them. Nothing is run, no option's callback either."""
    context = command.context_class(command, info_name=command.name)
    _, rest, _ = command.make_parser(context).parse_args(words)
    if not isinstance(command, TyperGroup) or not rest:
        return rest
    part = command.get_command(context, rest[0])
    return rest if part is None else parsed(part, rest[1:])


@each_document
def test_every_command_exists_with_its_options(document):
    targets = re.findall(r"(?m)^([a-z-]+):", (ROOT / "Makefile").read_text())

    assert [words for words in commands(document, "messaging") if parsed(get_command(app), words)] == []
    assert {words[0] for words in commands(document, "make")} <= {*targets, ".venv/.installed"}
    assert [words[0] for words in commands(document, "python -m") if find_spec(words[0]) is None] == []
