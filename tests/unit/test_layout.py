"""Who may import whom: what is kept apart can be understood, tested and shipped apart."""

import ast
import importlib
from collections import defaultdict
from graphlib import TopologicalSorter
from pathlib import Path

import pytest

PROJECT = Path(__file__).resolve().parents[2]
OURS = {"benchmarks", "components", "host", "images", "messaging", "plugins", "policies", "tests"}
ALLOWED = {
    "components": {"messaging"},
    "host": set(),
    "images": {"host", "messaging"},  # .site.yaml has one reader, with its limits
    "messaging": {"host"},
    "plugins": {"host", "messaging"},
    # A guardrail that shares code with the program shares its faults.
    "policies": set(),
}


def imported(path):
    for node in ast.walk(ast.parse(path.read_text())):
        if isinstance(node, ast.Import):
            yield from (alias.name.partition(".")[0] for alias in node.names)
        elif isinstance(node, ast.ImportFrom):
            yield (node.module or "").partition(".")[0]


@pytest.mark.parametrize("folder", sorted(ALLOWED))
def test_a_folder_imports_only_what_it_may(folder):
    for path in (PROJECT / folder).rglob("*.py"):
        forbidden = set(imported(path)) & OURS - ALLOWED[folder] - {folder}
        assert not forbidden, f"{path.relative_to(PROJECT)} imports {', '.join(sorted(forbidden))}"


def test_no_folders_of_messaging_need_each_other():
    needs = defaultdict(set)
    for path in (PROJECT / "messaging").glob("*/*.py"):
        for node in ast.walk(ast.parse(path.read_text())):
            package, _, module = (getattr(node, "module", None) or "").partition(".")
            if package == "messaging" and (folder := module.partition(".")[0]) != path.parent.name:
                needs[path.parent.name].add(folder)

    assert {"backup", "cli", "reading"} <= set(TopologicalSorter(needs).static_order())
    assert "cli" not in set().union(*needs.values()), "what others need is no part of the command line"


def test_no_provider_module_is_called_like_what_it_imports():
    """Run as a script, such a module would import itself."""
    for path in (PROJECT / "components" / "dynamic").glob("*.py"):
        assert path.stem not in set(imported(path)) - OURS


@pytest.mark.parametrize("name", ["components.plan.listeners", "host.context", "plugins.docker.labels"])
def test_a_module_is_the_same_under_the_name_that_it_has_once_installed(name):
    assert importlib.import_module(f"messaging.{name}") is importlib.import_module(name)
