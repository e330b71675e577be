"""A Docker engine that `make up` starts keeps its loopback ports and containers from the network.

The engine and its neighbour each have namespaces of their own, which only a cable between them connects.
"""

import json
import subprocess
import sys

import pytest

from tests.support import harness

pytestmark = harness.needs("dockerd", "docker", "ip", "iptables", "unshare", root=True)

SCENARIO = r"""
set -o errexit
mount -t tmpfs tmpfs /run; mount -t tmpfs tmpfs /var/log
[ ! -d /etc/docker ] || mount -t tmpfs tmpfs /etc/docker
[ ! -e /var/run/docker.sock ]
ip link set lo up
ip netns add neighbour
ip link add cable type veth peer name eth0 netns neighbour
if [ "$uplink" != cable ]; then ip link add "$uplink" up type bridge; ip link set cable master "$uplink"; fi
ip address add 10.78.0.1/24 dev "$uplink"; ip link set cable up
next_door() { ip netns exec neighbour "$@"; }
next_door ip address add 10.78.0.2/24 dev eth0; next_door ip link set eth0 up
next_door ip route add default via 10.78.0.1
next_door sysctl -qw net.ipv4.conf.eth0.route_localnet=1

engine() { "$python" -m messaging.machine docker "$1" --data-root "$folder/data" >&2; }
engine start; trap 'docker rm -f server >&2; engine stop' EXIT

# An image without files: the container runs this machine's Python.
tar -cT /dev/null | docker import - empty >&2
system=(); for path in /usr /bin /lib /lib64; do [ ! -e $path ] || system+=(-v $path:$path:ro); done
docker network create --subnet 10.79.0.0/24 platform >&2
docker run -d --name server --network platform --ip 10.79.0.2 -p 127.0.0.1:9092:9092 -p 10.78.0.1:9192:9092 \
  "${system[@]}" empty /usr/bin/python3 -m http.server 9092 >&2

connect='exec 3<>/dev/tcp/$0/$1 && printf "GET / HTTP/1.0\r\n\r\n" >&3 && read -r line <&3'
ask() { "${@:3}" timeout 3 bash -c "$connect" "$1" "$2" 2>/dev/null && echo true || echo false; }
timeout 60 bash -c 'until bash -c "$0" 127.0.0.1 9092 2>/dev/null; do sleep 0.2; done' "$connect"
report() {
  printf '{"host": %s, "container": %s, "published": %s, "loopback": %s, "direct": %s}\n' \
    "$(ask 127.0.0.1 9092)" "$(ask 10.79.0.2 9092 docker run --rm --network platform "${system[@]}" empty)" \
    "$(ask 10.78.0.1 9192 next_door)" "$(ask 127.0.0.1 9092 next_door)" "$(ask 10.79.0.2 9092 next_door)"
}
report
iptables --flush DOCKER-USER
report
engine start
report
docker version --format '"{{.Server.Version}}"'
"""
CLOSED = {"host": True, "container": True, "published": True, "loopback": False, "direct": False}


@pytest.mark.parametrize("uplink", ["cable", "br-lan"])
def test_a_neighbour_reaches_only_the_ports_that_are_published_for_it(tmp_path, uplink):
    done = subprocess.run(
        [
            "unshare",
            "--net",
            "--mount",
            "--pid",
            "--fork",
            "--kill-child",
            "--mount-proc",
            "bash",
            "-c",
            SCENARIO,
        ],
        cwd=harness.ROOT,
        env={
            "PATH": "/usr/sbin:/usr/bin:/sbin:/bin",
            "python": sys.executable,
            "folder": tmp_path,
            "uplink": uplink,
        },
        capture_output=True,
        text=True,
        timeout=300,
        check=False,
    )

    assert done.returncode == 0, done.stdout + done.stderr
    started, without_rules, found_running, version = map(json.loads, done.stdout.splitlines())
    assert (started, found_running) == (CLOSED, CLOSED)
    if int(version.partition(".")[0]) < 28:
        assert all(without_rules.values()), "the neighbour's packets must arrive unless the rules drop them"
