"""The resources of the docker plugin."""

from messaging.docker import context, engine_ping
from messaging.plugins.docker.connection import DockerConnection
from messaging.plugins.docker.container import Container
from messaging.plugins.docker.network_volume import Network, Volume
from messaging.plugins.provider.resource import Package, ProviderError
from messaging.plugins.provider.values import Values

_PING_SECONDS = 30


class DockerPackage(Package):
    """Containers, networks and volumes."""

    def __init__(self) -> None:
        super().__init__(__file__, DockerConnection(), (Container, Network, Volume))

    def configure(self, config: Values) -> None:
        """Pings an engine that is not reached by SSH, in previews too, as Pulumi's own plugin does."""
        super().configure(config)
        host = config.get("host", "")
        if not config.get("disableDockerDaemonCheck") and engine_ping.is_absent(host, seconds=_PING_SECONDS):
            raise ProviderError(
                f"no Docker engine answers at {context.address(host)} (failed to connect to any docker "
                "daemon): start it, or set DOCKER_HOST"
            )
