"""The section ``kafka``: an existing cluster, and how the platform logs in to it.

The program and the command line read it alike, so that commands work before the first update.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path

from messaging.config import oauth_settings
from messaging.config.fields import Fields, Section
from messaging.config.keys import AWS_IAM, CERTIFICATE, NO_LOGIN, OAUTH
from messaging.security import aws
from messaging.security.client_settings import servers
from messaging.security.credentials import Account, Credentials, PasswordAccount
from messaging.security.oauth_logins import OAuthAccount
from messaging.texts.phrases import phrase, set_secret
from messaging.texts.text import read_text

PASSWORD = "kafkaPassword"  # noqa: S105 - a name
KEY = "kafkaKey"
_BROKER_SECTIONS = ("cluster", "security", "loadBalancer", "listeners", "diskGuard")
"""Sections that configure brokers, which such a stack does not have."""
_ALLOWED = {"cluster": ("replicationFactor", "minInsyncReplicas")}
"""Their keys that apply to topics of any cluster."""
UI_PRODUCT, MONITORING, BACKUP, MQTT = "ui.product", "monitoring.enabled", "backup.to", "mqtt.enabled"
"""The keys that enable containers beside an existing cluster."""
_CONTAINER_SECTIONS = {
    "ui": (UI_PRODUCT,),
    "monitoring": (MONITORING,),
    "receiverSecrets": (MONITORING,),
    "docker": (UI_PRODUCT, MONITORING, BACKUP, MQTT, "mqtt.url"),
    "images": (UI_PRODUCT, MONITORING, BACKUP, MQTT, "mqtt.url"),
}
"""Sections that configure those containers, each with the keys that enable them."""


@dataclass(frozen=True, kw_only=True, slots=True)
class ExistingClusterSettings:
    """A Kafka cluster that somebody else runs."""

    brokers: str
    """Bootstrap servers: ``host:port``, separated by commas."""
    cluster_id: str
    """Empty to accept the cluster that the first update finds."""
    credentials: Credentials | None
    """None for a plaintext listener without a login."""
    adopted: tuple[str, ...]
    """Existing topics that the stack takes over."""
    without: tuple[str, ...]
    """Topic settings that the service controls, which are never sent."""
    has_rights: bool
    """Whether the catalogue's ``access`` becomes ACLs."""
    principals: Mapping[str, str]
    """Principals by user, where they differ from ``User:NAME``."""
    user: str
    """The user that the platform logs in as."""

    @property
    def oauth(self) -> OAuthAccount | None:
        """The platform's account, if it logs in by OAuth."""
        return self.credentials.oauth if self.credentials else None

    def principal(self, user: str) -> str:
        """Return the principal of a service of the catalogue, or of the platform's user."""
        return self.principals.get(user) or f"User:{user}"


def read(
    section: Section, config: Fields, root: Path, *, password: str, key: str
) -> ExistingClusterSettings | None:
    """Read the section and its secrets; None for a stack with brokers of its own."""
    # An invalid address has its own fault, and still means an existing cluster.
    if not section["brokers"] and not config.section("kafka").has_value("brokers"):
        keys = [f"kafka.{name}" for name in config.section("kafka").names() if name != "adopt"]
        for name in (*keys, *filter(config.has, (PASSWORD, KEY))):
            config.fault(name, "is for an existing cluster. Name it in kafka.brokers")
        return None
    _refuse_containers(config)
    if section["rights"] and not section["user"]:
        config.fault("kafka.rights", "needs a login with kafka.user, so that the platform gets its own ACLs")
    if section["rights"] and section["login"] == OAUTH and section["user"] not in section["principals"]:
        config.fault(
            "kafka.rights",
            f"needs kafka.principals.{section['user']} with the login {OAUTH}: brokers take the principal "
            "from the token, and ACLs for another one lock the platform out. Ask the cluster's operator",
        )
    return ExistingClusterSettings(
        brokers=",".join(servers(section["brokers"])),
        cluster_id=section["clusterId"],
        credentials=_credentials(section, config, root, password, key),
        adopted=section["adopt"],
        without=section["without"],
        has_rights=section["rights"],
        principals=section["principals"],
        user=section["user"],
    )


def _refuse_containers(config: Fields) -> None:
    problem = "configures the stack's own brokers, but kafka.brokers names an existing cluster. Remove it"
    for section in _BROKER_SECTIONS:
        for name in config.section(section).names():
            if name not in _ALLOWED.get(section, ()):
                config.fault(f"{section}.{name}", problem)
    for name in ("heap", "memory"):
        if config.section("schemaRegistry").has(name):
            config.fault(f"schemaRegistry.{name}", problem)
    if config.has("rollFirst"):
        config.fault("rollFirst", problem)
    for section, keys in _CONTAINER_SECTIONS.items():
        if not any(is_given(config, key) for key in keys):
            for name in config.section(section).names():
                problem = f"is about containers. Beside kafka.brokers, they run only with {' or '.join(keys)}"
                config.fault(f"{section}.{name}", problem)


def is_given(config: Fields, key: str) -> bool:
    """Whether the stack's file has a key of a section."""
    section, _, name = key.partition(".")
    return config.section(section).has(name)


def _credentials(section: Section, config: Fields, root: Path, password: str, key: str) -> Credentials | None:
    login = section["login"]
    user = section["user"]
    is_encrypted = section["encrypted"]
    has_certificate = login == CERTIFICATE
    has_password = login not in (NO_LOGIN, CERTIFICATE, AWS_IAM)
    for name, value, is_needed, advice in (
        ("kafka.user", user, has_password, "Name the user"),
        (PASSWORD, password, has_password, set_secret(PASSWORD)),
        ("kafka.certificate", section["certificate"], has_certificate, "Name the file with the certificate"),
        (KEY, key, has_certificate, set_secret(KEY, " < KEY-FILE")),
    ):
        if is_needed and not value:
            config.fault(name, phrase(f"is missing: kafka.login is {login}. ", advice))
        elif value and not is_needed:
            config.fault(name, f"is given, but kafka.login is {login}. Leave it out, or choose another login")
    if login in (CERTIFICATE, AWS_IAM) and not is_encrypted:
        config.fault("kafka.encrypted", f"is false, but the login {login} needs TLS")
    files = ("authority", "certificate")
    trust, certificate = (certificate_file(section[name], f"kafka.{name}", config, root) for name in files)
    token_trust = certificate_file(section["tokenAuthority"], "kafka.tokenAuthority", config, root)
    account: Account | None = oauth_settings.account(section, config, secret=password, trust=token_trust)
    if not is_encrypted and not has_password:
        return None
    if login == AWS_IAM and section["brokers"]:
        faults: list[str] = []
        account = aws.account(",".join(servers(section["brokers"])), faults)
        for fault in faults:
            config.fault("kafka.login", f"cannot be used: {fault}")
    elif has_password and account is None:
        account = PasswordAccount(mechanism=login.upper(), user=user, password=password)
    pair = f"{key.strip()}\n{certificate}" if has_certificate else ""
    return Credentials(trust=trust, pair=pair, account=account, is_encrypted=is_encrypted)


def certificate_file(name: str, key_path: str, config: Fields, root: Path) -> str:
    """Return the certificates in the project file that a key names; empty if it names none."""
    if not name:
        return ""
    try:
        text = read_text(root / name)
    except (OSError, ValueError) as error:
        config.fault(key_path, f"cannot be read: {error}")
        return ""
    if "-----BEGIN CERTIFICATE-----" not in text:
        config.fault(key_path, f"is {name}, which holds no certificate in PEM format")
    return text
