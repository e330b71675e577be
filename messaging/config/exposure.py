"""Refuses settings that open a platform, or its backup, to the network. An override allows each. Pure."""

from collections.abc import Collection, Sequence
from contextlib import suppress
from urllib.parse import urlsplit

from messaging.config.fields import Fields
from messaging.config.hosts import Host, is_loopback
from messaging.config.security import DONE, Security
from messaging.texts.phrases import override_example, phrase, stack_key

NO_LOGIN = "no login on the network"
_PLAIN_BETWEEN_HOSTS = "plain between hosts"
"""The same override, by the name that stacks on several hosts have it under."""
_OWN_MACHINE = "host.docker.internal"
"""What containers call their machine's loopback address."""
_ALLOW = phrase(". If you trust everybody on that network, allow it: ", override_example(NO_LOGIN))


def check_listeners(
    config: Fields, hosts: Sequence[Host], security: Security, overrides: Collection[str]
) -> None:
    """Refuse ports beyond loopback that ask for no login."""
    if not (reach := _reach(hosts, overrides)):
        return
    if not security.has_users:
        problem = f"is {security.profile}, so {reach} read, write and delete all messages without a login"
        remedy = "Use tls+scram or mtls"
        if not config.has_value("hosts"):
            remedy = phrase(remedy, ", or set ", stack_key("listeners.bindAddress"), " to 127.0.0.1")
        config.fault("security.profile", phrase(f"{problem}. ", remedy, _ALLOW))
    elif security.step != DONE:
        problem = f"is {security.step}, so {reach} use the plaintext listeners without a login"
        remedy = "Finish the transition before you publish the ports beyond 127.0.0.1"
        config.fault("security.transition", phrase(f"{problem}. {remedy}", _ALLOW))


def check_beside_existing(config: Fields, hosts: Sequence[Host], overrides: Collection[str]) -> None:
    """Refuse to publish the services beside an existing cluster, which have no users, beyond loopback."""
    if reach := _reach(hosts, overrides):
        problem = f"publishes the stack's services on the network, so {reach} use them without a login. "
        remedy = phrase("Name the engine in ", stack_key("docker.host"), " instead")
        config.fault("hosts", phrase(problem, remedy, _ALLOW))


def _reach(hosts: Sequence[Host], overrides: Collection[str]) -> str:
    """Say who reaches the published ports; empty if only their host does, or an override allows it."""
    addresses = dict.fromkeys(host.bind_address for host in hosts if not is_loopback(host.bind_address))
    is_allowed = NO_LOGIN in overrides or (len(hosts) > 1 and _PLAIN_BETWEEN_HOSTS in overrides)
    return f"anybody who reaches {', '.join(addresses)} could" if addresses and not is_allowed else ""


def plain_store_problem(endpoint: str, overrides: Collection[str]) -> str:
    """Return why nothing may go to a store's endpoint, as the rest of a sentence; empty if it may."""
    machine = ""
    with suppress(ValueError):  # whoever opens the store reports that
        url = urlsplit(endpoint)
        machine = (url.hostname or "") if url.scheme == "http" else ""
    change = f"plain http to {machine}"
    if not machine or is_loopback(machine) or machine == _OWN_MACHINE or change in overrides:
        return ""
    return phrase(
        f"begins with http://, so anybody on the network to {machine} could read the messages and the "
        "signed requests. Use https://. If you trust everybody on that network, allow it: ",
        override_example(change),
    )
