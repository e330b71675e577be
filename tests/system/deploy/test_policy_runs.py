"""Tests of production's policies that need their own preview, a cluster of three brokers, or the package.

It needs 6 GiB of memory and about ten minutes.
"""

import json
import shutil
import subprocess
import uuid
from dataclasses import replace

import pytest
import yaml
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource, NewTopic

from messaging.kafka import wanted_topics
from messaging.registry.client import RegistryClient
from tests.support import cluster, harness, manual, package

OPEN = {
    "messaging:listeners": {"bindAddress": "0.0.0.0", "advertisedHost": "localhost"},  # noqa: S104
    "messaging:overrides": {"no login on the network": {"reason": "a test", "approvedBy": "its author"}},
}
TOPICS = {
    "found-bare": {},
    "found-stream": {},
    "found_Compacted": {"cleanup.policy": "compact"},
    "found_Own": {"retention.ms": "-1", "min.insync.replicas": "2", "compression.type": "zstd"},
}


@pytest.fixture(scope="module")
def subnet():
    """The first three octets of a new, empty network: several hosts must not be on loopback."""
    network = harness.client().networks.create(f"judged-{uuid.uuid4().hex[:6]}")
    yield network.attrs["IPAM"]["Config"][0]["Subnet"].rpartition(".")[0]
    network.remove()


@pytest.mark.parametrize(
    "example",
    [example for example in manual.examples() if example.config and not example.is_existing],
    ids=lambda example: example.name,
)
def test_each_stack_file_of_the_manual_violates_nothing_by_itself(tmp_path, example, subnet):
    example = replace(
        example, config=json.loads(json.dumps(example.config).replace("@127.0.0", f"@{subnet}"))
    )
    project = manual.production(tmp_path)
    # A move to several hosts begins with a platform that has encryption, as the page says.
    before = {"messaging:security": {"profile": "tls+scram"}} if "messaging:hosts" in example.config else {}
    manual.apply(project, [manual.Example("before", before, {}), example])

    assert manual.violations(project) == {}


def test_the_plain_pulumi_cli_refuses_a_violation_in_a_new_project_and_passes_a_clean_one(tmp_path):
    environment = package.environment(tmp_path / "environment", package.wheel(tmp_path))
    root = tmp_path / "project"
    subprocess.run([environment / "bin" / "messaging", "new", root], check=True, cwd=tmp_path)
    variables = {"DOCKER_HOST": manual.NO_ENGINE, "PULUMI_CONFIG_PASSPHRASE": "of this test"}
    project = harness.Workspace(root, "new", harness.free_offset(), stack="prod", environment=variables)
    harness.make_home(root)
    project.claim()
    project.pulumi("stack", "select", "--create")

    assert manual.violations(project) == {}
    assert (clean := manual.plain_pulumi(project, "preview")).code == 0, clean.text
    manual.edit(root / "Pulumi.prod.yaml", {"config": OPEN})
    refused = manual.plain_pulumi(project, "preview")
    assert (refused.code, "ports-on-loopback" in refused.text) == (1, True), refused.text

    (root / "policies").rename(root / "elsewhere")
    unchecked = manual.plain_pulumi(project, "preview")
    assert (unchecked.code, "--policy-pack" in unchecked.text) == (0, True), unchecked.text


def test_the_plain_pulumi_cli_refuses_a_violation_before_it_touches_brokers_even_without_preview(production):
    file = production.root / "Pulumi.prod.yaml"
    before = file.read_text()
    brokers = [production.container(name).id for name in cluster.BROKERS]
    manual.edit(file, {"config": OPEN})
    try:
        refused = manual.plain_pulumi(production, "up", "--yes", "--skip-preview")
    finally:
        file.write_text(before)

    assert refused.code == 1
    assert ("ports-on-loopback" in refused.text, "Traceback" in refused.text) == (True, False), refused.text
    assert [production.container(name).id for name in cluster.BROKERS] == brokers
    assert (clean := manual.plain_pulumi(production, "up", "--yes")).code == 0, clean.text
    assert cluster.is_healthy(production)


def test_policies_check_imported_topics_against_the_defaults_of_their_cluster(production, tmp_path):
    admin = AdminClient({"bootstrap.servers": cluster.bootstrap(production)})
    wanted = [NewTopic(name, 2, 3, config=config) for name, config in TOPICS.items()]
    for future in admin.create_topics(wanted).values():
        future.result(60)
    registry = f"http://localhost:{production.port(8081)}"
    client = RegistryClient(registry)
    client.register("found-stream-value", '{"type": "record", "name": "Found", "fields": []}')
    client.close()
    project = manual.production(tmp_path)
    manual.apply(project, [one for one in manual.examples() if one.is_existing])
    file = project.root / "Pulumi.prod.yaml"
    stack = yaml.safe_load(file.read_text())
    # The manual's cluster is this one, which has no logins and none of its topics.
    shown = {"without": stack["config"]["messaging:kafka"]["without"]}
    own = {"brokers": cluster.bootstrap(production), "encrypted": False}
    own["clusterId"] = wanted_topics.find(cluster.broker(production, 1), ()).cluster_id
    stack["config"] |= {"messaging:kafka": own | shown, "messaging:schemaRegistry": {"url": registry}}
    file.write_text(yaml.safe_dump(stack))
    schemas = project.root / "schemas"
    shutil.rmtree(schemas)

    project.command("messaging", "import", "found", "--owner", "shop", "--write", "--stack", "prod")

    assert manual.violations(project) == {}
    # An update without containers, in which the cluster decides nothing alone.
    stack = yaml.safe_load(file.read_text())
    config = stack["config"]
    del config["messaging:ui"], config["messaging:monitoring"], config["messaging:kafka"]["without"]
    file.write_text(yaml.safe_dump(stack))
    assert (first := manual.plain_pulumi(project, "up", "--yes")).code == 0, first.text
    assert project.operations() == []

    # The cluster's operators shorten its default, and one more topic is to give up its own retention.
    short = ConfigEntry("log.retention.ms", "3600000", incremental_operation=AlterConfigOpType.SET)
    for number in "123":
        (changed,) = admin.incremental_alter_configs(
            [ConfigResource("broker", number, incremental_configs=[short])]
        ).values()
        changed.result(30)
    inheriting = {"inherit": ["retention.ms"], "environments": {"prod": {"retention": "1h"}}}
    manual.edit(schemas / "streams.yaml", {"topics": {"found_Own": inheriting}})
    by_pack = manual.violations(project)
    plain = manual.plain_pulumi(project, "preview")

    assert by_pack.keys() == {"topic-retention"}
    for text in (" ".join(by_pack["topic-retention"]), plain.text):
        named = [name for name in TOPICS if f"topic {name} inherits retention.ms 3600000" in text]
        assert named == ["found-bare", "found-stream", "found_Own"], text
    assert plain.code == 1
