"""Containers: created, started, changed in place, stopped and removed.

`container_form` translates Docker's requests and responses.
"""

import io
from typing import Any

from messaging.docker.docker_engine import first_error
from messaging.plugins.docker.connection import Conflict, DockerResource, Missing, Refused, find_leftover
from messaging.plugins.docker.container_form import create_body, for_podman, limits, outputs
from messaging.plugins.provider.resource import Call, ProviderError, Unfinished
from messaging.plugins.provider.values import Values

_LIMITS = {"restart", "memory", "memorySwap"}
_REMOVAL_SECONDS = 60


class Container(DockerResource):
    """The resource ``docker:index/container:Container``."""

    kind = "container"

    def create(self, inputs: Values, call: Call) -> tuple[str, Values]:  # noqa: ARG002 - nothing to wait for
        """Creates the container or takes over one of an interrupted run, then connects and starts it."""
        name = inputs["name"]
        image = inputs["image"]
        if self.system.inspect("image", image) is None:
            self._pull(image)
        container = find_leftover(self.system, self.kind, inputs)
        if container is None:
            with self.system.translate_errors(f"cannot create container {name}"):
                create: Any = self.system.api.create_container_from_config
                needs_podman_form = inputs.get("tmpfs") and "BuildahVersion" in self.system.api.info()
                container = create(create_body(for_podman(inputs) if needs_podman_form else inputs), name)
        return container["Id"], self._connect_and_start(container["Id"], inputs)

    def describe(self, details: dict[str, Any], known: Values) -> Values:
        """Describes the container as the official provider does."""
        described = outputs(details, known)
        # Docker calls a container running, but lists no ports, while it restarts or is off its network.
        if details["State"]["Running"] and not any((details["NetworkSettings"].get("Ports") or {}).values()):
            described |= {"ports": []} if known.get("ports") else {}
        return described

    def update(self, identifier: str, olds: Values, news: Values, call: Call) -> Values:  # noqa: ARG002
        """Changes limits, starts a stopped container, and finishes what an earlier run left undone."""
        if _LIMITS & self.diff(olds, news).keys():
            try:
                with self.system.translate_errors(f"cannot change the limits of container {news['name']}"):
                    self.system.api.update_container(identifier, **limits(news))
            except ProviderError as error:
                # As the official plugin does: the state gets the new limits, although they do not apply.
                raise Unfinished(str(error), identifier, olds | news) from None
        return self._connect_and_start(identifier, news)

    def delete(self, identifier: str, outputs: Values, call: Call) -> None:
        """Stops the container with the grace period in the state, removes it, and waits until it is gone."""
        name = outputs.get("name", identifier[:12])
        try:
            with self.system.translate_errors(f"cannot remove container {name}"), self.system.removal_lock():
                self.system.api.stop(identifier, timeout=outputs.get("destroyGraceSeconds", 0))
                self.system.api.remove_container(identifier, v=True, force=True)
        except Missing:
            return
        except Conflict:
            pass  # it is already being removed
        call.wait_for(
            lambda: self.system.inspect("container", identifier) is None,
            f"container {name} is still being removed: run again",
            seconds=_REMOVAL_SECONDS,
        )

    def _pull(self, image: str) -> None:
        try:
            with self.system.translate_errors(f"cannot pull image {image}"):
                progress = self.system.api.pull(image, stream=True, decode=True)
                reason = first_error(progress)
        except Refused as error:
            reason = str(error)
        if reason:
            raise ProviderError(
                f"image {image} is not on the Docker host and could not be pulled ({reason.strip()}): load "
                "it there with `docker load`, or, for a stack without data, build all images with "
                "`MESSAGING_IMAGE_SOURCE=local messaging ready`"
            )

    def _connect_and_start(self, identifier: str, inputs: Values) -> Values:
        """Connects the container, uploads its files and starts it, skipping the steps that are done."""
        name = inputs["name"]
        details = self.system.inspect("container", identifier)
        if details is None:
            raise ProviderError(
                f"container {name} no longer exists: run `pulumi refresh`, then `pulumi up` creates it anew"
            )
        try:
            if details["State"]["Status"] == "created":
                self._connect(details, inputs)
                if uploads := inputs.get("uploads"):
                    from docker.utils import create_archive  # not needed by previews

                    files = [(upload["file"].lstrip("/"), upload["content"]) for upload in uploads]
                    packed = create_archive("/", files=(), fileobj=io.BytesIO(), extra_files=files)
                    with self.system.translate_errors(f"cannot put files into container {name}"):
                        self.system.api.put_archive(identifier, "/", packed)
            if not details["State"]["Running"]:
                with self.system.translate_errors(f"cannot start container {name}"):
                    self.system.api.start(identifier)
        except ProviderError as error:
            raise Unfinished(str(error), identifier, outputs(details, inputs)) from None
        return outputs(self.system.inspect("container", identifier) or details, inputs)

    def _connect(self, details: dict[str, Any], inputs: Values) -> None:
        """Moves the container from Docker's default network, on which it was created, to its own networks."""
        networks = {network["name"] for network in inputs.get("networksAdvanced", ())}
        connected = details["NetworkSettings"]["Networks"].keys()
        with self.system.translate_errors(f"cannot connect container {inputs['name']} to its networks"):
            if networks and "bridge" in connected - networks:
                self.system.api.disconnect_container_from_network(details["Id"], "bridge")
            for network in networks - connected:
                self.system.api.connect_container_to_network(details["Id"], network)
