"""A project's files, and the backend with its states."""
