"""The console and the services' pages ask for the login in the files that a stack with users writes."""

import threading

import pytest

from messaging.components.plan import service_logins
from messaging.console.app import create_app
from messaging.errors import MessagingError
from messaging.security.http import session
from messaging.security.service_login import VARIABLE, ServiceLogin
from messaging.services.http_server import Server, text_response

FILES = service_logins.files("a-generated-password")
RIGHT = {"Authorization": FILES["services-header"].strip()}
WRONG = ({}, {"Authorization": ServiceLogin(service_logins.USER, "guessed").header}, {"Authorization": "ä"})


@pytest.fixture
def login(tmp_path):
    (tmp_path / "login").write_text(FILES["services-login"])
    return ServiceLogin.from_variables({VARIABLE: str(tmp_path / "login")})


def test_a_preview_knows_all_files_and_they_stay_the_same():
    assert {name: FILES[name] for name in service_logins.NAMES} == service_logins.files(
        "a-generated-password"
    )


@pytest.mark.parametrize("path", ["/", "/api/clusters", "/metrics"])
def test_the_console_shows_a_stranger_only_that_it_runs(login, path):
    client = create_app((), login=login).test_client()

    assert [client.get(path, headers=headers).status_code for headers in WRONG] == [401] * len(WRONG)
    assert client.get(path, headers=RIGHT).status_code == 200
    assert client.get("/actuator/health").status_code == 200


def test_a_service_asks_everybody_outside_its_container_for_the_login(login):
    with Server({}, "127.0.0.1", 0, login) as server:
        assert [server.refusal(headers, "172.18.0.1").status for headers in WRONG] == [401] * len(WRONG)
        assert server.refusal(RIGHT, "172.18.0.1") is None
        assert server.refusal({}, "127.0.0.1") is None


def test_a_service_without_a_login_refuses_another_sites_name():
    with Server({"/status": lambda _: text_response("fine")}, "127.0.0.1", 0) as server, session() as client:
        statuses = []
        for host in ("kafka-backup:8080", "rebound.example:8080"):
            answering = threading.Thread(target=server.handle_request)
            answering.start()
            url = f"http://127.0.0.1:{server.port}/status"
            statuses.append(client.get(url, headers={"Host": host}, timeout=10).status_code)
            answering.join()

    assert statuses == [200, 403]


@pytest.mark.parametrize("text", [None, "", "user:"])
def test_a_missing_or_empty_login_stops_the_start_instead_of_opening_the_pages(tmp_path, text):
    if text is not None:
        (tmp_path / "login").write_text(text)

    with pytest.raises(MessagingError, match="login"):
        ServiceLogin.from_variables({VARIABLE: str(tmp_path / "login")})
