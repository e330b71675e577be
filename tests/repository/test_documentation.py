"""The documents' links lead somewhere, and the commands that they print exist."""

import re
import shlex
import subprocess
from functools import cache
from importlib.util import find_spec
from pathlib import Path

import pytest
from markdown_it import MarkdownIt
from typer.core import TyperGroup
from typer.main import get_command

from docs.site import commands as command_reference
from messaging.cli.main import app

ROOT = Path(__file__).parents[2]
COMMAND_LINE = get_command(app)
DOCUMENTS = sorted(
    [
        *ROOT.glob("*.md"),
        *ROOT.glob("docs/**/*.md"),
        *(ROOT / name / "README.md" for name in ("images", "policies")),
    ]
)
each_document = pytest.mark.parametrize("document", DOCUMENTS, ids=lambda path: str(path.relative_to(ROOT)))


@cache
def anchors(document):
    """The anchors of a page's headings. A comment in a block of code is not a heading."""
    text = document.read_text() if document.suffix == ".md" else ""
    titles = re.findall(r"(?m)^#+ (.+)$", re.sub(r"(?ms)^ *```.*?^ *```", "", text))
    return {re.sub(r"[^\w\- ]", "", title.lower()).replace(" ", "-") for title in titles}


def commands(document, program):
    """The arguments of each call of a program: in a line of a block, or between backticks."""
    text = document.read_text()
    if document == command_reference.PAGE:  # its blocks are usage lines with placeholders
        text = re.sub(r"(?s)```.*?```", "", text)
    lines = re.findall(rf"(?m)(?:^|`|[|] ){re.escape(program)} ([^`|\n]+)", text)
    return [shlex.split(line, comments=True) for line in lines]


@each_document
def test_every_link_leads_somewhere(document):
    links = re.findall(r"\]\(([^):\s]+)\)", document.read_text())

    for target, _, anchor in (link.partition("#") for link in links):
        linked = document.parent / target if target else document
        assert linked.exists(), target
        assert not anchor or anchor in anchors(linked), f"{target}#{anchor}"


def test_pages_and_anchors_that_sources_and_messages_name_exist():
    """Tests are left out, because they make up pages. Elsewhere, docs/PAGE.md stands for any page."""
    reference = r"docs/[A-Za-z0-9_/-]+\.md(#[A-Za-z0-9_-]+)?"
    search = ["git", "grep", "--untracked", "--no-color", "--no-column", "-InoE", reference, "--", ":!tests"]
    matches = subprocess.run(search, cwd=ROOT, check=True, capture_output=True, text=True).stdout

    broken = []
    for match in matches.splitlines():
        page, _, anchor = match.rpartition(":")[2].partition("#")
        if page.lower() == "docs/page.md":
            continue
        if not (ROOT / page).is_file() or (anchor and anchor not in anchors(ROOT / page)):
            broken.append(match)

    assert broken == []


def test_messages_name_a_heading_by_its_anchor_so_that_it_is_checked():
    in_quotes = r"""docs/[a-z/-]+\.md, ("|«)[A-Z]|("|«)[A-Z][^"«]+("|») in docs/"""
    sources = ("*.py", "*.ts", "*.yaml", ".ci", ":!tests")
    search = ["git", "grep", "--untracked", "-InE", in_quotes, "--", *sources]

    assert subprocess.run(search, cwd=ROOT, check=False, capture_output=True, text=True).stdout == ""


def test_navigation_of_the_site_lists_every_page():
    listed = re.findall(r"(?m): (docs/\S+\.md)$", (ROOT / "docs/site/mkdocs.yml").read_text())

    assert {ROOT / page for page in listed} == set(ROOT.glob("docs/**/*.md"))


def test_command_reference_matches_the_command_line():
    """If this fails, run `make docs`."""
    assert command_reference.PAGE.read_text().splitlines() == command_reference.page().splitlines()


def test_command_reference_explains_every_argument_and_option():
    """If this fails, give the parameter a help text."""
    assert re.findall(r"(?m)^\| (.+) \|  \|$", command_reference.PAGE.read_text()) == []


@each_document
def test_blocks_in_a_list_are_indented_as_the_site_needs_it(document):
    """With fewer than four spaces, the site ends the list there, and numbers the next step 1 again."""
    text = document.read_text()
    blocks = [token for token in MarkdownIt().parse(text) if token.level == 2 and token.map]
    first_lines = [text.splitlines()[block.map[0]] for block in blocks]

    assert [line for line in first_lines if re.match(r" {1,3}\S", line)] == []


@cache
def subcommand(group, name):
    """A group builds its command again at each call, which is slow."""
    return group.get_command(group.context_class(group), name)


def parsed(command, words):
    """The words that are left when a command has read them. Nothing is run, no option's callback either."""
    context = command.context_class(command, info_name=command.name)
    _, rest, _ = command.make_parser(context).parse_args(words)
    if not isinstance(command, TyperGroup) or not rest:
        return rest
    part = subcommand(command, rest[0])
    return rest if part is None else parsed(part, rest[1:])


@each_document
def test_every_command_exists_with_its_options(document):
    targets = re.findall(r"(?m)^([a-z-]+):", (ROOT / "Makefile").read_text())

    assert [words for words in commands(document, "messaging") if parsed(COMMAND_LINE, words)] == []
    assert {words[0] for words in commands(document, "make")} <= {*targets, ".venv/.installed"}
    assert [words[0] for words in commands(document, "python -m") if find_spec(words[0]) is None] == []
