"""Images for other Docker hosts: a preview says what will be copied, and nothing is copied twice."""

from contextlib import contextmanager

import pytest

from messaging.components.dynamic import host_images, preflight_facts
from messaging.components.dynamic.host_images import HostImagesProvider
from messaging.docker.docker_engine import NoAnswerError

REMOTE = "ssh://ops@10.0.0.1"
INPUTS = {"dockerHost": REMOTE, "images": ["i/kafka:1", "i/registry:1"], "previewing": True}


@pytest.fixture
def engines(monkeypatch):
    """The images of each Docker engine, by its address. The operator's engine has the empty address."""
    images = {"": {"i/kafka:1", "i/registry:1"}, REMOTE: set()}

    @contextmanager
    def connected(address=""):
        if address not in images:
            raise NoAnswerError("nobody answers")
        yield images[address]

    for module in (host_images, preflight_facts):
        monkeypatch.setattr(module, "connected", connected)
        monkeypatch.setattr(module, "has_image", lambda engine, image: image in engine)
    monkeypatch.setattr(
        host_images, "copy_images", lambda _, target, images, _progress: target.update(images)
    )
    return images


def checked(**more):
    return HostImagesProvider().check({}, INPUTS | more)


def test_a_preview_names_what_an_update_then_copies_once(engines, capsys):
    engines[REMOTE] = {"i/registry:1"}
    assert checked().failures == []
    output = capsys.readouterr().out
    assert "i/kafka:1" in output
    assert "i/registry:1" not in output

    state = HostImagesProvider().create(checked(previewing=False).inputs).outs

    assert engines[REMOTE] == engines[""]
    assert "copying 1 image" in capsys.readouterr().out
    assert not HostImagesProvider().diff("id", state, checked().inputs).changes
    assert not capsys.readouterr().out


def test_a_host_that_has_lost_its_images_gets_them_again(engines):
    state = HostImagesProvider().create(checked(previewing=False).inputs).outs
    engines[REMOTE].clear()

    assert HostImagesProvider().diff("id", state, checked().inputs).changes


def test_check_does_not_fail_for_unavailable_images_or_unreachable_hosts(engines):
    engines[""].clear()
    assert checked().inputs["missing"] == []
    del engines[REMOTE]
    assert checked().inputs["missing"] == []
    assert checked().failures == []
