"""Loads kafka-python's messages, which it reads by a deprecated call, where warnings are no errors."""

import warnings

with warnings.catch_warnings():
    warnings.simplefilter("ignore", DeprecationWarning)
    import messaging.admin.coordinators  # noqa: F401
