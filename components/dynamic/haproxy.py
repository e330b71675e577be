"""LoadBalancerConfig: writes HAProxy's configuration to its volume, and reloads it.

The running HAProxy validates the new file before it replaces the old one. The container keeps running, and
existing connections drain.
"""

from collections.abc import Mapping
from contextlib import suppress
from typing import TYPE_CHECKING, Any

from messaging.components.dynamic import stopped
from messaging.components.dynamic.advice import docker as docker_command
from messaging.components.dynamic.provider import DynamicResource, EmptyProvider, Refusal
from messaging.docker.commands import get_page, run_in
from messaging.docker.docker_engine import DockerEngineError, connected
from messaging.docker.files import put_files, read_file
from messaging.waiting import until

if TYPE_CHECKING:
    import docker

READY_SECONDS = 90.0
"""Without a name server, a start takes 2 s for each port of each broker: 60 s for ten brokers."""
PAUSE_SECONDS = 0.2
SIGNAL_SECONDS = 3.0
"""Time between two signals: a process that has just started ignores them."""
FAILED_START_SECONDS = 5.0
"""How long to watch whether a container ends and waits for its restart."""
RELOAD = "kill -s USR2 1"
"""Runs inside the container: after any signal through Docker's API, Docker no longer restarts it."""
_NEXT = "next.cfg"


class LoadBalancerConfigProvider(EmptyProvider):
    """Writes and reloads, idempotently. Deleting the resource changes nothing."""

    def check_inputs(self, olds: dict[str, Any], news: dict[str, Any]) -> list[str]:
        """Refuse a new configuration for a container that does not run, and that the update keeps."""
        stays = olds and olds.get("containerId") == news.get("containerId")
        if not stays or olds["config"] == news["config"]:
            return []
        return stopped.refusals("the load balancer's configuration", [{"containers": [news]}])

    def changed(self, olds: dict[str, Any], news: dict[str, Any]) -> bool:
        """Whether the inputs have changed, or the file on the volume differs from them."""
        if super().changed(olds, news):
            return True
        with suppress(DockerEngineError), connected(news["dockerHost"]) as client:
            return read_file(client, news["container"], news["path"]) != str(news["config"])
        return False

    def apply(self, _olds: dict[str, Any], news: dict[str, Any]) -> None:
        """Writes the configuration and waits until it is in use."""
        from docker.errors import APIError  # loads slowly

        with connected(news["dockerHost"]) as client:
            try:
                _load(client, news)
            except APIError, Refusal:
                if not _keeps_restarting(client, news["container"]):
                    raise
                _restart_without_config(client, news)
                _load(client, news)


class LoadBalancerConfig(DynamicResource, provider=LoadBalancerConfigProvider):
    """HAProxy's configuration; it is in use when ``versionUrl`` returns ``version`` inside the container."""


def _load(client: docker.APIClient, props: Mapping[str, Any]) -> None:
    """Validate the new configuration, and put it in use."""
    name = props["container"]
    folder = props["path"].rpartition("/")[0]
    refusal = "refuses its new configuration and keeps the old one"
    put_files(client, name, folder, {_NEXT: props["config"]})
    _run(client, name, refusal, "haproxy", "-c", "-f", f"{folder}/{_NEXT}")
    _run(client, name, refusal, "mv", f"{folder}/{_NEXT}", props["path"])
    _activate(client, props)


def _keeps_restarting(client: docker.APIClient, name: str) -> bool:
    return until(
        lambda: bool(client.inspect_container(name)["State"]["Restarting"]),
        seconds=FAILED_START_SECONDS,
        pause=PAUSE_SECONDS,
    )


def _restart_without_config(client: docker.APIClient, props: Mapping[str, Any]) -> None:
    """Empty a configuration that HAProxy cannot start with. The container then waits for a new one.

    The file outlives its container, so it may name certificates that the next container does not have.
    """
    folder, _, file = props["path"].rpartition("/")
    put_files(client, props["container"], folder, {file: ""})
    client.restart(props["container"])


def _activate(client: docker.APIClient, props: Mapping[str, Any]) -> None:
    """Signal HAProxy until it serves the new version.

    It is signalled at least once: a file that was edited by hand may be in use under the same version.
    """
    name = props["container"]
    wanted = str(props["version"])

    def reloaded() -> bool:
        reload(client, name)
        return until(lambda: _version(client, props) == wanted, seconds=SIGNAL_SECONDS, pause=PAUSE_SECONDS)

    if not until(reloaded, seconds=READY_SECONDS, pause=0):
        raise Refusal(
            f"the load balancer {name} did not load its new configuration within {READY_SECONDS:.0f} s. "
            f"Its log says why: {docker_command(props['dockerHost'])} logs {name} --tail 50"
        )


def _version(client: docker.APIClient, props: Mapping[str, Any]) -> str:
    """The version of the configuration in use; empty if nothing answers."""
    return get_page(client, props["container"], props["versionUrl"], user="0").strip()


def reload(client: docker.APIClient, name: str) -> None:
    """Make a load balancer reload its configuration and certificates."""
    _run(client, name, "cannot reload its configuration", "bash", "-c", RELOAD)


def _run(client: docker.APIClient, name: str, refusal: str, *command: str) -> None:
    code, output = run_in(client, name, command, user="0")
    if code != 0:
        raise Refusal(f"the load balancer {name} {refusal}:\n{output}")
