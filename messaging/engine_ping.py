"""``python -m messaging.engine_ping COMMAND…`` runs a command with a stand-in as its ``DOCKER_HOST``."""

import os
import subprocess
import sys

from messaging.docker.engine_ping import stand_in

if __name__ == "__main__":
    with stand_in() as served:
        sys.exit(subprocess.call(sys.argv[1:], env=os.environ | {"DOCKER_HOST": served}))
