"""HostImages: copies locally built images to another Docker host, without a registry."""

import time
from typing import Any

from messaging.components.dynamic import preflight_facts
from messaging.components.dynamic.provider import PREVIEWING, DynamicResource, EmptyProvider, notify
from messaging.docker.docker_engine import DockerEngineError, connected, copy_images, has_image

PROGRESS_SECONDS = 30
_MB = 1_000_000


class HostImagesProvider(EmptyProvider):
    """Finds the missing images in its check, so that a preview shows what will be copied."""

    id_format = "{dockerHost}"
    ignored_inputs = ("images", "dockerHost")
    check_only = (PREVIEWING,)

    def check_inputs(self, _olds: dict[str, Any], news: dict[str, Any]) -> None:
        """Fill in ``missing``. The preflight check reports unavailable images and hosts."""
        news["missing"] = []
        try:
            with connected(news["dockerHost"]) as client:
                missing = [image for image in news["images"] if not has_image(client, image)]
        except DockerEngineError:
            return
        news["missing"] = sorted(preflight_facts.available_locally(missing))
        if news.get(PREVIEWING) and news["missing"]:
            notify(
                f"not on {news['dockerHost']} yet: {', '.join(news['missing'])}. `pulumi up` copies them "
                "there from this machine's Docker engine"
            )

    def apply(self, _olds: dict[str, Any], news: dict[str, Any]) -> dict[str, Any]:
        """Copies what is missing."""
        images = news["missing"]
        engine = news["dockerHost"]
        if images:
            count = f"{len(images)} image{'s' if len(images) > 1 else ''}"
            notify(f"copying {count} to {engine}: {', '.join(images)}")
            started = reported = time.monotonic()

            def progress(sent: int) -> None:
                nonlocal reported
                if time.monotonic() - reported >= PROGRESS_SECONDS:
                    reported = time.monotonic()
                    notify(
                        f"copying {count} to {engine} ({reported - started:.0f} s): {sent // _MB} MB so far"
                    )

            with connected() as source, connected(engine) as target:
                copy_images(source, target, images, progress)
        return {"missing": []}


class HostImages(DynamicResource, provider=HostImagesProvider):
    """The ``images`` of a stack on the engine ``dockerHost``, which is on another machine."""
