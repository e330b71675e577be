"""ContainerFiles: files that a running container rereads, so that their change replaces nothing."""

from collections.abc import Collection
from typing import Any, ClassVar

from messaging.components.dynamic.provider import DynamicResource, EmptyProvider, notify
from messaging.components.plan import manual
from messaging.docker.docker_engine import NoAnswerError, connected
from messaging.docker.files import put_files

MAY_WAIT = "mayWait"
"""An input: if the host is down, the update goes on, and the next one writes the files."""
IS_WAITING = "isWaiting"


class ContainerFilesProvider(EmptyProvider):
    """Writes the files whenever they change, or the container is replaced."""

    ignored_inputs: ClassVar[Collection[str]] = ("dockerHost",)

    def changed(self, olds: dict[str, Any], news: dict[str, Any]) -> bool:
        """Whether the files have changed, or have had to wait."""
        return bool(olds.get(IS_WAITING)) or super().changed(olds, news)

    def apply(self, _olds: dict[str, Any], news: dict[str, Any]) -> dict[str, Any] | None:
        """Write the files into the container."""
        try:
            self._write(news)
        except NoAnswerError as error:
            if not news.get(MAY_WAIT):
                raise
            notify(f"{news['container']} gets its new files with the next update: {error}")
            return {IS_WAITING: True}
        return None

    def _write(self, news: dict[str, Any]) -> None:
        with connected(news["dockerHost"]) as client:
            for path, text in news["files"].items():
                folder, _, name = path.rpartition("/")
                put_files(client, news["container"], folder, {name: text})
            if "manualFolder" in news:
                parent, _, name = news["manualFolder"].rpartition("/")
                pages = {f"{name}/{path}": text for path, text in manual.render().items()}
                put_files(client, news["container"], parent, pages)


class ContainerFiles(DynamicResource, provider=ContainerFilesProvider):
    """The ``files`` of a ``container``, as texts by path. Their folders must exist.

    With ``manualFolder``, it also writes the runbooks there, whenever ``manualDigest`` changes.
    """
