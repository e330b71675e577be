"""A team's own project, installed from the wheel: its workflow's steps in a fresh clone, without Docker."""

import json
import re
from dataclasses import replace

import pytest
import yaml

from tests.support import harness, manual, team_project
from tests.support.team_project import typed

pytestmark = [harness.needs("git"), pytest.mark.timeout(900)]
PROGRAM = """\
from pathlib import Path
from messaging.components import KafkaPlatform, Stream
kafka = KafkaPlatform("shop", environment="prod")
schema = Path("../order.avsc").read_text()
Stream("orders", platform=kafka, owner="shop", purpose="Orders.", value=schema, partitions=6)
"""


def step(project, name):
    workflow = yaml.safe_load((project.root / ".github/workflows/messaging-preview.yml").read_text())
    (found,) = (each for each in workflow["jobs"]["preview"]["steps"] if each.get("name") == name)
    unset = dict.fromkeys(found.get("env", ()), "")
    return project.command("/bin/bash", "-ec", found["run"], environment=unset, check=False)


@pytest.fixture(scope="module")
def project(tmp_path_factory):
    folder = tmp_path_factory.mktemp("team")
    project = team_project.empty(folder, DOCKER_HOST=manual.NO_ENGINE)
    typed(project, "messaging new .")
    next(folder.glob("*.whl")).unlink()
    # A preview asks the registry at the stack's port, which must not be another platform's.
    manual.edit(
        project.root / "Pulumi.prod.yaml", {"config": {"messaging:portOffset": harness.free_offset()}}
    )
    team_project.commit(project.root)
    return project


@pytest.fixture(scope="module")
def clone(project):
    typed(project, "git clone --quiet . ../clone")
    runner = {"STACK": "prod", "GITHUB_BASE_REF": "main", "GITHUB_STEP_SUMMARY": "summary.md"}
    clone = replace(project, root=project.root.with_name("clone"), environment=project.environment | runner)
    assert (installed := step(clone, "install")).code == 0, installed.text
    return clone


@harness.needs("actionlint")
def test_actionlint_accepts_the_workflows(project):
    typed(project, "actionlint")


@pytest.mark.parametrize(
    ("file", "old", "new", "code", "reported"),
    [
        ("streams.yaml", "30d", "45d", 0, "`30d` → `45d`"),
        ("streams.yaml", "30d", "30d, minInsyncReplicas: 1", 1, "topic-min-isr"),
        (
            "sensor-data.avsc",
            '"fields": [',
            '"fields": [{"name": "x", "type": "int", "doc": "X."},',
            1,
            "BACKWARD",
        ),
    ],
    ids=["harmless", "min-isr", "breaking"],
)
def test_the_workflow_judges_a_change(clone, file, old, new, code, reported):
    typed(clone, "git reset --hard --quiet && git clean --force --quiet")
    changed = clone.root / "schemas" / file
    changed.write_text(changed.read_text().replace(old, new, 1))

    run = step(clone, "preview and report")
    step(clone, "summary")

    summary = (clone.root / "summary.md").read_text()
    assert (run.code, reported in summary, "✅" in summary) == (code, True, not code), summary


def test_an_own_program_in_a_subfolder_is_checked_with_and_without_its_own_policy(project, tmp_path):
    own = replace(project, root=tmp_path / "infra")
    own.root.mkdir()
    (tmp_path / "order.avsc").write_text((harness.ROOT / "examples/pulumi/order.avsc").read_text())
    (own.root / "Pulumi.yaml").write_text("name: shop\nruntime: {name: python, options: {virtualenv: env}}\n")
    program = PROGRAM.replace('"prod"', f'"prod", port_offset={harness.free_offset()}')
    (own.root / "__main__.py").write_text(program)
    team_project.commit(tmp_path)
    (own.root / "__main__.py").write_text(program.replace("partitions=6", "partitions=30"))
    preview = "messaging ci preview main --stack prod"
    assert "`6` → `30`" in typed(own, preview).out

    typed(own, "messaging copy-policies")
    policy = re.findall(r"(?s)```python\n(.*?)```", (harness.ROOT / "docs/policies.md").read_text())[-1]
    (own.root / "policies/own.py").write_text(policy)
    pack = own.root / "policies/__main__.py"
    pack.write_text(pack.read_text().replace("import sys", "import own\nimport sys"))
    refused = typed(own, preview, check=False)
    assert (refused.code, "blocked by 5 policy" in refused.out) == (1, True), refused.text

    team_project.commit(tmp_path)
    (own.root / "policies/prod.json").write_text(json.dumps({"all": "advisory"}))
    refused = typed(own, preview, check=False)
    assert (refused.code, "blocked by 5 policy" in refused.out) == (1, True), refused.text


def test_pulumi_install_creates_the_environment_of_a_fresh_clone(project, tmp_path):
    typed(project, f"git clone --quiet . {tmp_path}")
    fresh = replace(project, root=tmp_path)

    typed(fresh, "pulumi install")

    typed(fresh, ".venv/bin/messaging schema check")
