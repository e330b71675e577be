"""HostNames: the hosts files that map Kafka's nodes to Docker hosts. Java rereads them while it runs."""

from typing import Any

from messaging.components.dynamic.provider import DynamicResource, EmptyProvider
from messaging.components.dynamic.secret_files import write
from messaging.docker.docker_engine import connected


class HostNamesProvider(EmptyProvider):
    """Writes the hosts files. Running Kafka nodes read a changed file within half a minute."""

    id_format = "{volume}"
    ignored_inputs = ("image", "dockerHost")

    def apply(self, _olds: dict[str, Any], news: dict[str, Any]) -> None:
        """Write the files to the volume."""
        with connected(news["dockerHost"]) as client:
            write(client, news)


class HostNames(DynamicResource, provider=HostNamesProvider):
    """The ``files`` on one host's ``volume``. A temporary container of ``image`` gives access to it."""
