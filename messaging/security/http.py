"""Sessions of the platform's own programs with its pages, which know each other by certificates."""

import ssl
from typing import Any

import requests
from requests.adapters import HTTPAdapter

from messaging.security.credentials import Credentials, Files, Login, verify_alike


class CertifiedAdapter(HTTPAdapter):
    """Shows a certificate, and trusts only the authority that signed it."""

    def __init__(self, credentials: Credentials, **options: Any) -> None:
        self._context = credentials.context()
        super().__init__(**options)

    def init_poolmanager(self, *args: Any, **options: Any) -> None:
        """Has each connection begin like that."""
        super().init_poolmanager(*args, ssl_context=self._context, **options)

    def cert_verify(self, conn: Any, url: str, verify: Any, cert: Any) -> None:
        """Adds none of the authorities that requests would bring along."""


def session(login: Credentials | Files | Login | None = None) -> requests.Session:
    """One that goes straight there, with a certificate where there is a login."""
    made = requests.Session()
    made.trust_env = False
    if login:
        made.mount("https://", CertifiedAdapter(login.credentials()))
    else:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)  # requests adds the authorities when it connects
        verify_alike(context)
        adapter = HTTPAdapter()
        adapter.poolmanager.connection_pool_kw["ssl_context"] = context
        made.mount("https://", adapter)
    return made
