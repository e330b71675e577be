"""Tells a command what the program declares of a platform. See :mod:`messaging.stack.outline`."""

import os
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from messaging.components.declarations import Declarations
from messaging.components.runtime import program_end
from messaging.config.settings import Settings
from messaging.conventions.naming import OUTLINE_FILE
from messaging.stack.outline import Outline
from messaging.streams import topics


def write_if_asked(
    name: str, settings: Settings, declarations: Declarations, *, declared: Settings, unknown: Sequence[str]
) -> None:
    """Adds the platform to the command's file when the program has ended, and has declared all streams."""

    def write() -> None:
        planned = topics.plan(declarations.entries, declarations.environment, declarations.promises)
        outline = Outline(
            component=name,
            config=_config(settings),
            store=settings.backup.store if settings.backup else None,
            declared_store=declared.backup.store.to if declared.backup else "",
            partitions={topic.name: topic.partitions for specs in planned.values() for topic in specs},
            unknown=unknown,
        )
        with Path(os.environ[OUTLINE_FILE]).open("a", encoding="utf-8") as file:
            file.write(outline.line())

    if os.environ.get(OUTLINE_FILE):
        program_end.at_end(write)


def _config(settings: Settings) -> dict[str, Any]:
    def folder(path: str) -> dict[str, str]:
        return {"dataFolder": path} if path else {}

    return {
        "environment": settings.environment,
        "instance": settings.owner.instance,
        "docker": {"host": settings.host.engine},
        "hosts": {host.name: {"docker": host.engine} | folder(host.data_folder) for host in settings.hosts},
        "cluster": folder(settings.cluster.data_folder),
        "kafka": {"brokers": settings.existing.brokers if settings.existing else ""},
        "security": {"profile": settings.security.profile},
        "schemaRegistry": {"url": settings.registry_access.url if settings.registry_access else ""},
        "mqtt": {"enabled": True, "url": settings.mqtt.url} if settings.mqtt else {},
        "backup": {"to": settings.backup.store.to} if settings.backup else {},
    }
