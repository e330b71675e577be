"""The rows of `benchmarks.peers`, by name. Each module has those of one interface."""

from benchmarks.peer_rows import commands, node, reading, sending

ROWS = sending.ROWS | reading.ROWS | node.ROWS | commands.ROWS
