"""The section ``monitoring``: retention of metrics, thresholds of alerts, and receivers. Pure."""

from collections.abc import Mapping
from dataclasses import dataclass, field, replace

from messaging.config.fields import Fields, Section
from messaging.config.keys import EMAIL
from messaging.conventions.naming import INSTANCE_RULE
from messaging.texts.phrases import phrase, stack_key

SECRETS = "receiverSecrets"


@dataclass(frozen=True, kw_only=True, slots=True)
class Receiver:
    """A receiver of alerts."""

    name: str
    kind: str
    alerts: str
    email: Mapping[str, str]
    """``to``, ``from``, ``server`` and ``user``; empty for other kinds."""
    secret: str = field(repr=False)
    """The webhook's address, the routing key or the mail server's password."""


@dataclass(frozen=True, kw_only=True, slots=True)
class MonitoringSettings:
    """The settings of a stack's monitoring."""

    retention_seconds: int
    disk_mib: int
    memory_mib: int
    lag_seconds: int
    free_disk_percent: int
    receivers: tuple[Receiver, ...]
    manual_url: str = ""
    """The address of the published manual, without a final slash. Empty if there is none."""


def read_monitoring(
    section: Section, secrets: Section, config: Fields, *, is_off: bool
) -> MonitoringSettings | None:
    """Read ``monitoring`` and :data:`SECRETS`; None if it is disabled, or ``is_off`` by default."""
    receivers = tuple(
        _receiver(name, receiver, secrets.get(name, ""), config)
        for name, receiver in section["receivers"].items()
    )
    for name in secrets.keys() - section["receivers"].keys():
        known = ", ".join(section["receivers"]) or "none"
        config.fault(f"{SECRETS}.{name}", f"belongs to no receiver. There are: {known}")
    if is_off or not section["enabled"]:
        return None
    return MonitoringSettings(
        retention_seconds=section["retention"],
        disk_mib=section["disk"],
        memory_mib=section["memory"],
        lag_seconds=section["lag"],
        free_disk_percent=section["freeDisk"],
        receivers=receivers,
        manual_url=section["manualUrl"].rstrip("/"),
    )


def read_canary(
    section: Section, config: Fields, monitoring: MonitoringSettings | None, *, is_existing: bool
) -> bool:
    """Read ``canary``: whether it runs. By default it does wherever monitoring runs."""
    if not config.section("canary").has_value("enabled"):
        return monitoring is not None
    if section["enabled"] and is_existing and not monitoring:
        problem = "is true, but beside kafka.brokers only Prometheus reads it. Set monitoring.enabled, too"
        config.fault("canary.enabled", problem)
    return bool(section["enabled"])


def _receiver(name: str, section: Mapping[str, str], secret: str, config: Fields) -> Receiver:
    path = f"monitoring.receivers.{name}"
    if not INSTANCE_RULE.fullmatch(name):
        config.fault(path, "is not a valid name. It must be a short lower-case word, such as on-call")
    kind = section["kind"]
    email = {key: section[key] for key in ("to", "from", "server", "user") if section[key]}
    if kind != EMAIL:
        for key in email:
            config.fault(f"{path}.{key}", f"is for {EMAIL}, not for {kind}")
    else:
        for key in {"to", "from", "server"} - email.keys():
            config.fault(f"{path}.{key}", f"is missing: an {EMAIL} receiver needs it")
    if not secret and (kind != EMAIL or "user" in email):
        secret_key = stack_key(SECRETS, name)
        advice = replace(
            secret_key,
            for_files=f"pulumi config set --secret --path '{secret_key.for_files}' VALUE",
            for_platform=f"give the argument {secret_key.argument}",
        )
        config.fault(
            f"{path}.kind",
            phrase(f"is {kind}, which needs its address, key or password as a secret: ", advice),
        )
    return Receiver(name=name, kind=kind, alerts=section["alerts"], email=email, secret=secret)
