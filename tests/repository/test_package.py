"""The platform's package has one top-level name, all modules and data, and no private file of its builder."""

import json
import re
import shutil
import subprocess
import sys
import sysconfig
import tarfile
import zipfile

import pytest

from messaging.streams.catalogue import loading
from tests.support import harness, package

FOLDERS = ("components", "host", "images", "messaging", "monitoring", "policies/guardrails")
IMPORT = """
import importlib, pathlib, sys
root = pathlib.Path(sys.argv[1])
for file in sorted(root.glob("messaging/**/*.py")):
    if file.name != "__main__.py" and "project" not in file.parts:
        importlib.import_module(".".join(file.relative_to(root).with_suffix("").parts))
"""

LOAD = """
import base64, pickle, sys
for one in sys.argv[1:]:
    pickle.loads(base64.b64decode(one))
"""
OWN = "what an operator keeps in this checkout"
SETTINGS = ("Pulumi.dev.yaml", "Pulumi.prod.yaml", "schemas/streams.yaml", "policies/exceptions.json")


@pytest.fixture(scope="module")
def unpacked(tmp_path_factory):
    folder = tmp_path_factory.mktemp("wheel")
    shutil.unpack_archive(package.wheel(folder), folder / "unpacked", "zip")
    return folder / "unpacked"


def test_wheel_has_messaging_as_its_only_top_level_package(unpacked):
    assert [entry.name for entry in unpacked.iterdir() if not entry.name.endswith(".dist-info")] == [
        "messaging"
    ]


def run(unpacked, script, *arguments):
    """Runs a script in a new project's folder, where nothing but the package and what it needs is found."""
    places = f"{unpacked}:{sysconfig.get_path('purelib')}"
    command = [sys.executable, "-S", "-W", "ignore", "-c", script, *arguments]
    project = unpacked / "messaging" / "project"
    done = subprocess.run(
        command, env={"PYTHONPATH": places}, cwd=project, capture_output=True, text=True, check=False
    )
    assert done.returncode == 0, done.stderr


def test_every_module_is_found_without_the_checkout(unpacked):
    run(unpacked, IMPORT, unpacked)


def test_another_package_named_components_is_not_taken_for_a_checkout(unpacked, tmp_path):
    shutil.copytree(unpacked, tmp_path, dirs_exist_ok=True)
    (tmp_path / "components").mkdir()

    run(tmp_path, "import messaging.components.plan.listeners; assert messaging.DATA.name == 'messaging'")


def test_the_package_has_the_checkouts_modules_unchanged(unpacked):
    modules = [file.relative_to(unpacked) for file in unpacked.rglob("*.py")]

    assert [
        name for name in modules if (unpacked / name).read_bytes() != (harness.ROOT / name).read_bytes()
    ] == []


def test_providers_in_a_checkouts_state_can_be_loaded_in_a_new_project(unpacked):
    state = (harness.ROOT / "tests" / "data" / "released" / "dev.json").read_text()
    providers = set(re.findall(r'"__provider": "([^"]+)"', state))

    assert providers
    run(unpacked, LOAD, *providers)


def test_wheel_has_every_tracked_source_and_data_file(unpacked):
    tracked = subprocess.run(
        ["git", "ls-files", *FOLDERS], cwd=harness.ROOT, check=True, capture_output=True, text=True
    ).stdout.split()
    packed = {
        file: unpacked / "messaging" / file.removeprefix("messaging/").removeprefix("policies/")
        for file in tracked
        if (harness.ROOT / file).is_file()
    }

    missing = [file for file, place in packed.items() if not place.is_file()]
    assert missing == [], "name data files in MANIFEST.in, and modules that nobody imports in setup.py"


@pytest.mark.parametrize("part", [package.PLATFORM, package.CLIENT])
def test_packages_leave_out_the_builders_settings_and_untracked_files(tmp_path, part):
    source = package.source(tmp_path)
    for name in SETTINGS:
        (source / name).write_text(OWN)
    (source / ".pulumi" / "stacks").mkdir(parents=True)
    (source / "build" / "lib" / "messaging").mkdir(parents=True)
    for folder in [source, *(entry for entry in source.rglob("*") if entry.is_dir())]:
        for name in ("own", "own.py", "own.json", "own.yaml", "own.pem", ".own"):
            (folder / name).write_text(f'"""{OWN}"""')

    build = "from setuptools import build_meta as b; b.build_sdist('{0}'); b.build_wheel('{0}')"
    subprocess.run(
        [sys.executable, "-c", build.format(tmp_path)], cwd=source / part, check=True, capture_output=True
    )

    with zipfile.ZipFile(next(tmp_path.glob("*.whl"))) as wheel:
        packed = {name: wheel.read(name) for name in wheel.namelist()}
    with tarfile.open(next(tmp_path.glob("*.tar.gz"))) as sources:
        packed |= {entry.name: sources.extractfile(entry).read() for entry in sources if entry.isfile()}
    assert [name for name, content in packed.items() if OWN.encode() in content] == []


def test_project_template_has_the_policies_readme_and_no_exceptions(unpacked):
    policies = unpacked / "messaging" / "project" / "policies"

    assert (policies / "README.md").read_text() == (harness.ROOT / "policies" / "README.md").read_text()
    assert json.loads((policies / "exceptions.json").read_text()) == []


def test_new_project_has_a_catalogue_that_passes_schema_check(unpacked, tmp_path):
    environment = package.environment(tmp_path / "environment", next(unpacked.parent.glob("*.whl")))
    messaging = environment / "bin" / "messaging"
    subprocess.run([messaging, "new", "platform"], check=True, cwd=tmp_path)

    subprocess.run([messaging, "schema", "check"], check=True, cwd=tmp_path / "platform")
    assert "sensor-data" in {stream.name for stream in loading.load(tmp_path / "platform/schemas").streams}
    assert (tmp_path / "platform" / "schemas" / "streams.schema.json").is_file()
