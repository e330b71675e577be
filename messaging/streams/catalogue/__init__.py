"""Reads and checks the stream catalogue's files. `loading` is the way in, `keys` what may be written."""
