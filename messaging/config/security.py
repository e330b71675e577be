"""The section ``security``: who gets in, and how far a running cluster is on its way there."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from messaging.config.fields import Fields
from messaging.security.own_users import reserved
from messaging.text import read_text

NONE, TLS, SCRAM, MTLS = "none", "tls", "tls+scram", "mtls"
PREPARE, SWITCH, DONE = "prepare", "switch", "done"
PLAIN = "plain"
STEPS = (PLAIN, PREPARE, SWITCH, DONE)
"""Of a cluster that goes on working while its listeners change; one at a time, in either direction."""
SWITCHED = (SWITCH, DONE)
"""In which the nodes themselves, and whoever asks where the brokers are, use the secure listeners."""
_LEAST_PASSWORD = 16


@dataclass(frozen=True, kw_only=True, slots=True)
class User:
    """Somebody whose password or rights are not what the catalogue alone says."""

    acts_as: str
    """The service of the catalogue whose rights it has."""
    password: str = field(default="", repr=False)
    """Empty for a generated one."""


@dataclass(frozen=True, kw_only=True, slots=True)
class Security:
    """Who may reach the brokers."""

    profile: str
    step: str
    authorities: tuple[str, ...]
    """By name: the first signs, all are trusted."""
    users: Mapping[str, User]
    given: str = field(default="", repr=False)
    """Key and certificates that applications see, as PEM; empty for those that are made here."""
    given_trust: str = ""
    """Whom applications trust then."""

    @property
    def is_on(self) -> bool:
        """Whether there are secure listeners."""
        return self.step != PLAIN

    @property
    def acting(self) -> dict[str, str]:
        """By user that the stack names, the service whose rights it has."""
        return {name: user.acts_as for name, user in self.users.items()}

    @property
    def has_users(self) -> bool:
        """Whether clients say who they are, and may do only what they are allowed to."""
        return self.profile in (SCRAM, MTLS)


OPEN = Security(profile=NONE, step=PLAIN, authorities=(), users={})


def read_security(said: Mapping[str, Any], config: Fields, root: Path, *, is_secret: bool) -> Security:
    """What the section and its files say; ``is_secret``: it is encrypted in the stack's file."""
    profile, step = said["profile"], said["transition"]
    if profile == NONE and step != DONE:
        told = "needs security.profile: tls, tls+scram or mtls"
        config.fault("security.transition", told)
    given = {
        name: _file(config, name, root / said[name]) for name in ("certificate", "authority") if said[name]
    }
    if len(given) == 1:
        config.fault("security", "names only one of certificate and authority, which belong together")
    return Security(
        profile=profile,
        step=PLAIN if profile == NONE else step,
        authorities=said["authorities"] or ("first",),
        users={name: _user(config, name, one, is_secret=is_secret) for name, one in said["users"].items()},
        given=given.get("certificate", ""),
        given_trust=given.get("authority", ""),
    )


def _file(config: Fields, name: str, path: Path) -> str:
    try:
        return read_text(path)
    except (OSError, ValueError) as error:
        config.fault(f"security.{name}", f"cannot be read: {error}")
        return ""


def _user(config: Fields, name: str, said: Mapping[str, str], *, is_secret: bool) -> User:
    at, password = f"security.users.{name}", said["password"]
    if reason := reserved(name):
        config.fault(at, reason)
    if password and not is_secret:
        way = f"pulumi config set --secret --path 'messaging:{at}.password'"
        config.fault(f"{at}.password", f"is not encrypted. Choose another one and run: {way}")
    elif password and len(password) < _LEAST_PASSWORD:
        told = f"has fewer than {_LEAST_PASSWORD} characters. Leave it out for a generated one"
        config.fault(f"{at}.password", told)
    return User(acts_as=said["as"] or name, password=password)
