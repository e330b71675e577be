"""SecretFiles: the keys and certificates on one container's volume.

A renewal reloads them and replaces no container. A failed reload is silent, so the listener's certificate is
checked afterwards.
"""

import ssl
from collections.abc import Mapping
from contextlib import suppress
from typing import TYPE_CHECKING, Any

from messaging.components.dynamic.haproxy import reload
from messaging.components.dynamic.provider import DynamicResource, EmptyProvider, Refusal, notify
from messaging.components.plan.listeners import CLIENTS_FILE
from messaging.conventions.naming import GIVEN_EXPIRES
from messaging.docker.docker_engine import connected, pull_if_missing
from messaging.docker.files import put_files
from messaging.docker.helpers import helper_container
from messaging.kafka import cluster, configs
from messaging.kafka.protocol import Address
from messaging.security.credentials import Login
from messaging.waiting import until

if TYPE_CHECKING:
    import docker

RELOAD_SECONDS = 60
"""A reload takes a second for each network thread, and blocks the node's metadata meanwhile."""
_HANDSHAKES = 6
"""Handshakes in a row that must show the new certificate: each network thread has its own copy."""
_FOLDER = "/secrets"
_WRITE_SECONDS = 300


class SecretFilesProvider(EmptyProvider):
    """Writes and reloads, idempotently."""

    ignored_inputs = ("container", "image", "listener", "broker", "dockerHost", GIVEN_EXPIRES)

    def apply(self, olds: dict[str, Any], news: dict[str, Any]) -> None:
        """Write the files, and make a running container that serves the certificate reload them."""
        name = str(news["container"])
        listener = news.get("listener")
        broker = news.get("broker")
        with connected(news["dockerHost"]) as client:
            write(client, news)
            # A container that is yet to be replaced may run without the volume.
            if not (olds and listener and client.containers(filters={"volume": news["volume"]})):
                return
            if not broker:
                reload(client, name)
        if broker:
            login = Login(docker_host=news["dockerHost"], container=name)
            address = Address(host=listener["host"], port=int(broker["port"]), login=login)
            # Any change of a broker's own settings makes it reload its files; this one has no other effect.
            unset = {"listener.name.outside.ssl.keystore.location": None}
            cluster.configure(address, configs.BROKER, {str(int(broker["id"])): unset})
        from messaging.security import certificates  # imports cryptography, which `write` does not need

        _wait_until_served(name, listener, certificates.first_as_der(news["files"][CLIENTS_FILE]))
        if olds.get("files", {}).get(CLIENTS_FILE) != news["files"][CLIENTS_FILE]:
            notify(f"{name} uses its new certificate")


class SecretFiles(DynamicResource, provider=SecretFilesProvider):
    """A container's secret files.

    Inputs: ``container``, ``volume``, ``image``, and ``files`` as texts by name; ``listener`` (``host`` and
    ``port``) if applications see its certificate; ``broker`` (``id`` and the operators' ``port``) for a
    broker.
    """


def write(client: docker.APIClient, props: Mapping[str, Any]) -> None:
    """Write ``files`` to a ``volume``, through a helper container."""
    pull_if_missing(client, props["image"])
    host = {"binds": [f"{props['volume']}:{_FOLDER}"]}
    with helper_container(
        client, props["image"], "secret-files", host=host, seconds=_WRITE_SECONDS
    ) as helper:
        put_files(client, helper, _FOLDER, props["files"])


def _wait_until_served(name: str, listener: Mapping[str, Any], wanted: bytes) -> None:
    address = str(listener["host"]), int(listener["port"])

    def is_served() -> bool:
        with suppress(OSError):
            served = (ssl.get_server_certificate(address, timeout=5) for _ in range(_HANDSHAKES))
            return all(ssl.PEM_cert_to_DER_cert(certificate) == wanted for certificate in served)
        return False

    if not until(is_served, seconds=RELOAD_SECONDS):
        raise Refusal(
            f"{name} still uses its old certificate after {RELOAD_SECONDS:.0f} s. Its log says why: "
            f"docker logs {name} --tail 50, on its host. Run `pulumi up` again; if that does not help: "
            f"`messaging restart {name}`"
        )
