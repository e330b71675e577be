"""A broker of production moves to a spare host, where it starts with an empty volume."""

import pytest

from tests.support import cluster, harness, machines

pytestmark = harness.needs("dockerd", "unshare", "nsenter", "ip", "sshd", root=True)
MESSAGES = [f"message-{number:02}" for number in range(60)]


@pytest.fixture(scope="module")
def hosts(tmp_path_factory):
    with machines.reached_by_ssh(tmp_path_factory.mktemp("machines"), 4) as made:
        yield made


@pytest.fixture
def run(platform):
    cluster.change(platform, "cluster", {"nodes": {"3": {"host": "d"}}})

    def command(*words, **options):
        return platform.command("messaging", *words, "--stack", "prod", timeout=600, **options).out

    return command


def refusal(platform, *command):
    refused = platform.pulumi(*command, check=False, timeout=600)
    assert refused.code != 0, refused.text
    return "".join(line for line in refused.text.splitlines() if "kafka-3 cannot move" in line)


def test_it_stays_while_the_platform_is_stopped(platform, run):
    run("stop")
    reason = refusal(platform, "up", "--yes")
    run("start")

    assert "messaging start" in reason


def test_it_moves_only_after_its_only_replicas_were_copied(platform, run, hosts):
    run("topic", "create", "solo", "-p", "3", "-r", "1", "-c", "min.insync.replicas=1")
    lines = "".join(f"{key}:{message}\n" for key, message in enumerate(MESSAGES))
    run("topic", "produce", "solo", "--key-separator", ":", text=lines)
    assert "solo-" in refusal(platform, "preview")
    assert "solo-" in refusal(platform, "up", "--yes", "--skip-preview")

    run("rebalance", "--copies", "3", "--execute")
    assert "empty volume" in platform.up(timeout=900).text

    assert f"{hosts[3].address}:" in platform.outputs()["brokers"]
    consumed = run("topic", "consume", "solo", "--tail", "100")
    assert [message for message in MESSAGES if consumed.count(message) != 1] == []
    platform.pulumi("preview", "--refresh", "--expect-no-changes", timeout=600)
