"""The DNS names under which applications know the hosts, and where these lead from this machine."""

import ipaddress
import socket
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from messaging.conventions.naming import DNS_RECORDS


@dataclass(frozen=True, kw_only=True, slots=True)
class DnsName:
    """A host's name."""

    name: str
    address: str
    """The host's address, which the name's record must have."""
    leads_to: tuple[str, ...]
    """The IPv4 addresses that this machine gets for it."""

    @property
    def is_right(self) -> bool:
        """Whether it leads to its host and nowhere else."""
        return self.leads_to == (self.address,)

    @property
    def may_be_forwarded(self) -> bool:
        """Whether it leads to public addresses although the host's is private, as behind NAT."""
        is_public = (ipaddress.ip_address(address).is_global for address in self.leads_to)
        return bool(self.leads_to) and all(is_public) and not ipaddress.ip_address(self.address).is_global

    @property
    def fault(self) -> str:
        """Says where a wrong name leads."""
        if not self.leads_to:
            return f"this machine cannot resolve {self.name}"
        only = "only " if self.address in self.leads_to else ""
        return f"{self.name} leads to {', '.join(self.leads_to)}, not {only}to its host at {self.address}"


def records_in(outputs: Mapping[str, Any]) -> dict[str, str]:
    """Returns the address that each name of a deployed platform must have."""
    return dict(outputs.get(DNS_RECORDS) or {})


def look_up(name: str, address: str) -> DnsName:
    """Resolves a name as an application on this machine would."""
    try:
        answers = socket.getaddrinfo(name, None, socket.AF_INET)
    except OSError:
        answers = []
    return DnsName(name=name, address=address, leads_to=tuple(sorted({str(each[4][0]) for each in answers})))
