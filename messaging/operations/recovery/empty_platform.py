"""Deploys a platform without all that must wait for a restore."""

from messaging.operations.holding import writers_of
from messaging.operations.recovery import restoring
from messaging.operations.recovery.own_program import Program
from messaging.operations.recovery.restoring import SUBJECTS, TOPICS
from messaging.report.preview import Preview
from messaging.stack import Stack, pulumi_cli

_LATER = (SUBJECTS, "**:Backup$docker:**", "**:Monitoring::**", "**:Monitoring$**")
"""Schemas keep their ids only if the restore registers them. An empty platform needs no backup or alerts."""
_ACLS_OF_PROGRAM = ("**:Client$kafka:**", "**:Team$kafka:index/acl:**")


def preview(program: Program) -> Preview:
    """Return what :func:`deploy` would do."""
    options = [f"--exclude={pattern}" for pattern in _later(program)]
    return pulumi_cli.preview(program.platforms[0].name, *options, "--exclude-dependents")


def deploy(program: Program) -> None:
    """Create the platform with empty topics. A second call deploys what has been corrected since."""
    stack = program.platforms[0]
    later = _later(program)
    if with_registry := [*filter(_may_keep_schemas, program.platforms)]:
        restoring.deploy(stack.name, TOPICS, *later)
        for platform in with_registry:
            hold(platform)
    restoring.deploy(stack.name, *later)


def hold(stack: Stack) -> None:
    """Keep the bridge from writing until its topics are restored."""
    with writers_of(stack.reloaded()) as writers:
        writers.hold(writers.topics, "a recovery has not restored the messages yet")


def _later(program: Program) -> list[str]:
    return [*_LATER, *_ACLS_OF_PROGRAM, *program.applications]


def _may_keep_schemas(stack: Stack) -> bool:
    """Whether the bridge's registry may have survived. It would then write as soon as the topics exist."""
    return bool(stack.section("schemaRegistry").get("url") and stack.section("mqtt"))
