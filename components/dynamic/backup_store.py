"""BackupStore: checks that the backup service can use its store, and finds the owner of a folder.

The check refuses only a new or changed store that answers but is unusable. If a store is unreachable, or has
broken since the last update, the check only reports that: Kafka must stay changeable without the store.
"""

import shlex
import time
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, Any
from urllib.parse import urlsplit

import pulumi

from messaging.components.dynamic import store_probe
from messaging.components.dynamic.provider import PREVIEWING, DynamicResource, EmptyProvider, notify_once
from messaging.config.hosts import is_loopback
from messaging.docker.docker_engine import DockerEngineError, address_of, connected, has_image
from messaging.docker.stack_engine import is_remote
from messaging.report import retention
from messaging.texts.phrases import phrase, stack_key

if TYPE_CHECKING:
    import docker

_STORE = ("to", "endpoint", "region", "authority", "accessKey", "secret")
_LOOPBACK = (
    "which in a container is the container itself. Use an address of the server that containers reach; with "
    "Docker Desktop, this machine is host.docker.internal"
)
_SHARE = "Share it with Docker's virtual machine (Docker Desktop: Settings > Resources > File sharing)"


class BackupStoreProvider(EmptyProvider):
    """Does all its work in its check, so that a preview shows the result."""

    id_format = "backup-store"
    ignored_inputs = ("container",)
    check_only = (PREVIEWING, "image", "network")

    def changed(self, olds: dict[str, Any], news: dict[str, Any]) -> bool:
        """Report a change only if the container changes: an update makes ``owner`` unknown in a preview."""
        return any(olds.get(key) != news[key] for key in (*_STORE, "host", "owner"))

    def check_inputs(self, olds: dict[str, Any], news: dict[str, Any]) -> list[str]:
        """Return why a new store cannot be used, and fill in ``owner``."""
        is_new = any(olds.get(key) != news[key] for key in (*_STORE, "host"))
        news["owner"] = "" if is_new else olds.get("owner", "")
        server = urlsplit(news["endpoint"]).hostname or ""
        if is_loopback(server):
            return [phrase(stack_key("backup.endpoint"), f" is {news['endpoint']}, {_LOOPBACK}")]
        if olds.get("to") == news["to"]:
            _report_shorter_keep(olds, news)
        try:
            with connected(news["dockerHost"]) as client:
                fault = _new_store_fault(client, news) if is_new else _report_old_store(client, news)
        except DockerEngineError as error:
            if is_new and not news[PREVIEWING]:
                return [f"the backup store {news['to']} cannot be checked: {error}"]
            notify_once(f"the backup store {news['to']} is not checked: {error}")
            return []
        if is_new and news[PREVIEWING] and news["to"].startswith("/") and not (fault or news["owner"]):
            news["owner"] = pulumi.UNKNOWN  # the update finds it, and must not contradict a saved plan
        return [fault] if fault else []


class BackupStore(DynamicResource, provider=BackupStoreProvider):
    """The store of the service in ``container``, with the members of its settings file as inputs.

    ``host`` is the name of the service's host. The command line reads a ``KafkaPlatform``'s store from here.
    """

    owner: pulumi.Output[str]
    """``UID:GID`` of a folder; empty for a bucket."""


def _report_shorter_keep(olds: dict[str, Any], news: dict[str, Any]) -> None:
    """Report the restore points that the service will delete. Older states lack ``keepSeconds``."""
    before = olds.get("keepSeconds")
    after = news["keepSeconds"]
    status = None
    if before is None or after < before:
        with suppress(DockerEngineError), connected(news["dockerHost"]) as client:
            before = before or store_probe.keep_seconds(client, news["container"])
            status = store_probe.service_status(client, news["container"]) if after < (before or 0) else None
    if before and after < before:
        notify_once(
            retention.shorter_keep(before, after, (status or {}).get("pointAt") or time.time() * 1000)
        )


def _new_store_fault(client: docker.APIClient, news: dict[str, Any]) -> str:
    """Return why the store is refused; empty if it is accepted."""
    to = news["to"]
    if _may_create(news):
        if news[PREVIEWING]:
            notify_once(f"the backup store {to} does not exist yet. `pulumi up` creates this folder")
            return ""
        try:
            Path(to).mkdir(mode=0o700)  # it will hold all messages
        except OSError as error:
            return f"the backup store {to} cannot be created: {error.strerror}. {_creation_advice(to)}"
    if news[PREVIEWING] and not has_image(client, news["image"]):
        reason = "the service's image is not on the Docker host yet. `pulumi up` checks the store"
        notify_once(f"the backup store {to} is not checked: {reason}")
        return ""
    problem, is_away = _probe(client, news)
    if is_away:
        notify_once(f"{problem}. Nothing is backed up until the backup service reaches it")
    return "" if is_away else problem


def _report_old_store(client: docker.APIClient, news: dict[str, Any]) -> str:
    """Report an unchanged store's error. The running service is asked first: it is faster than a probe."""
    status = store_probe.service_status(client, news["container"])
    error = str((status or {}).get("error") or "")
    # A folder may have got another owner.
    if (status is None or (error and news["to"].startswith("/"))) and has_image(client, news["image"]):
        owner = news["owner"]
        error = _probe(client, news)[0] or (error if news["owner"] == owner else "")
    if error:
        notify_once(f"the backup has a problem: {error}")
    return ""


def _probe(client: docker.APIClient, news: dict[str, Any]) -> tuple[str, bool]:
    """Return the store's error and whether it is unreachable. Fills in a folder's ``owner``."""
    store = {key: news[key] for key in _STORE}
    to = news["to"]
    try:
        if to.startswith("/"):
            news["owner"] = store_probe.owner(client, news["image"], to)
        result = store_probe.check(client, news["image"], store, network=news["network"], user=news["owner"])
    except store_probe.NoFolderError as error:
        if _is_local(news) and Path(to).is_dir():
            return f"the backup store {to} is a folder that Docker cannot mount ({error}). {_SHARE}", False
        host = f"host {news['host']}" if news["host"] else "the Docker host"
        return f"the backup store {to} is not a folder on {host}. {_creation_advice(to)}", False
    return result.get("error", ""), bool(result.get("isAway"))


def _is_local(news: dict[str, Any]) -> bool:
    return not is_remote(address_of(news["dockerHost"]))


def _may_create(news: dict[str, Any]) -> bool:
    """Whether the store is a missing local folder whose parent exists. Else its disk may be unmounted."""
    folder = Path(news["to"])
    try:
        return folder.is_absolute() and _is_local(news) and not folder.exists() and folder.parent.is_dir()
    except OSError:  # this user may lack the permission to look there, while Docker has it
        return False


def _creation_advice(folder: str) -> str:
    return f"Mount its disk, or create it there: mkdir -p -m 700 {shlex.quote(folder)}"
