"""Prepares a machine for the platform: system packages and a running Docker engine.

It runs before the virtual environment exists, so it uses only Python's standard library. The Makefile creates
the virtual environment, and ``messaging.images`` the container images.
"""

import sys

# This file runs first, so it must stay readable for old Pythons.
if sys.version_info < (3, 14):
    sys.exit(
        f"{sys.executable} is Python {sys.version.split()[0]}, but the platform needs 3.14 or 3.15: "
        "install one and name it, as in `make ready PYTHON=python3.14`"
    )
