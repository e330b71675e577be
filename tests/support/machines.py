"""Simulated machines, each with its own Docker engine, that a test can fill up, stop, kill or lose.

They are Linux namespaces on this machine's files, and need root. Each engine has its own data, and shares
the images of this machine's engine. They are copied only if that keeps them in containerd's store.
"""

import ctypes
import hashlib
import json
import os
import shutil
import signal
import subprocess
import sys
import tempfile
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import TYPE_CHECKING

import pytest

from messaging.docker.daemon import Daemon, share_processors
from messaging.docker.docker_engine import connected, copy_images
from tests.support import harness, site_images, ssh

if TYPE_CHECKING:
    from collections.abc import Iterator

CLONE_NEWNET = 0x40000000
START_SECONDS = 300
"""After a crash, an engine answers only when it has started all its containers again."""
STOP_SECONDS = 150
"""An engine gives a broker a minute to end, and then kills it."""
REAPER = """\
import signal
signal.signal(signal.SIGCHLD, signal.SIG_IGN)
print(flush=True)
while True:
    signal.pause()
"""
"""PID 1 of a machine. It reaps processes, which would otherwise look alive."""
SYSTEM_CONTAINERD = Path("/run/containerd")
"""Hidden from a machine: its engine would use the containerd there, whose containers outlive the machine."""
HALF_A_CORE = {"cpu.cfs_quota_us": "50000", "cpu.max": "50000 100000"}
"""For cgroups v1 and v2. An idempotent librdkafka busy-waits for a slow broker, and so slows it further."""
NETWORK = "10.77.0"
SSH_SERVER = """\
set -o errexit
mount -t tmpfs tmpfs /run
mkdir -p /run/sshd /run/etc/upper /run/etc/work
mount -t overlay -o lowerdir=/etc,upperdir=/run/etc/upper,workdir=/run/etc/work overlay /etc
rm -f /etc/docker/key.json
hostname "$2"
ip link set lo up
for user in ops guest; do
  useradd --create-home --home-dir /run/$user --shell /bin/sh --password '*' $user
  install -D -o $user -m 600 "$1/key.pub" /run/$user/.ssh/authorized_keys
done
usermod --append --groups docker ops
exec /usr/sbin/sshd -f /dev/null -h "$1/host" -E "$1/sshd.log" -o UsePAM=no -o PidFile=none
"""
"""Creates a machine's users, of whom only ``ops`` may use Docker, and starts its SSH server."""


class Machine:
    """One machine: processes, mounts, and a Docker engine, which publishes ports in the caller's network.

    With an address it has a network of its own there, and an SSH server.
    """

    def __init__(self, data_root: Path, address: str = "", client: ssh.Client | None = None) -> None:
        """`data_root` is for the Docker engine's data. `client` may log in by SSH at `address`."""
        self.folder = Path(tempfile.mkdtemp(prefix="engine-"))  # a socket's path may not be long
        self.engine = f"unix://{self.folder}/docker.sock"
        # Not this machine's own file: dockerd refuses an option that is also set there.
        is_containerd = "containerd" in str(harness.client().info()["DriverStatus"])
        features = {"containerd-snapshotter": is_containerd}
        (self.folder / "daemon.json").write_text(json.dumps({"features": features}))
        self.data_root = data_root
        self.address = address
        self._client = client
        self._layers: dict[Path, Path] = {}
        self._to_copy: list[str] = []
        self._first: subprocess.Popen[bytes] | None = None
        self._dockerd: subprocess.Popen[bytes] | None = None

    def share_images(self) -> None:
        """Gives the engine, before its first start, the images in use."""
        images = site_images.provide_all()  # a machine reaches no registry
        if not self.address:  # `pulumi up` copies nothing here, and .site.yaml lacks this image's second name
            images |= {name.replace("/console:", "/services:") for name in images}
        if harness.client().info()["Driver"] == "overlay2":
            self._share_layers(images)
        else:
            self._to_copy = sorted(images)

    def _share_layers(self, images: set[str]) -> None:
        """Copies what Docker's classic store notes about the images; their files are mounted later."""
        engine = harness.client()
        theirs = Path(engine.info()["DockerRootDir"])
        store = Path("image", "overlay2")
        repositories: dict[str, dict[str, str]] = {}

        def copy(path: Path) -> Path:
            (self.data_root / path).parent.mkdir(parents=True, exist_ok=True)
            subprocess.run(["cp", "-aT", theirs / path, self.data_root / path], check=True)
            return theirs / path

        for name in images:
            image = str(engine.images.get(name).id)
            repositories.setdefault(name.rpartition(":")[0], {})[name] = image
            described = copy(store / "imagedb" / "content" / "sha256" / image.removeprefix("sha256:"))
            chain = ""
            for layer in json.loads(described.read_text())["rootfs"]["diff_ids"]:
                # Docker names a layer after all that lie below it.
                names = f"{chain} {layer}".encode()
                chain = f"sha256:{hashlib.sha256(names).hexdigest()}" if chain else layer
                entry = copy(store / "layerdb" / "sha256" / chain.removeprefix("sha256:"))
                files = Path("overlay2", (entry / "cache-id").read_text())
                copy(Path("overlay2", "l", (theirs / files / "link").read_text()))
                for note in (theirs / files).iterdir():
                    if note.is_file():
                        copy(files / note.name)
                (self.data_root / files / "diff").mkdir(exist_ok=True)
                self._layers[theirs / files / "diff"] = self.data_root / files / "diff"
        (self.data_root / store / "repositories.json").write_text(json.dumps({"Repositories": repositories}))

    def start(self, *options: str) -> None:
        """Boots the machine if it is down, starts its Docker engine, and waits until that answers."""
        if self._first is None:
            self._boot()
        places = (
            f"--config-file={self.folder}/daemon.json",
            f"--host={self.engine}",
            f"--data-root={self.data_root}",
            f"--exec-root={self.folder}/run",
            f"--pidfile={self.folder}/pid",
            f"--cgroup-parent=/{self.folder.name}",
            "--exec-opt=native.cgroupdriver=cgroupfs",  # systemd's driver refuses a parent that is no slice
            *(["--host=unix:///run/docker.sock"] if self.address else []),
        )
        share_processors(self.folder.name)
        with (self.folder / "log").open("ab") as log:
            self._dockerd = subprocess.Popen(
                self._inside("dockerd", *places, *options), stdout=log, stderr=log
            )
        self._wait_for_engine(self._dockerd)
        if self._to_copy:
            with connected() as theirs, connected(self.engine) as ours:
                copy_images(theirs, ours, self._to_copy)
            self._to_copy = []

    def stop(self) -> None:
        """Stops the Docker engine gracefully, as stopping its service does."""
        self._end(signal.SIGTERM)
        self._mount_layers()  # a graceful stop unmounts everything below the data root

    def kill(self) -> None:
        """Kills only the Docker engine, as a crash does. Its containers keep running."""
        self._end(signal.SIGKILL)

    def lose_host(self) -> None:
        """Kills the Docker engine and all containers at once. Their data stays."""
        if self._first is not None:
            os.kill(_child(self._first), signal.SIGKILL)
            self._first.communicate()  # returns when all of the machine's processes have exited
            self._first = None
        if self._dockerd is not None:
            self._dockerd.wait()
            self._dockerd = None
        for groups in Path("/sys/fs/cgroup").glob(f"**/{self.folder.name}"):
            for group, _, _ in os.walk(groups, topdown=False):
                Path(group).rmdir()
        shutil.rmtree(self.folder / "run", ignore_errors=True)  # a reboot clears the runtime files
        (self.folder / "pid").unlink(missing_ok=True)

    def remove(self) -> None:
        """Kills the machine with its containers, and removes its socket and log."""
        self.lose_host()
        shutil.rmtree(self.folder)

    def run(self, *command: str | Path) -> None:
        """Runs a command there, as root."""
        subprocess.run(self._inside(*command), check=True)

    def _wait_for_engine(self, dockerd: subprocess.Popen[bytes]) -> None:
        """Fails with the end of the engine's log, which is removed with the machine."""
        answers = Daemon(socket=self.folder / "docker.sock").answers
        try:
            harness.wait_for(
                lambda: dockerd.poll() is not None or answers(), "the engine answers", START_SECONDS
            )
            assert dockerd.poll() is None, "the engine has ended"
        except AssertionError as error:
            error.add_note((self.folder / "log").read_text(errors="replace")[-6000:])
            raise

    def _boot(self) -> None:
        own = ["--net", "--uts"] if self.address else []
        self._first = subprocess.Popen(
            ["unshare", "--pid", "--mount", *own, "--fork", "--mount-proc", sys.executable, "-c", REAPER],
            stdout=subprocess.PIPE,
        )
        assert self._first.stdout is not None
        assert self._first.stdout.readline(), "the machine has started"
        if SYSTEM_CONTAINERD.is_dir():
            self.run("mount", "--types=tmpfs", "tmpfs", SYSTEM_CONTAINERD)
        self._mount_layers()
        if self._client is None:
            return
        number = self.address.rpartition(".")[2]
        _ip(f"link add to-{number} type veth peer name eth0 netns {_child(self._first)}")
        _ip(f"link set to-{number} up master switch")
        for line in (
            # A fixed MAC address: the others cache it, and would not reach a new one for a while.
            f"link set eth0 address 02:00:00:00:00:{int(number):02x}",
            f"address add {self.address}/24 dev eth0",
            "link set eth0 up",
            f"route add default via {NETWORK}.1",
        ):
            self.run("ip", *line.split())
        if not (self.folder / "host").exists():
            ssh.new_key(self.folder / "host")
            self._client.knows(self.address, self.folder / "host")
        shutil.copy(self._client.key.with_suffix(".pub"), self.folder / "key.pub")
        self.run("sh", "-c", SSH_SERVER, "sh", self.folder, self.data_root.name)

    def _mount_layers(self) -> None:
        # Docker mounts these two over themselves, and so over the layers, unless somebody has done it before.
        for folder in (self.data_root, self.data_root / "overlay2") if self._layers else ():
            self.run("mount", "--bind", folder, folder)
        for theirs, ours in self._layers.items():
            # Read-only: an image that is removed here stays on this machine's engine.
            self.run("mount", "--options=bind,ro", theirs, ours)

    def _inside(self, *command: str | Path) -> list[str | Path]:
        assert self._first is not None
        own = ["--net", "--uts"] if self.address else []
        return ["nsenter", f"--target={_child(self._first)}", "--pid", "--mount", *own, *command]

    def _end(self, how: signal.Signals) -> None:
        assert self._dockerd is not None
        os.kill(_child(self._dockerd), how)
        self._dockerd.wait(STOP_SECONDS)
        self._dockerd = None


def _child(process: subprocess.Popen[bytes]) -> int:
    """The id of the process that `unshare` or `nsenter` has started in the PID namespace."""
    assert process.poll() is None, "it has ended by itself"
    return int(Path(f"/proc/{process.pid}/task/{process.pid}/children").read_text().split()[0])


def _ip(line: str) -> None:
    subprocess.run(["ip", *line.split()], check=True)


@contextmanager
def reached_by_ssh(folder: Path, count: int) -> Iterator[list[Machine]]:
    """Machines on a network with this thread and whatever it starts; ``ssh ops@ADDRESS`` logs in to each."""
    site_images.provide_all()  # while pip still reaches its index
    with _own_network(), ssh.client() as client, ExitStack() as cleanup:
        _ip("link add switch up type bridge")
        _ip(f"address add {NETWORK}.1/24 dev switch")
        machines = []
        for number in range(1, count + 1):
            machine = Machine(folder / f"machine-{number}", f"{NETWORK}.{10 + number}", client)
            cleanup.callback(machine.remove)
            machine.share_images()
            machine.start()
            machines.append(machine)
        yield machines


@contextmanager
def share_of_processors() -> Iterator[list[str]]:
    """Yields a command prefix that gives the command a machine's CPU share, but half a core at most."""
    name = f"applications-{os.getpid()}"
    share_processors(name)
    groups = list(Path("/sys/fs/cgroup").glob(f"**/{name}"))
    try:
        for group in groups:
            for file, limit in HALF_A_CORE.items():
                if (group / file).exists():
                    (group / file).write_text(limit)
        joining = "".join(f"echo $$ > {group}/cgroup.procs; " for group in groups)
        yield ["sh", "-c", f'{joining}exec "$@"', "sh"]
    finally:
        for group in groups:
            harness.wait_for(
                lambda group=group: not (group / "cgroup.procs").read_text(), "all have ended", 30
            )
            group.rmdir()


@contextmanager
def without_networks(data_root: Path) -> Iterator[str]:
    """Starts a Docker engine without networking in `data_root`; yields its address for DOCKER_HOST."""
    with _own_network():  # an engine without a bridge removes the one that it finds
        machine = Machine(data_root)
        try:
            machine.start("--bridge=none", "--iptables=false")
        except BaseException:
            machine.remove()
            raise
    try:
        yield machine.engine
    finally:
        machine.remove()


@contextmanager
def in_place_of_this(data_root: Path) -> Iterator[Machine]:
    """A machine whose engine all commands and clients use meanwhile.

    The calling thread, its children and the threads that it starts have a network of their own, where the
    engine publishes its ports. Two engines cannot share a network: each removes the other's firewall rules.
    """
    own = Machine(data_root)
    own.share_images()
    theirs = harness.client()
    with _own_network(), pytest.MonkeyPatch.context() as patch:
        try:
            own.start()
            patch.setenv("DOCKER_HOST", own.engine)
            harness.client.cache_clear()
            yield own
        finally:
            own.remove()
            for client in (harness.client(), theirs):
                client.close()
            harness.client.cache_clear()


@contextmanager
def _own_network() -> Iterator[None]:
    """A network namespace for this thread and whatever it starts."""
    libc = ctypes.CDLL(None, use_errno=True)
    with Path("/proc/thread-self/ns/net").open() as outside:
        if libc.unshare(CLONE_NEWNET):
            raise OSError(ctypes.get_errno(), "no network namespace can be made")
        try:
            subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
            yield
        finally:
            libc.setns(outside.fileno(), CLONE_NEWNET)
