"""Asks the parts around Kafka: Schema Registry, restores, load balancer, certificates and monitoring."""

import csv
import time
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import AbstractContextManager, closing
from datetime import timedelta
from typing import Any

from messaging.admin.alter import write_blocks
from messaging.admin.prometheus import Prometheus
from messaging.admin.timed_reads import Deadline
from messaging.backup import checkpoints
from messaging.conventions import tokens
from messaging.conventions.naming import GIVEN_CERTIFICATE, GIVEN_EXPIRES
from messaging.registry.client import RegistryClient
from messaging.security.credentials import Login
from messaging.security.http import session
from messaging.stack import Stack
from messaging.stack.connection import ClusterConnection
from messaging.stack.declared import Declared

ANSWER_SECONDS = 4
_UNSCRAPED = "max_over_time(up[2m]) == 0 and count_over_time(up[2m]) > 6"


def registry(
    stack: Stack, declared: Declared, *, seconds: float = ANSWER_SECONDS
) -> AbstractContextManager[RegistryClient | None]:
    """Opens a client of the stack's Schema Registry; None if it has none."""
    if declared.registry and not declared.registry_user and not stack.uses_existing_cluster:
        client = RegistryClient(declared.registry, login=declared.registry_login, seconds=seconds)
        return closing(client)
    return stack.platform.registry_client()


def subjects(stack: Stack, declared: Declared) -> frozenset[str] | None:
    """Lists the registry's subjects; None if there is no registry."""
    with registry(stack, declared) as client:
        return client.subjects() if client else None


def levels(stack: Stack, declared: Declared, names: Iterable[str]) -> dict[str, str | None]:
    """Returns the compatibility level of these subjects."""
    with registry(stack, declared) as client:
        return {name: client.compatibility(name) for name in names} if client else {}


def partly_restored(connect: Callable[[], ClusterConnection]) -> list[str]:
    """Returns the topics whose restore is running or has stopped."""
    return checkpoints.partly_filled(connect().cluster)


def blocked(connect: Callable[[], ClusterConnection]) -> list[str]:
    """Returns the topics to which a restore keeps applications from writing."""
    platform, cluster = connect()
    return sorted(write_blocks.blocked(cluster)) if platform.is_super_user else []


def backends_down(address: str, login: Login | None) -> list[str]:
    """Asks the load balancer which backends it has marked as down."""
    answer = session(login).get(f"{address};csv", timeout=ANSWER_SECONDS)
    answer.raise_for_status()
    rows = csv.DictReader(answer.text.removeprefix("# ").splitlines())
    return sorted({row["svname"] for row in rows if row["status"].startswith("DOWN")} - {"BACKEND"})


def next_expiry(resources: Sequence[Mapping[str, Any]]) -> tuple[int, str] | None:
    """Returns the days left and the holder of the certificate that expires first."""
    if not (issued := [resource for resource in resources if resource["type"] == tokens.CERTIFICATE]):
        return None
    from messaging.security.certificates import days_left  # cryptography is slow to load

    left = [(days_left(entry["outputs"]["certificate"]), str(entry["id"])) for entry in issued]
    given = (ends for resource in resources if (ends := (resource.get("inputs") or {}).get(GIVEN_EXPIRES)))
    return min(left + [(timedelta(seconds=ends - time.time()).days, GIVEN_CERTIFICATE) for ends in given])


def unscraped(address: str, login: Login | None) -> list[str]:
    """Asks Prometheus which targets it could not scrape for two minutes."""
    series = Prometheus(address, login).now(_UNSCRAPED, Deadline(ANSWER_SECONDS))
    return sorted({entry["metric"]["instance"] for entry in series})
