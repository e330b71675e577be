"""Names of modules. `lint-imports` checks the layers."""

import ast
import importlib
from pathlib import Path

import pytest

PROJECT = Path(__file__).resolve().parents[2]
OURS = {"benchmarks", "components", "host", "images", "messaging", "plugins", "policies", "tests"}


def imported(path):
    for node in ast.walk(ast.parse(path.read_text())):
        if isinstance(node, ast.Import):
            yield from (alias.name.partition(".")[0] for alias in node.names)
        elif isinstance(node, ast.ImportFrom):
            yield (node.module or "").partition(".")[0]


def test_no_provider_module_has_the_name_of_a_package_that_it_imports():
    """Run as a script, such a module would import itself."""
    for path in (PROJECT / "components" / "dynamic").glob("*.py"):
        assert path.stem not in set(imported(path)) - OURS


@pytest.mark.parametrize(
    "name", ["components.plan.listeners", "host.context", "plugins.docker.container_form"]
)
def test_installed_name_and_checkout_name_import_the_same_module(name):
    assert importlib.import_module(f"messaging.{name}") is importlib.import_module(name)
