"""HTTP sessions with the platform's services, with client certificates."""

import ssl
from typing import Any

import requests
from requests.adapters import HTTPAdapter

from messaging.security.credentials import Credentials, Files, Login
from messaging.security.tls import verify_alike


class CertifiedAdapter(HTTPAdapter):
    """Sends a client certificate, and trusts only the credentials' authorities."""

    def __init__(self, credentials: Credentials, **options: Any) -> None:
        self._context = credentials.context()
        super().__init__(**options)

    def init_poolmanager(self, *args: Any, **options: Any) -> None:
        """Use the credentials for each connection."""
        super().init_poolmanager(*args, ssl_context=self._context, **options)

    def cert_verify(self, conn: Any, url: str, verify: Any, cert: Any) -> None:
        """Keep requests from adding its own authorities."""


def session(login: Credentials | Files | Login | None = None) -> requests.Session:
    """Return a session that ignores proxies, with a client certificate if there is a login."""
    client = requests.Session()
    client.trust_env = False
    if login:
        client.mount("https://", CertifiedAdapter(login.credentials()))
    else:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)  # requests adds the authorities when it connects
        verify_alike(context)
        adapter = HTTPAdapter()
        adapter.poolmanager.connection_pool_kw["ssl_context"] = context
        client.mount("https://", adapter)
    return client
