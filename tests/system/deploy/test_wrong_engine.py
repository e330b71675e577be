"""An operator with another Docker engine cannot empty the state, and the state has no local paths."""

import json
import os
import tempfile

import pytest

from tests.fakes import docker_api
from tests.support.engines import plain_pulumi, resources

EMPTY_ENGINE = {
    "/_ping": b"OK",
    "/info": {"ID": "another"},
    "/containers/json": [],
    "/networks": [],
    "/volumes": {"Volumes": []},
}
"""tests/system/hosts/test_another_engine.py has a real one."""


@pytest.fixture
def elsewhere():
    """The environment of an operator with another engine."""
    with (
        tempfile.TemporaryDirectory() as folder,  # a socket's path may not be long
        docker_api.serve(EMPTY_ENGINE, socket=f"{folder}/docker.sock") as address,
    ):
        yield {"DOCKER_HOST": address}


def test_another_engine_drops_nothing_from_the_state(platform, elsewhere):
    before = resources(platform)

    for refused in (
        plain_pulumi(platform, "destroy", "--yes", "--skip-preview", environment=elsewhere, check=False),
        plain_pulumi(platform, "refresh", "--yes", environment=elsewhere, check=False),
        platform.pulumi("refresh", "--yes", "--skip-preview", environment=elsewhere, check=False),
    ):
        assert refused.code != 0, refused.text
        assert "another Docker engine" in refused.text, refused.text

    assert resources(platform) == before
    for own in (str(platform.root), f"{os.environ['HOME']}/", ".sock", "/lib/python", "file:"):
        assert own not in json.dumps(before)
