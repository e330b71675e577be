"""Reads the findings of `messaging health`, and follows them as an operator does."""

from tests.support import cluster, harness


def findings(platform):
    """Returns the present findings."""
    run = platform.command("messaging", "health", "--stack", platform.stack, "--output=json", check=False)
    return run.json()["findings"]


def wait_for_finding(platform, kind, node, is_wanted=lambda _: True):
    """Returns the finding of a kind about a node, as soon as there is one."""
    seen = []

    def is_there():
        present = findings(platform)
        seen[:] = [each for each in present if (each["kind"], each["subject"]) == (kind, platform.name(node))]
        assert any(map(is_wanted, seen)), present
        return True

    harness.wait_for(is_there, f"the finding {kind} of {node}", 180)
    return seen[0]


def cure(platform, finding, **options):
    """Runs a finding's cure unchanged."""
    assert finding["cure"], finding
    return platform.shell(finding["cure"], timeout=cluster.UP_SECONDS, **options)


def wait_until_healthy(platform):
    """Waits until `health` ends with 0."""
    words = ("messaging", "health", "--stack", platform.stack)
    harness.wait_for(lambda: platform.command(*words), "a healthy platform", 300, pause=1)
