"""Where Podman's API differs from Docker's."""

from collections import defaultdict

import pytest

from messaging.plugins.docker.container_form import for_podman, outputs


@pytest.mark.parametrize(
    ("given", "reported", "stored"),
    [
        ("iot-platform/kafka:1", "localhost/iot-platform/kafka:1", "iot-platform/kafka:1"),
        ("prom/prometheus:v3", "docker.io/prom/prometheus:v3", "prom/prometheus:v3"),
        ("haproxy:3", "docker.io/library/haproxy:3", "haproxy:3"),
        ("haproxy:3", "example.org/haproxy:3", "example.org/haproxy:3"),
    ],
)
def test_the_default_registry_in_an_images_name_is_no_change(given, reported, stored):
    host = defaultdict(int, RestartPolicy={"Name": "no"}, LogConfig={"Type": "k8s-file"})
    state = {"ExitCode": 0, "Running": True}
    details = {"Name": "/a", "Config": {"Image": reported}, "HostConfig": host, "State": state}

    assert outputs(details | {"NetworkSettings": {}}, {"image": given})["image"] == stored


def test_a_tmpfs_belongs_to_the_containers_user():
    assert for_podman({"tmpfs": {"/tmp": "exec,uid=1000"}}) == {"tmpfs": {"/tmp": "exec,U"}}
