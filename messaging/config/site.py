"""Finds the settings that a production stack takes from ``.site.yaml``, and says how to move them. Pure.

That file is not in git, so its values differ between operators. A production stack may use them as long as
they are the deployed ones; otherwise one operator's update would restart what another has deployed.
"""

from collections.abc import Collection, Mapping

from messaging.texts.phrases import join_phrases, phrase, stack_key

ADVERTISED_HOST = "listeners.advertisedHost"
IMAGE_SOURCE = "images.source"
LOCALHOST = "localhost"


def own_values(values: Mapping[str, str]) -> dict[str, str]:
    """The site's values that a machine without a site file would not have."""
    return {key: value for key, value in values.items() if (key, value) != (ADVERTISED_HOST, LOCALHOST)}


def warning(values: Mapping[str, str], stack: str) -> str:
    """Advise moving the site's values to the stack's file; empty if all of them are defaults."""
    if not (own := own_values(values)):
        return ""
    return (
        f"the stack {stack} takes settings from .site.yaml, which other operators and CI do not have. If "
        f"this machine deploys the stack, move them to Pulumi.{stack}.yaml and commit that file:\n"
        f"{set_commands(own, stack)}"
    )


def deployed_images(values: Mapping[str, str], images: Collection[str]) -> dict[str, str]:
    """The deployed ``images`` that the site's values would replace with another tag, by key."""
    return {
        key: image
        for key, value in values.items()
        for image in images
        if value not in images and _repository(image) == _repository(value) != ""
    }


def refusal(values: Mapping[str, str], deployed: Mapping[str, str], stack: str) -> str:
    """Explain that this machine's ``values`` differ from the ``deployed`` ones, and how to choose."""
    here = {key: values[key] for key in deployed}
    return phrase(
        f"Pulumi.{stack}.yaml leaves {', '.join(deployed)} to .site.yaml, and this machine has other values "
        "than the deployed ones, which would restart containers. Choose, and commit that file. To keep what "
        "is deployed:\n",
        set_commands(deployed, stack),
        "\nTo deploy this machine's values:\n",
        set_commands(here, stack),
        "\n",
    )


def _repository(image: str) -> str:
    return image.rpartition(":")[0]


def set_commands(values: Mapping[str, str], stack: str) -> str:
    """The commands that write values to the stack's file, one on each line."""
    return join_phrases(
        "\n",
        (
            phrase(f"  pulumi config set --stack {stack} --path ", stack_key(key), f" {value}")
            for key, value in values.items()
        ),
    )
