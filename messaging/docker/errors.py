"""The errors of finding and preparing a machine's Docker engine, packages and images."""


class HostError(Exception):
    """An error that a person can fix; the message says what and how."""


class UnreachableError(HostError):
    """Another machine, or its Docker engine, does not answer."""
