"""The manifests and locks of the Node.js client, and the Debian packages that its installation needs."""

import json
import shutil
import subprocess

import pytest

from messaging.machine import packages
from tests.support import harness

FOLDER = harness.ROOT / "clients" / "node"
SHARED = (
    "name",
    "version",
    "description",
    "license",
    "private",
    "engines",
    "dependencies",
    "peerDependencies",
    "peerDependenciesMeta",
)


def manifest(folder):
    return json.loads((folder / "package.json").read_text())


def test_top_level_manifest_matches_the_node_clients_manifest():
    """npm cannot install from a folder of a git repository: it reads the manifest at the top."""
    repository = manifest(harness.ROOT)
    folder = manifest(FOLDER)

    assert {key: repository[key] for key in SHARED} == {key: folder[key] for key in SHARED}
    assert repository["files"] == [f"clients/node/{file}" for file in folder["files"]]
    assert [repository[key] for key in ("main", "types")] == [
        f"clients/node/{folder[key]}" for key in ("main", "types")
    ]


@pytest.mark.parametrize(
    "folder",
    [FOLDER, FOLDER / "librdkafka", harness.ROOT / "tests" / "node"],
    ids=["client", "librdkafka", "tools"],
)
def test_a_lock_has_a_hash_for_each_package_and_no_address(folder):
    lock = json.loads((folder / "package-lock.json").read_text())
    own, *others = lock["packages"].values()

    assert own["dependencies"] == manifest(folder)["dependencies"]
    assert [package for package in others if "integrity" not in package or "resolved" in package] == []


@harness.needs("node")
@pytest.mark.parametrize(
    ("folder", "dist"), [(FOLDER, "dist"), (harness.ROOT, "clients/node/dist")], ids=["folder", "repository"]
)
def test_require_finds_the_client_its_testing_module_and_its_manifest(folder, dist, tmp_path):
    files = {
        "": f"{dist}/index.js",
        "/testing": f"{dist}/testing.js",
        "/package.json": "package.json",
    }
    package = tmp_path / "node_modules" / "iot-platform-messaging"
    (package / dist).mkdir(parents=True)
    shutil.copy(folder / "package.json", package)
    for file in files.values():
        (package / file).touch()
    program = f"for (const path of {[*files]}) console.log(require.resolve('{package.name}' + path))"

    resolved = subprocess.check_output(["node", "-e", program], cwd=tmp_path, text=True)

    assert resolved.splitlines() == [str(package / file) for file in files.values()]


def test_install_script_names_each_debian_package_of_the_build():
    script = (FOLDER / "librdkafka" / "install.js").read_text()

    built = [need.package for need in packages.NODE_CLIENT]
    assert built
    assert [name for name in built if f'"{name}"' not in script] == []
