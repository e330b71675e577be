"""SecretFiles: keys and certificates on a volume, where one container finds them.

They are no part of the container, so a renewal replaces none: who runs is told to read them. Whoever is told
takes what lies there without a word, and goes on with the old one if it cannot. So a listener is looked at
afterwards.
"""

from __future__ import annotations

import ssl
from contextlib import suppress
from typing import TYPE_CHECKING, Any

from components.dynamic.haproxy import packed, reload
from components.dynamic.provider import DynamicResource, EmptyProvider, Refusal, Wait, tell
from components.plan.listeners import CLIENTS_FILE
from messaging.docker_engine import connected, pull_if_missing
from messaging.kafka import cluster
from messaging.kafka.protocol import Address
from messaging.security.credentials import Login

if TYPE_CHECKING:
    from collections.abc import Mapping

    import docker

TAKEN_SECONDS = 60
"""A reload takes a second for each network thread, and holds up the node's metadata so long."""
_HANDSHAKES = 6
"""In a row: each network thread has a copy of its own."""
_FOLDER = "/secrets"


class SecretFilesProvider(EmptyProvider):
    """Writes, and has them read. All that it does may be done again."""

    ignoring = ("container", "image", "listener", "broker", "dockerHost")

    def do(self, olds: dict[str, Any], news: dict[str, Any]) -> None:
        """Writes them, and has a container read them that runs with others and shows them."""
        name, listener, broker = str(news["container"]), news.get("listener"), news.get("broker")
        with connected(news["dockerHost"]) as client:
            write(client, news)
            # One that is yet to be replaced may run without the volume.
            if not (olds and listener and client.containers(filters={"volume": news["volume"]})):
                return
            if not broker:
                reload(client, name)
        if broker:
            login = Login(docker_host=news["dockerHost"], container=name)
            address = Address(host=listener["host"], port=int(broker["port"]), login=login)
            # Any change of a broker's own settings has it look at its files; this one leaves nothing.
            unset = {"listener.name.outside.ssl.keystore.location": None}
            cluster.configure(address, cluster.BROKER, {str(int(broker["id"])): unset})
        from messaging.security import certificates  # who needs only `write` waits for no cryptography

        _wait_until_shown(name, listener, certificates.shown(news["files"][CLIENTS_FILE]))


class SecretFiles(DynamicResource, provider=SecretFilesProvider):
    """What a container keeps to itself.

    Its inputs: ``container``, ``volume``, its ``image``, ``files`` as texts by name; the ``host`` and the
    ``port`` of the ``listener`` where applications see its certificate, if they do; and of a ``broker`` its
    ``id`` and the ``port`` of its listener for operators.
    """


def write(client: docker.APIClient, props: Mapping[str, Any]) -> None:
    """Puts ``files`` on a ``volume``: a container of the same image, made and never started, has it."""
    pull_if_missing(client, props["image"])
    config = client.create_host_config(binds=[f"{props['volume']}:{_FOLDER}"])
    made = client.create_container(props["image"], ["true"], host_config=config)
    try:
        client.put_archive(made["Id"], _FOLDER, packed(props["files"]))
    finally:
        client.remove_container(made["Id"], v=True)


def _wait_until_shown(name: str, listener: Mapping[str, Any], wanted: bytes) -> None:
    address, wait, shown = (str(listener["host"]), int(listener["port"])), Wait(TAKEN_SECONDS), 0
    while shown < _HANDSHAKES:
        seen = b""
        with suppress(OSError):
            seen = ssl.PEM_cert_to_DER_cert(ssl.get_server_certificate(address, timeout=5))
        shown = shown + 1 if seen == wanted else 0
        if not shown and wait.seconds > TAKEN_SECONDS:
            raise Refusal(
                f"{name} still uses its old certificate after {TAKEN_SECONDS:.0f} s. Its log says "
                f"why: docker logs {name} --tail 50. Run `pulumi up` again; if that does not help: "
                f"docker restart {name}"
            )
        wait.go_on(0 if shown else 0.5)
    tell(f"{name} uses its new certificate")
