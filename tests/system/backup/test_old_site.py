"""The runbook for an old site, and the advice for a new passphrase. One platform plays both sites."""

import json

import pytest

from messaging.conventions import cluster_ids
from messaging.operations.recovery import retirement
from tests.support import harness, recovery_site
from tests.support.backends import NEEDS_S3
from tests.support.recovery_site import PASSPHRASE, STREAM
from tests.support.restore_site import printed

pytestmark = NEEDS_S3


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with recovery_site.bucket() as s3:
        site = recovery_site.Site(tmp_path_factory.mktemp("old"), "dev", s3)
        with site.workspace:
            site.workspace.up("--skip-preview")
            yield site


def kinds(site):
    report = site.run("health", "--timeout", "40", "-o", "json", check=False).json()
    return {finding["kind"] for finding in report["findings"]}


def write(site, *sensors):
    values = ({"sensor_id": name, "timestamp": 1, "value": 1, "unit": "C"} for name in sensors)
    site.run("topic", "produce", STREAM, text="\n".join(map(json.dumps, values)))
    site.wait_for_point(site.first)


def test_an_update_renews_the_copy_of_the_secrets_after_a_new_passphrase(site):
    site.workspace.choose_passphrase(PASSPHRASE)
    assert "backup-secrets" in kinds(site)

    assert "former passphrase" in site.workspace.up().text

    assert "backup-secrets" not in kinds(site)
    site.wait_for_point(site.first)
    store = site.store(site.first)
    copy = store.document(store.newest().documents["secrets"])["deployment"]
    assert copy["secrets_providers"]["state"]["salt"] in site.file.read_text()


def test_the_runbook_appends_the_later_messages_and_ends_the_finding(site):
    workspace = site.workspace
    store = site.store(site.first)
    write(site, "before")
    point = store.newest()
    new_id = cluster_ids.successor(point.cluster_id)
    assert not retirement.mark(store, point, cluster_id=new_id, to=f"{site.first}-2")
    write(site, "late-1", "late-2")
    site.change("recovered", **{workspace.instance: {"clusterId": new_id, "from": site.first}})
    assert {"backup-retired", "backup-old-site"} <= kinds(site)

    own = f"instance={workspace.instance} --filter label=com.iotplatform.messaging.role=backup"
    names = {
        "s3://acme-kafka/prod": site.first,
        "stack prod": "stack dev",
        "stack=prod": own,
        "orders": STREAM,
    }
    for line in printed("runbooks/disks.md", "The old site is back")[:-1]:
        if "OLD-HOST" in line:
            continue  # only after a power failure
        command = line
        for example, name in names.items():
            command = command.replace(example, name)
        assert own in command or not command.startswith("docker")
        workspace.shell(command)

    assert sorted(site.sensors()) == ["before", "late-1", "late-1", "late-2", "late-2"]
    assert "backup-old-site" not in kinds(site)
    assert not harness.client().containers.list(all=True, filters={"name": workspace.name("kafka-backup")})
