"""Holds and resumes the services that write to streams. See :mod:`messaging.conventions.holds`.

A held service keeps running, so the bridge keeps its subscription. The hold is on its volume, so it outlasts
this command, `messaging start` and `pulumi up`.
"""

import json
import logging
from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager, suppress

import docker
import docker.errors

from messaging.cluster.findings import command
from messaging.conventions import holds
from messaging.conventions.service_table import stream_writers
from messaging.docker.files import put_files, read_file, read_files
from messaging.errors import CommandError
from messaging.operations.health import service_pages
from messaging.stack import Stack, engines, platforms
from messaging.stack import state as states
from messaging.stack.state import DockerObject
from messaging.texts.text import short_list
from messaging.waiting import until

log = logging.getLogger(__name__)

CONFIRM_SECONDS = 45.0
"""A producer gives up on a deleted topic after 30 seconds, but waits for ever if Kafka is unreachable."""
_SETTINGS = "MESSAGING_SETTINGS_FILE"


class WritingService:
    """The container of a service that writes to streams, running or not."""

    def __init__(self, client: docker.APIClient, container: DockerObject) -> None:
        self.name = container.name
        self._client = client
        self._id = container.id
        entries = client.inspect_container(self._id)["Config"]["Env"]
        variables = dict(entry.partition("=")[::2] for entry in entries)
        settings = json.loads(read_file(client, self._id, variables[_SETTINGS]))
        self._folder: str = settings.get("stateFolder", "")
        self.topics: set[str] = {
            topic for route in settings.get("routes", ()) for topic in (route["stream"], route["queue"])
        }

    def held(self) -> set[str]:
        """Return the topics that it must not write to."""
        if not self._folder:
            return set()
        try:
            reasons = read_files(self._client, self._id, f"{self._folder}/{holds.FOLDER}")
        except docker.errors.NotFound:
            return set()
        return {topic for topic, reason in reasons.items() if reason}

    def hold(self, topics: set[str], reason: str) -> None:
        """Hold these topics, and wait until no write to them is under way."""
        if not self._folder:
            if self._is_running():
                raise CommandError(
                    f"{self.name} writes to {short_list(sorted(topics))}, "
                    "and its release is too old to be held. "
                    f"Run `docker stop {self.name}`, restore, and then run `docker start {self.name}`"
                )
            return
        log.info("holding %s: it writes nothing to %s", self.name, short_list(sorted(topics)))
        # Docker removes a file before it writes it again, which would end a hold for a moment.
        self._write(dict.fromkeys(topics - self.held(), reason))
        if not until(lambda: not self._is_running() or topics <= self._confirmed(), seconds=CONFIRM_SECONDS):
            log.info("restarting %s to end its open writes: it gets these messages again", self.name)
            self._client.restart(self._id)

    def resume(self, topics: set[str]) -> None:
        """End the holds of these topics."""
        self._write(dict.fromkeys(topics, ""))

    def _write(self, reasons: Mapping[str, str]) -> None:
        if reasons:
            files = {f"{holds.FOLDER}/{topic}": reason for topic, reason in reasons.items()}
            # With their folder, so that the service may list it.
            put_files(self._client, self._id, self._folder, files, subfolders=[holds.FOLDER])

    def _is_running(self) -> bool:
        return bool(self._client.inspect_container(self._id)["State"]["Running"])

    def _confirmed(self) -> set[str]:
        with suppress(ValueError, docker.errors.APIError):  # it is starting, or paused
            status = json.loads(service_pages.fetch(self._client, self._id, "/status"))
            return set(status.get(holds.STATUS, ()))
        return set()


class Writers:
    """All services of a stack that write to streams. Topics that none of them writes to are ignored."""

    def __init__(self, writers: Sequence[WritingService] = (), resume_command: str = "") -> None:
        self._writers = writers
        self._resume_command = resume_command
        self.topics = {topic for writer in writers for topic in writer.topics}

    def held(self) -> set[str]:
        """Return the topics that are held."""
        return {topic for writer in self._writers for topic in writer.held()}

    def hold(self, topics: Collection[str], reason: str) -> set[str]:
        """Hold these topics, and return those that were not held before."""
        new = self.topics.intersection(topics) - self.held()
        for writer in self._writers:
            if own := writer.topics.intersection(topics):
                writer.hold(own, reason)
        return new

    def resume(self, topics: Collection[str]) -> None:
        """End the holds of these topics."""
        for writer in self._writers:
            if own := writer.held().intersection(topics):
                writer.resume(own)
                log.info("%s is no longer held for %s", writer.name, short_list(sorted(own)))

    def reminder(self) -> str:
        """Return a reminder of the held topics and how to resume them; empty if none is held."""
        return "\n".join(
            f"{writer.name} is held until you restore the messages of {', '.join(sorted(held))}. "
            f"To go on without them, run `{self._resume_command}`"
            for writer in self._writers
            if (held := writer.held() & writer.topics)
        )


@contextmanager
def writers_of(stack: Stack) -> Iterator[Writers]:
    """Connect to a stack's services that write to streams. A stack without any needs no Docker engine."""
    state = states.of(stack.resources)
    writers = []
    with ExitStack() as connections:
        for item in state.objects:
            if item.kind != "container" or item.role not in stream_writers():
                continue
            if stack.component:  # on an existing cluster, it has no configuration to read
                address = state.hosts[item.host].address
            else:
                address = engines.addresses(stack, stack.resources).get(item.host, stack.docker_host)
            client = connections.enter_context(engines.client_of(address))
            try:
                writers.append(WritingService(client, item))
            except docker.errors.NotFound:
                log.info("the container %s is missing, so it cannot be held", item.name)
        has_several = len(platforms.names(stack.all_resources)) > 1
        yield Writers(writers, command("resume", stack.name, stack.component if has_several else ""))
