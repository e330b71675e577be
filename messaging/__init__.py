"""The platform's package.

In a checkout, ``components``, ``images`` and ``guardrails`` are links to the folders that people know at the
top. The installed package has their files.
"""

from pathlib import Path

DATA = Path(__file__).with_name("components").resolve().parent
"""The folder with data files such as monitoring/alerts.yaml: the checkout, or the installed package."""
