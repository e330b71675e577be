"""The package in an environment of its own, and what is made with it in another folder."""

import shutil
import subprocess
import uuid

import pytest

from tests.support import harness, package


@pytest.fixture(scope="module")
def project(tmp_path_factory):
    """A new project, on a machine that has the images and the CLI."""
    folder = tmp_path_factory.mktemp("package")
    environment = package.environment(folder / "environment", package.wheel(folder))
    root = folder / "project"
    subprocess.run([environment / "bin" / "messaging", "new", root], check=True, cwd=folder)
    workspace = harness.Workspace(
        root=root, instance=f"tpackage{uuid.uuid4().hex[:6]}", offset=harness.free_offset()
    )
    workspace.claim()
    try:
        workspace.shell("messaging ready", timeout=280)
        yield workspace
    finally:
        workspace.remove()


def test_a_new_project_runs_a_platform(project):
    project.shell("pulumi up --yes --stack dev", timeout=280)

    assert f"localhost:{project.port(9092)}" in project.shell("messaging endpoints").out
    project.shell("pulumi preview --stack dev --expect-no-changes")
    project.shell("pulumi destroy --yes --stack dev")
    assert project.remains() == []


def test_the_example_is_a_project_that_runs_as_it_is(project):
    example = project.root / "examples" / "pulumi"
    shutil.copytree(harness.ROOT / "examples" / "pulumi", example, ignore=shutil.ignore_patterns(".pulumi"))

    def run(line, **options):
        return project.shell(f"cd examples/pulumi && {line}", **options)

    run("pulumi stack select --create dev")
    run(f"pulumi config set name {project.instance} && pulumi config set portOffset {project.offset}")
    run("pulumi up --yes", timeout=280)

    topics = project.execute("kafka", "kafka-topics", "--bootstrap-server", "localhost:29092", "--list")
    assert "orders" in topics.split()
    assert run("pulumi stack output bootstrapServers").out.strip() == f"localhost:{project.port(9092)}"
    run("pulumi destroy --yes")
    assert project.remains() == []
