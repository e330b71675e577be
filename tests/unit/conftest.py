"""Fixtures of the unit tests: a recording engine, settings, a Schema Registry on real HTTP, and a project."""

import asyncio
import json
import sys
from types import SimpleNamespace
from typing import TYPE_CHECKING, Any

import pytest
from pulumi.runtime import mocks, stack
from pulumi.runtime.config import _SECRET_KEYS, CONFIG
from pulumi.runtime.proto import source_pb2
from pulumi.runtime.settings import reset_options

from messaging.config import settings as configuration
from tests.fakes import registry as fake_registry
from tests.fakes.pulumi_cli import Pulumi
from tests.fakes.pulumi_engine import PulumiEngine
from tests.support import default_settings
from tests.support.default_settings import IMAGES, PRODUCTION_IMAGES
from tests.unit.configured import PINS

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator
    from pathlib import Path

    from messaging.config.settings import Settings
    from tests.unit.configured import Configure, Load


@pytest.fixture
def registry():
    with fake_registry.running() as fake:
        yield fake


@pytest.fixture
def load(tmp_path: Path, engine: PulumiEngine, configure: Configure) -> Load:
    """Loads settings from keyword arguments, of which dicts become JSON, and from a site file's text."""

    def read(site: str | None = None, pins: str = PINS, environment: str = "dev", **values: Any) -> Settings:
        (tmp_path / "images").mkdir(exist_ok=True)
        (tmp_path / "images" / "registry.yaml").write_text(pins)
        if site is not None:
            (tmp_path / ".site.yaml").write_text(site)
        texts = {
            key: json.dumps(value) if isinstance(value, dict) else str(value) for key, value in values.items()
        }
        configure({"environment": environment} | texts)
        return configuration.load(tmp_path)

    return read


@pytest.fixture
def project(tmp_path, monkeypatch):
    """A project with the stack dev, as the current folder."""
    folder = tmp_path / "project"
    folder.mkdir()
    (folder / "Pulumi.yaml").write_text("name: messaging\nruntime: python\n")
    (folder / "Pulumi.dev.yaml").write_text("config:\n  messaging:environment: dev\n")
    monkeypatch.chdir(folder)
    return SimpleNamespace(folder=folder)


@pytest.fixture
def pulumi(project, tmp_path, monkeypatch):
    """A fake Pulumi CLI without any stack."""
    folder = tmp_path / "bin"
    folder.mkdir()
    monkeypatch.setattr(sys, "executable", str(folder / "python"))
    return Pulumi(folder, project.folder.as_uri())


@pytest.fixture
def configure() -> Iterator[Callable[[dict[str, str]], None]]:
    """Sets the stack's configuration, keys without a namespace being the project's; undone afterwards.

    A password is a secret unless its key ends in ``!``.
    """
    before = CONFIG.get(), _SECRET_KEYS.get()

    def set_config(values: dict[str, str]) -> None:
        full = {key if ":" in key else f"messaging:{key}": value for key, value in values.items()}
        CONFIG.set({key.removesuffix("!"): value for key, value in full.items()})
        _SECRET_KEYS.set({key for key in full if key.endswith(("Password", "Secret", "Secrets"))})

    set_config({})
    yield set_config
    CONFIG.set(before[0])
    _SECRET_KEYS.set(before[1])


@pytest.fixture(scope="session")
def platforms() -> dict[str, PulumiEngine]:
    """Caches the program's registrations by environment. It runs once, so tests must not change them."""
    return {}


@pytest.fixture
def program(platforms: dict[str, PulumiEngine], request: pytest.FixtureRequest) -> PulumiEngine:
    """The project's own program for the development stack."""
    return _run_once("dev", IMAGES, platforms, request)


@pytest.fixture
def production_program(platforms: dict[str, PulumiEngine], request: pytest.FixtureRequest) -> PulumiEngine:
    """The project's own program for the production stack."""
    return _run_once("prod", IMAGES | PRODUCTION_IMAGES, platforms, request)


def _run_once(
    environment: str,
    images: dict[str, str],
    platforms: dict[str, PulumiEngine],
    request: pytest.FixtureRequest,
) -> PulumiEngine:
    if environment not in platforms:
        request.getfixturevalue("configure")({"environment": environment, "images": json.dumps(images)})
        engine = request.getfixturevalue("recording_engine")(environment)
        engine.run_project()
        platforms[environment] = engine
    return platforms[environment]


@pytest.fixture
def engine(recording_engine: Callable[[str], PulumiEngine]) -> PulumiEngine:
    """A fresh recording engine with an event loop of its own."""
    return recording_engine("dev")


@pytest.fixture
def recording_engine(
    configure: Callable[[dict[str, str]], None], monkeypatch: pytest.MonkeyPatch
) -> Iterator[Callable[[str], PulumiEngine]]:
    """Makes the one recording engine of a test, for a stack."""
    # The SDK sends each resource's call stack. Below pytest, that takes a quarter of a program's time.
    monkeypatch.setattr("pulumi.runtime.resource._get_stack_trace", source_pb2.StackTrace)
    loop = asyncio.new_event_loop()
    asyncio.set_event_loop(loop)

    def make(stack_name: str) -> PulumiEngine:
        recording = PulumiEngine()
        mocks.set_mocks(
            recording.mocks, project="messaging", stack=stack_name, preview=False, monitor=recording
        )
        # The stack itself is registered by now, also for a test that registers nothing else.
        loop.run_until_complete(stack.wait_for_rpcs())
        return recording

    yield make
    # A test that forgets this fixture must not run on what another one left behind.
    reset_options()
    loop.close()
    asyncio.set_event_loop(None)


@pytest.fixture(autouse=True)
def restore_tracebacks() -> Iterator[None]:
    """Restores full tracebacks, which a provider's refusal shortens for the whole process."""
    yield
    sys.__dict__.pop("tracebacklimit", None)


@pytest.fixture(autouse=True)
def reset_output_options() -> Iterator[None]:
    """Resets options such as `-o json`, which a command sets for the whole process."""
    yield
    if output := sys.modules.get("messaging.cli.output"):
        vars(output.options).update(vars(output.OutputOptions()))


@pytest.fixture
def dev() -> Settings:
    return default_settings.dev()


@pytest.fixture
def prod() -> Settings:
    return default_settings.prod()


@pytest.fixture(autouse=True)
def _forget_entry_files() -> None:
    """Each test is a program of its own. It imports nothing, because most tests need no Pulumi."""
    if provider := sys.modules.get("messaging.components.dynamic.provider"):
        provider.entry_files.clear()
