"""The platform's own users of Kafka. Pure."""

NODE, BALANCER, REGISTRY, UI = "kafka-node", "kafka-lb", "schema-registry", "kafka-ui"
"""All nodes share one user, a super user."""
OPERATOR = "operator"
"""The user of the platform's web pages."""
NOBODY = "anonymous"
BACKUP, CANARY, BRIDGE = "messaging.backup", "messaging.canary", "messaging.bridge"
DISK_GUARD, MQTT_BROKER = "messaging.disk-guard", "messaging.mqtt-broker"
"""No service has a dot in its name, so a stack may have services that are called `backup` and `canary`."""
SERVICES = "messaging.services"
"""The user with which the platform's containers read each other's pages. Kafka does not know it."""
ANCHOR = "messaging.anchor-235299"
"""A SCRAM user without ACLs, which is created first and never removed.

A starting Kafka node applies all changes since its snapshot in the order of a Java hash map. If a removal
leaves no user at that moment, it forgets all who follow. This name is in the first bucket of each such map.
"""
RESERVED = (NODE, BALANCER, REGISTRY, UI, OPERATOR, NOBODY, BACKUP, CANARY, BRIDGE, DISK_GUARD, MQTT_BROKER)


def reserved(user: str) -> str:
    """Return why a user may not have this name; empty if it may."""
    if user.casefold() not in RESERVED:
        return ""
    return f"is {user}, whose rights are the platform's own. Any name but {', '.join(RESERVED)}"
