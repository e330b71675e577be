"""Which images the tests' platforms run: those of this machine's source, or those that variables name."""

import os
from pathlib import Path
from typing import Any

import yaml

from messaging import own_image
from messaging.config.image_settings import is_confluent_registry
from messaging.config.keys import LOCAL, REGISTRY
from messaging.config.sources import PINS_FILE, SITE_FILE
from messaging.docker.docker_engine import connected, has_image, pull_if_missing
from messaging.images import on_public
from tests.runner.table import IMAGE_VARIABLES, ROOT


def are_built() -> bool:
    """Whether this machine builds its images, and does not pull the public ones."""
    return _site().get("imageSource") == LOCAL


def chosen() -> dict[str, str]:
    """The images that replace the source's in this run, by role."""
    return {role: image for role, name in IMAGE_VARIABLES.items() if (image := os.environ.get(name))}


def images_in_use() -> dict[str, str]:
    """The image of each role. The two sources do not have the same roles."""
    offered = _site()["images"] if are_built() else yaml.safe_load((ROOT / PINS_FILE).read_text())
    return {**offered, **chosen()}


def registry_is_confluent() -> bool:
    """Whether platforms run Confluent's registry, and not Apicurio's."""
    return not are_built() or is_confluent_registry(images_in_use()["schemaRegistry"])


def page_is_kafka_ui() -> bool:
    """Whether platforms run Kafka UI, and not the console."""
    return "kafkaUi" in images_in_use()


def python_image() -> str:
    """An image that has `python3`, and no entry point."""
    return images_in_use()["console" if are_built() else "python"]


def kafka_ui_image() -> str:
    """The image of Kafka UI: the one that this run has chosen, or the public one."""
    return chosen().get("kafkaUi") or yaml.safe_load((ROOT / PINS_FILE).read_text())["kafkaUi"]


def provide_all() -> set[str]:
    """Gives the engine every image that `pulumi up` would pull or build; returns all images in use."""
    images = set(images_in_use().values())
    if are_built():
        return images
    services = own_image.on_public(python_image()).sources
    with connected() as engine:
        for image in sorted(images):
            pull_if_missing(engine, image)
        if not has_image(engine, services):
            on_public.build(engine, python_image())
    return images | {services}


def copy_to(project: Path) -> None:
    """Makes these images the defaults of all stacks in a project folder."""
    site = _site()
    if are_built():
        site["images"] = images_in_use()
    elif chosen():
        (project / PINS_FILE).parent.mkdir(exist_ok=True)
        (project / PINS_FILE).write_text(yaml.safe_dump(images_in_use()))
    (project / SITE_FILE).write_text(yaml.safe_dump(site, sort_keys=False))


def _site() -> dict[str, Any]:
    file = ROOT / SITE_FILE
    return dict(yaml.safe_load(file.read_text())) if file.exists() else {"imageSource": REGISTRY}
