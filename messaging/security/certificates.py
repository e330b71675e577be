"""Generates certificates, and validates those that an operator provides. Pure.

Everything is PEM text. Keys are unencrypted PKCS#8 elliptic-curve keys, which Kafka reads without a password,
so callers must store them as secrets.
"""

import datetime as dt
import hashlib
import ipaddress
import ssl
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Any

from cryptography import x509
from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.x509.oid import ExtendedKeyUsageOID, NameOID

from messaging.security.credentials import load

_SKEW = dt.timedelta(hours=1)
"""The tolerated difference between the hosts' clocks."""
_PEM = serialization.Encoding.PEM


@dataclass(frozen=True, kw_only=True, slots=True)
class Pair:
    """A certificate and its key."""

    certificate: str
    key: str = field(repr=False)

    @property
    def together(self) -> str:
        """Both in one text, as Kafka and HAProxy read them."""
        return self.key + self.certificate


def authority(name: str, days: int) -> Pair:
    """Generate a self-signed authority."""
    unused = "digital_signature content_commitment key_encipherment data_encipherment key_agreement"
    others = dict.fromkeys((*unused.split(), "encipher_only", "decipher_only"), False)
    usage = x509.KeyUsage(key_cert_sign=True, crl_sign=True, **others)
    return _generate(name, days, None, {x509.BasicConstraints(ca=True, path_length=0): True, usage: True})


def limited(signer: Pair, names: Sequence[str]) -> str:
    """Return a second certificate for an authority's key, which vouches only for servers with these names.

    Whoever trusts it accepts the same certificates of these servers as with the authority's own, and no other
    site's. The same arguments give the same text. It needs a host name and an address, to limit both kinds.
    """
    own = x509.load_pem_x509_certificate(signer.certificate.encode())
    key: Any = serialization.load_pem_private_key(signer.key.encode(), None)
    names = sorted(set(names))
    permitted = [
        name if isinstance(name, x509.DNSName) else x509.IPAddress(ipaddress.ip_network(name.value))
        for name in map(_general, names)
    ]
    # Browsers refuse a second certificate with the same issuer and number.
    number = int.from_bytes(hashlib.sha256(repr((own.serial_number, names)).encode()).digest()[:16])
    period = own.not_valid_before_utc, own.not_valid_after_utc
    builder = x509.CertificateBuilder(
        own.issuer, own.subject, key.public_key(), number, *period, [*own.extensions]
    )
    builder = builder.add_extension(x509.NameConstraints(permitted, None), critical=True)
    builder = builder.add_extension(x509.ExtendedKeyUsage([ExtendedKeyUsageOID.SERVER_AUTH]), critical=False)
    return builder.sign(key, hashes.SHA256(), ecdsa_deterministic=True).public_bytes(_PEM).decode()


def issue(signer: Pair, common_name: str, names: Sequence[str], days: int) -> Pair:
    """Issue a server and client certificate for these host names and addresses."""
    usage = x509.ExtendedKeyUsage([ExtendedKeyUsageOID.SERVER_AUTH, ExtendedKeyUsageOID.CLIENT_AUTH])
    hosts = x509.SubjectAlternativeName([_general(name) for name in names or (common_name,)])
    extensions = {x509.BasicConstraints(ca=False, path_length=None): True, usage: False, hosts: False}
    return _generate(common_name, days, signer, extensions)


def _generate(
    common_name: str, days: int, signer: Pair | None, extensions: Mapping[x509.ExtensionType, bool]
) -> Pair:
    """Generate a key and its certificate, self-signed without a signer; True marks a critical extension."""
    key = ec.generate_private_key(ec.SECP256R1())
    public_key = key.public_key()
    signing: Any = key
    issuer = subject = x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, common_name)])
    identifier: x509.ExtensionType = x509.SubjectKeyIdentifier.from_public_key(public_key)
    if signer:
        parent = x509.load_pem_x509_certificate(signer.certificate.encode())
        signing = serialization.load_pem_private_key(signer.key.encode(), None)
        issuer = parent.subject
        identifier = x509.AuthorityKeyIdentifier.from_issuer_public_key(signing.public_key())
    now = dt.datetime.now(dt.UTC)
    ends = now + dt.timedelta(days=days)
    number = x509.random_serial_number()
    builder = x509.CertificateBuilder(issuer, subject, public_key, number, now - _SKEW, ends)
    for extension, is_critical in {**extensions, identifier: False}.items():
        builder = builder.add_extension(extension, is_critical)
    private_key = key.private_bytes(_PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption())
    certificate = builder.sign(signing, hashes.SHA256())
    return Pair(certificate=certificate.public_bytes(_PEM).decode(), key=private_key.decode())


def is_signed_by(certificate: str, signer: str) -> bool:
    """Whether an authority signed a certificate."""
    child, parent = (x509.load_pem_x509_certificate(pem.encode()) for pem in (certificate, signer))
    try:
        child.verify_directly_issued_by(parent)
    except (ValueError, TypeError, InvalidSignature):
        return False
    return True


def first_as_der(text: str) -> bytes:
    """Return the first certificate of a text in DER, as a server sends it."""
    return x509.load_pem_x509_certificates(text.encode())[0].public_bytes(serialization.Encoding.DER)


def expires(text: str) -> dt.datetime:
    """Return when the first certificate of a text expires."""
    return x509.load_pem_x509_certificates(text.encode())[0].not_valid_after_utc


def days_left(text: str) -> int:
    """Return the whole days until the first certificate of a text expires."""
    return (expires(text) - dt.datetime.now(dt.UTC)).days


def issuers_expire(chain: str, trust: str) -> dt.datetime:
    """Return the earliest expiry of a chain's issuers. Other authorities in ``trust`` do not count."""
    links = x509.load_pem_x509_certificates(chain.encode())
    known = [*links, *(x509.load_pem_x509_certificates(trust.encode()) if trust else ())]
    # A renewed authority keeps its name, so its latest certificate counts.
    ends = ([ca.not_valid_after_utc for ca in known if ca.subject == link.issuer] for link in links)
    return min((max(dates) for dates in ends if dates), default=dt.datetime.max.replace(tzinfo=dt.UTC))


def authority_metrics(ends: Mapping[str, dt.datetime]) -> str:
    """Return the expiry of certificate authorities, by name, as Prometheus metrics."""
    metric = "messaging_certificate_authority_end_seconds"
    lines = [f'{metric}{{authority="{name}"}} {end.timestamp():.0f}' for name, end in sorted(ends.items())]
    return "\n".join([f"# TYPE {metric} gauge", *lines, ""])


def expiry_metrics(texts: Mapping[str, str]) -> str:
    """Return the expiry of certificates, by holder, as Prometheus metrics."""
    lines = [
        f'messaging_certificate_end_seconds{{holder="{name}"}} {expires(text).timestamp():.0f}'
        for name, text in sorted(texts.items())
    ]
    return "\n".join(["# TYPE messaging_certificate_end_seconds gauge", *lines, ""])


def faults(text: str, authorities: str, names: Sequence[str]) -> Iterator[str]:
    """Yield why Kafka, or clients of these host names, would reject an operator's key and certificates.

    ``text`` has the key, the certificate and its intermediates; ``authorities`` are what clients trust.
    """
    if "BEGIN PRIVATE KEY" not in text:
        yield (
            "has no unencrypted key in the form that Kafka reads. To change it: "
            "`openssl pkcs8 -topk8 -nocrypt -in KEY -out NEW`"
        )
        return
    client = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    server = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    client.hostname_checks_common_name = False
    try:
        load(server, text)
        client.load_verify_locations(cadata=authorities)
    except (OSError, ValueError, TypeError) as error:
        yield f"cannot be used with its authority: {error}"
        return
    for name in names:
        to_client = ssl.MemoryBIO()
        to_server = ssl.MemoryBIO()
        client_side = client.wrap_bio(to_client, to_server, server_hostname=name)
        server_side = server.wrap_bio(to_server, to_client, server_side=True)
        try:
            for side in (client_side, server_side, client_side):
                with suppress(ssl.SSLWantReadError):
                    side.do_handshake()
        except ssl.SSLCertVerificationError as error:
            yield f"is refused by clients of {name}: {error.verify_message}"


def _general(name: str) -> x509.DNSName | x509.IPAddress:
    try:
        return x509.IPAddress(ipaddress.ip_address(name))
    except ValueError:
        return x509.DNSName(name)
