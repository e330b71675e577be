"""Reads the one file that has a service's settings and secrets, as JSON or YAML.

Its member ``kafka`` has client settings by librdkafka's or Java's names, as in a file for
``--client-config``: ``bootstrap.servers``, the login, and ``schema.registry.url`` with its login.
The optional ``host`` and ``port`` say where the service's pages listen.
"""

import math
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from messaging.errors import MessagingError
from messaging.security import client_settings
from messaging.security.client_settings import Access, ClientSettingsError
from messaging.security.service_login import REGISTRY_SETTING, ServiceLogin
from messaging.texts.documents import DocumentError, read_yaml_file

VARIABLE = "MESSAGING_SETTINGS_FILE"
PORT = 8080
_MAX_PORT = 65535
_ALL_ADDRESSES = "0.0.0.0"  # noqa: S104 - the port is not published


class SettingsFile:
    """The members of the file. Its methods collect faults, and `check` raises them all at once."""

    def __init__(self, environment: Mapping[str, str]) -> None:
        """Read the file that the environment names."""
        if not environment.get(VARIABLE):
            raise MessagingError(f"{VARIABLE} is not set: it names the file with the service's settings")
        self.path = Path(environment[VARIABLE])
        try:
            members = read_yaml_file(self.path)
        except DocumentError as error:
            raise MessagingError(f"{VARIABLE} is {self.path}, which cannot be read: {error}") from None
        if not isinstance(members, dict):
            raise MessagingError(f"{self.path} must be a mapping of settings, such as `kafka`")
        self.members: dict[str, Any] = members
        self.faults: list[str] = []

    def texts(self, name: str) -> dict[str, str]:
        """Return a member that is a mapping, as strings and without its empty values."""
        member = self.members.get(name)
        if not isinstance(member, dict):
            self.faults.append(f"{name} must be a mapping of settings")
            return {}
        return {str(key): str(value) for key, value in member.items() if value not in (None, "")}

    def names(self, name: str) -> tuple[str, ...]:
        """Return a member that is a list of names; it may be missing."""
        member = self.members.get(name) or []
        if not isinstance(member, list):
            self.faults.append(f"{name} must be a list of names")
            return ()
        return tuple(map(str, member))

    def seconds(self, name: str, default: float) -> float:
        """Return a member that is a duration."""
        member = self.members.get(name, default)
        if type(member) not in (int, float) or not 0 < member < math.inf:
            self.faults.append(f"{name} is {member!r}: it must be a number of seconds above 0")
            return default
        return float(member)

    def host(self) -> str:
        """Return the address to listen on. The default is all addresses of the container."""
        host = self.members.get("host", _ALL_ADDRESSES)
        if not (isinstance(host, str) and host):
            self.faults.append(f"host is {host!r}: it must be an address to listen on, such as 127.0.0.1")
            return _ALL_ADDRESSES
        return host

    def port(self) -> int:
        """Return the port to listen on; 0 is any free one."""
        port = self.members.get("port", PORT)
        if type(port) is not int or not 0 <= port <= _MAX_PORT:
            self.faults.append(f"port is {port!r}: it must be 0 (any free port) to {_MAX_PORT}")
            return PORT
        return port

    def access(self) -> Access:
        """Return the cluster and its registry, with their logins."""
        settings = self.texts("kafka")
        if file := settings.pop(REGISTRY_SETTING, ""):
            settings["schema.registry.basic.auth.user.info"] = ":".join(ServiceLogin.from_file(file))
        try:
            return client_settings.access(client_settings.canonical(settings))
        except ClientSettingsError as error:
            self.faults += [f"kafka: {fault}" for fault in str(error).splitlines()]
        except ImportError:
            self.faults.append("kafka: only PEM files can be read here, with a key that is not encrypted")
        return Access(brokers="")

    def check(self) -> None:
        """Raise an error with all faults, one a line."""
        if self.faults:
            raise MessagingError("\n".join(f"{self.path}: {fault}" for fault in self.faults))
