"""Keys and certificates of devices. Pure.

A certificate's common name is the login, and its DNS name is the only client id that RabbitMQ lets it use.
It is valid only for clients, so no device can pose as the broker.
"""

import datetime as dt
from typing import Any

from cryptography import x509
from cryptography.exceptions import UnsupportedAlgorithm
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, rsa
from cryptography.x509.oid import ExtendedKeyUsageOID, NameOID

from messaging.devices import names
from messaging.security.certificates import Pair

DAYS = 5 * 365
_SKEW = dt.timedelta(days=1)
_PEM = serialization.Encoding.PEM

type Key = ec.EllipticCurvePrivateKey | rsa.RSAPrivateKey


def new_key() -> Key:
    """Generates a key."""
    return ec.generate_private_key(ec.SECP256R1())


def read_key(text: bytes) -> Key | None:
    """Returns the key in a file; None unless that is an unencrypted EC or RSA key in PEM."""
    try:
        key = serialization.load_pem_private_key(text, None)
    except (ValueError, TypeError, UnsupportedAlgorithm):
        return None
    return key if isinstance(key, ec.EllipticCurvePrivateKey | rsa.RSAPrivateKey) else None


def key_text(key: Key) -> str:
    """Returns a key in PEM."""
    return key.private_bytes(_PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()).decode()


def login(name: str, key: Key) -> str:
    """Returns the login of a device with this key."""
    form = serialization.Encoding.DER, serialization.PublicFormat.SubjectPublicKeyInfo
    return names.login(name, key.public_key().public_bytes(*form))


def fingerprint(certificate: str | bytes) -> str:
    """Returns the start of a certificate's SHA-256 fingerprint; empty if the text has no certificate."""
    text = certificate.encode() if isinstance(certificate, str) else certificate
    try:
        return x509.load_pem_x509_certificate(text).fingerprint(hashes.SHA256()).hex()[:16]
    except ValueError:
        return ""


class Signer:
    """Issues certificates that all end at one time."""

    def __init__(self, authority: Pair, ends: dt.datetime) -> None:
        self._issuer = x509.load_pem_x509_certificate(authority.certificate.encode()).subject
        key: Any = serialization.load_pem_private_key(authority.key.encode(), None)
        self._key: ec.EllipticCurvePrivateKey = key
        self._identifier = x509.AuthorityKeyIdentifier.from_issuer_public_key(self._key.public_key())
        self._period = dt.datetime.now(dt.UTC) - _SKEW, ends

    def certificate(self, name: str, key: Key) -> str:
        """Returns a device's certificate in PEM."""
        subject = x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, login(name, key))])
        number = x509.random_serial_number()
        return (
            x509.CertificateBuilder(self._issuer, subject, key.public_key(), number, *self._period)
            .add_extension(x509.BasicConstraints(ca=False, path_length=None), critical=True)
            .add_extension(x509.SubjectAlternativeName([x509.DNSName(name)]), critical=False)
            .add_extension(x509.ExtendedKeyUsage([ExtendedKeyUsageOID.CLIENT_AUTH]), critical=False)
            .add_extension(self._identifier, critical=False)
            .sign(self._key, hashes.SHA256())
            .public_bytes(_PEM)
            .decode()
        )
