"""The section ``security``: encryption, users, and the steps of a change on a running cluster."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path

from messaging.config.fields import Fields, Section
from messaging.security.own_users import reserved
from messaging.texts.text import read_text

NONE = "none"
TLS = "tls"
SCRAM = "tls+scram"
MTLS = "mtls"
PREPARE = "prepare"
SWITCH = "switch"
DONE = "done"
PLAIN = "plain"
STEPS = (PLAIN, PREPARE, SWITCH, DONE)
"""The steps in which a running cluster changes its listeners; one at a time, in either direction."""
SWITCHED = (SWITCH, DONE)
"""The steps in which the nodes and the platform's own programs use the secure listeners."""
_LEAST_PASSWORD = 16


@dataclass(frozen=True, kw_only=True, slots=True)
class User:
    """A user with a chosen password, or with the rights of another service."""

    acts_as: str
    """The service of the catalogue whose rights it has."""
    password: str = field(default="", repr=False)
    """Empty for a generated one."""


@dataclass(frozen=True, kw_only=True, slots=True)
class Security:
    """A stack's security profile, with its users and certificates."""

    profile: str
    step: str
    authorities: tuple[str, ...]
    """The names of the certificate authorities. The first one signs, and all are trusted."""
    users: Mapping[str, User]
    given: str = field(default="", repr=False)
    """The operator's own key and certificates for applications, as PEM; empty for generated ones."""
    given_trust: str = ""
    """The authority that has signed them."""

    @property
    def is_on(self) -> bool:
        """Whether there are secure listeners."""
        return self.step != PLAIN

    @property
    def acting(self) -> dict[str, str]:
        """The service whose rights each configured user has."""
        return {name: user.acts_as for name, user in self.users.items()}

    @property
    def has_users(self) -> bool:
        """Whether clients authenticate, and ACLs apply."""
        return self.profile in (SCRAM, MTLS)

    @property
    def is_closed(self) -> bool:
        """Whether no service answers without a login: there are users, and no transition keeps ports open."""
        return self.has_users and self.step == DONE


OPEN = Security(profile=NONE, step=PLAIN, authorities=(), users={})


def read_security(section: Section, config: Fields, root: Path, *, is_secret: bool) -> Security:
    """Read the section and its files; ``is_secret`` if it is encrypted in the stack's file."""
    profile = section["profile"]
    step = section["transition"]
    if profile == NONE and step != DONE:
        config.fault("security.transition", "needs security.profile: tls, tls+scram or mtls")
    given = {
        name: _file(config, name, root / section[name])
        for name in ("certificate", "authority")
        if section[name]
    }
    if len(given) == 1:
        config.fault("security", "names only one of certificate and authority, which belong together")
    return Security(
        profile=profile,
        step=PLAIN if profile == NONE else step,
        authorities=section["authorities"] or ("first",),
        users={
            name: _user(config, name, user, is_secret=is_secret) for name, user in section["users"].items()
        },
        given=given.get("certificate", ""),
        given_trust=given.get("authority", ""),
    )


def _file(config: Fields, name: str, path: Path) -> str:
    try:
        return read_text(path)
    except (OSError, ValueError) as error:
        config.fault(f"security.{name}", f"cannot be read: {error}")
        return ""


def _user(config: Fields, name: str, section: Mapping[str, str], *, is_secret: bool) -> User:
    key = f"security.users.{name}"
    password = section["password"]
    if reason := reserved(name):
        config.fault(key, reason)
    if password and not is_secret:
        command = f"pulumi config set --secret --path 'messaging:{key}.password'"
        config.fault(f"{key}.password", f"is not encrypted. Choose another one and run: {command}")
    elif password and len(password) < _LEAST_PASSWORD:
        problem = f"has fewer than {_LEAST_PASSWORD} characters. Leave it out for a generated one"
        config.fault(f"{key}.password", problem)
    return User(acts_as=section["as"] or name, password=password)
