"""``python -m plugins.docker`` serves the docker plugin."""

from plugins.docker.package import DockerPackage
from plugins.provider.server import serve

serve(DockerPackage())
