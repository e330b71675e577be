"""The rules by which certificates are verified."""

import ssl


def verify_alike(context: ssl.SSLContext) -> None:
    """Makes all versions of Python accept the same certificates, as Kafka's own clients do.

    From 3.13 on, the default refuses an authority without a key usage, as `openssl req -x509` creates it.
    Before 3.13, it refuses a trusted intermediate authority without its root.
    """
    context.verify_flags = context.verify_flags & ~ssl.VERIFY_X509_STRICT | ssl.VERIFY_X509_PARTIAL_CHAIN
