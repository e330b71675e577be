"""A Docker engine with containers of two stacks, whose starts, stops and removals are noted."""

from dataclasses import replace

from docker.errors import APIError

from messaging.conventions.naming import Owner
from messaging.docker import helpers

OWNER = Owner(project="messaging", stack="dev", instance="")
STOPPED = "exited"
PAUSED = "paused"


class FakeDocker:
    """A Docker client whose engine has a stack of three services, and another stack's broker."""

    def __init__(self):
        self.calls = []
        self.roles = {}
        self.states = {}
        self.have("kafka-dev", "broker")
        self.have("schema-registry-dev", "schema-registry")
        self.have("kafka-ui-dev", "ui")
        self.have("other-kafka", "broker", owner=replace(OWNER, instance="other"))
        self.plain_brokers = set()
        """Brokers that are no controllers."""
        self.quorum = set()
        """Nodes that are healthy only together."""
        self.volume_names = ["kafka-dev-data"]
        self.network_names = ["iot-platform-dev"]

    def info(self):
        return {"ID": "here"}

    def have(self, name, role, state="running", owner=OWNER):
        """Adds a container."""
        self.roles[name] = owner.labels(role)
        self.states[name] = state

    def lose(self, name):
        """Removes a container without recording a call."""
        del self.roles[name], self.states[name]

    def containers(self, filters=None, **_):
        if (filters or {}).get("label") == helpers.LABEL:
            return []
        return [{"Names": [f"/{name}"], "Labels": labels, "Id": name} for name, labels in self.roles.items()]

    def networks(self, **_):
        return [{"Name": name, "Labels": OWNER.labels("network")} for name in self.network_names]

    def volumes(self, _):
        return {"Volumes": [{"Name": name, "Labels": OWNER.labels("data")} for name in self.volume_names]}

    def inspect_container(self, name):
        status = self.states[name]
        formed = name not in self.quorum or all(self.states.get(node) == "running" for node in self.quorum)
        state = {
            "Status": status,
            "Running": status in {"running", PAUSED},
            "Paused": status == PAUSED,
            "ExitCode": 0,
            "StartedAt": "0001-01-01T00:00:00Z",
            "FinishedAt": "0001-01-01T00:00:00Z",
            "Health": {"Status": "healthy" if formed else "unhealthy"},
        }
        roles = "broker" if name in self.plain_brokers else "broker,controller"
        config = {"StopTimeout": 45, "Env": [f"KAFKA_PROCESS_ROLES={roles}"]}
        return {"State": state, "Config": config, "HostConfig": {}, "Image": "image"}

    def exec_create(self, name, command, **_):
        raise APIError("this engine runs no commands")

    def create_host_config(self, **_):
        raise APIError("this engine runs no commands")

    def logs(self, name, **_):
        return b""

    def stop(self, name, timeout):
        self.calls.append(("stop", name, str(timeout)))
        self.states[name] = STOPPED

    def start(self, name):
        assert self.states[name] != PAUSED, "an engine refuses that"
        self.calls.append(("start", name))
        self.states[name] = "running"

    def unpause(self, name):
        self.calls.append(("unpause", name))
        self.states[name] = "running"

    def remove_container(self, name, *, v):
        self.calls.append(("remove", name, f"anonymous volumes {v}"))

    def remove_network(self, name):
        self.calls.append(("remove network", name))

    def remove_volume(self, name):
        self.calls.append(("remove volume", name))
