"""The section ``diskGuard``. Pure."""

from dataclasses import dataclass

from messaging.config.fields import Section


@dataclass(frozen=True, kw_only=True, slots=True)
class DiskGuardSettings:
    """The settings of the service that holds producers back."""

    free_disk_mib: int = 0
    """0 if it follows from each disk's size."""


def read_disk_guard(section: Section) -> DiskGuardSettings | None:
    """Reads ``diskGuard``; None if it does not run."""
    return DiskGuardSettings(free_disk_mib=section["freeDisk"]) if section["enabled"] else None
