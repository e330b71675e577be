"""A copy of the project with its own instance, ports and state, driven through the command line.

Every run is a real `pulumi` or `messaging` process. The harness creates the copy, finds free ports and
cleans up; the tests check the results.
"""

import contextlib
import functools
import json
import os
import re
import secrets
import shutil
import signal
import socket
import subprocess
import sys
import time
from dataclasses import dataclass, field
from pathlib import Path
from typing import TYPE_CHECKING, Any, Self
from urllib.parse import urlsplit

import docker
import pytest
import yaml

from messaging.conventions.ports import REFUSED_BY_BROWSERS
from messaging.docker import context
from messaging.plugins.provider.resource import AS_OFFICIAL
from tests.support import site_images

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping

ROOT = Path(__file__).resolve().parents[2]
BIN = Path(sys.executable).parent
CONTAINERS = ("kafka-dev", "schema-registry-dev", "kafka-ui-dev")
"""Those of a development platform."""
PUBLISHED = (
    1883,
    3000,
    3100,
    3300,
    8080,
    8081,
    8180,
    8181,
    8380,
    8381,
    8404,
    8504,
    8704,
    9090,
    9092,
    9093,
    9094,
    9095,
    9096,
    9097,
    9101,
    9102,
    9103,
    9104,
    9105,
    9190,
    9192,
    9193,
    9194,
    9195,
    9201,
    9202,
    9203,
    9390,
    9392,
    9393,
    9394,
)
"""The ports that a stack may publish, before the offset."""
LIKE_OFFICIAL_PLUGINS = {AS_OFFICIAL: "yes"}
"""Makes our plugins adopt and refuse only what the official ones do, which most users run."""
HIGHEST_OFFSET = 50_000
"""What `messaging:portOffset` allows; the kernel also chooses ports above."""
LEFT_OUT = (
    ".git", ".github", ".home", ".pulumi", ".venv", ".*cache", ".hypothesis", "*.egg-info", "benchmarks",
    "build", "docs", "node_modules", "tests",
)  # fmt: skip
"""Files that a copy of the project omits. It keeps the bytecode: Python may be set to write none."""


def needs(*commands: str, root: bool = False) -> pytest.MarkDecorator:
    """Skips a test on a machine that lacks a command, or for a user who is not root."""
    absent = [command for command in commands if shutil.which(command) is None]
    if root and os.geteuid() != 0:
        return pytest.mark.skipif(True, reason="takes root")
    return pytest.mark.skipif(bool(absent), reason=f"not installed here: {', '.join(absent)}")


@dataclass(frozen=True)
class Run:
    """The exit code and output of a finished command."""

    arguments: tuple[str, ...]
    code: int
    out: str
    err: str

    @property
    def text(self) -> str:
        """The command line with its stdout and stderr, for assertions and their failure messages."""
        return f"$ {' '.join(self.arguments)}\n{self.out}{self.err}"

    def json(self) -> Any:
        """The standard output as JSON."""
        return json.loads(self.out)


@dataclass
class Workspace:
    """One copy of the project, ready for `pulumi up --stack dev`. A `with` removes its platform."""

    root: Path
    instance: str
    offset: int
    stack: str = "dev"
    environment: dict[str, str] = field(default_factory=dict)
    programs: Path = BIN

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.remove()

    def port(self, published: int) -> int:
        """This copy's host port for a default port."""
        return published + self.offset

    def name(self, container: str) -> str:
        """The name in Docker of this copy's container, network or volume."""
        return f"{self.instance}-{container}"

    def command(
        self,
        *arguments: str,
        check: bool = True,
        timeout: float = 600,
        environment: dict[str, str] | None = None,
        text: str | None = None,
    ) -> Run:
        """Runs a command of the virtual environment in the copy, with `text` on its standard input."""
        started = self.start(*arguments, environment=environment, piped=text is not None)
        try:
            out, err = started.communicate(text, timeout=timeout)
        except subprocess.TimeoutExpired:
            out, err = kill(started)
            raise AssertionError(f"{arguments} took longer than {timeout:.0f} s:\n{out}{err}") from None
        except BaseException:
            kill(started)
            raise
        run = Run(arguments, started.returncode, out, err)
        if check:
            assert run.code == 0, run.text
        return run

    def start(
        self, *arguments: str, environment: dict[str, str] | None = None, piped: bool = False
    ) -> subprocess.Popen[str]:
        """Starts a command in a process group of its own and leaves it running; the caller waits for it."""
        return subprocess.Popen(
            [str(self.programs / arguments[0]), *arguments[1:]],
            cwd=self.root,
            env=self.variables() | (environment or {}),
            stdin=subprocess.PIPE if piped else subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
            start_new_session=True,
        )

    def shell(self, line: str, **options: Any) -> Run:
        """Runs a command line as documents print it, on the names and ports of this copy."""
        if line.startswith("docker"):
            names = r"(?<![\w-])(?=(?:kafka|kafka-ui|rabbitmq|schema-registry|iot-platform)-dev\b)"
            line = re.sub(names, f"{self.instance}-", line)
        else:
            line = re.sub(r"(?<=localhost:)\d+", lambda port: str(self.port(int(port[0]))), line)
        path = f"{self.root / '.venv' / 'bin'}{os.pathsep}{os.environ['PATH']}"
        return self.command("/bin/bash", "-c", line, environment={"PATH": path}, **options)

    def pulumi(self, *arguments: str, **options: Any) -> Run:
        """`pulumi ARGUMENTS --stack dev`, without asking."""
        return self.command("pulumi", *arguments, "--stack", self.stack, **options)

    def up(self, *arguments: str, **options: Any) -> Run:
        """`pulumi up`, as `make up` runs it."""
        return self.pulumi("up", "--yes", *arguments, **options)

    def finish_killed_up(self, *arguments: str, **options: Any) -> Run:
        """Follows the runbook: unlocks the stack, updates it, and repairs a leftover in the way."""
        self.pulumi("cancel", "--yes")
        again = self.up(*arguments, **options, check=False)
        if not again.code:
            return again
        assert re.search("already in use|already exists|`messaging repair", again.text), again.text
        self.command("messaging", "repair", "--stack", self.stack, **options)
        return self.up(*arguments, **options)

    def claim(self, *, names_images: bool = True) -> None:
        """Gives the stack its own names and ports, as a person edits its file.

        It also names the images that this run has chosen: `make up` would overwrite them in the site file.
        """
        with (self.root / f"Pulumi.{self.stack}.yaml").open("a") as config:
            config.write(f"  messaging:instance: {self.instance}\n  messaging:portOffset: {self.offset}\n")
            if names_images and site_images.chosen():
                config.write(f"  messaging:images: {json.dumps(site_images.chosen())}\n")

    def outputs(self) -> dict[str, Any]:
        """The stack's outputs."""
        return dict(self.pulumi("stack", "output", "--json").json())

    def configure(self, key: str, value: str) -> None:
        """`pulumi config set messaging:KEY VALUE`, the key a path like `cluster.heap`."""
        self.pulumi("config", "set", "--path", f"messaging:{key}", value)

    def change_settings(self, key: str, values: Mapping[str, object]) -> None:
        """Puts settings below `messaging:KEY` of the stack's file, as a person edits it."""
        file = self.root / f"Pulumi.{self.stack}.yaml"
        content = yaml.safe_load(file.read_text())
        content["config"].setdefault(f"messaging:{key}", {}).update(values)
        file.write_text(yaml.safe_dump(content, sort_keys=False))

    def allow(self, change: str) -> None:
        """Adds an override to the stack's file."""
        self.change_settings("overrides", {change: {"reason": "this is a test", "approvedBy": "its author"}})

    def allow_plain_store(self, endpoint: str) -> None:
        """Adds the override for a store without TLS."""
        self.allow(f"plain http to {urlsplit(endpoint).hostname}")

    def choose_passphrase(self, passphrase: str) -> None:
        """Gives the stack another passphrase, which this copy's commands then use."""
        self.pulumi("stack", "change-secrets-provider", "passphrase", text=f"{passphrase}\n")
        self.environment["PULUMI_CONFIG_PASSPHRASE"] = passphrase

    def set_secret(self, *key: str, text: str) -> None:
        """`pulumi config set --secret KEY`. A stack with the empty passphrase first gets a real one."""
        if not self.environment.get("PULUMI_CONFIG_PASSPHRASE"):
            self.choose_passphrase("of a test with secrets")
        self.pulumi("config", "set", "--secret", *key, text=text)

    def use_console(self) -> None:
        """Runs the project's own web page: with public images, the default is Kafka UI."""
        if site_images.page_is_kafka_ui():
            self.configure("ui.product", "console")
            self.up("--skip-preview")

    def operations(self) -> list[tuple[str, str]]:
        """What a preview would do: operation and resource name, the untouched left out."""
        return _changes(self.pulumi("preview", "--json").json()["steps"])

    def change(self) -> list[tuple[str, str]]:
        """What an `up` without preview did: operation and resource name, the untouched left out."""
        events = [json.loads(line) for line in self.up("--skip-preview", "--json").out.splitlines()]
        return _changes(
            event["resOutputsEvent"]["metadata"] for event in events if "resOutputsEvent" in event
        )

    def variables(self) -> dict[str, str]:
        """A command's environment: this process's, with the copy's own PULUMI_ and MESSAGING_ variables."""
        kept = {
            name: value
            for name, value in os.environ.items()
            if not name.startswith(("PULUMI_", "MESSAGING_"))
        }
        # Several tests share the processors, so the default timeout of `health` may be too short.
        own = {"PULUMI_HOME": str(self.root / ".home"), "COLUMNS": "200", "MESSAGING_HEALTH_TIMEOUT": "30"}
        return kept | own | LIKE_OFFICIAL_PLUGINS | self.environment

    def container(self, name: str) -> Any:
        """The container of this copy as Docker's client knows it."""
        return client().containers.get(self.name(name))

    def java_command(self, name: str) -> list[str]:
        """Returns the words of the command that has started Java in a container; none while it starts."""
        commands = (process[-1].split() for process in self.container(name).top()["Processes"])
        return next((words for words in commands if words[0].endswith("java")), [])

    def execute(self, name: str, *command: str) -> str:
        """`docker exec` in one of this copy's containers."""
        done = self.container(name).exec_run(list(command), demux=False)
        text = done.output.decode(errors="replace")
        assert done.exit_code == 0, f"{command} in {name}: {text}"
        return str(text)

    def remains(self) -> list[str]:
        """Every container, network and volume that carries this copy's instance in its name."""
        engine = client()
        things: list[Any] = [
            *engine.containers.list(all=True, filters={"name": f"^/{self.instance}-"}),
            *engine.networks.list(filters={"name": f"^{self.instance}-"}),
            *engine.volumes.list(filters={"name": f"^{self.instance}-"}),
        ]
        return [str(thing.name) for thing in things]

    def remove(self) -> None:
        """Kills this copy's processes, and removes its containers, networks and volumes."""
        for process, command in processes().items():
            # A run that was killed leaves Pulumi's server of dynamic providers behind.
            if f"{self.root}/" in command:
                with contextlib.suppress(OSError):
                    os.kill(process, signal.SIGKILL)
        engine = client()
        for container in engine.containers.list(all=True, filters={"name": f"^/{self.instance}-"}):
            container.remove(force=True, v=True)
        for network in engine.networks.list(filters={"name": f"^{self.instance}-"}):
            network.remove()
        for volume in engine.volumes.list(filters={"name": f"^{self.instance}-"}):
            volume.remove(force=True)


def processes() -> dict[int, str]:
    """The command line of each process, by its id. A bare Linux has no `ps`, and macOS has no /proc."""
    if not Path("/proc/self").exists():
        listed = subprocess.check_output(["ps", "-Aww", "-o", "pid=,command="], text=True, errors="replace")
        return {int(line.split()[0]): line for line in listed.splitlines()}
    commands = {}
    for folder in Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):
            commands[int(folder.name)] = (folder / "cmdline").read_text(errors="replace")
    return commands


def kill(started: subprocess.Popen[str]) -> tuple[str, str]:
    """Kills a command with its process group, as a power failure would; returns stdout and stderr."""
    with contextlib.suppress(ProcessLookupError):
        os.killpg(started.pid, signal.SIGKILL)
    return started.communicate()


def _changes(steps: Iterable[dict[str, Any]]) -> list[tuple[str, str]]:
    return [(step["op"], step["urn"].rsplit("::", 1)[-1]) for step in steps if step["op"] != "same"]


@functools.cache
def client() -> docker.DockerClient:
    """The Docker engine that the tests use."""
    environment = dict(os.environ)
    context.follow(environment)
    return docker.from_env(timeout=120, environment=environment)


def run_once(image: str, command: list[str], **options: Any) -> str:
    """Runs a command in a new container, removes that with its volumes, and returns the output."""
    container = client().containers.run(image, command, detach=True, **options)
    try:
        code = container.wait()["StatusCode"]
        printed: str = container.logs().decode(errors="replace")
    finally:
        container.remove(force=True, v=True)
    assert code == 0, f"{command} in {image}: code {code}: {printed}"
    return printed


def copy_manual(root: Path) -> None:
    """Copies the manual's pages into a copy of the project: the package and Prometheus contain some."""
    for folder in ("docs", "docs/reference", "docs/runbooks"):
        (root / folder).mkdir()
        for page in ROOT.glob(f"{folder}/*.md"):
            shutil.copy(page, root / folder)


def new_workspace(
    folder: Path, instance: str = "", *, stack: str = "dev", environment: dict[str, str] | None = None
) -> Workspace:
    """A fresh copy of the project, as a clone would give it, with a stack of its own."""
    instance = instance or f"t{secrets.token_hex(3)}"
    root = folder / "project"
    shutil.copytree(ROOT, root, ignore=shutil.ignore_patterns(*LEFT_OUT), symlinks=True)
    copy_manual(root)
    (root / ".venv").symlink_to(BIN.parent)
    make_home(root)
    workspace = Workspace(
        root=root, instance=instance, offset=free_offset(), stack=stack, environment=environment or {}
    )
    site_images.copy_to(root)
    workspace.claim(names_images=False)  # a stack on an existing cluster may not have that key
    workspace.pulumi("stack", "select", "--create")
    if site_images.are_built() and site_images.page_is_kafka_ui():
        workspace.configure("ui.product", "kafka-ui")
    return workspace


def make_home(root: Path) -> None:
    """Pulumi's home for a copy: it selects its own stack, and shares the plugins that Pulumi downloaded."""
    (root / ".home").mkdir()
    shared = Path(os.environ.get("PULUMI_HOME") or Path.home() / ".pulumi")
    (root / ".home" / "plugins").symlink_to(shared / "plugins")


def free_offset() -> int:
    """An offset at which every published port is free.

    All ports stay below those that the kernel gives to outgoing connections: one of these could otherwise
    have a port when the container that publishes it starts. Each part or worker of a run has its own range,
    since two could find the same ports free before either uses them.
    """
    highest = min(HIGHEST_OFFSET, _first_outgoing_port() - 1 - max(PUBLISHED))
    place, workers = map(int, os.environ.get("TEST_PLACE", "0/1").split("/"))
    if worker := os.environ.get("PYTEST_XDIST_WORKER"):
        place = int(worker.removeprefix("gw"))
        workers = int(os.environ["PYTEST_XDIST_WORKER_COUNT"])
    share = (highest - 1000) // workers
    lowest = 1000 + place * share
    # With more than two parts, only their offsets are apart: the published ports span more than a share.
    width = share - (max(PUBLISHED) - min(PUBLISHED))
    width = width if width > 0 else share
    while True:
        # Not from `random`: runs side by side with the same seed would choose the same.
        offset = lowest + secrets.randbelow(width)
        ports = [port + offset for port in PUBLISHED]
        # At all addresses: some tests publish on Docker's bridge.
        if all(is_free(port, "") and port not in REFUSED_BY_BROWSERS for port in ports):
            return offset


def _first_outgoing_port() -> int:
    ports = Path("/proc/sys/net/ipv4/ip_local_port_range")
    return int(ports.read_text().split()[0]) if ports.exists() else 32768  # as in Docker's virtual machine


def is_free(port: int, address: str = "127.0.0.1") -> bool:
    """Whether nothing listens on that port of the address; the empty one stands for all addresses."""
    if port > 65535:
        return False
    with socket.socket() as probe:
        try:
            probe.bind((address, port))
        except OSError:
            return False
    return True


def wait_for(condition: Callable[[], object], what: str, seconds: float = 60, *, pause: float = 0.2) -> None:
    """Waits until the condition is true, looking every `pause` seconds; an error inside counts as not yet.

    Raises:
        AssertionError: it did not become true in time; names what was waited for and the last error.
    """
    deadline = time.monotonic() + seconds
    last: Exception | None = None
    while time.monotonic() < deadline:
        try:
            if condition():
                return
        except Exception as error:  # noqa: BLE001 - whatever is not ready yet may fail in any way
            last = error
        time.sleep(pause)
    raise AssertionError(f"{what} did not happen within {seconds:.0f} s; last error: {last!r}")
