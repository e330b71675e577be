"""The existing cluster that a stack uses, as its configuration describes it."""

import os
from collections.abc import Mapping, Sequence
from typing import Any

from messaging.config import existing_cluster, keys
from messaging.config.existing_cluster import KEY, PASSWORD, ExistingCluster
from messaging.config.fields import Fault, Fields
from messaging.errors import CommandError
from messaging.security import client_settings
from messaging.stack import pulumi_cli
from messaging.stack.project import Platform, configured, mapping
from messaging.stack.state_file import find_project

_SECTION = next(key for key in keys.TREE if key.path == "kafka")
_REGISTRY_URL = next(key for key in keys.KEYS if key.path == "schemaRegistry.url")


def platform(stack: str, outputs: Mapping[str, Any]) -> Platform:
    """How to connect to it, and the stack's topics there."""
    cluster = read(stack)
    return Platform(
        name=f"the cluster that the stack {stack} works on",
        brokers=cluster.brokers,
        login=cluster.credentials,
        registry=_registry_url(stack),
        is_existing=True,
        cluster_id=str(outputs.get("clusterId", cluster.cluster_id)),
        topics=tuple(outputs.get("topics", ())),
    )


def _registry_url(stack: str) -> str:
    """The address of a stack's external registry; empty if it names none."""
    faults: list[Fault] = []
    section = Fields(configured(stack, "schemaRegistry")[1], faults, ("schemaRegistry",))
    url = str(_REGISTRY_URL.rule.read(section, "url", ""))
    _raise(stack, faults)
    return url


def registry_trust(stack: str) -> str:
    """The CAs that a stack names for an external registry; empty if there are none."""
    name = str(mapping(configured(stack, "schemaRegistry")[1]).get("authority", ""))
    faults: list[Fault] = []
    config = Fields({}, faults)
    trust = existing_cluster.certificate_file(name, "schemaRegistry.authority", config, find_project())
    _raise(stack, faults)
    return trust


def read(stack: str) -> ExistingCluster:
    """Reads the stack's configuration of it; raises a CommandError with all faults."""
    _, section = configured(stack, "kafka")
    faults: list[Fault] = []
    config = Fields({"kafka": section}, faults)
    settings = _SECTION.rule.read(config, "kafka", None)
    password = _secret(stack, PASSWORD, settings["user"]) if settings["user"] else ""
    key = _secret(stack, KEY) if settings["certificate"] else ""
    cluster = existing_cluster.read(settings, config, find_project(), password=password, key=key)
    _raise(stack, faults)
    if cluster is None:
        raise CommandError(f"the stack {stack} names no cluster in messaging:kafka.brokers")
    return cluster


def _raise(stack: str, faults: Sequence[Fault]) -> None:
    if faults:
        lines = "".join(f"\n  - {'.'.join(fault.path)} {fault.problem}" for fault in faults)
        raise CommandError(f"the stack {stack} does not say how to reach its cluster:{lines}")


def _secret(stack: str, name: str, user: str = "") -> str:
    """A secret of the stack; a password in the environment is available sooner than Pulumi's answer."""
    variables = client_settings.in_environment(os.environ)
    if user and variables.get("sasl.username") == user and "sasl.password" in variables:
        return variables["sasl.password"]
    try:
        return pulumi_cli.configuration(stack)[name]
    except KeyError:
        way = f"pulumi config set --secret messaging:{name} --stack {stack}"
        raise CommandError(f"messaging:{name} is missing. Set it: {way}") from None
    except pulumi_cli.PulumiError as error:
        raise CommandError(f"messaging:{name} cannot be read: {error}") from None
