"""The platform's own users of Kafka. Pure."""

NODE, BALANCER, REGISTRY, UI = "kafka-node", "kafka-lb", "schema-registry", "kafka-ui"
"""All nodes share one user, a super user."""
OPERATOR = "operator"
"""The user of the platform's web pages."""
NOBODY = "anonymous"
BACKUP, CANARY, BRIDGE = "messaging.backup", "messaging.canary", "messaging.bridge"
"""No service has a dot in its name, so a stack may have services that are called `backup` and `canary`."""
RESERVED = (NODE, BALANCER, REGISTRY, UI, OPERATOR, NOBODY, BACKUP, CANARY, BRIDGE)


def reserved(user: str) -> str:
    """Return why a user may not have this name; empty if it may."""
    if user.casefold() not in RESERVED:
        return ""
    return f"is {user}, whose rights are the platform's own. Any name but {', '.join(RESERVED)}"
