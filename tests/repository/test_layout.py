"""Names of modules, and the imports of the Node.js client. `lint-imports` checks Python's layers."""

import ast
import re
import subprocess
import sys
from graphlib import TopologicalSorter
from pathlib import Path

PROJECT = Path(__file__).resolve().parents[2]


def imported(path):
    for node in ast.walk(ast.parse(path.read_text())):
        if isinstance(node, ast.Import):
            yield from (alias.name.partition(".")[0] for alias in node.names)
        elif isinstance(node, ast.ImportFrom):
            yield (node.module or "").partition(".")[0]


def test_no_provider_module_has_the_name_of_a_package_that_it_imports():
    """Run as a script, such a module would import itself."""
    for path in (PROJECT / "components" / "dynamic").glob("*.py"):
        assert path.stem not in set(imported(path))


DOCKER_CALLS = re.compile(
    r"\.(exec_(create|start|run)|create_container\w*|attach_socket|(put|get)_archive)\b|\.containers\.(run|create)\("
)


def test_only_the_docker_layer_runs_commands_creates_containers_and_copies_files():
    """Use `run_in`, `get_page`, `helper_container` and `put_files`. The plugin implements a resource."""
    sources = (PROJECT / "messaging").glob("**/*.py", recurse_symlinks=True)
    callers = {
        path.relative_to(PROJECT).as_posix() for path in sources if DOCKER_CALLS.search(path.read_text())
    }

    assert callers == {
        "messaging/docker/commands.py",
        "messaging/docker/files.py",
        "messaging/docker/helpers.py",
        "messaging/plugins/docker/container.py",
    }


def run(program, folder):
    return subprocess.run(
        [sys.executable, "-c", program], cwd=folder, capture_output=True, text=True, check=False
    )


def test_the_components_are_the_same_classes_under_their_folders_name():
    program = "import components, messaging.components as ours; assert components.Stream is ours.Stream"

    assert run(program, PROJECT).returncode == 0


def test_a_policy_cannot_register_under_the_folders_name_where_no_pack_would_serve_it():
    assert "import messaging.guardrails" in run("import guardrails.rule", PROJECT / "policies").stderr


def test_each_module_that_the_source_starts_by_its_name_exists():
    started = re.compile(r"""(?:"-m", |\brun\()"(messaging[\w.]*)"|-m (messaging[a-z_.]*[a-z])(?![\w.])""")
    files = [PROJECT / "Makefile", *(PROJECT / "messaging").rglob("*.py", recurse_symlinks=True)]
    names = {"".join(match) for file in files for match in started.findall(file.read_text())}
    places = {name: PROJECT.joinpath(*name.split(".")) for name in names}

    assert "messaging.images" in names
    assert [
        name
        for name, place in places.items()
        if not (place.with_suffix(".py").is_file() or (place / "__main__.py").is_file())
    ] == []


def test_node_client_has_no_import_cycle():
    """Imports of types and lazy `require` calls count, too. The error lists the modules of a cycle."""
    source = PROJECT / "clients" / "node" / "src"
    imports = {
        path: [
            (path.parent / f"{name}.ts").resolve()
            for name in re.findall(r"""\b(?:from|import|require)[ (]+["'](\.[\w./]+)""", path.read_text())
        ]
        for path in source.rglob("*.ts")
    }

    assert source / "errors.ts" in imports[source / "login" / "secrets.ts"]
    TopologicalSorter(imports).prepare()
