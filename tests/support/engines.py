"""What the tests against another Docker engine share."""

import json
import sys

_UNGUARDED = (
    "from messaging.wrapper import command, docker_check; "
    "command.flag_check.safe_arguments = lambda run: run.arguments; "
    "docker_check.refuse_another = lambda *_: None; command.main()"
)


def plain_pulumi(workspace, *arguments, **options):
    """Runs the Pulumi CLI as one from PATH would run: only the program's resources guard the state."""
    command = (sys.executable, "-c", _UNGUARDED, *arguments, "--stack", workspace.stack)
    return workspace.command(*command, **options)


def resources(workspace):
    """The resources in the stack's state. Pulumi may write independent ones in another order."""
    state = json.loads(workspace.pulumi("stack", "export").out)["deployment"]
    assert not state.get("pending_operations")
    return {resource["urn"]: resource for resource in state.get("resources", ())}
