"""The names and definitions of the stack's RabbitMQ. Pure."""

from typing import Any

BRIDGE = "bridge"
"""The bridge's user and client id."""
BRIDGE_WITHOUT_LOGIN = "$bridge"
"""The user name by which the bridge differs from devices where nobody logs in."""
ANONYMOUS = "anonymous"
"""The user of each other client without a certificate."""
QUEUE = f"mqtt-subscription-{BRIDGE}qos1"
"""The bridge's queue. RabbitMQ finds a client's session by this name."""
VHOST = "/"
EXCHANGE = "amq.topic"
"""Where MQTT clients publish and subscribe."""
NOTHING = "(?!)"
"""A permission that matches no name."""
KEY_PREFIX = "#t."
"""Marks a routing key: no topic, and no filter with further levels, begins like this."""
PADDING_TOPIC = "$messaging/padding"
"""The topic of the empty messages that follow a large one in the queue. The bridge skips them."""
AUTHORITY_FILE = "devices-authority.pem"
PAIR_FILE = "mqtt.pem"
"""The key and the certificate. Both files are in the secrets volumes of the broker and of the bridge."""
_SWAPPED = str.maketrans("/.+*", "./*+")
_SESSION_LIMITS = {"max-length": 100_000, "max-length-bytes": 64 * 2**20, "expires": 30 * 86_400_000}


def routing_key(topic: str) -> str:
    """Return what RabbitMQ routes by, and checks permissions on, for an MQTT topic or filter.

    ``components/plan/rabbitmq_amendments.erl`` gives RabbitMQ this mapping.
    """
    return KEY_PREFIX + topic.translate(_SWAPPED)


def boot_definitions(*, allows_anonymous: bool) -> list[dict[str, Any]]:
    """Return what RabbitMQ imports at each start, as steps.

    It listens before it imports, and acknowledges what no queue takes. So the permissions come last.
    """
    users = [{"name": name, "password_hash": "", "tags": []} for name in (BRIDGE, ANONYMOUS)]
    sessions = {
        "name": "device-sessions",
        "vhost": VHOST,
        "pattern": "^mqtt-subscription-",
        "apply-to": "classic_queues",
        "priority": 0,
        "definition": _SESSION_LIMITS,
    }
    others = rf"\A(?!mqtt-subscription-{BRIDGE}qos[01]\z)" if allows_anonymous else NOTHING
    permissions = [
        _permission(BRIDGE, NOTHING, rf"\A{QUEUE}\z", rf"\A({QUEUE}|amq\.topic)\z"),
        _permission(ANONYMOUS, others, others, others),
    ]
    return [
        {"vhosts": [{"name": VHOST}], "users": users, "policies": [sessions], **_bridge_queue()},
        {"permissions": permissions},
    ]


def _bridge_queue() -> dict[str, Any]:
    """A quorum queue, which writes to disk before it acknowledges, and gets all that devices publish.

    The way through a second exchange is no MQTT subscription, so it stays when the bridge's patterns change.
    By default, such a queue drops a message after 20 deliveries.
    """
    arguments = {"x-queue-type": "quorum", "x-delivery-limit": -1}
    queue = {"name": QUEUE, "vhost": VHOST, "durable": True, "auto_delete": False, "arguments": arguments}
    binding = {"vhost": VHOST, "routing_key": "#", "arguments": {}}
    return {
        "queues": [queue],
        "bindings": [
            binding | {"source": EXCHANGE, "destination": "amq.fanout", "destination_type": "exchange"},
            binding | {"source": "amq.fanout", "destination": QUEUE, "destination_type": "queue"},
        ],
    }


def _permission(user: str, configure: str, write: str, read: str) -> dict[str, str]:
    return {"user": user, "vhost": VHOST, "configure": configure, "write": write, "read": read}
