"""The rows of `benchmarks.peers`, by name. Each module has those of one interface."""

from benchmarks.peer_rows import bridge, commands, node, reading, sending, tables

ROWS = sending.ROWS | reading.ROWS | tables.ROWS | node.ROWS | commands.ROWS | bridge.ROWS
