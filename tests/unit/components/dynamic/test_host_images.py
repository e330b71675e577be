"""Images for other Docker hosts: a preview says what will be copied, and nothing is copied twice."""

from contextlib import contextmanager

import pytest

from components.dynamic import host_images, preflight_facts
from components.dynamic.host_images import HostImagesProvider
from messaging.engine.docker_engine import NoAnswerError

THERE = "ssh://ops@10.0.0.1"
INPUTS = {"dockerHost": THERE, "images": ["i/kafka:1", "i/registry:1"], "previewing": True}


@pytest.fixture
def engines(monkeypatch):
    """What each engine has, by its address; the operator's has none."""
    images = {"": {"i/kafka:1", "i/registry:1"}, THERE: set()}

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
    engines[THERE] = {"i/registry:1"}
    assert checked().failures == []
    told = capsys.readouterr().out
    assert "i/kafka:1" in told
    assert "i/registry:1" not in told

    made = HostImagesProvider().create(checked(previewing=False).inputs).outs

    assert engines[THERE] == engines[""]
    assert "copying 1 image" in capsys.readouterr().out
    assert not HostImagesProvider().diff("id", made, checked().inputs).changes
    assert not capsys.readouterr().out


def test_a_host_that_has_lost_its_images_gets_them_again(engines):
    made = HostImagesProvider().create(checked(previewing=False).inputs).outs
    engines[THERE].clear()

    assert HostImagesProvider().diff("id", made, checked().inputs).changes


def test_images_that_are_nowhere_and_hosts_that_do_not_answer_are_left_to_the_preflight_check(engines):
    engines[""].clear()
    assert checked().inputs["missing"] == []
    del engines[THERE]
    assert checked().inputs["missing"] == []
    assert checked().failures == []
