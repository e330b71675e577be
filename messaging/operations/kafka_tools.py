"""Runs Kafka's admin tools in a broker's container, on the brokers' own listener and with their login.

Separate credentials for operators would need a new super user, and so a restart of the brokers.
"""

import codecs
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass

from messaging.docker.commands import StreamedCommand
from messaging.errors import CommandError
from messaging.security.credentials import FOLDER, OWN_FILE, OWN_TRUST_FILE
from messaging.stack.containers import StackContainers

TOOLS = (
    "kafka-acls",
    "kafka-broker-api-versions",
    "kafka-configs",
    "kafka-consumer-groups",
    "kafka-features",
    "kafka-get-offsets",
    "kafka-groups",
    "kafka-leader-election",
    "kafka-log-dirs",
    "kafka-metadata-quorum",
    "kafka-reassign-partitions",
    "kafka-share-groups",
    "kafka-streams-groups",
    "kafka-topics",
    "kafka-transactions",
)
"""Tools that end by themselves: Docker cannot stop a command that it has started in a container."""
ACL_TOOL = "kafka-acls"
"""The only tool whose changes can delete neither messages nor offsets."""
_READING = frozenset(
    {"--list", "--describe", "--help", "--version", "kafka-broker-api-versions", "kafka-get-offsets"}
)
_READING_VERBS = frozenset({"list", "describe", "describe-producers", "find-hanging", "version-mapping"})
_WITH_VERBS = frozenset({"kafka-features", "kafka-metadata-quorum", "kafka-transactions"})
"""The other tools ignore a word that is no option."""
_OWN_OPTIONS = frozenset(
    {"--bootstrap-server", "--bootstrap-controller", "--command-config", "--admin.config"}
)
_JVM = {
    "KAFKA_HEAP_OPTS": "-Xmx128m",
    "KAFKA_JVM_PERFORMANCE_OPTS": "-XX:+UseSerialGC -XX:TieredStopAtLevel=1",
}
"""The tool shares the broker's memory limit."""
_LOGIN = f"""\
security.protocol=SSL
ssl.keystore.type=PEM
ssl.keystore.location={FOLDER}/{OWN_FILE}
ssl.truststore.type=PEM
ssl.truststore.location={FOLDER}/{OWN_TRUST_FILE}
"""
"""Only names files, so the key stays in the container."""
_WITH_LOGIN = """\
file=$(mktemp) || exit
trap 'rm -f "$file"' EXIT
printf %s "$0" >"$file"
"$1" "$2" "$file" "${@:3}"
"""


@dataclass(frozen=True, kw_only=True, slots=True)
class ToolCall:
    """A tool's command line for one broker's container."""

    broker: str
    command: tuple[str, ...]
    needs_login: bool


def checked_name(given: str, arguments: Sequence[str]) -> str:
    """Return a tool's full name. Refuse other programs, and options that choose the connection."""
    tool = f"kafka-{given.removeprefix('kafka-').removesuffix('.sh')}"
    if tool not in TOOLS:
        raise CommandError(
            f"{given} is none of the tools that this command runs: {', '.join(TOOLS)}. For messages, use "
            "`messaging topic consume` and `messaging topic produce`"
        )
    if own := sorted(_OWN_OPTIONS & {word.partition("=")[0] for word in arguments}):
        raise CommandError(f"leave out {' and '.join(own)}: the tool gets the stack's address and login")
    return tool


def only_reads(tool: str, arguments: Sequence[str]) -> bool:
    """Whether a call is known to change nothing."""
    if not arguments or (tool in _WITH_VERBS and arguments[0] in _READING_VERBS):
        return True
    return not _READING.isdisjoint((tool, *arguments))


def call_in(broker: str, variables: Mapping[str, str], tool: str, arguments: Sequence[str]) -> ToolCall:
    """Return the call for a broker's environment. Its port depends on security profile and hosts."""
    listener = variables["KAFKA_INTER_BROKER_LISTENER_NAME"]
    addresses = dict(entry.split("://") for entry in variables["KAFKA_LISTENERS"].split(","))
    port = addresses[listener].rpartition(":")[2]
    return ToolCall(
        broker=broker,
        command=(tool, "--bootstrap-server", f"localhost:{port}", *arguments),
        needs_login=f"{listener}:SSL" in variables["KAFKA_LISTENER_SECURITY_PROTOCOL_MAP"].split(","),
    )


def plan(containers: StackContainers, tool: str, arguments: Sequence[str]) -> ToolCall:
    """Return the call for the first healthy broker, or else for the first that runs."""
    unhealthy = []
    for name in containers.kafka_nodes():
        details = containers.engine(name).client.inspect_container(name)
        variables = dict(entry.partition("=")[::2] for entry in details["Config"]["Env"])
        if details["State"]["Status"] == "running" and "broker" in variables["KAFKA_PROCESS_ROLES"]:
            call = call_in(name, variables, tool, arguments)
            if (details["State"].get("Health") or {}).get("Status") == "healthy":
                return call
            unhealthy.append(call)
    if not unhealthy:
        raise CommandError(
            f"no broker of the stack {containers.stack} runs on a Docker host that answers. "
            f"`messaging health --stack {containers.stack}` says what is wrong"
        )
    return unhealthy[0]


def run(
    containers: StackContainers, call: ToolCall, out: Callable[[str], object], err: Callable[[str], object]
) -> int:
    """Run the tool, pass on what it prints, and return its exit code."""
    command = call.command
    if call.needs_login:
        tool, *arguments = command
        option = "--admin.config" if tool == "kafka-leader-election" else "--command-config"
        command = ("bash", "-c", _WITH_LOGIN, _LOGIN, tool, option, *arguments)
    client = containers.engine(call.broker).client
    started = StreamedCommand(client, call.broker, command, environment=_JVM)
    writers = [(write, codecs.getincrementaldecoder("utf-8")("replace")) for write in (out, err)]
    for chunks in started.run():
        for chunk, (write, decoder) in zip(chunks, writers, strict=True):
            write(decoder.decode(chunk))
    code = started.exit_code()
    if code is None:
        raise CommandError(
            f"the connection to Docker ended, but {call.command[0]} still runs in {call.broker}"
        )
    return code
