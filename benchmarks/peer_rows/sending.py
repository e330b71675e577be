"""The Python producer beside the peers."""

from benchmarks.peer_rows.bench import Row

ROWS: dict[str, Row] = {}
