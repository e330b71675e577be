"""HostImages: images that were built on the operator's machine, on another Docker host without a registry."""

from typing import Any

from components.dynamic import preflight_facts
from components.dynamic.provider import PREVIEWING, DynamicResource, EmptyProvider, Wait, tell
from messaging.docker_engine import EngineError, connected, copy_images, has_image

_MB = 1_000_000


class HostImagesProvider(EmptyProvider):
    """Looks in each check what the host lacks, so a preview says whether anything is to be copied."""

    called = "{dockerHost}"
    ignoring = ("images", "dockerHost")

    def faults(self, _olds: dict[str, Any], news: dict[str, Any]) -> None:
        """None: what is nowhere, or a host that does not answer, the preflight check tells."""
        previewing, news["missing"] = bool(news.pop(PREVIEWING, False)), []
        try:
            with connected(news["dockerHost"]) as client:
                missing = [image for image in news["images"] if not has_image(client, image)]
        except EngineError:
            return
        news["missing"] = sorted(preflight_facts.here(missing))
        if previewing and news["missing"]:
            tell(
                f"not on {news['dockerHost']} yet: {', '.join(news['missing'])}. `pulumi up` copies them "
                "there from this machine's Docker engine"
            )

    def do(self, _olds: dict[str, Any], news: dict[str, Any]) -> dict[str, Any]:
        """Copies what is missing."""
        images, place = news["missing"], news["dockerHost"]
        if images:
            count = f"{len(images)} image{'s' if len(images) > 1 else ''}"
            tell(f"copying {count} to {place}: {', '.join(images)}")
            wait = Wait(30)

            def progress(sent: int) -> None:
                wait.go_on(0, f"copying {count} to {place}", f"{sent // _MB} MB so far")

            with connected() as source, connected(place) as target:
                copy_images(source, target, images, progress)
        return {"missing": []}


class HostImages(DynamicResource, provider=HostImagesProvider):
    """The ``images`` of a stack on the engine ``dockerHost``, which is on another machine."""
