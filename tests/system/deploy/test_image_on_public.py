"""The project's own image beside public ones, built as `pulumi up` builds it.

It needs a Docker engine and a package index. With built images, Debian with Python stands in for the public
Python, and that takes apt, too.
"""

import secrets
from contextlib import ExitStack

import pytest

from messaging import own_image
from messaging.components.dynamic import preflight_facts
from messaging.docker.docker_engine import DockerEngineError, connected, pull_if_missing
from messaging.images import daemon, debian
from messaging.images.build import CACHE
from messaging.images.catalogue import IMAGES
from messaging.images.steps import Log
from tests.support import harness
from tests.support.site_images import images_in_use


@pytest.fixture
def python(tmp_path):
    """An image with Python, under a name of its own."""
    name = f"messaging-test-{secrets.token_hex(4)}:1"
    if public := images_in_use().get("python"):
        with connected() as client:
            pull_if_missing(client, public)
    parent = public or debian.add_packages(
        IMAGES["base"].reference,
        ["python3"],
        cache=CACHE / "apt",
        label="LABEL a=b",
        log=Log(tmp_path / "log"),
    )
    daemon.ask("image", "tag", parent, name)
    with ExitStack() as removals:
        for image in (name, *own_image.on_public(name)):
            removals.callback(daemon.ask, "image", "rm", "--force", image)
        yield name


def test_the_built_image_imports_the_services_and_a_rebuild_reuses_its_packages(python):
    layers = own_image.on_public(python)
    preflight_facts.build("", python)
    packages = daemon.ask("image", "inspect", "--format={{.Id}}", layers.packages)
    daemon.ask("image", "rm", layers.sources)

    preflight_facts.build("", python)

    script = "import os, messaging.console.__main__, messaging.services.backup; print(os.getuid())"
    assert harness.run_once(layers.sources, ["python3", "-c", script]).strip() == "1000"
    assert daemon.ask("image", "inspect", "--format={{.Id}}", layers.packages) == packages


def test_the_build_fails_with_advice_if_the_index_lacks_the_packages(python, tmp_path, monkeypatch):
    monkeypatch.setenv("PIP_NO_INDEX", "1")
    monkeypatch.setenv("PIP_FIND_LINKS", str(tmp_path))

    with pytest.raises(DockerEngineError, match=r"pip cannot download .* messaging:images\.services"):
        preflight_facts.build("", python)
