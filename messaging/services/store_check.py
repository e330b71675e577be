"""Checks the backup's store from where the service will run, and prints the result as one line of JSON.

``pulumi preview`` and ``pulumi up`` run it in a temporary container. The members of the result:

* ``error``: why the store cannot be used, as one sentence.
* ``isAway``: whether the store did not answer, so that its login could not be checked.
"""

import json
import os
import sys
from collections.abc import Mapping

from messaging.backup.store import AwayError, Location, Store
from messaging.errors import MessagingError
from messaging.services.backup import settings

_SECONDS = 4


def check(environment: Mapping[str, str]) -> dict[str, object]:
    """Return the result for the store in the service's settings file."""
    try:
        location = Location(**settings.read(environment).store)
        Store.open(location, seconds=_SECONDS).check()
    except MessagingError as error:
        return {"error": str(error), "isAway": isinstance(error, AwayError)}
    return {}


if __name__ == "__main__":
    sys.stdout.write(json.dumps(check(os.environ)) + "\n")
