"""Runs that do not need a Docker engine succeed while it is down, and keep its address in the state."""

from messaging.docker import context
from tests.support import harness

PROGRAM = """
import pulumi, pulumi_docker
from messaging.components.runtime import absent_engine
options = pulumi.ResourceOptions(transformations=absent_engine.transformations({engine!r}))
provider = pulumi_docker.Provider("provider", host={engine!r}, opts=options)
pulumi_docker.Volume("volume", name={name!r}, opts=pulumi.ResourceOptions(provider=provider))
"""


def test_preview_and_up_succeed_while_a_host_is_down(tmp_path_factory):
    folder = tmp_path_factory.mktemp("down")
    project = harness.new_workspace(folder, environment={"PULUMI_OPTION_POLICY_PACK": ""})
    socket = folder / "engine"
    real = context.address().removeprefix("unix://")
    program = PROGRAM.format(engine=f"unix://{socket}", name=project.name("volume"))
    (project.root / "__main__.py").write_text(program)
    with project:
        socket.symlink_to(real)
        project.up("--skip-preview")
        socket.unlink()

        assert project.operations() == [("update", "provider")]
        assert project.change() == [("update", "provider")]

        socket.symlink_to(real)
        project.pulumi("destroy", "--yes", "--refresh")
        assert project.remains() == []
