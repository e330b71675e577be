"""The console, with the environment that a stack gives it, refuses the names of other sites."""

import pytest

from messaging.components.plan import platform
from messaging.console.__main__ import from_environment
from messaging.console.app import create_app
from messaging.console.views import ConsoleCluster
from messaging.conventions.host_names import HostNames
from messaging.conventions.naming import UI
from messaging.errors import MessagingError
from messaging.streams.model import Catalogue
from tests.support.default_settings import STACKS
from tests.unit.configured import TRUSTED_NETWORK

PAGE = "/api/clusters/private/topics"
OTHER_NAMES = {"ui": {"product": "console", "otherNames": ["Kafka.example.org"]}}


@pytest.fixture
def console(load, kafka):
    def create(**values):
        plan = platform.plan(load(**values | OTHER_NAMES), Catalogue(streams=()))
        (container,) = plan.containers_of(UI)
        cluster = ConsoleCluster(name="private", kafka=kafka, registry=None)
        client = create_app((cluster,), "", HostNames.from_variables(container.environment)).test_client()
        return lambda host, path=PAGE: client.get(path, headers={"Host": host})

    return create


@pytest.mark.parametrize("path", [PAGE, "/", "/absent"])
def test_a_foreign_name_gets_advice_and_nothing_of_the_cluster(console, path):
    get = console(**STACKS["dev"])

    for host in ("site.example:8080", "localhost.example", "127.0.0.1.example", "kafka.example.org.example"):
        response = get(host, path)
        assert response.status_code == 403
        assert "ui.otherNames" in response.text
        assert "private" not in response.text


@pytest.mark.parametrize("stack", STACKS)
def test_addresses_container_names_and_other_names_are_allowed(console, stack):
    get = console(**STACKS[stack])

    for host in ("localhost", "ui.localhost", "10.0.0.2", "[::1]", "kafka-ui", "kafka.EXAMPLE.org"):
        assert get(host).status_code == get(f"{host}:8080").status_code == 200, host
    assert get("site.example:8080", "/actuator/health").status_code == 200


def test_the_advertised_host_is_allowed(console):
    get = console(
        **STACKS["dev"],
        listeners={"advertisedHost": "box.example.org", "bindAddress": "10.0.0.2"},
        overrides=TRUSTED_NETWORK,
    )

    assert get("box.example.org:8080").status_code == 200


def test_behind_a_secured_load_balancer_only_direct_requests_are_checked(console):
    get = console(**STACKS["prod"] | {"security": {"profile": "tls+scram"}})

    assert get("site.example:8180").status_code == 200
    assert get("site.example:8080").status_code == 403


@pytest.mark.parametrize("name", ["CONSOLE_HOST_NAMES", "CONSOLE_DIRECT_PORT"])
def test_a_url_in_a_variable_is_refused_at_the_start(name):
    with pytest.raises(MessagingError, match=name):
        from_environment({name: "http://kafka.example.org"})


def test_metrics_name_topics_and_groups_and_are_refused_under_a_foreign_name(console):
    get = console(**STACKS["dev"])

    assert get("site.example:8080", "/metrics").status_code == 403
    assert get("kafka.example.org:8080", "/metrics").status_code == 200
