"""The command line and the console beside the peers."""

from benchmarks.peer_rows.bench import Row

ROWS: dict[str, Row] = {}
