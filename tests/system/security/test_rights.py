"""A secured platform: rights on prefixes and groups, `messaging acl list`, and the manual's Kafka tools."""

import json
import re
import shlex
import shutil

import pytest

from tests.support import harness, manual
from tests.support.course import build_node_client

SERVICES = {
    "archive": {"consume": ["sensor-*"], "groups": ["Legacy.Readers", "old-*"]},
    "importer": {"produce": ["sensor-*", "FROM_FLINK"]},
    "akhq": {"inspect": "messages"},
    "lag": {"inspect": "metadata", "consume": ["FROM_FLINK"]},
}
READING = json.dumps({"sensor_id": "s1", "timestamp": 1, "value": 21.5, "unit": "celsius"})
CONSUMERS = {
    "python -c": """
import os, signal, sys
from messaging.client import Consumer, Unprocessable
def handle(message):
    if message.offset == 0:
        raise Unprocessable("the first")
    os.kill(os.getpid(), signal.SIGTERM)
Consumer("sensor-data", sys.argv[1], handle).run()
""",
    "node -e": f"""
const {{ ErrorHandlingService, Unprocessable }} = require("{harness.ROOT}/clients/node");
new ErrorHandlingService().consume("sensor-data", process.argv[1], (message) => {{
  if (Number(message.offset) === 0) throw new Unprocessable("the first");
  process.kill(process.pid, "SIGTERM");
}});
""",
}
"""Each makes a dead letter of the first message, and stops at the second."""

pytestmark = harness.needs("node", "npm")


@pytest.fixture(scope="module")
def secured(tmp_path_factory):
    with harness.new_workspace(tmp_path_factory.mktemp("rights")) as workspace:
        workspace.configure("security.profile", "tls+scram")
        workspace.up("--skip-preview")
        yield workspace


@pytest.fixture(scope="module")
def granted(secured):
    """Gives the running platform the services; returns the report and the steps of that change."""
    manual.edit(secured.root / "schemas" / "streams.yaml", {"services": SERVICES})
    events = secured.pulumi("preview", "--json", environment={"PULUMI_ENABLE_STREAMING_JSON_PREVIEW": "true"})
    return secured.command("messaging", "preview-report", "-", text=events.out).out, secured.change()


@pytest.fixture(scope="module")
def run_as(secured, granted):
    """Runs a command line with a service's login, outside the project."""
    build_node_client()
    for user in SERVICES:
        secured.shell(f"messaging client-config --for env --user {user} >{user}.env")

    def run(user, line, **options):
        return secured.shell(f". ./{user}.env; cd ..; {line}", timeout=150, **options)

    run("importer", "messaging topic produce sensor-data", text=f"{READING}\n" * 2)
    return run


def listed(secured, options=""):
    rows = secured.shell(f"messaging acl list -o json {options}").json()
    return {(row["user"], row["resource"], *row["operations"], row["status"]) for row in rows}


def test_granting_on_a_running_platform_is_reported_and_restarts_nothing(granted):
    report, steps = granted

    assert re.search(r'archive gets the right to read all topics .* "sensor-".* covers sensor-data,', report)
    assert "archive gets the right to use the consumer group Legacy.Readers" in report
    assert ("create", "archive-read-topic-sensor-*") in steps
    assert not [name for _, name in steps if name.endswith("-container")]


@pytest.mark.parametrize(("program", "group"), [("python -c", "Legacy.Readers"), ("node -e", "old-1")])
def test_consuming_by_prefix_writes_dead_letters_in_a_given_group_and_is_refused_in_another(
    secured, run_as, program, group
):
    consume = f"{program} {shlex.quote(CONSUMERS[program])}"

    run = run_as("archive", f"{consume} {group}", check=False)
    refused = run_as("archive", f"{consume} another", check=False)

    letters = secured.shell("messaging topic consume sensor-data.dlq.processing_error --tail 9 -o json")
    assert group in letters.out, run.text
    assert "add the group to the service's `groups`" in refused.err


def test_a_command_without_the_right_on_a_topic_or_group_points_to_the_acls(run_as):
    topic = run_as("archive", "messaging topic describe metrics", check=False)
    group = run_as("archive", "messaging group reset-offsets other --to start -t sensor-data", check=False)

    assert "acl list --topic metrics" in topic.err
    assert group.err.count("acl list --group other") == 1


def test_a_prefix_covers_a_later_topic_but_no_other_topic_or_operation(secured, run_as):
    secured.shell("messaging topic create sensor-later")

    run_as("importer", "messaging topic produce sensor-later", text="hello\n")

    assert run_as("archive", "messaging topic produce sensor-later", text="no\n", check=False).code
    seen = run_as("archive", "messaging topic list -o name").out.split()
    assert "sensor-later" in seen
    assert "metrics" not in seen


def test_a_right_on_a_foreign_topic_covers_only_that_name(secured, run_as):
    secured.shell("messaging topic create FROM_FLINK FROM_FLINK_2")

    run_as("importer", "messaging topic produce FROM_FLINK", text="hello\n")

    assert "hello" in run_as("lag", "messaging topic consume FROM_FLINK --tail 1").out
    assert run_as("importer", "messaging topic produce FROM_FLINK_2", text="no\n", check=False).code


@pytest.mark.parametrize(("user", "may_read"), [("akhq", True), ("lag", False)])
def test_an_inspector_sees_everything_and_changes_nothing(secured, run_as, user, may_read):
    reset = "messaging group reset-offsets inspected -t sensor-data --execute --yes --to"
    secured.shell(f"{reset} start")

    for line in ("topic describe metrics", "group describe inspected", "acl list"):
        run_as(user, f"messaging {line}")
    read = run_as(user, "messaging topic consume sensor-data --tail 1", check=False)

    assert ("celsius" in read.out) == may_read
    write = run_as(user, "messaging topic produce sensor-data", text=f"{READING}\n", check=False)
    assert "may not write" in write.err
    assert "KafkaException" not in write.err
    assert run_as(user, "messaging topic delete metrics --yes", check=False).code
    assert run_as(user, f"{reset} end", check=False).code


def test_listing_by_topic_includes_prefixes_and_wildcards(secured, granted):
    assert listed(secured, "--topic sensor-data") == {
        ("akhq", "*", "DescribeConfigs", "Read", "declared"),
        ("lag", "*", "Describe", "DescribeConfigs", "declared"),
        ("alerting", "sensor-data", "Read", "declared"),
        ("archive", "sensor-*", "Read", "declared"),
        ("importer", "sensor-*", "Write", "declared"),
        ("kafka-ui", "*", "DescribeConfigs", "Read", "declared"),
        ("sensor-gateway", "sensor-data", "Write", "declared"),
        ("support", "sensor-data", "Write", "declared"),
    }


def test_listing_with_a_services_login_is_refused_until_it_may_describe_the_cluster(secured, run_as):
    assert "Describe on the cluster" in run_as("archive", "messaging acl list", check=False).err
    right = "--allow-principal User:archive --operation Describe --cluster"

    secured.shell(f"messaging tool kafka-acls -- --add {right}")
    rows = run_as("archive", "messaging acl list -o json --group old-7 --user archive").json()
    secured.shell(f"messaging tool kafka-acls -- --remove --force {right}")

    assert [(row["resource"], row["status"]) for row in rows] == [("old-*", None)]


def test_listing_after_changes_by_hand_marks_them_and_its_advice_restores_what_is_missing(secured):
    acls = "kafka-acls -- --operation Read --topic sensor-data"
    secured.shell(f"messaging tool --dry-run {acls} --add --allow-principal User:never")
    secured.shell(f"messaging tool {acls} --add --deny-principal User:intern")
    secured.shell(f"messaging tool {acls} --remove --force --allow-principal User:alerting")
    by_hand = ("intern", "sensor-data", "Read", "undeclared")

    differing = {row for row in listed(secured) if row[-1] != "declared"}
    table = secured.shell("messaging acl list --by topic")

    assert differing == {by_hand, ("alerting", "sensor-data", "Read", "missing")}
    assert re.search(r"(?m)^sensor-data +intern .* Deny ", table.out)
    assert "without an ACL: kafka-node\n" in table.err
    secured.shell(re.search(r"missing: .*`(.+)`", table.err)[1] + " --yes --skip-preview")
    assert {row for row in listed(secured) if row[-1] != "declared"} == {by_hand}


def test_the_runbooks_leader_election_reaches_the_controller(secured):
    runbooks = (harness.ROOT / "docs/runbooks/partitions.md").read_text()
    line = re.search(r"(?m)^messaging tool kafka-leader-election .*", runbooks)[0].replace(
        "prod", "dev --yes"
    )

    assert "already elected" in secured.shell(line.replace("TOPIC", "metrics")).out
    assert secured.shell(line, check=False).code == 1, "there is no such topic"


@pytest.mark.parametrize(
    ("line", "expected"),
    [
        ("messaging client-config --for kafka-tools | tail -n 1 | sh", "User:support"),
        ("messaging tool kafka-share-groups -- --list --state", "STATE"),
        ("messaging tool kafka-transactions -- find-hanging --broker-id 1", "ProducerId"),
        ("messaging tool kafka-metadata-quorum -o json -- describe --status", '"exitCode": 0'),
        ("messaging upgrade-metadata --dry-run -o json", "before"),
    ],
)
def test_an_operators_command_works_with_logins(secured, line, expected):
    run = secured.shell(line)

    assert expected in run.out, run.text


def test_previewing_production_refuses_a_prefix_of_several_owners_and_a_shared_group(tmp_path):
    project = manual.production(tmp_path)
    project.configure("security.profile", "tls+scram")
    greedy = {"produce": ["s*"], "consume": ["s*"], "groups": ["alerting-eu"]}
    manual.edit(project.root / "schemas" / "streams.yaml", {"services": SERVICES | {"greedy": greedy}})

    violations = manual.violations(project)

    assert violations.keys() == {"acl-prefix-one-owner", "acl-group-one-service"}
    assert all("greedy" in text for texts in violations.values() for text in texts)


GUEST_PROGRAM = """
import os
from messaging.components import Client, KafkaPlatform
kafka = KafkaPlatform(
    "guest", environment="dev", catalogue="schemas", kafka={kafka}, kafka_password=os.environ["PASSWORD"]
)
Client("visitor", platform=kafka, consume=["guest-*"])
"""


@pytest.fixture
def guest(secured, tmp_path):
    """A project for which the platform is an existing cluster, and its section `kafka`."""
    rights = "--allow-principal User:support --cluster --topic guest-a"
    secured.shell(f"messaging tool kafka-acls -- --add {rights}")
    outputs = secured.pulumi("stack", "output", "--json", "--show-secrets").json()
    project = harness.new_workspace(tmp_path, "guest")
    project.environment["PASSWORD"] = outputs["logins"]["support"]["password"]
    (project.root / "ca.pem").write_text(outputs["authorities"])
    shutil.copy(harness.ROOT / "Pulumi.dev.yaml", project.root)
    shutil.rmtree(project.root / "schemas")
    (project.root / "schemas").mkdir()
    sizes = {name: {"partitions": 1, "retention": "7d"} for name in ("dev", "prod")}
    catalogue = {
        "topics": {"guest-a": {"owner": "guests", "purpose": "Bytes.", "environments": sizes}},
        "services": {"reader": {"consume": ["guest-*"]}},
    }
    (project.root / "schemas" / "streams.yaml").write_text(json.dumps(catalogue))
    login = {"login": "scram-sha-512", "user": "support", "authority": "ca.pem"}
    yield project, {"brokers": outputs["bootstrapServers"], "rights": True, **login}
    project.pulumi("destroy", "--yes", "--skip-preview")
    secured.shell("messaging topic delete guest-a --yes", check=False)
    secured.shell(f"messaging tool kafka-acls -- --remove --force {rights}")


def test_listing_on_an_existing_cluster_tells_the_stacks_acls_from_the_others(guest):
    project, kafka = guest
    manual.edit(project.root / "Pulumi.dev.yaml", {"config": {"messaging:kafka": kafka}})
    project.set_secret("messaging:kafkaPassword", text=project.environment["PASSWORD"])

    project.up("--skip-preview")

    assert {row for row in listed(project, "--topic guest-b") if row[0] not in SERVICES} == {
        ("reader", "guest-*", "Read", "declared"),
        ("support", "guest-*", "All", "declared"),
        ("kafka-ui", "*", "DescribeConfigs", "Read", "undeclared"),
    }


def test_removing_a_prefix_from_the_catalogue_keeps_the_programs_own_acl_for_a_client(secured, guest):
    project, kafka = guest
    (project.root / "__main__.py").write_text(GUEST_PROGRAM.format(kafka=kafka))
    project.up("--skip-preview")
    manual.edit(project.root / "schemas" / "streams.yaml", {"services": {"reader": {"consume": ["other-*"]}}})

    project.up("--skip-preview")

    users = {row[0] for row in listed(secured, "--topic guest-b")}
    assert users - SERVICES.keys() == {"visitor", "support", "kafka-ui"}
