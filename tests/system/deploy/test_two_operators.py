"""Two users who are not root share one production stack. Each has a clone, a Python and a Docker context.

Takes root (to create the users), PostgreSQL, `make tools`, and six minutes. `make proofs` installs two
Pythons that every user may run; OPERATOR_PYTHONS names others, separated by a colon.
"""

import hashlib
import json
import os
import pwd
import re
import shlex
import shutil
import subprocess
import tempfile
import uuid
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path

import pytest
import yaml
from confluent_kafka.admin import AdminClient

from messaging.docker.daemon import Daemon
from messaging.plugins.cli import find
from tests.runner import needs
from tests.support import backends, cluster, harness

INSTALLED = ":".join(str(needs.programs(f"{age}-python") / "python3") for age in ("oldest", "newest"))
PYTHONS = os.environ.get("OPERATOR_PYTHONS", INSTALLED).split(":")
PASSPHRASE = "correct horse battery staple"
NEW_TOPICS = [f"added-{number}" for number in range(40)]

pytestmark = [
    harness.needs("useradd", "dockerd", root=True),
    backends.NEEDS_POSTGRES,
    pytest.mark.skipif(len([*filter(shutil.which, PYTHONS)]) != 2, reason=f"not two Pythons: {PYTHONS}"),
]


@dataclass
class Operator(harness.Workspace):
    """A clone whose commands run as its owner."""

    user: str = ""

    def variables(self):
        """The environment of a login shell, with the machine's settings for package indexes."""
        site = {name: value for name, value in os.environ.items() if re.search("^PIP_|CERT|CA_BUNDLE", name)}
        own = {"HOME": str(self.root.parent), "USER": self.user, "COLUMNS": "200"}
        return site | own | harness.LIKE_OFFICIAL_PLUGINS | self.environment

    def start(self, *arguments, environment=None, piped=False):
        """Starts a command of the clone's virtual environment, or of PATH."""
        own = self.root / ".venv" / "bin" / arguments[0]
        account = pwd.getpwnam(self.user)
        return subprocess.Popen(
            [own if own.exists() else arguments[0], *arguments[1:]],
            cwd=self.root,
            env=self.variables() | (environment or {}),
            user=account.pw_uid,
            group=account.pw_gid,
            extra_groups=["docker"],
            stdin=subprocess.PIPE if piped else subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
            start_new_session=True,
        )

    def git(self, *arguments):
        identity = ("-c", f"user.name={self.user}", "-c", "user.email=operator@example.org")
        return self.command("git", *identity, *arguments)

    def share(self, subject):
        self.git("commit", "--all", "--message", subject)
        self.git("push")

    def state(self):
        return self.pulumi("stack", "export").json()["deployment"]


def publish(origin):
    """Creates a bare repository from the working tree, including uncommitted changes."""
    with tempfile.TemporaryDirectory() as index:
        git = ["git", f"--git-dir={origin}", f"--work-tree={harness.ROOT}"]
        identity = ["-c", "user.name=test", "-c", "user.email=test@example.org"]
        subprocess.run(["git", "init", "--quiet", "--bare", "--shared=0777", origin], check=True)
        for arguments in (["add", "--all"], [*identity, "commit", "--quiet", "--message", "Begin"]):
            variables = os.environ | {"GIT_INDEX_FILE": f"{index}/index"}
            subprocess.run([*git, *arguments], cwd=harness.ROOT, env=variables, check=True)


def select_context(home):
    """Gives a user a socket of their own, as Docker Desktop and Colima do."""
    (home / "docker.sock").symlink_to("/var/run/docker.sock")
    meta = home / ".docker" / "contexts" / "meta" / hashlib.sha256(b"desktop").hexdigest()
    meta.mkdir(parents=True)
    context = {"Name": "desktop", "Endpoints": {"docker": {"Host": f"unix://{home}/docker.sock"}}}
    (meta / "meta.json").write_text(json.dumps(context))
    (home / ".docker" / "config.json").write_text(json.dumps({"currentContext": "desktop"}))


@contextmanager
def operator(user, folder, instance, offset, environment):
    home = folder / user
    (home / "messaging").mkdir(parents=True)
    select_context(home)
    (home / ".gitconfig").write_text("[safe]\ndirectory = *\n")
    subprocess.run(["useradd", "--no-create-home", "--home-dir", home, user], check=True)
    member = Operator(home / "messaging", instance, offset, "prod", environment, user=user)
    try:
        subprocess.run(["chown", "-R", "--no-dereference", f"{user}:", home], check=True)
        member.git("clone", "--quiet", str(folder / "origin"), ".")
        yield member
    finally:
        member.remove()
        subprocess.run(["userdel", "--force", user], check=True)


@pytest.fixture(scope="module")
def team():
    with ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="team-")))
        folder.chmod(0o755)
        publish(folder / "origin")
        shutil.copytree(find.chosen(os.environ).parent, folder / "bin")  # a Pulumi CLI on everybody's PATH
        environment = stack.enter_context(backends.postgres()) | {
            "PATH": f"{folder / 'bin'}:/usr/local/bin:/usr/bin:/bin",
            "PULUMI_CONFIG_PASSPHRASE": PASSPHRASE,
        }
        instance = f"o{uuid.uuid4().hex[:6]}"
        offset = harness.free_offset()
        yield [
            stack.enter_context(operator(f"{instance}-{number}", folder, instance, offset, environment))
            for number in (1, 2)
        ]


@pytest.fixture
def another_engine():
    """The address of a second, empty Docker engine that the group `docker` may use."""
    with tempfile.TemporaryDirectory(prefix="engine-") as name:
        folder = Path(name)
        folder.chmod(0o755)
        address = f"unix://{folder}/docker.sock"
        places = [f"--{place}={folder / place}" for place in ("data-root", "exec-root", "pidfile")]
        # Its own namespaces keep it from the first engine's bridge, and take its mounts away with it.
        apart = ["unshare", "--net", "--mount", "dockerd", "--bridge=none", "--iptables=false"]
        command = [*apart, "--storage-driver=vfs", f"--host={address}", *places]
        with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as daemon:
            try:
                harness.wait_for(Daemon(socket=folder / "docker.sock").answers, "the second engine's start")
                yield address
            finally:
                daemon.terminate()


def test_the_first_operator_deploys_production(team):
    first, _ = team
    first.claim()
    first.change_settings("cluster", cluster.SMALL)
    first.change_settings("docker", {"freeDisk": "2g"})

    deployment = first.command("make", "up", "STACK=prod", f"PYTHON={PYTHONS[0]}", timeout=900)

    # What this machine decided goes into the stack's file, by the commands that the run has printed.
    advised = set(re.findall(r"(?m)^\s*(pulumi config set .*)$", deployment.text))
    assert advised, deployment.text
    for line in advised:
        first.command(*shlex.split(line))
    first.pulumi("preview", "--expect-no-changes")
    first.share("Deploy production")
    cluster.write_and_read(cluster.entry(first), "sensor-data.dlq")


def test_the_second_operator_previews_and_refreshes_without_a_change(team):
    first, second = team
    second.git("pull")

    second.command("make", "preview", "STACK=prod", f"PYTHON={PYTHONS[1]}", timeout=900)

    versions = [member.command("python", "--version").out for member in team]
    assert versions[0] != versions[1]
    second.pulumi("preview", "--refresh", "--expect-no-changes")
    assert first.user not in json.dumps(second.state())
    assert str(first.root.parent.parent) not in json.dumps(second.state())


def test_a_killed_run_of_the_second_operator_blocks_the_first_and_can_be_repaired(team):
    first, second = team
    brokers = cluster.ids(second)
    file = second.root / "schemas" / "streams.yaml"
    catalogue = yaml.safe_load(file.read_text())
    catalogue["streams"]["sensor-data"]["environments"]["prod"]["retention"] = "45d"
    sizes = {name: {"partitions": 1, "retention": "30d"} for name in ("dev", "prod")}
    entry = {"owner": "shop", "purpose": "Added.", "environments": sizes}
    catalogue["topics"] = json.loads(json.dumps(dict.fromkeys(NEW_TOPICS, entry)))
    file.write_text(yaml.safe_dump(catalogue, sort_keys=False))
    admin = AdminClient({"bootstrap.servers": cluster.bootstrap(second)})

    def added():
        return admin.list_topics(timeout=10).topics.keys() & set(NEW_TOPICS)

    run = second.start("pulumi", "up", "--yes", "--skip-preview", "--parallel", "4", "--stack", "prod")
    try:
        harness.wait_for(added, "the first new topic", 300, pause=0.05)
    finally:
        harness.kill(run)

    assert len(added()) < len(NEW_TOPICS), "the run had ended"
    for command in (("repair",), ("reclaim", "--yes")):
        locked = first.command("messaging", *command, "--stack", "prod", check=False)
        assert (locked.code, "pulumi cancel" in locked.err) == (1, True), locked.text
    second.pulumi("cancel", "--yes")
    second.command("messaging", "repair", "--stack", "prod")
    second.up("--refresh", timeout=cluster.UP_SECONDS)
    second.share("Add topics")
    first.git("pull")
    first.pulumi("preview", "--refresh", "--expect-no-changes")
    assert added() == set(NEW_TOPICS)
    assert cluster.ids(first) == brokers


@pytest.mark.parametrize(
    "command",
    [
        ("make", "destroy", "STACK=prod", "YES=yes"),
        ("pulumi", "destroy", "--yes", "--exclude-protected", "--stack", "prod"),
        ("pulumi", "refresh", "--yes", "--stack", "prod"),
    ],
    ids=lambda command: " ".join(command[:2]),
)
def test_destroy_and_refresh_are_refused_on_another_docker_engine(team, another_engine, command):
    first, second = team
    before = {resource["urn"]: resource for resource in first.state()["resources"]}

    refused = second.command(*command, environment={"DOCKER_HOST": another_engine}, check=False)

    assert refused.code != 0, refused.text
    assert "engine" in refused.err, refused.text
    assert {resource["urn"]: resource for resource in first.state()["resources"]} == before
    assert cluster.is_healthy(first)
