"""Retention deletes no message at once, and no shorter retention is deployed unless somebody confirms it."""

import json
import re

import pytest
import yaml

from tests.support import contract, devices, harness, manual

pytestmark = [pytest.mark.timeout(900), harness.needs("node", "npm")]
DAY = 24 * contract.HOUR
LIMIT = "message.timestamp.before.max.ms"
WHY = {"reason": "Nobody needs them.", "approvedBy": "the tests"}
PROGRAM = """
from messaging.components import KafkaPlatform, Stream

overrides = dict.fromkeys({confirmed!r}, {{"reason": "Nobody needs them.", "approved_by": "the tests"}})
place = {{"instance": {instance!r}, "port_offset": {offset}}}
kafka = KafkaPlatform("kafka", environment="dev", overrides=overrides, **place)
Stream("orders", platform=kafka, owner="shop", purpose="Orders.", retention={retention!r})
"""


def entry(retention, **more):
    sizes = {name: {"partitions": 2, "retention": retention} for name in ("dev", "prod")}
    return {"owner": "tests", "purpose": "Tests.", "environments": sizes, **more}


@pytest.fixture(scope="class")
def project(tmp_path_factory):
    with harness.new_workspace(tmp_path_factory.mktemp("retention")) as workspace:
        yield workspace


@pytest.fixture(scope="class")
def deployed(project):
    topics = {"kept": entry("forever"), "table": entry("7d", cleanup="compact"), "idle": entry("7d")}
    bridged = {"sensor-data": {"mqtt": {"topic": devices.PATTERN}}}
    manual.edit(project.root / "schemas/streams.yaml", {"topics": topics, "streams": bridged})
    project.configure("mqtt.enabled", "true")
    project.up("--skip-preview")
    return project


@pytest.fixture
def site(deployed):
    """The platform. The test's changes of its files are undone."""
    files = {name: (deployed.root / name).read_text() for name in ("schemas/streams.yaml", "Pulumi.dev.yaml")}
    yield deployed
    for name, text in files.items():
        (deployed.root / name).write_text(text)


def send(site, topic, *days, language="python"):
    """Sends a message of each age, and returns their offsets or errors."""
    messages = [{"bytes": "x", "key": "k", "timestamp": contract.now() - age * DAY} for age in days]
    variables = {
        "KAFKA_BOOTSTRAP_SERVERS": f"localhost:{site.port(9092)}",
        "SCHEMA_REGISTRY_URL": f"http://localhost:{site.port(8081)}",
    }
    return contract.run(language, "send", contract.sending(topic, [messages]), variables)["results"]


def takes(site, topic, *days):
    return [error is None for error in contract.errors_of(send(site, topic, *days))]


def topic(site, *arguments, **options):
    return site.command("messaging", "topic", *arguments, **options)


def settings(site, name):
    return {row["setting"]: row["value"] for row in topic(site, "config", name, "-o", "json").json()}


def needed(site, *command):
    """Returns the overrides that a refused preview or update names, read as the YAML that it prints."""
    run = site.pulumi(*(command or ("preview",)), check=False)
    assert (run.code != 0, "Traceback" in run.text) == (True, False), run.text
    lines = re.findall(r"overrides[:,] (\{'.*?\}\})", run.text)
    return {name for line in lines for name in yaml.safe_load(line)}


def confirm(site, names):
    site.change_settings("overrides", dict.fromkeys(names, WHY))


class TestCatalogue:
    @pytest.mark.parametrize("language", contract.COMMANDS)
    def test_a_stream_refuses_only_the_message_that_is_past_its_retention(self, site, language):
        results = send(site, "audit-logs", 6, 8, 0, language=language)

        assert contract.errors_of(results) == [None, "InvalidMessage", None]
        assert "retention" in results[1]["text"]

    @pytest.mark.parametrize("name", ["kept", "table", "audit-logs.dlq"])
    def test_a_topic_that_would_keep_an_old_message_takes_it(self, site, name):
        assert takes(site, name, 400) == [True]

    def test_the_bridge_stores_an_old_reading_under_the_time_of_its_arrival(self, site):
        devices.wait_until_connected(site)

        devices.publish(site.port(1883), devices.readings([1]))

        harness.wait_for(lambda: topic(site, "consume", "sensor-data", "-o", "json").out, "the reading")
        assert json.loads(topic(site, "consume", "sensor-data", "-o", "json").out)["value"]["timestamp"] == 1

    def test_the_limit_of_a_temporary_topic_follows_its_retention(self, site):
        topic(site, "create", "drafts")
        assert takes(site, "drafts", 6, 8) == [True, False]

        topic(site, "config", "drafts", "--set", "retention.ms=30d")
        assert takes(site, "drafts", 29, 31) == [True, False]

        topic(site, "alter", "drafts", "-c", "retention.ms=-1")
        assert LIMIT not in settings(site, "drafts")

        topic(site, "config", "drafts", "--unset", "retention.ms", "--yes")
        assert takes(site, "drafts", 6, 8) == [True, False]
        topic(site, "delete", "drafts", "--yes")

    def test_a_copy_names_the_record_that_is_too_old_for_its_topic(self, site):
        topic(site, "create", "copies")
        records = site.root / "records.json"
        records.write_text('{"value": "new"}\n{"value": "old", "timestamp": "2020-01-01T00:00:00Z"}\n')
        copy = f"messaging topic produce copies --records --file {records}"

        for line in (copy, f"{copy} --dry-run"):
            refused = site.shell(line, check=False)
            assert (refused.code, "line 2" in refused.err, "7d" in refused.err) == (1, True, True), (
                refused.text
            )
        topic(site, "config", "copies", "--set", "retention.ms=-1")

        assert "wrote 2" in site.shell(copy).out
        topic(site, "delete", "copies", "--yes")

    def test_without_a_terminal_only_changes_that_delete_nothing_need_no_yes(self, site):
        topic(site, "create", "notes", "-c", "retention.ms=30d", "-c", "retention.bytes=1g")
        before = settings(site, "notes")

        for line in (
            "topic config notes --set retention.ms=1000",
            "topic config notes --set retention.bytes=1m",
            "topic config notes --set cleanup.policy=compact",
            "topic config notes --set unclean.leader.election.enable=true",
            "topic config notes --unset retention.ms",
            "topic alter notes -p 2 -c retention.ms=1000",
            "tool kafka-topics -- --delete --topic notes",
        ):
            refused = site.shell(f"messaging {line}", check=False)
            assert (refused.code, "--yes" in refused.err) == (1, True), refused.text
        assert settings(site, "notes") == before

        topic(site, "alter", "notes", "-p", "12")
        topic(site, "config", "notes", "--unset", "retention.bytes")
        topic(site, "delete", "notes", "--yes")

    def test_a_shorter_default_retention_needs_an_override_for_an_undeclared_topic(self, site):
        topic(site, "create", "theirs")
        assert takes(site, "theirs", 0) == [True]
        site.configure('cluster.settings["log.retention.ms"]', str(DAY))

        names = needed(site)
        assert names == {"log.retention.ms 7 days -> 1 day"}
        confirm(site, names)
        site.pulumi("preview")
        topic(site, "delete", "theirs", "--yes")

    def test_a_retention_that_was_raised_by_hand_is_drift_that_no_update_reverts_unasked(self, site):
        topic(site, "config", "table", "--set", "delete.retention.ms=9d")
        assert takes(site, "table", 0) == [True]

        names = needed(site, "preview", "--refresh")
        report = site.command("messaging", "ci", "drift", "--stack", "dev", check=False)
        topic(site, "config", "table", "--unset", "delete.retention.ms", "--yes")

        assert names == {"table delete.retention.ms 9 days -> 1 day"}
        assert (report.code, "delete.retention.ms" in report.out) == (7, True), report.text

    def test_a_restore_writes_old_messages_and_puts_the_limit_back(self, site):
        topic(site, "create", "saved", "-c", "retention.ms=30d")
        assert takes(site, "saved", 10) == [True]
        topic(site, "config", "saved", "--set", f"{LIMIT}=1d")
        site.command("messaging", "backup", "create", "saved.backup", "--records", "-t", "saved")
        topic(site, "delete", "saved", "--yes")

        site.command("messaging", "restore", "saved.backup", "-t", "saved", "--execute")

        (restored,) = topic(site, "describe", "saved", "-o", "json").json()
        assert (restored["messages"], restored["settings"][LIMIT]) == (1, str(DAY))

    def test_a_shorter_retention_of_stored_messages_needs_the_override_that_names_it(self, site):
        def shorten(retention):
            stream = {
                "environments": {"dev": {"retention": retention}},
                "deadLetters": {"retention": {"dev": "8d"}},
            }
            change = {"streams": {"metrics": stream}, "topics": {"idle": entry("1h")}}
            manual.edit(site.root / "schemas/streams.yaml", change)

        assert takes(site, "metrics", 0) == takes(site, "metrics.dlq", 0) == [True]
        shorten("2d")
        names = needed(site)
        assert names == {
            "metrics retention.ms 7 days -> 2 days",
            "metrics.dlq retention.ms 14 days -> 8 days",
        }
        confirm(site, names)

        shorten("2m")
        assert needed(site, "up", "--yes", "--skip-preview") == {"metrics retention.ms 7 days -> 2 minutes"}
        assert settings(site, "metrics")["retention.ms"] == str(7 * DAY)

        shorten("2d")
        site.up("--skip-preview")
        assert takes(site, "metrics", 1, 3) == [True, False]
        assert settings(site, "idle")["retention.ms"] == str(contract.HOUR)


class TestComponents:
    def test_a_stream_refuses_old_messages_and_an_unconfirmed_shorter_retention(self, project):
        def declare(retention, *confirmed):
            values = {"instance": project.instance, "offset": project.offset}
            program = PROGRAM.format(retention=retention, confirmed=confirmed, **values)
            (project.root / "__main__.py").write_text(program)

        declare("30d")
        project.up("--skip-preview")
        assert takes(project, "orders", 29, 31) == [True, False]

        declare("3d")
        (name,) = needed(project)
        declare("3d", name)
        project.up("--skip-preview")

        assert takes(project, "orders", 2, 4) == [True, False]
