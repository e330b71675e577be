"""Names this machine's images in a stack's file, so that colleagues and CI plan the same containers."""

from messaging.config import keys
from messaging.config.image_settings import built_by_role
from messaging.config.sources import SITE_FILE
from messaging.errors import CommandError
from messaging.stack import pulumi_cli
from messaging.stack.project import StackFiles, mapping, read_mapping


def changes(stack: StackFiles) -> dict[str, str]:
    """Return the keys of `images` to set. An image that the stack takes from elsewhere stays."""
    site = read_mapping(stack.folder / SITE_FILE)
    named = stack.section("images")
    source = site["imageSource"]
    if named.get("source", source) != source:
        raise CommandError(
            f"{stack.file.name} has images.source {named['source']}, but this machine has chosen {source}. "
            f"Run the command again with MESSAGING_IMAGE_SOURCE={named['source']}"
        )
    built = {} if source == keys.REGISTRY else built_by_role(mapping(site.get("images")))
    pins = {"source": source} | {
        role: image
        for role, image in built.items()
        if role in keys.ROLES and str(named.get(role) or image).rpartition(":")[0] == image.rpartition(":")[0]
    }
    return {key: value for key, value in pins.items() if named.get(key) != value}


def write(stack: StackFiles) -> bool:
    """Write the images to the stack's file; return whether that changed it."""
    values = [f"--plaintext=images.{key}={value}" for key, value in changes(stack).items()]
    if values:
        pulumi_cli.ask("config", "set-all", "--path", *values, "--stack", stack.name)
    # Earlier releases pinned this image, too, and the stack now refuses its key.
    if has_mosquitto := keys.MOSQUITTO in stack.section("images"):
        pulumi_cli.ask("config", "rm", "--path", f"images.{keys.MOSQUITTO}", "--stack", stack.name)
    return bool(values) or has_mosquitto
