"""Reads Kafka client settings, by librdkafka's or Java's names, from files, options and variables.

The result is an :class:`Access`: the addresses of a cluster and its registry, with the logins.
"""

import logging
import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from urllib.parse import unquote, urlsplit

from messaging.errors import MessagingError
from messaging.security import (
    aws,
    java_settings,
    oauth_logins,
    oauth_settings,
    properties_file,
    setting_names,
)
from messaging.security.credentials import MECHANISMS, Account, Credentials, PasswordAccount
from messaging.security.secret_variables import settings_in
from messaging.texts.text import read_bytes, text_of

log = logging.getLogger(__name__)

CONNECTION = (
    *("bootstrap.servers", "security.protocol", "sasl.mechanism", "sasl.username", "sasl.password"),
    *("ssl.ca.pem", "ssl.certificate.pem", "ssl.key.pem"),
    *("ssl.ca.location", "ssl.certificate.location", "ssl.key.location"),
    *oauth_settings.OF_KAFKA,
)
"""The settings that the platform's own clients also read from the environment."""
PROTOCOLS = ("PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL")
REGISTRY = setting_names.REGISTRY

_SECRET = re.compile(r"password|secret|jaas|user\.info|key\.pem|keystore\.key|auth\.token")
_ALIASES = {
    "metadata.broker.list": "bootstrap.servers",
    "sasl.mechanisms": "sasl.mechanism",
    "ssl.truststore.certificates": "ssl.ca.pem",
    "ssl.keystore.certificate.chain": "ssl.certificate.pem",
    "ssl.keystore.key": "ssl.key.pem",
    "basic.auth.user.info": f"{REGISTRY}basic.auth.user.info",
    "sasl.oauthbearer.client.credentials.client.id": "sasl.oauthbearer.client.id",
    "sasl.oauthbearer.client.credentials.client.secret": "sasl.oauthbearer.client.secret",
    **{name: REGISTRY + name for name in oauth_settings.OF_REGISTRY if name.startswith("bearer.")},
}
"""Aliases of settings, most of them Java's."""
_OF_TLS = (
    *(name for name in (*CONNECTION, *_ALIASES) if name.startswith("ssl.")),
    *(f"ssl.{store}.{part}" for store in ("truststore", "keystore") for part in ("location", "password")),
    "ssl.key.password",
)
_READ = (
    *(*CONNECTION, *_ALIASES, *_OF_TLS, "sasl.jaas.config"),
    *(REGISTRY + name for name in ("url", "basic.auth.user.info", *_OF_TLS, *oauth_settings.OF_REGISTRY)),
)
"""Every name in a file that has an effect."""
_SHOWN_FAULTS = 10
_OPTION = re.compile(r"""(?<![\w.])([\w.]++)\s*+=\s*+("(?:[^"\\]|\\.)*+"|'(?:[^'\\]|\\.)*+'|[^\s;]+)""")
_PEM_BLOCKS = [
    re.compile(rf"-----BEGIN ({kind})-----(?>(?:[^-]++|-(?!----))*)-----END \1-----")
    for kind in ("[A-Z ]*PRIVATE KEY", "CERTIFICATE")
]
_OLD_STORE = b"\xfe\xed\xfe\xed"


class ClientSettingsError(MessagingError):
    """The settings are invalid; the message lists every fault."""


@dataclass(frozen=True, kw_only=True, slots=True)
class Access:
    """A cluster and its registry, with the logins for both."""

    brokers: str
    login: Credentials | None = None
    registry: str = ""
    registry_login: Credentials | None = None
    registry_user: tuple[str, str] | None = field(default=None, repr=False)


def parse(text: str, file: str = "the file") -> dict[str, str]:
    """Parse a file in the format of kcat's `-F` or of Java's properties; refuse lines that would be lost."""
    faults: dict[int, str] = {}
    entries = properties_file.entries(text, faults)
    # Kafka's clients ignore blanks around a value.
    given = {entry.name: entry.value.strip() for entry in entries}
    settings = canonical(given)
    by_alias = {alias: settings[name] for alias, name in _ALIASES.items() if name in settings}
    misnamed, warnings = setting_names.ignored(entries, _READ, given | settings | by_alias)
    faults = misnamed | faults
    if faults:
        lines = [f"line {number} of {file} {fault}" for number, fault in sorted(faults.items())]
        more = [f"and {len(lines) - _SHOWN_FAULTS} more lines"] if len(lines) > _SHOWN_FAULTS else []
        raise ClientSettingsError("\n".join(lines[:_SHOWN_FAULTS] + more))
    for number, warning in warnings.items():
        log.warning("line %d of %s %s", number, file, warning)
    return settings


def options(texts: Sequence[str]) -> dict[str, str]:
    """Parse a command's NAME=VALUE arguments; secrets are refused."""
    given = dict(text.partition("=")[::2] for text in texts)
    faults = [f"{name}: give it a value, as in {name}=..." for name, value in given.items() if not value]
    faults += [
        f"{name} is a secret, and everybody on this machine sees a command's arguments: set it as a KAFKA_ "
        "variable, or write it into a file for --client-config"
        for name in given
        if _SECRET.search(name)
    ]
    named = canonical(given)
    known = ", ".join(name for name in CONNECTION if not _SECRET.search(name))
    faults += [
        f"{name} is not a connection setting. There are: {known}"
        for name in named
        if name not in CONNECTION and not name.startswith(REGISTRY) and not _SECRET.search(name)
    ]
    faults += [
        f"{name} is not a setting of the registry's client. Its address is {REGISTRY}url"
        for name in named
        if name.startswith(REGISTRY) and name not in _READ and not setting_names.is_known(name)
    ]
    if faults:
        raise ClientSettingsError("\n".join(faults))
    return named


def in_environment(variables: Mapping[str, str]) -> dict[str, str]:
    """Return the settings in the environment variables that the platform's clients read."""
    known = {f"KAFKA_{name.replace('.', '_').upper()}": name for name in CONNECTION}
    known |= {
        "SCHEMA_REGISTRY_URL": f"{REGISTRY}url",
        "SCHEMA_REGISTRY_BASIC_AUTH_USER_INFO": f"{REGISTRY}basic.auth.user.info",
    }
    known |= {
        f"SCHEMA_{variable.replace('KAFKA', 'REGISTRY')}": REGISTRY + name
        for variable, name in known.items()
        if name.startswith("ssl.")
    }
    known |= {
        (REGISTRY + name).replace(".", "_").upper(): REGISTRY + name for name in oauth_settings.OF_REGISTRY
    }
    try:
        return settings_in(variables, known)
    except ValueError as error:
        raise ClientSettingsError(str(error)) from None


def merge_with_environment(given: Mapping[str, str], environment: Mapping[str, str]) -> dict[str, str]:
    """Merge settings over the environment's; variables for another cluster are ignored."""
    named = [set(servers(settings.get("bootstrap.servers", ""))) for settings in (given, environment)]
    if all(named) and not named[0] & named[1]:
        return dict(given)
    subjects = set(map(_subject, given))
    kept = {name: value for name, value in environment.items() if _subject(name) not in subjects}
    url = f"{REGISTRY}url"
    if url in given and url in environment and given[url].rstrip("/") != environment[url].rstrip("/"):
        for name in ("basic.auth.user.info", *oauth_settings.OF_REGISTRY):
            kept.pop(REGISTRY + name, None)
    return kept | dict(given)


def access(settings: Mapping[str, str]) -> Access:
    """Interpret the settings; raise a :class:`ClientSettingsError` with all their faults."""
    faults: list[str] = []
    brokers = ",".join(servers(settings.get("bootstrap.servers", "")))
    if not brokers:
        faults.append("bootstrap.servers is missing: the brokers' addresses, such as kafka.example.org:9092")
    faults += [
        f"bootstrap.servers has {server!r}: an address is host:port, such as kafka.example.org:9092"
        for server in brokers.split(",")
        if server and not re.fullmatch(r"(\[[0-9a-fA-F:.]+\]|[^\s/:]+):\d{1,5}", server)
    ]
    login = _login(settings, faults)
    registry_settings = _registry_settings(settings)
    token = bearer(settings, login, faults)
    registry, user = _registry(registry_settings, faults)
    own = {name: value for name, value in registry_settings.items() if name.startswith("ssl.")}
    if own:
        trust, pair = _certificates(own, faults)
    elif login:
        trust, pair = login.trust, login.pair
    else:
        trust, pair = "", ""
    if faults:
        raise ClientSettingsError("\n".join(faults))
    return Access(
        brokers=brokers,
        login=login,
        registry=registry,
        registry_login=Credentials(trust=trust, pair=pair, trusts_system=True, bearer=token),
        registry_user=user,
    )


def bearer(
    settings: Mapping[str, str], login: Credentials | None, faults: list[str]
) -> oauth_logins.Bearer | None:
    """Return the registry's token, which may be that of the brokers' ``login``; None if it has none."""
    kafka = login.oauth.settings() if login and login.oauth else {}
    return oauth_settings.bearer(oauth_settings.inherited(_registry_settings(settings), kafka), faults)


def _registry_settings(settings: Mapping[str, str]) -> dict[str, str]:
    return {
        name.removeprefix(REGISTRY): value for name, value in settings.items() if name.startswith(REGISTRY)
    }


def login(settings: Mapping[str, str]) -> Credentials | None:
    """Return the login for the brokers; raise a :class:`ClientSettingsError` with all faults."""
    faults: list[str] = []
    credentials = _login(canonical(settings), faults)
    if faults:
        raise ClientSettingsError("\n".join(faults))
    return credentials


def _login(settings: Mapping[str, str], faults: list[str]) -> Credentials | None:
    has_user = settings.keys() & {"sasl.username", "sasl.mechanism", "sasl.oauthbearer.client.id"}
    has_certificates = any(name.startswith("ssl.") for name in settings)
    if has_user:
        default = "SASL_SSL"
    elif has_certificates:
        default = "SSL"
    else:
        default = "PLAINTEXT"
    protocol = settings.get("security.protocol", default).upper()
    if protocol not in PROTOCOLS:
        faults.append(f"security.protocol is {protocol}: it must be one of {', '.join(PROTOCOLS)}")
        return None
    if protocol == "PLAINTEXT":
        return None
    account = _account(settings, faults) if protocol.startswith("SASL") else None
    is_encrypted = protocol.endswith("SSL")
    trust, pair = _certificates(settings, faults) if is_encrypted else ("", "")
    return Credentials(trust=trust, pair=pair, account=account, is_encrypted=is_encrypted)


def _account(settings: Mapping[str, str], faults: list[str]) -> Account | None:
    mechanism = settings.get("sasl.mechanism", "").upper()
    user = settings.get("sasl.username", "")
    if mechanism == aws.MECHANISM:
        return aws.account(settings.get("bootstrap.servers", ""), faults)
    if mechanism == oauth_logins.MECHANISM:
        return oauth_settings.account({**settings, **_token_authority(settings, faults)}, faults)
    if mechanism not in MECHANISMS:
        allowed = ", ".join((*MECHANISMS, aws.MECHANISM, oauth_logins.MECHANISM))
        state = f"is {mechanism}" if mechanism else "is missing"
        faults.append(f"sasl.mechanism {state}: it must be one of {allowed}")
    if not user:
        faults.append("sasl.username is missing: set it to the user's name or the API key")
    password = settings.get("sasl.password", "")
    if not password:
        advice = (
            "set KAFKA_SASL_PASSWORD or KAFKA_SASL_PASSWORD_FILE, or write it into a file for --client-config"
        )
        faults.append(f"sasl.password is missing: {advice}")
    return PasswordAccount(mechanism=mechanism, user=user, password=password)


def _token_authority(settings: Mapping[str, str], faults: list[str]) -> dict[str, str]:
    """Read the store in which Java's login module has the identity provider's authority."""
    name = "ssl.truststore.location in sasl.jaas.config"
    file = settings.get("https.truststore.location")
    if not file or not (data := _read(name, file, faults)):
        return {}
    return {"https.ca.pem": _store(name, file, data, settings.get("https.truststore.password", ""), faults)}


def _registry(settings: Mapping[str, str], faults: list[str]) -> tuple[str, tuple[str, str] | None]:
    """Return the registry's URL, and its user and password, which may be part of the URL."""
    address = settings.get("url", "")
    url = urlsplit(address)
    if address and (url.scheme not in ("http", "https") or not url.hostname):
        shown = address.rpartition("@")[2]
        faults.append(f"the registry's address is {shown!r}: it looks like https://registry.example.org")
    user, _, password = settings.get("basic.auth.user.info", "").partition(":")
    if not user and url.username:
        user = unquote(url.username)
        password = unquote(url.password or "")
    clean = url._replace(netloc=url.netloc.rpartition("@")[2]).geturl()
    return clean, (user, password) if user else None


def _certificates(settings: Mapping[str, str], faults: list[str]) -> tuple[str, str]:
    """Return the trusted authorities, and the client's key with its certificate."""
    trust = _text("ssl.ca", settings, faults)
    pair = "\n".join(_text(name, settings, faults) for name in ("ssl.key", "ssl.certificate"))
    for name in ("ssl.truststore", "ssl.keystore"):
        file = settings.get(f"{name}.location")
        password = settings.get(f"{name}.password", "")
        if file and (data := _read(f"{name}.location", file, faults)):
            text = _store(f"{name}.location", file, data, password, faults)
            trust, pair = (text, pair) if name == "ssl.truststore" else (trust, text)
    if "ENCRYPTED" in pair:
        pair = _decrypted(pair, settings.get("ssl.key.password", ""), faults)
    # librdkafka needs the key first; tools write other lines between the blocks.
    pair = "".join(f"{block[0]}\n" for pattern in _PEM_BLOCKS for block in pattern.finditer(pair))
    try:
        Credentials(trust=trust, pair=pair).context()
    except (OSError, ValueError) as error:
        faults.append(f"the certificates or the key cannot be used: {error}")
    return trust, pair


def _text(name: str, settings: Mapping[str, str], faults: list[str]) -> str:
    file = settings.get(f"{name}.location", "")
    if settings.get(f"{name}.pem"):
        return settings[f"{name}.pem"]
    data = b"" if file in {"", "probe"} else _read(f"{name}.location", file, faults)
    return text_of(data, errors="replace")  # the text between the certificates may have any encoding


def _read(name: str, file: str, faults: list[str]) -> bytes:
    try:
        return read_bytes(Path(file).expanduser())
    except (OSError, ValueError) as error:
        faults.append(f"{name} is {file}, which cannot be read: {getattr(error, 'strerror', error)}")
        return b""


def _store(name: str, file: str, data: bytes, password: str, faults: list[str]) -> str:
    """The PEM texts in one of Java's stores, the key first."""
    if "-----BEGIN" in (text := text_of(data, errors="replace")):
        return text
    from cryptography.hazmat.primitives import serialization
    from cryptography.hazmat.primitives.serialization import pkcs12

    if data.startswith(_OLD_STORE):
        change = f"keytool -importkeystore -srckeystore {file} -destkeystore NEW.p12 -deststoretype PKCS12"
        faults.append(f"{name} is {file}, a store that only Java reads. Change it: {change}")
        return ""
    try:
        store = pkcs12.load_pkcs12(data, password.encode() or None)
    except ValueError:
        faults.append(f"{name} is {file}, which cannot be opened: is its password right?")
        return ""
    pem = serialization.Encoding.PEM
    form = serialization.PrivateFormat.PKCS8, serialization.NoEncryption()
    key = store.key.private_bytes(pem, *form) if store.key else b""
    certificates = [store.cert] if store.cert else []
    chain = [
        certificate.certificate.public_bytes(pem) for certificate in (*certificates, *store.additional_certs)
    ]
    return b"".join([key, *chain]).decode()


def _decrypted(pair: str, password: str, faults: list[str]) -> str:
    from cryptography.hazmat.primitives import serialization

    key, begin, certificate = pair.partition("-----BEGIN CERTIFICATE-----")
    try:
        private_key = serialization.load_pem_private_key(key.encode(), password.encode() or None)
    except (TypeError, ValueError):
        faults.append("the client's key is encrypted, and ssl.key.password does not open it")
        return ""
    form = serialization.PrivateFormat.PKCS8, serialization.NoEncryption()
    return private_key.private_bytes(serialization.Encoding.PEM, *form).decode() + begin + certificate


def canonical(settings: Mapping[str, str]) -> dict[str, str]:
    """Return the settings under their librdkafka names."""
    renamed = {_ALIASES.get(name, name): value for name, value in settings.items()}
    for name in [name for name in renamed if name.startswith(f"{REGISTRY}ssl.")]:
        short = name.removeprefix(REGISTRY)
        renamed[REGISTRY + _ALIASES.get(short, short)] = renamed[name]
    jaas = {
        name: properties_file.unescaped(value[1:-1]) if value[0] in "\"'" else value
        for name, value in _OPTION.findall(renamed.pop("sasl.jaas.config", ""))
    }
    return java_settings.settings_from_jaas(jaas) | renamed


def servers(text: str) -> list[str]:
    """Split bootstrap servers, and add the default port 9092 where it is missing."""
    addresses = [server.strip().rpartition("://")[2] for server in text.split(",") if server.strip()]
    return [server if ":" in server.rpartition("]")[2] else f"{server}:9092" for server in addresses]


def _subject(name: str) -> str:
    """Return a setting's name without ``.pem`` or ``.location``, which are alternatives."""
    return re.sub(r"\.(pem|location)$", "", name)
