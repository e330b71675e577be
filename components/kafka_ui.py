"""KafkaUI: the web page that shows topics, messages, consumer groups and schemas."""

import pulumi

from messaging.components.container import ServiceArgs
from messaging.components.runtime.options import component_options
from messaging.conventions import tokens


class KafkaUI(pulumi.ComponentResource):
    """Kafka UI or the project's console. Both read the same environment variables."""

    def __init__(self, name: str, args: ServiceArgs, opts: pulumi.ResourceOptions) -> None:
        opts = component_options("KafkaUI", name, opts, engine=args.settings.host.engine)
        super().__init__(tokens.KAFKA_UI, name, None, opts)
        # The first has the page's name and port. It stays one resource, so that a change of the product
        # frees them before it takes them again.
        page, *servers = args.service.containers
        args.container(f"{name}-container", page, parent=self)
        for server in servers:
            args.container(f"{name}-server", server, parent=self)
        self.register_outputs({"url": args.url})
