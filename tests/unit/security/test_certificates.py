import pytest
from cryptography.hazmat.primitives import serialization

from messaging.security import certificates

NAMES = ("kafka-1", "localhost", "127.0.0.1")


@pytest.fixture(scope="module")
def signer():
    return certificates.authority("first", days=3650)


@pytest.fixture(scope="module")
def pair(signer):
    return certificates.issue(signer, "kafka-node", NAMES, days=100)


def faults_of(pair, signer, names=("localhost",)):
    return " / ".join(certificates.faults(pair.together, signer.certificate, names))


def test_a_certificate_serves_all_its_names_and_no_other(pair, signer):
    assert faults_of(pair, signer, NAMES) == ""
    assert "kafka-2" in faults_of(pair, signer, ("kafka-1", "kafka-2"))


def test_expired_certificate_is_refused(signer):
    ended = certificates.issue(signer, "kafka-node", NAMES, days=0)
    assert "expired" in faults_of(ended, signer)


def test_a_certificate_belongs_to_the_authority_that_signed_it(pair, signer):
    other = certificates.authority("first", days=3650)
    assert certificates.is_signed_by(pair.certificate, signer.certificate)
    assert not certificates.is_signed_by(pair.certificate, other.certificate)
    assert "issuer" in faults_of(pair, other)


def test_key_of_another_certificate_is_refused(pair, signer):
    other = certificates.issue(signer, "kafka-node", NAMES, days=100)
    mixed = certificates.Pair(certificate=pair.certificate, key=other.key)
    assert "KEY_VALUES_MISMATCH" in faults_of(mixed, signer)


def test_key_that_is_not_pkcs8_is_refused_with_the_command_to_convert_it(pair, signer):
    key = serialization.load_pem_private_key(pair.key.encode(), None)
    old = key.private_bytes(
        serialization.Encoding.PEM,
        serialization.PrivateFormat.TraditionalOpenSSL,
        serialization.NoEncryption(),
    )
    assert "openssl pkcs8" in faults_of(
        certificates.Pair(certificate=pair.certificate, key=old.decode()), signer
    )


@pytest.mark.parametrize(
    "text", ["", "no PEM", "-----BEGIN PRIVATE KEY-----\nAAAA\n-----END PRIVATE KEY-----"]
)
def test_invalid_pem_gives_one_fault_and_no_exception(text, pair, signer):
    assert len(list(certificates.faults(text, signer.certificate, NAMES))) == 1
    assert len(list(certificates.faults(pair.together, text, NAMES))) == 1


def test_repr_hides_the_private_key(pair):
    assert "PRIVATE" not in repr(pair)


def test_the_limited_authority_vouches_for_the_same_certificates_and_for_no_other_site(pair, signer):
    limited = certificates.limited(signer, NAMES)

    assert list(certificates.faults(pair.together, limited, NAMES)) == []
    for other in ("bank.example", "10.0.0.1"):
        forged = certificates.issue(signer, "forged", [other], 9).together
        assert list(certificates.faults(forged, signer.certificate, [other])) == []
        assert "permitted subtree violation" in "".join(certificates.faults(forged, limited, [other]))


def test_the_limited_authority_changes_only_with_its_names(signer):
    assert certificates.limited(signer, NAMES) == certificates.limited(signer, NAMES[::-1])
    assert certificates.limited(signer, NAMES) != certificates.limited(signer, NAMES[1:])
