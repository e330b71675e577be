"""The backup is switched on, moved and switched off on a running platform with logins, under the policies.

Takes about five minutes. The tests of a bucket need SeaweedFS's `weed`, built for Linux.
"""

import json
import os
import secrets
import shutil

import pytest
import yaml

from tests.support import harness, site_images
from tests.support.backends import NEEDS_S3

SERVICE = "kafka-backup-dev"
KEY = secrets.token_hex(8)
SECRET = secrets.token_hex(16)


@pytest.fixture(scope="module")
def platform(tmp_path_factory):
    with harness.new_workspace(tmp_path_factory.mktemp("saved")) as workspace:
        workspace.configure("security.profile", "tls+scram")
        workspace.up("--skip-preview")
        broker = workspace.container("kafka-dev").attrs["State"]["StartedAt"]
        yield workspace
        assert workspace.container("kafka-dev").attrs["State"]["StartedAt"] == broker


@pytest.fixture(scope="module")
def bucket(platform, tmp_path_factory):
    """The settings for an S3 server that only containers on the stack's network reach."""
    identity = {
        "name": "backup",
        "credentials": [{"accessKey": KEY, "secretKey": SECRET}],
        "actions": ["Admin"],
    }
    config = tmp_path_factory.mktemp("s3") / "s3.json"
    config.write_text(json.dumps({"identities": [identity]}))
    server = harness.client().containers.run(
        site_images.python_image(),
        [
            *("/weed", "server", "-dir=/tmp", "-ip=127.0.0.1", "-ip.bind=0.0.0.0", "-master.telemetry=false"),
            *("-s3", "-s3.config=/s3.json", "-master.volumeSizeLimitMB=64", "-volume.max=32"),
        ],
        name=platform.name("s3"),
        network=platform.name("iot-platform-dev"),
        volumes=[f"{shutil.which('weed')}:/weed:ro", f"{config}:/s3.json:ro"],
        detach=True,
    )
    # A first file creates the bucket.
    script = (
        "from urllib.request import *; urlopen('http://127.0.0.1:8333/status', timeout=5);"
        "urlopen(Request('http://127.0.0.1:8888/buckets/acme/ready', b'yes', method='PUT'), timeout=5)"
    )
    harness.wait_for(
        lambda: server.exec_run(["python3", "-c", script]).exit_code == 0, "S3's start", 180, pause=2
    )
    return {"to": "s3://acme/kafka", "endpoint": f"http://{server.name}:8333", "accessKey": KEY}


def choose(platform, backup, secret=""):
    file = platform.root / "Pulumi.dev.yaml"
    stack = yaml.safe_load(file.read_text())
    stack["config"].pop("messaging:backup", None)
    stack["config"] |= {"messaging:backup": backup | {"every": "5s"}} if backup else {}
    file.write_text(yaml.safe_dump(stack))
    if backup and "endpoint" in backup:
        platform.allow_plain_store(backup["endpoint"])
    if secret:
        platform.set_secret("messaging:backupSecret", text=secret)


def wait_for_point(platform):
    script = "from urllib.request import *; print(urlopen('http://127.0.0.1:8080/status').read().decode())"

    def has_point():
        status = json.loads(platform.execute(SERVICE, "python3", "-c", script))
        assert status["point"], status
        assert status["schemasAt"], status
        return status["error"] is None

    harness.wait_for(has_point, "the first point", 120, pause=2)


def test_a_folder_that_is_not_mounted_is_refused(platform, tmp_path):
    choose(platform, {"to": str(tmp_path / "disk" / "backup")})

    preview = platform.pulumi("preview", check=False)

    assert preview.code != 0
    assert f"{tmp_path}/disk/backup is not a folder" in preview.text
    assert list(tmp_path.iterdir()) == []


def test_a_new_folder_is_created_and_its_files_belong_to_its_owner(platform, tmp_path):
    folder = tmp_path / "my backup"
    choose(platform, {"to": str(folder)})

    platform.up()
    wait_for_point(platform)

    assert {path.stat().st_uid for path in (folder, *folder.rglob("*"))} == {os.getuid()}
    assert platform.operations() == []


@NEEDS_S3
@pytest.mark.parametrize("is_deleted", [False, True])
def test_health_names_a_folder_that_was_replaced_and_a_restart_ends_that(platform, tmp_path, is_deleted):
    folder = tmp_path / "my backup"
    choose(platform, {"to": str(folder)})
    platform.up("--skip-preview")
    wait_for_point(platform)

    def health():
        return platform.command("messaging", "health", check=False).text

    platform.container(SERVICE).pause()
    shutil.rmtree(folder) if is_deleted else folder.rename(tmp_path / "former")
    folder.mkdir()
    platform.container(SERVICE).unpause()
    harness.wait_for(lambda: "moved or deleted" in health(), "the finding", 60, pause=1)

    platform.container(SERVICE).restart()

    wait_for_point(platform)
    assert "moved or deleted" not in health()
    assert platform.command("messaging", "backup", "status", "-o", "json", check=False).json()["newest"]


def test_a_wrong_secret_is_refused_in_the_preview(platform, bucket):
    choose(platform, bucket, "a-wrong-secret")

    preview = platform.pulumi("preview", check=False)

    assert preview.code != 0
    assert "s3://acme/kafka" in preview.text
    assert "refuses the login" in preview.text
    assert "a-wrong-secret" not in preview.text


@NEEDS_S3
def test_a_bucket_that_only_containers_reach_gets_points_and_its_secret_stays_hidden(platform, bucket):
    choose(platform, bucket, SECRET)

    update = platform.up("--skip-preview", "--diff")
    wait_for_point(platform)

    inspected = json.dumps(platform.container(SERVICE).attrs)
    assert SECRET not in update.text + inspected + platform.pulumi("stack", "export").out
    assert platform.operations() == []


@NEEDS_S3
def test_up_reports_an_unreachable_store_and_still_succeeds(platform, bucket):
    platform.container("s3").remove(force=True, v=True)
    choose(platform, bucket | {"to": "s3://acme/other"})

    update = platform.up("--skip-preview")

    assert "s3://acme/other" in update.text
    assert "cannot be reached" in update.text


def test_disabling_the_backup_removes_its_docker_objects(platform):
    choose(platform, None)

    platform.up("--skip-preview")

    assert [name for name in platform.remains() if "backup" in name] == []
