"""LogLevel: the level at which a Kafka node logs, which changes without a restart.

The level is a file on the node's data volume, so it outlasts the container. ``start_node.sh`` turns it into
Log4j's configuration, which Log4j reads again when it changes. Kafka's own ``broker-loggers`` would not do:
a node forgets them when it restarts. Only a stack that sets a level has this resource.
"""

from contextlib import suppress
from typing import Any

from messaging.components.dynamic.provider import (
    PREVIEWING,
    DynamicResource,
    EmptyProvider,
    notify_once,
    without_traceback,
)
from messaging.components.plan.broker_properties import DATA_FOLDER
from messaging.config.keys import DEFAULT_LOG_LEVEL
from messaging.docker.data_folders import LOG_LEVEL_FILE
from messaging.docker.docker_engine import DockerEngineError, connected
from messaging.docker.files import put_files, read_file


class LogLevelProvider(EmptyProvider):
    """Writes the level whenever the node has another one, and the default when the key is removed."""

    ignored_inputs = ("dockerHost",)
    check_only = (PREVIEWING,)

    def check_inputs(self, olds: dict[str, Any], news: dict[str, Any]) -> None:
        """Report a change of the level in a preview."""
        if not news.get(PREVIEWING):
            return
        before = _present_level(olds) if olds else DEFAULT_LOG_LEVEL
        if before != news["level"]:
            notify_once(f"{news['container']}: log level {before} -> {news['level']}, which needs no restart")

    def changed(self, olds: dict[str, Any], news: dict[str, Any]) -> bool:
        """Whether an input has changed, or the node has lost its level with its data."""
        return super().changed(olds, news) or _present_level(olds) != news["level"]

    def apply(self, _olds: dict[str, Any], news: dict[str, Any]) -> None:
        """Write the level."""
        _write(news, news["level"])

    @without_traceback
    def delete(self, _id: str, _props: dict[str, Any]) -> None:
        """Bring back the default, unless the node's container is gone."""
        with connected(_props["dockerHost"]) as client:
            exists = client.containers(all=True, filters={"name": f"^/{_props['container']}$"})
        if exists:
            _write(_props, DEFAULT_LOG_LEVEL)


class LogLevel(DynamicResource, provider=LogLevelProvider):
    """The ``level`` of the Kafka node in a ``container``. A new ``containerId`` writes it again."""


def _present_level(props: dict[str, Any]) -> str:
    """Return the level on the node's volume; the deployed one if Docker cannot tell."""
    from docker.errors import NotFound

    with suppress(DockerEngineError), connected(props["dockerHost"]) as client:
        try:
            return read_file(client, props["container"], f"{DATA_FOLDER}/{LOG_LEVEL_FILE}").strip()
        except NotFound:
            return DEFAULT_LOG_LEVEL
    return str(props["level"])


def _write(props: dict[str, Any], level: str) -> None:
    with connected(props["dockerHost"]) as client:
        put_files(client, props["container"], DATA_FOLDER, {LOG_LEVEL_FILE: f"{level}\n"})
