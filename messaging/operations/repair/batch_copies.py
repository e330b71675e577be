"""Overwrites damaged batches with their intact copies from other replicas, in the broker's own files.

If each replica is damaged somewhere, none can be rebuilt: a follower cannot get past a damaged batch of its
leader. A copy has the size of the batch that it replaces, so no index changes and the broker keeps running.
"""

import hashlib
from collections.abc import Callable, Iterable

from messaging.docker.node_files import NodeFiles
from messaging.kafka import segments

_COPY_FILE = "messaging-batch"
_READ = 'dd if="$1" iflag=skip_bytes,count_bytes skip="$2" count="$3" bs=64K status=none'
# Compaction may replace the segment at any time. So the open file is compared, and then written.
_OVERWRITE = f"""exec 3<"$1" && set -- /proc/self/fd/3 "${{@:2}}" || exit
[[ $({_READ} | sha256sum) == "$4 "* ]] || {{ echo "the segment has changed meanwhile" >&2; exit 1; }}
dd if={_COPY_FILE} of="$1" oflag=seek_bytes seek="$2" bs=64K conv=notrunc,fsync status=none"""


def mend_segment(
    files: NodeFiles,
    path: str,
    scan: Callable[[], segments.Scan],
    copies: Callable[[int], Iterable[bytes]],
) -> None:
    """Replaces each damaged batch of a segment for which `copies` has the original, given its offset."""
    # A damaged header hides all batches behind it from the scan.
    while sum(_replace(files, path, position, copies(offset)) for position, offset in scan().suspects):
        pass


def _replace(files: NodeFiles, path: str, position: int, copies: Iterable[bytes]) -> bool:
    for copy in copies:
        place = (path, str(position), str(len(copy)))
        stored = files.run(_READ, *place)
        if segments.is_original(copy, stored):
            try:
                files.write(_COPY_FILE, copy)
                files.run(_OVERWRITE, *place, hashlib.sha256(stored).hexdigest())
            finally:
                files.remove(_COPY_FILE)
            return True
    return False
