"""A program of one's own loses its machine, and then its state, too. The tests build on each other."""

import json
import re
import shutil
import tempfile
import time
from contextlib import ExitStack
from pathlib import Path

import pytest
import yaml

from messaging.admin import formats
from messaging.docker.docker_engine import address_of
from tests.support import applications, backends, harness, programs
from tests.support.recovery_site import bucket, killed_at, store_at

pytestmark = [backends.NEEDS_S3, pytest.mark.timeout(1500)]
TEAM = """
import pulumi
from messaging.components import SharedPlatform, Stream

kafka = SharedPlatform("kafka", pulumi.StackReference("organization/shop/dev").require_output("lab"))
sample = '{"type": "record", "name": "Sample", "fields": [{"name": "id", "type": "int"}]}'
for name in pulumi.Config().get("streams", "lab.samples").split():
    described = {"owner": "lab", "purpose": "Samples.", "dead_letters": {"queues": "none"}}
    Stream(name, platform=kafka, value=sample, **described)
"""
TOPICS = ("orders", "lab.samples")


class Shop:
    def __init__(self, folder, s3, links):
        self.backend = folder / "backend"
        self.backend.mkdir()
        variables = {"PULUMI_CONFIG_PASSPHRASE": "of this test", "PULUMI_BACKEND_URL": self.backend.as_uri()}
        source = (programs.SOURCES / "recovered.py").read_text()
        self.workspace = programs.project(
            folder / "shop", harness.BIN.parent, source, stack="dev", **variables
        )
        self.team = programs.project(folder / "lab", harness.BIN.parent, TEAM, stack="dev", **variables)
        self.file = self.workspace.root / "Pulumi.dev.yaml"
        self.first = f"s3://{backends.BUCKET}/{self.workspace.instance}/live"
        self._s3 = s3
        self._links = Path(links)
        socket = (address_of("") or "unix:///var/run/docker.sock").removeprefix("unix://")
        self.change("machine", folder=links, socket=socket, generation=1)
        self.change(
            "store", to=self.first, endpoint=s3["url"], access_key=s3["AWS_ACCESS_KEY_ID"], every="5s"
        )
        self.workspace.pulumi("config", "set", "--secret", "storeSecret", text=s3["AWS_SECRET_ACCESS_KEY"])

    def change(self, key, **values):
        content = yaml.safe_load(self.file.read_text())
        content["config"].setdefault(f"shop:{key}", {}).update(values)
        self.file.write_text(yaml.safe_dump(content))

    def words(self, *words):
        return "messaging", *words

    def run(self, *words, **options):
        done = self.workspace.command(*self.words(*words), **options)
        assert "Traceback" not in done.text, done.text
        return done

    def follow(self, refused):
        """Runs the last command that a refusal names."""
        assert refused.code, refused.text
        command = re.findall(r"`([^`]*pulumi [^`]+--stack dev)`", refused.text)[-1]
        self.workspace.shell(f"export PATH={harness.BIN}:$PATH; {command.replace(' up ', ' up --yes ')}")

    def wait_for_point(self, location):
        now = time.time() * 1000
        store = store_at(location, self._s3)
        harness.wait_for(lambda: store.newest().saved_at > now, "a new point", 120, pause=1)
        return store.newest()

    def lose(self, location):
        self.wait_for_point(location)
        self.workspace.remove()
        for link in self._links.iterdir():
            link.unlink()
        self.created.write_text("")

    @property
    def created(self):
        return self.workspace.root / "created"

    def messages(self):
        consumed = (self.run("topic", "consume", topic, "-o", "json").out for topic in TOPICS)
        return [[json.loads(line)["value"] for line in text.splitlines()] for text in consumed]

    def outputs(self):
        return self.workspace.pulumi("stack", "output", "--json", "--show-secrets").json()

    def refused(self):
        """The applications that cannot write with the settings that they had at first."""
        return [user for user, settings in self.logins.items() if applications.written(settings, "orders")[0]]


@pytest.fixture(scope="module")
def shop(tmp_path_factory):
    with bucket() as s3, tempfile.TemporaryDirectory() as links, ExitStack() as running:
        shop = Shop(tmp_path_factory.mktemp("own"), s3, links)
        running.callback(shop.workspace.remove)
        shop.workspace.up("--skip-preview")
        shop.team.up("--skip-preview")
        for topic in TOPICS:
            shop.run("topic", "produce", topic, "-v", '{"id": 7}')
        shop.logins = {user: applications.settings(shop.workspace, user) for user in ("checkout", "audit")}
        shop.at_first = shop.outputs()
        yield shop


def test_a_surviving_state_keeps_the_programs_other_resources(shop):
    shop.lose(shop.first)
    shop.change("machine", generation=2)
    shop.follow(shop.run("recover", "--yes", check=False))

    plan = shop.run("recover", "--dry-run", "-o", "json").json()
    killed_at(shop, ("recover", "--yes"), "restoring the schemas")
    done = shop.run("recover", "--yes", "-o", "json").json()

    assert shop.messages() == [[{"id": 7}]] * len(TOPICS)
    assert not shop.created.read_text()
    assert "database" in str(plan["otherResources"])
    assert (done["newStore"], done["newAddresses"]) == (f"{shop.first}-2", False)
    assert shop.outputs()["clusterId"] == done["clusterId"] != shop.at_first["clusterId"]
    shop.workspace.pulumi("preview", "--expect-no-changes")


def test_a_teams_stack_accepts_the_new_cluster_and_keeps_its_messages(shop):
    shop.team.pulumi("config", "set", "streams", "lab.samples lab.results")

    shop.team.up("--skip-preview")

    assert "lab.results" in shop.run("topic", "list").out
    assert shop.messages() == [[{"id": 7}]] * len(TOPICS)


def test_a_stack_file_from_before_the_recovery_is_refused_with_advice_that_helps(shop):
    shop.workspace.pulumi("config", "rm", "messaging:recovered")
    shop.change("store", to=f"{shop.first}-2")

    shop.follow(shop.workspace.up("--skip-preview", check=False))

    shop.workspace.pulumi("preview", "--expect-no-changes")


def test_without_the_state_all_passwords_come_back_and_applications_wait_for_the_messages(shop):
    second_id = shop.outputs()["clusterId"]
    shop.lose(f"{shop.first}-2")
    shutil.rmtree(shop.backend / ".pulumi" / "stacks" / "shop")
    shop.follow(shop.run("recover", "--dry-run", check=False))

    killed_at(shop, ("recover", "--yes"), "restoring the schemas")

    assert shop.refused() == ["checkout", "audit"]
    assert "application" not in shop.created.read_text()
    assert "messaging recover" in shop.workspace.up("--skip-preview", check=False).text

    done = shop.run("recover", "--yes", "-o", "json").json()

    assert shop.messages() == [[{"id": 7}]] * len(TOPICS)
    assert shop.refused() == []
    assert "application" in shop.created.read_text()
    assert done["clusterId"] not in {second_id, shop.at_first["clusterId"]}
    assert shop.outputs()["lab"] == shop.at_first["lab"] | {"clusterId": done["clusterId"]}


def test_a_variable_that_was_left_set_deletes_no_platform(shop):
    before = sorted(shop.workspace.remains())

    refused = shop.workspace.up(
        "--skip-preview", environment={"MESSAGING_WITHOUT_PLATFORM": "yes"}, check=False
    )

    assert refused.code
    assert sorted(shop.workspace.remains()) == before


def test_repair_brings_a_broker_of_the_recovered_cluster_back(shop):
    shop.workspace.container("kafka-dev").remove(force=True, v=True)

    shop.run("repair")

    assert shop.refused() == []
    assert shop.run("topic", "consume", "lab.samples", "-o", "json").json()["value"] == {"id": 7}


def test_by_hand_keeps_a_surviving_volume_and_restores_the_point_that_it_has_marked(shop, request):
    workspace = shop.workspace
    name = f"files-of-{workspace.instance}"
    workspace.pulumi("config", "set", "volume", name)
    workspace.up("--skip-preview")
    volume = harness.client().volumes.get(name)
    request.addfinalizer(volume.remove)
    store = shop.run("backup", "status", "-o", "json", check=False).json()["store"].split()[0]
    chosen = shop.wait_for_point(store)
    shop.run("topic", "produce", "lab.samples", "-v", '{"id": 8}')
    shop.wait_for_point(store)
    workspace.remove()

    shop.run("recover", "--by-hand", "--at", f"@{formats.iso(chosen.time)}", "--yes")
    shop.run("prepare-restore")
    shop.run("restore", store, "--execute")
    workspace.up("--skip-preview")

    assert shop.run("topic", "consume", "lab.samples", "-o", "json").json()["value"] == {"id": 7}
    assert harness.client().volumes.get(name).attrs["CreatedAt"] == volume.attrs["CreatedAt"]
    assert shop.refused() == []
