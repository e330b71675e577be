"""Gives the login of :mod:`messaging.security.service_login` to each kind of server, in the form it reads.

The files are on the containers' secrets volumes. kafka-exporter and Kafka UI's server cannot check a password
in a header, so they ask for the platform's own client certificate instead.
"""

import json

from messaging.config.settings import Settings
from messaging.security import own_users, service_login
from messaging.security.credentials import FOLDER, OWN_FILE, OWN_TRUST_FILE
from messaging.security.service_login import ServiceLogin

USER = own_users.SERVICES
LOGIN = f"{FOLDER}/services-login"
PASSWORD_NAME = "services-password"  # noqa: S105 - the name of a file
PASSWORD = f"{FOLDER}/{PASSWORD_NAME}"
HEADER = f"{FOLDER}/services-header"
WEB_CONFIG = f"{FOLDER}/services-web.yaml"
"""For Prometheus, Alertmanager and the node exporter."""
JETTY_USERS = f"{FOLDER}/services-jetty.properties"
"""For Confluent's registry."""
JETTY_ROLE = "services"
_HEADER_MAP = f"{FOLDER}/services-header.map"
NAMES = tuple(
    path.removeprefix(f"{FOLDER}/")
    for path in (LOGIN, PASSWORD, HEADER, _HEADER_MAP, WEB_CONFIG, JETTY_USERS)
)
"""The files' names on a secrets volume, which a preview knows before the password."""
_SALT = b"$2b$04$" + b"." * 22
"""The password is long and random, so bcrypt's lowest cost will do. A new salt would change every preview."""

HAPROXY_HEADER = f"Authorization %[str(header),map({_HEADER_MAP})]"
"""The header with the login, as HAProxy's configuration sends it without containing it."""
HAPROXY_DEMAND = f"  http-request auth unless {{ req.fhdr(authorization) -m str -f {HEADER} }}\n"
HAPROXY_TLS = f" ssl crt {FOLDER}/{OWN_FILE} ca-file {FOLDER}/{OWN_TRUST_FILE} verify required"
"""The options of either end of a connection on which both show the platform's own certificates."""
HAPROXY_NO_SNI = """\
  # Since 3.3, a server's certificate must otherwise have the name in a request's Host, which is the proxy's.
  .if version_atleast(3.3)
  default-server no-sni-auto no-check-sni-auto
  .endif
"""
"""Lines for the ``defaults`` of a configuration that reaches servers over TLS."""
BASIC_AUTH = {"username": USER, "password_file": PASSWORD}
"""How Prometheus and amtool send the login."""


def files(password: str) -> dict[str, str]:
    """Returns the files, by their names on a secrets volume."""
    import bcrypt  # only a platform with users needs it

    header = ServiceLogin(USER, password).header
    hashed = bcrypt.hashpw(password.encode(), _SALT).decode()
    texts = {
        LOGIN: f"{USER}:{password}",
        PASSWORD: password,
        HEADER: f"{header}\n",
        _HEADER_MAP: f"header {header}\n",
        WEB_CONFIG: json.dumps({"basic_auth_users": {USER: hashed}}),
        JETTY_USERS: f"{USER}: {password},{JETTY_ROLE}\n",
    }
    return {path.removeprefix(f"{FOLDER}/"): text for path, text in texts.items()}


def variables(settings: Settings) -> dict[str, str]:
    """Returns the variable that makes a program or an image of this project ask for the login."""
    return {service_login.VARIABLE: LOGIN} if settings.security.is_closed else {}
