"""Three small brokers and a stream in a user's own program."""

import pulumi

from messaging.components import KafkaPlatform, Stream

config = pulumi.Config()
settings = {"broker.heartbeat.interval.ms": 1000, "queued.max.requests": config.get_int("requests", 500)}
small = {"heap": "512m", "memory": "1g", "ready_timeout": "300s", "settings": settings}
kafka = KafkaPlatform(
    config.require("name"),
    {
        "environment": "prod",
        "port_offset": config.require_int("portOffset"),
        "cluster": small | {"brokers": config.get_int("brokers", 3)},
        "docker": {"free_disk": "2g"},
    },
)
Stream("orders", {"platform": kafka, "owner": "shop", "purpose": "Orders as placed.", "value": '"string"'})
