"""Networks and volumes on a real Docker engine."""

from __future__ import annotations

import threading
from typing import TYPE_CHECKING, Any

import pytest

from tests.platform.plugins.driver import Refused, ours_only

if TYPE_CHECKING:
    from collections.abc import Callable

    import docker

    from tests.platform.plugins.driver import Driver


OURS = [{"label": "com.example.stack", "value": "dev"}]
THEIRS = {"com.example.stack": "other"}


@pytest.mark.parametrize(
    ("kind", "further"),
    [
        ("Volume", {}),
        ("Volume", {"labels": OURS}),
        ("Network", {}),
        ("Network", {"driver": "bridge", "labels": OURS}),
    ],
    ids=["bare volume", "volume", "bare network", "network"],
)
def test_what_is_created_reads_back_the_same_and_goes_away(
    plugin: Driver, name: Callable[[str], str], kind: str, further: dict[str, Any]
) -> None:
    inputs = {"name": name("it")} | further
    made = plugin.create(kind, inputs)

    seen = plugin.read(made)
    assert seen
    assert plugin.changes(seen, inputs) == plugin.changes(made, inputs) == []
    changed = plugin.diff(made, inputs | {"labels": [{"label": "com.example.stack", "value": "new"}]})
    assert list(changed.replaces) == ["labels"]

    plugin.delete(made)
    assert plugin.read(made) is None


@ours_only
@pytest.mark.parametrize("kind", ["Volume", "Network"])
def test_removing_what_is_gone_is_no_fault(plugin: Driver, name: Callable[[str], str], kind: str) -> None:
    made = plugin.create(kind, {"name": name("it")})
    plugin.delete(made)
    plugin.delete(made)


@ours_only
def test_a_network_is_taken_over_if_it_is_ours(
    plugin: Driver, engine: docker.DockerClient, name: Callable[[str], str]
) -> None:
    inputs = {"name": name("ours"), "labels": OURS}
    first = plugin.create("Network", inputs)
    assert plugin.create("Network", inputs) == first

    engine.networks.create(name("theirs"), labels=THEIRS)
    with pytest.raises(Refused, match=rf"stack=other.*docker network rm {name('theirs')}"):
        plugin.create("Network", {"name": name("theirs"), "labels": OURS})


@ours_only
def test_a_volume_is_taken_over_if_it_is_ours(
    plugin: Driver, engine: docker.DockerClient, name: Callable[[str], str]
) -> None:
    inputs = {"name": name("ours"), "labels": OURS}
    first = plugin.create("Volume", inputs)
    assert plugin.create("Volume", inputs) == first

    engine.volumes.create(name("theirs"), labels=THEIRS)
    with pytest.raises(Refused, match=rf"stack=other.*docker volume rm {name('theirs')}"):
        plugin.create("Volume", {"name": name("theirs"), "labels": OURS})
    with pytest.raises(Refused, match="is taken"):
        plugin.create("Volume", {"name": name("theirs")})


@ours_only
def test_a_network_and_a_volume_wait_for_their_last_container(
    plugin: Driver, engine: docker.DockerClient, image: str, name: Callable[[str], str]
) -> None:
    network = plugin.create("Network", {"name": name("net")})
    volume = plugin.create("Volume", {"name": name("data")})
    mounted = [{"volumeName": volume.id, "containerPath": "/data"}]
    user = plugin.create(
        "Container",
        {"name": name("on"), "image": image, "networksAdvanced": [{"name": name("net")}], "volumes": mounted},
    )
    for made in (network, volume):
        with pytest.raises(Refused, match="still"):
            plugin.delete(made, seconds=0.5)
    removing = [threading.Thread(target=plugin.delete, args=(made,)) for made in (network, volume)]
    for thread in removing:
        thread.start()

    plugin.delete(user)

    for thread in removing:
        thread.join(20)
    assert plugin.read(network) is plugin.read(volume) is None
