"""``python -m messaging.plugins.docker`` serves the docker plugin."""

from messaging.plugins.docker.package import DockerPackage
from messaging.plugins.provider.server import serve

serve(DockerPackage())
