"""``python3 -m messaging.machine packages [images] [tests]``, or ``… docker [start|stop]``.

Exit codes: 0 done, 1 something is missing (see standard error), 2 wrong arguments. ``docker start`` prints
``started`` or ``running``; ``docker stop`` only stops a daemon that ``docker start`` started.
"""

import argparse
import os
import sys
from pathlib import Path

from messaging.docker import context
from messaging.docker.daemon import Daemon
from messaging.docker.errors import HostError
from messaging.machine import firewall
from messaging.machine.packages import (
    DOCKER,
    IMAGES,
    PLATFORM,
    PROTOC,
    TESTS,
    check,
    install,
    why_not_installing,
)


def main(arguments: list[str]) -> int:
    """Runs one command; see the module's docstring for its words and exit codes."""
    parser = argparse.ArgumentParser(prog="python3 -m messaging.machine", description=__doc__)
    commands = parser.add_subparsers(dest="command", required=True)
    packages = commands.add_parser("packages", help="install the Debian packages that are missing")
    packages.add_argument("groups", nargs="*", metavar="GROUP", help="images, tests: install theirs too")
    docker = commands.add_parser("docker", help="find or start a Docker engine")
    docker.add_argument("action", choices=["start", "stop"])
    docker.add_argument("--data-root", type=Path, help="where a started daemon keeps its data")
    options = parser.parse_args(arguments)
    context.follow(os.environ)
    try:
        if options.command == "packages":
            if unknown := set(options.groups) - {"images", "tests"}:
                parser.error(f"no such group: {', '.join(sorted(unknown))}; there are images and tests")
            # Where Docker cannot be installed, `docker start` says how to get an engine.
            needs = [*PLATFORM, *(() if why_not_installing() or Daemon().answers() else DOCKER)]
            needs += () if why_not_installing() else PROTOC
            needs += IMAGES if "images" in options.groups else ()
            needs += TESTS if "tests" in options.groups else ()
            if any(need.command == "dockerd" for need in check(needs)):
                firewall.protect_service()
            install(needs)
        elif options.action == "stop":
            Daemon(data_root=options.data_root).stop()
        elif os.environ.get("DOCKER_HOST"):
            sys.stdout.write("running\n")  # the program reports an engine that does not answer
        else:
            daemon = Daemon(data_root=options.data_root)
            if daemon.is_ours() or not daemon.answers():
                firewall.protect()  # first, because a starting engine starts its containers
            started = daemon.ensure()
            sys.stdout.write("started\n" if started else "running\n")
    except HostError as error:
        sys.stderr.write(f"{error}\n")
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
