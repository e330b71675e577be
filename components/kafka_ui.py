"""KafkaUI: the web page that shows topics, messages, consumer groups and schemas."""

from collections.abc import Iterable

import pulumi

from messaging.components.container import ServiceArgs
from messaging.components.dynamic.container_files import MAY_WAIT, ContainerFiles
from messaging.components.plan.kafka_ui import OWNERS_FILE
from messaging.components.runtime.options import component_options
from messaging.conventions import tokens
from messaging.streams import owners
from messaging.streams.model import StreamEntry


class KafkaUI(pulumi.ComponentResource):
    """Kafka UI or the project's console. Both read the same environment variables."""

    def __init__(self, name: str, args: ServiceArgs, opts: pulumi.ResourceOptions) -> None:
        opts = component_options("KafkaUI", name, opts, engine=args.settings.host.engine)
        super().__init__(tokens.KAFKA_UI, name, None, opts)
        # The first has the page's name and port. It stays one resource, so that a change of the product
        # frees them before it takes them again.
        page, *servers = args.service.containers
        container = args.container(f"{name}-container", page, parent=self)
        self._owners_name = f"{name}-owners"
        self._container_inputs = {**page.reference, "containerId": container.id}
        for server in servers:
            args.container(f"{name}-server", server, parent=self)
        self.register_outputs({"url": args.url})

    def declare_owners(self, streams: Iterable[StreamEntry]) -> None:
        """Writes the owners and purposes into the running console, so that their change restarts nothing."""
        inputs = {**self._container_inputs, "files": {OWNERS_FILE: owners.file_text(streams)}, MAY_WAIT: True}
        ContainerFiles(self._owners_name, inputs, pulumi.ResourceOptions(parent=self))
