"""The section ``images``: which image runs in each role."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

import messaging
from messaging import own_image
from messaging.config import keys, site
from messaging.config.fields import Section
from messaging.config.keys import CONSOLE, REGISTRY
from messaging.config.sources import PINS_FILE, SITE_FILE, Sources
from messaging.texts.documents import read_yaml_file
from messaging.texts.phrases import for_platform, join_phrases, phrase, stack_key


@dataclass(frozen=True, kw_only=True, slots=True)
class Images:
    """Which images run, as complete references."""

    source: str
    kafka: str
    kafka_is_chosen: bool
    """Whether the stack names a Kafka image that this project did not build."""
    schema_registry: str
    ui: str
    load_balancer: str
    """HAProxy, also for the proxies in front of pages; empty if the stack has neither."""
    monitoring: Mapping[str, str]
    """By role; empty without monitoring. Optional roles that the source lacks are left out."""
    services: str = ""
    """Runs the backup, the canary, the disk guard and the bridge; empty if none of them runs."""
    rabbitmq: str = ""
    python: str = ""
    """The public image on which ``pulumi up`` builds the project's own; empty if it builds none."""
    built_console: str = ""
    """The console's image according to the site file; empty if this machine has built none."""

    @property
    def registry_is_confluent(self) -> bool:
        """Whether the Schema Registry is Confluent's, and not Apicurio's, which the project builds."""
        return self.source == REGISTRY or is_confluent_registry(self.schema_registry)


def is_confluent_registry(image: str) -> bool:
    """Whether an image has the name of Confluent's Schema Registry, in any mirror."""
    return image.rpartition("/")[2].startswith("cp-schema-registry")


def registry_proxy(section: Section, source: str, built: Section) -> tuple[str, ...]:
    """Return the role of the proxy in front of the stack's registry, if that will be Confluent's."""
    image = section["schemaRegistry"] or built["schemaRegistry"]
    return ("loadBalancer",) if source == REGISTRY or is_confluent_registry(image) else ()


def built_by_role(built: Section) -> dict[str, str]:
    """Return the image for each role, from the images in the site file."""
    offered: dict[str, Any] = dict.fromkeys(keys.BUILT_TOGETHER, built["monitoring"])
    offered |= {role: image for role, image in built.items() if image}
    # The site file has no keys for these: earlier releases, which may share that file, refuse unknown ones.
    offered[keys.SERVICES] = built[CONSOLE].replace("/console:", "/services:")
    offered.setdefault(keys.RABBITMQ, offered.pop(keys.MOSQUITTO, ""))
    return offered


def read_images(
    section: Section, sources: Sources, source: str, built: Section, roles: Sequence[str]
) -> dict[str, str]:
    """Read ``images``: for each role, the image that the stack names, or else the source's."""
    offered = built_by_role(built)
    file = SITE_FILE
    advice = "`MESSAGING_IMAGE_SOURCE=local messaging ready` builds all"
    if source == REGISTRY:
        file = PINS_FILE
        advice = "Name one"
        pins = sources.open(PINS_FILE, messaging.DATA / PINS_FILE)
        offered = {role: keys.IMAGE.read(pins, role, "") for role in keys.ROLES if pins.has(role)}
        pins.has(keys.PYTHON)
        pins.has(keys.MOSQUITTO)  # a project's own list may be older than RabbitMQ
        pins.done()
        offered.setdefault(keys.RABBITMQ, _packaged(keys.RABBITMQ))
        if own := [
            role
            for role in (CONSOLE, keys.SERVICES)
            if role in roles and not (section[role] or role in offered)
        ]:
            python = section[keys.PYTHON] or keys.IMAGE.read(pins, keys.PYTHON, "") or _packaged(keys.PYTHON)
            offered |= dict.fromkeys(own, own_image.on_public(python).sources) | {keys.PYTHON: python}
            roles = [*roles, keys.PYTHON]
    images = {role: section[role] or offered.get(role, "") for role in roles}
    for role, image in images.items():
        if not image and (role in keys.BUILT_TOGETHER or role not in keys.MONITORING_ROLES):
            sources.config.fault(f"images.{role}", f"is missing, and there is none in {file}. {advice}")
    return {role: image for role, image in images.items() if image}


def release_warning(images: Images, stack: str, *, are_arguments: bool) -> str:
    """Say how to renew the project's own images that another release has built; empty if there are none.

    ``are_arguments`` if a ``KafkaPlatform`` names the images, and not the stack's file.
    """
    own = {CONSOLE: images.ui, keys.SERVICES: images.services}
    outdated = {f"images.{role}": own[role] for role in own if own_image.is_of_another_release(own[role])}
    if not outdated:
        return ""
    warning = phrase(
        f"these images are not of this release, {own_image.VERSION}, and may ignore or refuse its settings: ",
        join_phrases(", ", (phrase(f"{image} (", stack_key(key), ")") for key, image in outdated.items())),
        ". ",
        _renewal(outdated, images.built_console, stack, are_arguments=are_arguments),
    )
    return for_platform(warning) if are_arguments else warning


def _renewal(outdated: Mapping[str, str], built: str, stack: str, *, are_arguments: bool) -> str:
    """Advise the tag of the image that is ``built`` here for the ``outdated`` ones, which are by key."""
    tag = built.rpartition(":")[2]
    if not tag.startswith(f"{own_image.VERSION}-"):
        return "This machine has not built the new ones: see docs/upgrading.md#named-images"
    renewed = {key: f"{image.partition('@')[0].rpartition(':')[0]}:{tag}" for key, image in outdated.items()}
    namespace = built.rpartition("/")[0]
    mirrored = sorted({image for image in renewed.values() if image.rpartition("/")[0] != namespace})
    push = f"First push {built} as {' and '.join(mirrored)}. " if mirrored else ""
    if are_arguments:
        return f"{push}Give them the tag {tag}"
    return phrase(f"{push}To renew them, run:\n", site.set_commands(renewed, stack))


def _packaged(role: str) -> str:
    """Return the package's pin, for a project whose own list of images is older than the role."""
    packaged: Any = read_yaml_file(messaging.DATA / PINS_FILE)
    return str(packaged[role])
