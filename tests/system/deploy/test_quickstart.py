"""A fresh clone: the README's first screen, the tutorial, the clients' guide, and a pull request's report."""

import json
import re
import shutil
import subprocess
import sys
import uuid
from dataclasses import replace
from functools import partial

import pytest

from messaging.docker import engine_ping
from tests.support import examples, guide, harness, manual

pytestmark = harness.needs("git", "make")
LOOPS = ("make test",)
"""Commands that would run these tests again."""


@pytest.fixture(scope="module")
def clone(tmp_path_factory):
    """A clone of what is committed, on a machine that has the images, the CLI and the Python packages."""
    folder = tmp_path_factory.mktemp("clone")
    root = folder / "messaging"
    subprocess.run(["git", "clone", "--quiet", harness.ROOT, root], check=True)
    lend_packages(root / ".venv")
    if (harness.ROOT / ".site.yaml").exists():
        shutil.copy(harness.ROOT / ".site.yaml", root)
    workspace = harness.Workspace(
        root=root,
        instance=f"tclone{uuid.uuid4().hex[:6]}",
        offset=harness.free_offset(),
        environment={"PULUMI_HOME": str(folder / "home")},
    )
    workspace.claim()
    git = ("git", "-c", "user.name=test", "-c", "user.email=test@example.org", "-C", root)
    subprocess.run([*git, "commit", "--quiet", "--all", "--message", "Names of its own"], check=True)
    with workspace:
        yield workspace


def lend_packages(environment):
    """Creates a virtual environment that shares the running one's packages, which saves minutes."""
    subprocess.run([sys.executable, "-m", "venv", "--without-pip", environment], check=True)
    packages = f"lib/python{sys.version_info.major}.{sys.version_info.minor}/site-packages"
    (environment / packages).rmdir()
    (environment / packages).symlink_to(harness.BIN.parent / packages)
    for command in ("messaging", "pulumi"):
        text = (harness.BIN / command).read_text().replace(str(harness.BIN), str(environment / "bin"))
        (environment / "bin" / command).write_text(text)
        (environment / "bin" / command).chmod(0o755)
    (environment / ".installed").write_text(f"{environment / 'bin' / 'python'}\n")


@pytest.fixture(scope="module")
def first_screen(clone):
    """What each command on the first screen of README.md has printed."""
    first = (clone.root / "README.md").read_text().partition("\n## ")[0]
    lines = [line for commands, _ in steps(first) for line in commands.splitlines()]
    commands = [command for line in lines if (command := line.partition("#")[0].strip()) not in {"", *LOOPS}]
    return {command: clone.shell(command) for command in commands}


def steps(page):
    """The blocks of commands on a page, each with the text that it shows as their output."""
    return re.findall(r"(?ms)^```sh\n(.+?)^```$(?:\n+```text\n(.+?)^```$)?", page)


def test_the_readmes_first_commands_bring_up_a_platform(clone, first_screen):
    for address in (f"localhost:{clone.port(9092)}", f"http://localhost:{clone.port(8081)}"):
        assert address in first_screen["make up"].out
    ((_, shown),) = (step for step in steps((clone.root / "README.md").read_text()) if "consume" in step[0])
    (read,) = (run for command, run in first_screen.items() if "consume" in command)
    assert shown
    assert manual.missing_lines(shown, read) == [], read.text
    progress = first_screen["make up"].out.partition("build/up-dev.log")[2]
    assert "kafka-1-container created" in progress
    assert len(progress.splitlines()) < 50 < (clone.root / "build/up-dev.log").read_text().count("-topic")
    assert clone.shell("git status --porcelain").out == ""


def test_make_up_fails_on_a_stopped_platform_and_names_the_command_that_starts_it(clone, first_screen):
    clone.shell(".venv/bin/messaging stop --yes")

    again = clone.shell("make up", check=False)

    assert again.code != 0
    clone.shell(re.search(r"\.venv/bin/messaging start.*", again.err)[0])
    harness.wait_for(lambda: clone.shell(".venv/bin/messaging health"), "a healthy platform", 120, pause=1)


def test_the_tutorials_commands_print_what_it_shows_and_leave_nothing(clone, first_screen):
    # The tutorial's own programs connect to the default ports unless their environment names others.
    addresses = {
        "KAFKA_BOOTSTRAP_SERVERS": f"localhost:{clone.port(9092)}",
        "SCHEMA_REGISTRY_URL": f"http://localhost:{clone.port(8081)}",
    }
    learner = replace(clone, environment=clone.environment | addresses)
    *lessons, (clean_up, _) = steps((clone.root / "docs" / "tutorial.md").read_text())
    for commands, shown in lessons:
        if commands.strip() not in first_screen:
            run = learner.shell(commands)
            assert manual.missing_lines(shown, run) == [], run.text
    follow_the_guide(learner)
    learner.shell(clean_up)
    learner.shell(re.search(r"`(rm -r .+?)`", guide.GUIDE)[1])

    assert clone.shell("git status --porcelain").out == ""
    assert clone.remains() == []


def follow_the_guide(learner):
    """Runs the guide's commands in the platform's shell, beside its service in Python."""
    folder = learner.root.parent / "doors"
    guide.save_programs(folder)
    for commands, _ in steps(guide.section("Add its streams") + guide.section("Generate typed handles")):
        learner.shell(f"set -e\n{commands}")

    def prints(commands, shown):
        return not manual.missing_lines(shown, learner.shell(commands, check=False))

    with examples.running([sys.executable, "service.py"], folder, learner.variables()):
        for heading in ("Let a device publish", "See and replay dead letters"):
            for commands, shown in steps(guide.section(heading)):
                if shown:  # these blocks only read, and the guide says to repeat them
                    harness.wait_for(partial(prints, commands, shown), f"the output of {commands}")
                else:
                    learner.shell(f"set -e\n{commands}")


def test_a_production_preview_runs_the_policies_without_docker_and_shows_no_secret(tmp_path):
    elsewhere = {"DOCKER_HOST": "unix:///nowhere/docker.sock", "PULUMI_CONFIG_PASSPHRASE": "of this test"}
    production = harness.new_workspace(tmp_path, "production", stack="prod", environment=elsewhere)
    password = f"secret-{uuid.uuid4().hex}"
    production.configure("schemaRegistry.url", f"http://localhost:{production.port(8081)}")
    production.configure("schemaRegistry.user", "telemetry")
    production.pulumi("config", "set", "--secret", "schemaRegistryPassword", text=password)
    with (production.root / "__main__.py").open("a") as program:
        program.write("import pulumi_docker\n")
        program.write("pulumi_docker.Container('h', name='h', image='i/j:1', privileged=True)\n")

    streaming = {"PULUMI_ENABLE_STREAMING_JSON_PREVIEW": "true"}
    # That container has Pulumi's default provider, which pings the environment's engine.
    with engine_ping.stand_in() as address:
        streaming["DOCKER_HOST"] = address
        preview = production.pulumi("preview", "--json", check=False, environment=streaming)

    events = [json.loads(line) for line in preview.out.splitlines()]
    violations = [event["policyEvent"] for event in events if "policyEvent" in event]
    mandatory = {
        violation["policyName"] for violation in violations if violation["enforcementLevel"] == "mandatory"
    }
    assert preview.code != 0
    assert "no-privileged-container" in mandatory, preview.text
    assert "registryPassword" in preview.out
    assert password not in preview.text


def test_the_preview_report_of_an_unchanged_commit_says_no_change(clone, tmp_path):
    clone.shell(f".ci/preview prod HEAD {tmp_path / 'report.md'}")

    report = (tmp_path / "report.md").read_text()
    assert "✅ no change" in report
    assert not any(words in report for words in ("remark", "What the preview says")), report
