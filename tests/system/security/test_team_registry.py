"""Which registry requests HAProxy allows a team: the real image, in front of a backend that accepts all."""

import base64
import http.client
import json
import ssl
import subprocess
import uuid
from contextlib import ExitStack, closing, contextmanager, suppress

import pytest

from messaging.components.plan import haproxy_config, haproxy_teams, platform, service_logins
from messaging.config.settings import of as settings_of
from messaging.security import certificates
from messaging.security.credentials import FOLDER, Credentials
from messaging.streams.model import Catalogue
from tests.support import harness

REGISTRY = 8181
REGISTRY_OF_OPERATORS = 8381
UI = 8180
STATISTICS = 8504
PROFILES = ("tls+scram", "mtls")
STACK = "team.billing"
APPLICATIONS = "team.billing.apps"
PASSWORD = "one-for-each-login-in-this-test"
OWN = certificates.authority("own", 2)
SIGNER = certificates.authority("first", 2)
SCHEMA = {"schema": '{"type": "string"}', "schemaType": "AVRO", "references": []}
VERSIONS = "/subjects/billing.invoices-value/versions"
BACKEND = """
frontend stand-in
  mode http
  bind :7000
  option http-buffer-request
  http-request return status 202
"""


def header(user, password=PASSWORD):
    return "Basic " + base64.b64encode(f"{user}:{password}".encode()).decode()


def docker(*arguments):
    return subprocess.run(["docker", *arguments], check=True, capture_output=True, text=True).stdout.strip()


def referring(subject):
    return SCHEMA | {"references": [{"name": "a.Money", "subject": subject, "version": 1}]}


@pytest.fixture(scope="module")
def balancers(tmp_path_factory):
    with ExitStack() as running:
        yield {
            profile: running.enter_context(haproxy(profile, tmp_path_factory.mktemp("haproxy")))
            for profile in PROFILES
        }


@pytest.fixture(params=PROFILES)
def send(request, balancers):
    """Sends one request as a user and returns the status; 202 is the backend's."""
    return balancers[request.param]


@contextmanager
def haproxy(profile, folder):
    name = f"tteams{uuid.uuid4().hex[:6]}"
    settings = settings_of({"environment": "prod", "security": {"profile": profile}}, harness.ROOT)
    plan = platform.plan(settings, Catalogue(streams=()))
    logins = [haproxy_teams.logins_of(team, PASSWORD, PASSWORD) for team in ("bill", "billing")]
    text = haproxy_config.render(settings, plan.topology, plan.services, settings.host, logins).text
    # Nothing is looked up: the only server is the stand-in.
    lines = [line for line in text.splitlines() if not line.startswith("  server ")]
    lines.insert(lines.index("backend registries") + 1, "  server registry 127.0.0.1:7000")
    files = {
        "haproxy.cfg": "\n".join([*lines, BACKEND]),
        "own.pem": certificates.issue(OWN, "kafka-lb", ["127.0.0.1"], 2).together,
        "own-ca.pem": OWN.certificate,
        "clients.pem": certificates.issue(SIGNER, "kafka-node", ["127.0.0.1"], 2).together,
        "clients-ca.pem": SIGNER.certificate,
        "operators": header("operator") + "\n",
        "users": header("checkout") + "\n",
        **service_logins.files(PASSWORD),
    }
    ports = (REGISTRY, REGISTRY_OF_OPERATORS, UI, STATISTICS)
    published = [f"--publish=127.0.0.1::{port}" for port in ports]
    command = ("--entrypoint=haproxy", settings.images.load_balancer, "-db", "-f", f"{FOLDER}/haproxy.cfg")
    secrets = folder / FOLDER.lstrip("/")
    secrets.mkdir(parents=True)
    for file, content in files.items():
        (secrets / file).write_text(content)
    docker("create", f"--name={name}", *published, *command)

    def send(user, method, path, body=None, *, port=REGISTRY, headers=None):
        by_certificate = profile == "mtls" and user != "operator"
        pair = certificates.issue(SIGNER, user, (), 2).together if by_certificate else ""
        context = Credentials(trust=SIGNER.certificate + OWN.certificate, pair=pair).context()
        login = {} if by_certificate else {"Authorization": header(user)}
        with closing(
            http.client.HTTPSConnection("127.0.0.1", outside[port], context=context, timeout=20)
        ) as to:
            to.request(
                method, path, json.dumps(body) if isinstance(body, dict) else body, login | (headers or {})
            )
            answer = to.getresponse()
            send.body = answer.read()
            return answer.status

    def answers():
        with suppress(OSError):
            return send("operator", "GET", "/subjects") == 202

    try:
        docker("cp", str(folder / "etc" / "kafka"), f"{name}:/etc/")
        docker("start", name)
        outside = {port: int(docker("port", name, str(port)).rpartition(":")[2]) for port in ports}
        harness.wait_for(answers, "HAProxy", 60)
        yield send
    finally:
        docker("rm", "--force", "--volumes", name)


READS = [
    ("GET", VERSIONS, None),
    ("GET", f"{VERSIONS}/latest", None),
    ("GET", f"{VERSIONS}/2?deleted=true", None),
    ("GET", "/config/billing.invoices-value?defaultToGlobal=true", None),
    ("GET", "/schemas/ids/7", None),
    ("POST", "/subjects/billing.invoices-value?normalize=False&deleted=true", SCHEMA),
    ("POST", f"/compatibility{VERSIONS}/latest?verbose=true", SCHEMA),
]
WRITES = [
    ("POST", VERSIONS, SCHEMA),
    ("POST", VERSIONS, referring("billing.Money")),
    ("POST", VERSIONS, {"schema": json.dumps(["a"] * 8000)}),
    ("PUT", "/config/billing.invoices-value", {"compatibility": "FULL_TRANSITIVE"}),
    ("DELETE", f"{VERSIONS}/2", None),
    ("DELETE", "/subjects/billing.invoices-value", None),
]
REFUSED = [
    ("GET", "/subjects/orders-value/versions/1", None),
    ("GET", "/schemas", None),
    ("GET", "/schemas/ids/7/subjects", None),
    ("POST", "/subjects/orders-value", SCHEMA),
    *(
        ("POST", f"/subjects/{subject}/versions", SCHEMA)
        for subject in (
            *("orders-value", "billing-value", "bill.invoices-value", "Billing.x", ":.other:billing.x"),
            *("billing.x/../orders-value", "billing.x%2F..%2Forders-value", "billing.x;a=b", "billing%2Ex"),
        )
    ),
    ("POST", VERSIONS, referring("orders-value")),
    ("POST", VERSIONS, json.dumps(referring("orders-value")).replace("references", r"\u0072eferences")),
    ("POST", VERSIONS, SCHEMA | {"id": 1}),
    ("PUT", "/config/billing.invoices-value", {"compatibility": "NONE", "alias": "orders-value"}),
    ("PUT", "/config", {"compatibility": "NONE"}),
    ("PUT", "/config/", {"compatibility": "NONE"}),
    ("PUT", "/mode", {"mode": "IMPORT"}),
    ("PUT", "/mode/billing.invoices-value", {"mode": "IMPORT"}),
    ("DELETE", "/subjects/orders-value", None),
    ("DELETE", "/subjects/billing.invoices-value?permanent=true", None),
]


def others_than(status, send, user, requests):
    return [(request[:2], got) for request in requests if (got := send(user, *request)) != status]


def test_a_teams_stack_manages_its_own_subjects(send):
    assert others_than(202, send, STACK, READS + WRITES) == []


def test_a_teams_applications_only_read(send):
    assert others_than(202, send, APPLICATIONS, READS) == []
    assert others_than(403, send, APPLICATIONS, WRITES) == []


def test_a_teams_foreign_or_unsafe_requests_are_refused(send):
    assert others_than(403, send, STACK, REFUSED) == []
    assert others_than(403, send, "team.bill", WRITES) == []
    assert (send(STACK, "GET", "/subjects"), send.body) == (200, b"[]")


def test_a_body_that_cannot_be_checked_is_refused(send):
    assert send(STACK, "POST", VERSIONS, SCHEMA, headers={"Content-Length": "60001"}) == 413
    assert send(STACK, "POST", VERSIONS, "0\r\n\r\n", headers={"Transfer-Encoding": "chunked"}) == 413


def test_a_removed_team_and_a_guessed_password_get_nothing(send):
    assert send("team.former", "GET", "/schemas/ids/7") in (401, 403)
    guessed = {"Authorization": header(STACK, "guessed")}
    assert send("checkout", "POST", VERSIONS, SCHEMA, headers=guessed) in (401, 403)


def test_a_team_opens_no_operators_page(send):
    assert [send(STACK, "GET", "/stats", port=port) for port in (UI, STATISTICS)] == [401, 401]
    with pytest.raises((ssl.SSLError, ConnectionError)):
        send(STACK, "GET", "/subjects", port=REGISTRY_OF_OPERATORS)


def test_services_and_operators_keep_their_rights(send):
    assert send("checkout", "GET", "/subjects/orders-value/versions/1") == 202
    assert send("checkout", "POST", VERSIONS, SCHEMA) == 403
    assert send("operator", "PUT", "/config", {"compatibility": "FULL"}) == 202
