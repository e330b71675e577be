"""The client for Node.js beside the peers."""

from benchmarks.peer_rows.bench import Row

ROWS: dict[str, Row] = {}
