"""The policy pack: builds it and serves it."""

import sys
import threading
from datetime import UTC, datetime
from pathlib import Path

from pulumi_policy import EnforcementLevel, PolicyPack

# The policies beside this file, whichever checkout the virtual environment belongs to: a pull request is also
# judged by a copy of its base's pack.
sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from messaging.guardrails import exceptions, levels, pack
from messaging.guardrails.rule import RULES

file = Path(__file__).resolve().with_name("exceptions.json")
try:
    granted = exceptions.load(file, RULES, datetime.now(UTC).date())
except exceptions.ExceptionsError as error:
    sys.exit(str(error))  # Pulumi shows what a pack prints, and that it ended
policies = pack.policies(granted)
if faults := levels.report(file.parent, policies):
    sys.exit(faults)
# Serves until it is ended. Without a configuration every rule is mandatory.
PolicyPack("guardrails", policies, enforcement_level=EnforcementLevel.MANDATORY)
# A request that arrives while the process ends would print a traceback of the server.
threading.excepthook = lambda _: None
