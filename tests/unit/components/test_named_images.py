"""A run warns if the stack names the project's image of another release."""

import json

import pulumi
import pytest

from messaging.config.image_settings import release_warning
from messaging.own_image import VERSION
from tests.support.default_settings import IMAGES, PRODUCTION_IMAGES


@pytest.mark.parametrize(
    ("role", "image", "warns"),
    [
        ("services", "iot-platform/services:0.1.0-55c266b3c8ed", True),
        ("console", "iot-platform/console:0.10.0-62002d11b466", True),
        ("services", f"mirror.example.org:5000/services:0.10.0-62002d11b466@sha256:{'a' * 64}", True),
        ("services", f"iot-platform/services:{VERSION}-55c266b3c8ed", False),
        ("services", "mirror.example.org/services:1.2.3", False),
        ("kafka", "iot-platform/kafka:4.4.0-004ec96f557e", False),
    ],
)
def test_only_the_projects_image_of_another_release_gets_a_warning(
    configure, engine, monkeypatch, role, image, warns
):
    warnings = []
    monkeypatch.setattr(pulumi.log, "warn", lambda text, *_: warnings.append(text))
    sections = {
        "images": IMAGES | PRODUCTION_IMAGES | {role: image},
        "ui": {"product": "console"},
        "backup": {"to": "/srv/backup"},
    }
    configure({"environment": "dev"} | {key: json.dumps(section) for key, section in sections.items()})

    engine.run_project()

    assert any(image in text and f"messaging:images.{role}" in text for text in warnings) == warns


def warning_for(load, built_tag, *, are_arguments=False):
    named = {
        "console": "iot-platform/console:0.1.0-55c266b3c8ed",
        "services": f"mirror.example.org:5000/services:0.1.0-55c266b3c8ed@sha256:{'a' * 64}",
    }
    site = f"images: {{console: 'iot-platform/console:{built_tag}'}}"
    settings = load(site, images=named, ui={"product": "console"}, mqtt={"enabled": True})
    return release_warning(settings.images, "prod", are_arguments=are_arguments)


def test_the_warning_has_a_command_for_each_outdated_image(load):
    tag = f"{VERSION}-62002d11b466"
    text, *commands = warning_for(load, tag).splitlines()

    assert f"push iot-platform/console:{tag} as mirror.example.org:5000/services:{tag}." in text
    assert [line.removeprefix("  pulumi config set --stack prod --path ") for line in commands] == [
        f"messaging:images.console iot-platform/console:{tag}",
        f"messaging:images.services mirror.example.org:5000/services:{tag}",
    ]


def test_the_warning_has_no_command_for_a_component_or_before_the_new_image_is_built(load):
    assert warning_for(load, f"{VERSION}-62002d11b466", are_arguments=True).endswith(
        f"tag {VERSION}-62002d11b466"
    )
    assert "pulumi config" not in warning_for(load, "0.2.0-62002d11b466")
