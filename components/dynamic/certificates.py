"""Authority and Certificate: keys that are generated where Pulumi runs and stored as secrets in the state.

A certificate is renewed when its authority or its names change, or when it expires soon. An authority is
never renewed, only replaced (docs/security.md).
"""

from collections.abc import Mapping
from dataclasses import asdict
from typing import Any

import pulumi

from messaging.components.dynamic.provider import DynamicResource, EmptyProvider, notify
from messaging.security import certificates
from messaging.security.certificates import Pair

AUTHORITY_DAYS = 3650
DUE_DAYS = 30
"""A certificate is renewed by the first update within this many days of its expiry."""
_LAST_YEAR = 365


class AuthorityProvider(EmptyProvider):
    """Generates an authority once."""

    id_format = "{commonName}"

    def changed(self, olds: dict[str, Any], _news: dict[str, Any]) -> bool:
        """Report no change, but warn from a year before the authority expires."""
        if olds.get("certificate") and (left := certificates.days_left(olds["certificate"])) < _LAST_YEAR:
            warning = f"the certificate authority {self.resource_id(olds)} expires in {left} days"
            notify(f"{warning}. See docs/runbooks/access.md#a-certificate-authority-expires")
        return False

    def apply(self, _olds: dict[str, Any], news: dict[str, Any]) -> dict[str, Any]:
        """Generate the key and the certificate."""
        return asdict(certificates.authority(news["commonName"], int(news.get("days", AUTHORITY_DAYS))))


class Authority(DynamicResource, provider=AuthorityProvider):
    """A certificate authority, valid for ``days`` or else for ten years."""

    computed = ("certificate", "key")
    certificate: pulumi.Output[str]
    key: pulumi.Output[str]


class CertificateProvider(EmptyProvider):
    """Issues and renews a certificate."""

    def resource_id(self, props: Mapping[str, Any]) -> str:
        """Return the certificate's first host name, or else its common name."""
        return str((props["names"] or [props["commonName"]])[0])

    def changed(self, olds: dict[str, Any], news: dict[str, Any]) -> bool:
        """Whether a renewal is due; prints the reason."""
        if reason := _renewal_reason(olds, news):
            notify(f"the certificate of {self.resource_id(olds)} is renewed: {reason}")
        return bool(reason)

    def apply(self, _olds: dict[str, Any], news: dict[str, Any]) -> dict[str, Any]:
        """Issue a certificate with a new key."""
        signer = Pair(certificate=news["signerCertificate"], key=news["signerKey"])
        return asdict(certificates.issue(signer, news["commonName"], news["names"], int(news["days"])))


class Certificate(DynamicResource, provider=CertificateProvider):
    """The certificate of a node or a client: ``commonName`` is its principal, ``names`` are its hosts."""

    computed = ("certificate", "key")
    certificate: pulumi.Output[str]
    key: pulumi.Output[str]

    @property
    def together(self) -> pulumi.Output[str]:
        """Key and certificate in one text."""
        return pulumi.Output.concat(self.key, self.certificate)


def _renewal_reason(olds: Mapping[str, Any], news: Mapping[str, Any]) -> str:
    """Return why a certificate must be renewed; empty if it need not be."""
    if not olds.get("certificate"):
        return "there is none"
    if (left := certificates.days_left(olds["certificate"])) <= min(DUE_DAYS, int(news["days"]) // 3):
        return "it has expired" if left < 0 else f"it expires in {left} days"
    if any(olds[key] != news[key] for key in ("commonName", "names")):
        return f"it must also be valid for {', '.join(news['names']) or news['commonName']}"
    if not certificates.is_signed_by(olds["certificate"], str(news["signerCertificate"])):
        return "its certificate authority has changed"
    return ""
