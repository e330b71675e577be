"""Commands and backups beside a share group."""

import uuid

import pytest


@pytest.mark.timeout(300)
def test_a_share_group_is_listed_and_holds_up_no_backup(platform, tmp_path):
    name = f"shared-{uuid.uuid4().hex[:8]}"
    server = ("--bootstrap-server", "localhost:29092")
    platform.command("messaging", "topic", "create", name)
    platform.command("messaging", "topic", "produce", name, text="job\n")
    group = ("--entity-type", "groups", "--entity-name", name)
    earliest = ("--add-config", "share.auto.offset.reset=earliest")
    platform.execute("kafka-dev", "kafka-configs", *server, "--alter", *group, *earliest)
    consume = ("kafka-console-share-consumer", *server, "--topic", name, "--group", name)
    try:
        assert "job" in platform.execute("kafka-dev", *consume, "--max-messages", "1")

        listed = platform.command("messaging", "group", "list", "-o", "json").json()
        (described,) = platform.command("messaging", "group", "describe", name, "-o", "json").json()
        reset = platform.command("messaging", "group", "reset-offsets", name, "--to", "end", check=False)
        platform.command("messaging", "backup", "create", str(tmp_path / "a.backup"), "-t", name)

        assert [row["kind"] for row in listed if row["group"] == name] == ["share"]
        assert (described["kind"], described["members"], described["partitions"]) == ("share", None, None)
        assert (reset.code, "kafka-share-groups" in reset.err) == (1, True)
        platform.command("messaging", "group", "delete", name, "--yes")
    finally:
        platform.command("messaging", "topic", "delete", name, "--yes")
