"""Devices that log in with the files of `messaging device add`."""

import ssl
from contextlib import closing
from pathlib import Path

from tests.support import devices
from tests.support.fleet import Connection


class SecuredBroker:
    """A stack's RabbitMQ, as the devices in a folder reach it."""

    host = "localhost"

    def __init__(self, workspace, folder="devices"):
        self.port = workspace.port(8883)
        self.folder = Path(workspace.root, folder)

    def tls(self, name):
        context = ssl.create_default_context(cafile=self.folder / "authority.pem")
        context.load_cert_chain(self.folder / f"{name}.pem", self.folder / f"{name}.key")
        return context

    def connect(self, name, **options):
        return closing(Connection(self, name, **options))

    def accepts(self, name, topic="", **options):
        """Whether a device gets in, and its reading is acknowledged."""
        try:
            with self.connect(name, **options) as device:
                device.publish(topic or f"devices/{name}/readings", devices.reading(1))
        except OSError:
            return False
        return True

    def subscribes(self, name, topic_filter):
        with self.connect(name) as device:
            try:
                device.subscribe(topic_filter)
            except OSError:
                return False
        return True


def publish_as_gateway(workspace, topic_filter, messages):
    """Publishes as a device that may use all topics of a filter. The first call adds that device."""
    broker = SecuredBroker(workspace)
    if not (broker.folder / "gateway.key").exists():
        add = ("device", "add", "gateway", "--publish", topic_filter, "--stack", workspace.stack)
        workspace.command("messaging", *add)
    with broker.connect("gateway") as gateway:
        for message in messages:
            gateway.publish(*message)
