"""The section ``diskGuard``. Pure."""

from dataclasses import dataclass

from messaging.config.fields import Fields, Section

NO_GUARD_IMAGE = (
    "the disk guard does not run, because this machine has built no image for it. Name one in "
    "messaging:images.services, or set messaging:diskGuard.enabled to false"
)


@dataclass(frozen=True, kw_only=True, slots=True)
class DiskGuardSettings:
    """The settings of the service that holds producers back."""

    free_disk_mib: int = 0
    """0 if it follows from each disk's size."""


def read_disk_guard(section: Section, config: Fields, *, has_image: bool) -> DiskGuardSettings | None:
    """Reads ``diskGuard``; None if it does not run.

    A stack that names all images of an earlier release has none for the guard, and must still deploy.
    """
    is_chosen = config.section("diskGuard").has_value("enabled")
    if section["enabled"] and (has_image or is_chosen):
        return DiskGuardSettings(free_disk_mib=section["freeDisk"])
    return None
