"""Remembers the last restore point that the backup service has written, outside the store.

An emptied store looks like a new one, and the service may not write to Kafka. So a file in the container's
temporary folder has the number and time of that restore point. It outlasts a stop of the container and a
reboot of its host, but not a replacement. The backup does not depend on it: it only serves to report a loss.
"""

import hashlib
import json
import logging
import tempfile
from pathlib import Path

from messaging.backup.store.marks import Stamp

log = logging.getLogger("backup")


class LastPointFile:
    """The file with the last restore point that one service has written to one store."""

    def __init__(self, service_folder: Path, store: str) -> None:
        """`service_folder` has the service's settings. It tells services apart that share a machine."""
        key = hashlib.sha256(f"{service_folder}\n{store}".encode()).hexdigest()[:16]
        self._path = Path(tempfile.gettempdir(), f"messaging-backup-{key}.json")
        self._has_warned = False

    def read(self) -> Stamp | None:
        """Return the restore point's number and time; None if the file is missing or unreadable."""
        try:
            number, time = json.loads(self._path.read_bytes())
            return Stamp(int(number), int(time))
        except (OSError, ValueError, TypeError):
            return None

    def write(self, point: Stamp) -> None:
        """Replace the file. A failure is logged once, and does not stop the backup."""
        unfinished = self._path.with_suffix(".new")
        try:
            unfinished.write_text(json.dumps(point))
            unfinished.replace(self._path)
        except OSError as error:
            if not self._has_warned:
                log.warning("restore points that vanish while the service is stopped go unnoticed: %s", error)
            self._has_warned = True
