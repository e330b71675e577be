"""An image's name depends on everything that it is built from, and on nothing else."""

import shutil
import subprocess
import sys
from contextlib import ExitStack
from typing import TYPE_CHECKING

import pytest

from messaging import imports
from messaging.images import catalogue
from messaging.images.build import missing
from messaging.images.catalogue import IMAGES, PROJECT

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator
    from pathlib import Path

REGISTRY = {"kafka", "schema-registry"}
OWN = {"console", "services"}
ALL = {"base", "java", "haproxy", "python", "monitoring", "rabbitmq"} | REGISTRY | OWN
IMPORTS: dict[bytes, list[str]] = {}


@pytest.fixture(scope="module")
def original(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A copy of what the images are made from."""
    copy = tmp_path_factory.mktemp("checkout")
    for folder in ("images", "messaging"):
        shutil.copytree(
            PROJECT / folder, copy / folder, ignore=shutil.ignore_patterns("__pycache__"), symlinks=True
        )
    return copy


@pytest.fixture(autouse=True)
def copied(original: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    monkeypatch.setattr(catalogue, "ROOT", original)
    monkeypatch.setattr(catalogue, "CODE", original)
    monkeypatch.setattr(catalogue, "CERTIFICATES", original / "certificates")
    yield
    clear_cached_inputs()


@pytest.fixture(autouse=True)
def parse_each_text_once(monkeypatch: pytest.MonkeyPatch) -> None:
    """Naming the images parses 200 modules, of which a test changes at most one."""
    parse = imports._imports

    def known_imports(file: Path) -> list[str]:
        if (text := file.read_bytes()) not in IMPORTS:
            IMPORTS[text] = [*parse(file)]
        return IMPORTS[text]

    monkeypatch.setattr(imports, "_imports", known_imports)


@pytest.fixture
def borrow(original: Path) -> Iterator[Callable[[str], Path]]:
    """Returns the path of a file that a test may change or create; undoes that afterwards."""
    with ExitStack() as undo:

        def path(name: str) -> Path:
            file = original / name
            if not file.parent.exists():
                file.parent.mkdir()
                undo.callback(file.parent.rmdir)
            if file.exists():
                undo.callback(file.chmod, file.stat().st_mode)
                undo.callback(file.write_bytes, file.read_bytes())
            else:
                undo.callback(file.unlink, missing_ok=True)
            return file

        yield path


def clear_cached_inputs() -> None:
    """Clears the hashes of the images' inputs, which a process computes only once."""
    for image in IMAGES.values():
        vars(image).pop("inputs", None)


def names() -> dict[str, str]:
    """The images' names as a new process would find them."""
    clear_cached_inputs()
    return {role: image.reference for role, image in IMAGES.items()}


@pytest.mark.parametrize(
    ("changed", "renamed"),
    [
        ("images/base/packages", ALL),
        ("images/java/packages", {"java"} | REGISTRY),
        ("images/kafka/docker/launch", REGISTRY),
        ("images/schema-registry/docker/run", {"schema-registry"}),
        ("messaging/console/static/console.css", OWN),
        ("messaging/services/new.py", OWN),
        ("messaging/console/.DS_Store", set()),
        ("images/python/requirements.lock", {"python"} | OWN),
        ("messaging/cli/main.py", set()),
        ("images/kafka/README.md", set()),
        ("images/kafka/__pycache__/x.pyc", set()),
    ],
)
def test_changed_file_renames_only_the_images_that_are_built_from_it(
    borrow: Callable[[str], Path], changed: str, renamed: set[str]
) -> None:
    before = names()
    file = borrow(changed)
    content = file.read_bytes() if file.exists() else None
    file.write_bytes((content or b"") + b"# changed\n")

    after = names()

    assert {role for role in before if before[role] != after[role]} == renamed
    file.unlink() if content is None else file.write_bytes(content)
    assert names() == before


def test_services_image_has_the_consoles_tag_and_no_site_key() -> None:
    assert names()["services"] == names()["console"].replace("/console:", "/services:")
    assert IMAGES["services"].site_key is None, "earlier releases refuse a site file with another key"


def test_making_a_file_executable_renames_its_image(borrow: Callable[[str], Path]) -> None:
    before = names()["console"]

    borrow("images/console/Dockerfile").chmod(0o755)

    assert names()["console"] != before


def test_new_site_certificate_renames_every_image(borrow: Callable[[str], Path]) -> None:
    before = names()
    borrow("certificates/a.crt").write_text("one")

    assert not {*before.values()} & {*names().values()}


def test_package_lists_may_hold_comments(borrow: Callable[[str], Path]) -> None:
    borrow("images/python/packages").write_text("# what it needs\npython3  # runs it\n\nwget\n")

    assert IMAGES["python"].packages() == ["python3", "wget"]


@pytest.mark.parametrize(
    ("there", "built"),
    [
        ([], ["base", "java", "kafka", "schema-registry"]),
        (["base"], ["java", "kafka", "schema-registry"]),
        (["kafka"], ["base", "java", "schema-registry"]),
        (["schema-registry"], []),
    ],
)
def test_missing_parents_and_tools_are_built_before_their_image(there: list[str], built: list[str]) -> None:
    todo = missing([IMAGES["schema-registry"]], {IMAGES[role].reference for role in there})

    assert [image.role for image in todo] == built


def test_the_own_image_has_every_module_that_its_programs_load() -> None:
    files = PROJECT.glob("messaging/services/**/[a-z]*.py")
    services = ", ".join(".".join(file.relative_to(PROJECT).with_suffix("").parts) for file in files)
    script = (
        f"import sys, messaging.console.__main__, {services}\n"
        "assert not {'cryptography', 'docker', 'host', 'pulumi', 'typer'} & sys.modules.keys()\n"
        "for name, module in list(sys.modules.items()):\n"
        "    if name.startswith('messaging'): print(module.__file__)"
    )
    loaded = subprocess.run(
        [sys.executable, "-c", script], cwd=PROJECT, capture_output=True, text=True, check=True
    )
    sources = {str(PROJECT / name) for name, _ in IMAGES["console"].files()}

    assert [file for file in loaded.stdout.splitlines() if file not in sources] == []
