"""The section ``kafka``: a cluster that runs already, and how the platform's programs log in to it.

The program and the command line read it alike, so that commands work before the first update.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Any

from messaging.config.fields import Fields
from messaging.config.keys import AWS_IAM, CERTIFICATE, CONSOLE, KAFKA_UI, NO_LOGIN
from messaging.security import aws
from messaging.security.client_settings import servers
from messaging.security.credentials import Account, Credentials, PasswordAccount, TokenAccount
from messaging.text import read_text

if TYPE_CHECKING:
    from messaging.config.settings import Settings

PASSWORD, KEY = "kafkaPassword", "kafkaKey"
_OF_BROKERS = ("cluster", "security", "loadBalancer", "listeners")
"""Sections about brokers, of which such a stack makes none."""
_ALLOWED = {"cluster": ("replicationFactor", "minInsyncReplicas")}
"""What they say of topics in any cluster."""
PAGE, MONITORING = "ui.product", "monitoring.enabled"
"""The keys that ask for containers beside such a cluster."""
_OF_CONTAINERS = {
    "ui": (PAGE,),
    "monitoring": (MONITORING,),
    "receiverSecrets": (MONITORING,),
    "docker": (PAGE, MONITORING),
    "images": (PAGE, MONITORING),
}
"""Sections about these containers, with the keys of which one must ask for them."""


@dataclass(frozen=True, kw_only=True, slots=True)
class ExistingCluster:
    """A Kafka cluster that somebody else runs."""

    brokers: str
    """Where clients begin: ``host:port``, several with commas."""
    cluster_id: str
    """Empty if the one that is found first will do."""
    credentials: Credentials | None
    """None where nobody logs in and nothing is encrypted."""
    adopted: tuple[str, ...]
    """Topics that were there before the stack, and are its own from now on."""
    without: tuple[str, ...]
    """Settings of topics that the service decides alone."""
    has_rights: bool
    """Whether the catalogue's rights become rules there."""
    principals: Mapping[str, str]
    """What the cluster calls users, where that is not ``User:`` and their name."""
    user: str
    """Who the platform itself is there."""

    @property
    def own_principal(self) -> str:
        """What the cluster calls the platform itself."""
        return self.principal(self.user)

    def principal(self, user: str) -> str:
        """What the cluster calls a user: a service of the catalogue, or the platform."""
        return self.principals.get(user) or f"User:{user}"


def read(
    given: Mapping[str, Any], config: Fields, root: Path, *, password: str, key: str
) -> ExistingCluster | None:
    """What the section says, with its secrets; None for a stack that has brokers of its own."""
    # An invalid address has its own fault, and still means a cluster that runs already.
    if not given["brokers"] and not config.section("kafka").has_value("brokers"):
        for name in config.section("kafka").names():
            config.fault(f"kafka.{name}", "is about a cluster that runs already. Name it in kafka.brokers")
        for name in (PASSWORD, KEY):
            if config.has(name):
                config.fault(name, "is for a cluster that runs already. Name it in kafka.brokers")
        return None
    _refuse_containers(config)
    if given["rights"] and not given["user"]:
        problem = (
            "is true, and nobody can be given the platform's own rights: only a login with a user can be"
        )
        config.fault("kafka.rights", problem)
    return ExistingCluster(
        brokers=",".join(servers(given["brokers"])),
        cluster_id=given["clusterId"],
        credentials=_credentials(given, config, root, password, key),
        adopted=given["adopt"],
        without=given["without"],
        has_rights=given["rights"],
        principals=given["principals"],
        user=given["user"],
    )


def _refuse_containers(config: Fields) -> None:
    problem = "is about brokers of the stack's own, and kafka.brokers names others. Leave it out"
    for section in _OF_BROKERS:
        for name in config.section(section).names():
            if name not in _ALLOWED.get(section, ()):
                config.fault(f"{section}.{name}", problem)
    for name in ("heap", "memory"):
        if config.section("schemaRegistry").has(name):
            config.fault(f"schemaRegistry.{name}", problem)
    if config.has("rollFirst"):
        config.fault("rollFirst", problem)
    for section, keys in _OF_CONTAINERS.items():
        if not any(is_given(config, key) for key in keys):
            for name in config.section(section).names():
                told = f"is about containers. Beside kafka.brokers, they run only with {' or '.join(keys)}"
                config.fault(f"{section}.{name}", told)


def is_given(config: Fields, key: str) -> bool:
    """Whether the stack's file has a key of a section."""
    section, _, name = key.partition(".")
    return config.section(section).has(name)


def check_containers(settings: "Settings", existing: ExistingCluster, config: Fields) -> None:
    """Tells what the web page and Prometheus would need beside such a cluster, and cannot have."""
    page, access = settings.ui_product, settings.registry_access
    if existing.credentials and isinstance(existing.credentials.account, TokenAccount):
        for key, is_wanted in ((PAGE, page), (MONITORING, settings.monitoring)):
            if is_wanted:
                told = (
                    f"cannot run with kafka.login {AWS_IAM}: no container gets this machine's AWS credentials"
                )
                config.fault(key, told)
    if settings.monitoring and page != CONSOLE and "kafkaExporter" not in settings.images.monitoring:
        config.fault(MONITORING, f"is true, but nothing would measure consumer lag: set {PAGE} to {CONSOLE}")
    if page == KAFKA_UI and access and access.trust:
        config.fault(PAGE, f"is {page}, which cannot use schemaRegistry.authority. Choose {CONSOLE}")


def _credentials(
    given: Mapping[str, Any], config: Fields, root: Path, password: str, key: str
) -> Credentials | None:
    login, user, is_encrypted = given["login"], given["user"], given["encrypted"]
    has_certificate = login == CERTIFICATE
    has_password = login not in (NO_LOGIN, CERTIFICATE, AWS_IAM)
    for name, value, is_needed, way in (
        ("kafka.user", user, has_password, "Name who logs in"),
        (PASSWORD, password, has_password, f"Set it: pulumi config set --secret messaging:{PASSWORD}"),
        ("kafka.certificate", given["certificate"], has_certificate, "Name the file with the certificate"),
        (KEY, key, has_certificate, f"Set it: pulumi config set --secret messaging:{KEY} < KEY-FILE"),
    ):
        if is_needed and not value:
            config.fault(name, f"is missing: kafka.login is {login}. {way}")
        elif value and not is_needed:
            config.fault(name, f"is given, but kafka.login is {login}. Leave it out, or choose another login")
    if login in (CERTIFICATE, AWS_IAM) and not is_encrypted:
        config.fault("kafka.encrypted", f"is false, and the login {login} takes an encrypted connection")
    trust, certificate = (certificate_file(given[name], f"kafka.{name}", config, root) for name in _FILES)
    if not is_encrypted and not has_password:
        return None
    account: Account | None = None
    if login == AWS_IAM and given["brokers"]:
        faults: list[str] = []
        account = aws.account(",".join(servers(given["brokers"])), faults)
        for fault in faults:
            config.fault("kafka.login", f"cannot be used: {fault}")
    elif has_password:
        account = PasswordAccount(mechanism=login.upper(), user=user, password=password)
    pair = f"{key.strip()}\n{certificate}" if has_certificate else ""
    return Credentials(trust=trust, pair=pair, account=account, is_encrypted=is_encrypted)


_FILES = ("authority", "certificate")


def certificate_file(name: str, place: str, config: Fields, root: Path) -> str:
    """The certificates in a file of the project, which a key names; empty if it names none."""
    if not name:
        return ""
    try:
        text = read_text(root / name)
    except (OSError, ValueError) as error:
        config.fault(place, f"cannot be read: {error}")
        return ""
    if "-----BEGIN CERTIFICATE-----" not in text:
        config.fault(place, f"is {name}, which holds no certificate in PEM format")
    return text
