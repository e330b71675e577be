"""Takes ACLs out of the state, so that the next `pulumi up` creates them before the services that need them.

Kafka loses its ACLs with its controllers' volumes. A refresh cannot find that out while no broker runs, and
a Schema Registry never gets healthy without them. Creating an ACL that still exists changes nothing.
"""

from collections.abc import Collection

from messaging.stack import pulumi_cli, state_edits


def forget(stack: str, urns: Collection[str]) -> None:
    """Takes these ACLs out of the stack's state."""
    exported = pulumi_cli.export_state(stack)
    exported["deployment"] = state_edits.without(exported["deployment"], {*urns})
    pulumi_cli.import_state(stack, exported)
