"""How a real HAProxy takes a new configuration if that one, or the one on its volume, is not valid."""

import pytest

from messaging.components.dynamic.haproxy import LoadBalancerConfigProvider
from messaging.components.dynamic.provider import Refusal
from messaging.components.plan.haproxy_config import FILE, FOLDER, START_COMMAND
from messaging.docker.files import put_files
from tests.support import harness, site_images

VALID = """\
frontend version
  mode http
  timeout client 5s
  http-request return status 200 content-type text/plain string valid
  bind :8404
"""
WITHOUT_ITS_CERTIFICATE = f"{VALID}  bind :8504 ssl crt /gone.pem\n"


@pytest.fixture
def balancer():
    container = harness.client().containers.run(
        site_images.images_in_use()["loadBalancer"],
        list(START_COMMAND),
        volumes=[FOLDER],
        restart_policy={"Name": "unless-stopped"},
        detach=True,
    )
    yield container
    container.remove(force=True, v=True)


def load(balancer, config):
    """Returns once HAProxy answers with this configuration."""
    where = {"container": balancer.name, "dockerHost": "", "path": FILE}
    version = {"version": "valid", "versionUrl": "http://127.0.0.1:8404/version"}
    LoadBalancerConfigProvider().create(where | version | {"config": config})


def restarts(balancer):
    balancer.reload()
    return balancer.attrs["RestartCount"]


@pytest.mark.parametrize("failed_starts", [0, 1, 5])
def test_a_configuration_that_haproxy_cannot_start_with_is_replaced(balancer, failed_starts):
    put_files(balancer.client.api, balancer.id, FOLDER, {"haproxy.cfg": WITHOUT_ITS_CERTIFICATE})
    harness.wait_for(lambda: restarts(balancer) >= failed_starts, "failed starts")

    load(balancer, VALID)

    assert balancer.exec_run(["cat", FILE]).output.decode() == VALID
    before = restarts(balancer)
    balancer.exec_run(["bash", "-c", "kill 1"])
    harness.wait_for(lambda: restarts(balancer) > before, "a restart by Docker")


def test_a_running_haproxy_keeps_its_configuration_if_the_new_one_is_not_valid(balancer):
    load(balancer, VALID)

    with pytest.raises(Refusal, match=r"gone\.pem"):
        load(balancer, WITHOUT_ITS_CERTIFICATE)

    assert balancer.exec_run(["cat", FILE]).output.decode() == VALID
