"""Maven's downloads are verified against a list of checksums."""

import hashlib
import subprocess
import sys
from types import SimpleNamespace
from typing import TYPE_CHECKING, Any

import pytest

from messaging.docker.errors import HostError
from messaging.images import downloads
from messaging.images.catalogue import PROJECT
from messaging.images.steps import Log
from tests.support.harness import needs

if TYPE_CHECKING:
    from pathlib import Path

MAVEN = """\
import pathlib, sys
said = dict(a.split('=', 1) for a in sys.argv[1:] if '=' in a)
target = pathlib.Path(said['-DoutputDirectory'])
target.mkdir(parents=True, exist_ok=True)
(target / 'a.jar').write_text('good')
"""


class Downloads:
    """A fake image with a list of checksums."""

    def __init__(self, folder: Path) -> None:
        self.image: Any = SimpleNamespace(folder=folder, role="it", version="1")
        self.folder = folder
        self.target = folder / "target"

    def run(self, **files: str) -> None:
        """Lists the checksums of `files`, which has each jar's content by its stem, and then downloads."""
        lines = [f"{hashlib.sha256(text.encode()).hexdigest()}  {name}.jar\n" for name, text in files.items()]
        (self.folder / downloads.LIST).write_text("".join(lines))
        log = Log(self.folder / "log")
        downloads.artifacts(self.image, target=self.target, repository=self.folder / "maven", log=log)


@pytest.fixture
def maven(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Downloads:
    script = tmp_path / "bin" / "mvn"
    script.parent.mkdir()
    script.write_text(f"#!{sys.executable}\n{MAVEN}")
    script.chmod(0o755)
    monkeypatch.setenv("PATH", f"{script.parent}:/usr/bin:/bin")
    return Downloads(tmp_path)


@pytest.mark.parametrize(
    ("listed", "expected"),
    [({"a": "other"}, "a.jar"), ({"a": "good", "b": "b"}, ": b.jar"), ({}, "a.jar")],
)
def test_changed_missing_or_unlisted_artifact_is_refused_by_name(
    maven: Downloads, listed: dict[str, str], expected: str
) -> None:
    with pytest.raises(HostError, match=expected):
        maven.run(**listed)


@needs("sha256sum")
def test_lock_writes_a_list_that_sha256sum_accepts(maven: Downloads) -> None:
    maven.run(a="good")
    (maven.folder / downloads.LIST).unlink()

    listed = downloads.lock(maven.image, Log(maven.folder / "log"))

    subprocess.run(["sha256sum", "-c", listed], cwd=maven.target, check=True)


def test_python_image_pins_the_same_versions_as_the_project() -> None:
    of_project, of_image = (
        {line.split()[0] for line in (PROJECT / file).read_text().splitlines() if "==" in line}
        for file in ("requirements.lock", "images/python/requirements.lock")
    )

    assert of_image
    # Only pulumi-policy holds the project's protobuf back, and grpcio-tools with it.
    assert {pin.partition("==")[0] for pin in of_image - of_project} <= {"grpcio-tools", "protobuf"}
