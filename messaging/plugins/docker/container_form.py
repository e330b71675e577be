"""Translates containers between Docker's API and the official provider's state. Pure.

Creating and reading use the same function, so that a refresh shows no change. Most properties of a container
cannot change and are copied from the known ones: Docker does not separate its variables from the image's, and
spells some values differently.
"""

import re
from typing import Any

from messaging.plugins.docker.connection import to_docker
from messaging.plugins.provider.resource import ProviderError
from messaging.plugins.provider.values import Values

MEBIBYTE = 1024 * 1024
# Pulumi's names of properties that Docker shows, Docker's names, and defaults.
_CONFIG: dict[str, tuple[str, Any]] = {
    "command": ("Cmd", []),
    "entrypoints": ("Entrypoint", []),
    "hostname": ("Hostname", ""),
    "stopSignal": ("StopSignal", ""),
    "stopTimeout": ("StopTimeout", 0),
}
_HOST_CONFIG: dict[str, tuple[str, Any]] = {
    "init": ("Init", False),
    "ipcMode": ("IpcMode", ""),
    "privileged": ("Privileged", False),
    "readOnly": ("ReadonlyRootfs", False),
    "runtime": ("Runtime", ""),
}
# If one of these is missing in the state, the official provider sees a change, now or with the next one, and
# most replace the container. This plugin does not use them, and Docker does not show them.
_ALWAYS: Values = {
    "attach": False,
    "containerReadRefreshTimeoutMilliseconds": 15000,
    "envs": [],
    "labels": [],
    "logs": False,
    "memoryReservation": 0,
    "networkMode": "bridge",
    "publishAllPorts": False,
    "removeVolumes": True,
    "rm": False,
    "start": True,
    "stdinOpen": False,
    "tty": False,
    "wait": False,
    "waitTimeout": 60,
}
_TIMES = ("interval", "timeout", "startPeriod", "startInterval")
"""Times of a health check; Docker's names begin with a capital letter."""
_NANOSECONDS = {"ms": 10**6, "s": 10**9, "m": 60 * 10**9, "h": 3600 * 10**9}


def create_body(inputs: Values) -> dict[str, Any]:
    """The request that creates a container; null leaves a choice to Docker or the image."""
    capabilities = inputs.get("capabilities", {})
    ports = {f"{port['internal']}/{port['protocol']}": port for port in inputs.get("ports", ())}
    return {
        "Image": inputs["image"],
        "Cmd": inputs.get("command") or None,
        "Entrypoint": inputs.get("entrypoints") or None,
        "Env": inputs.get("envs"),
        "Hostname": inputs.get("hostname"),
        "User": inputs.get("user"),
        "Labels": to_docker(inputs),
        "StopTimeout": inputs.get("stopTimeout"),
        "Healthcheck": _health(inputs["healthcheck"]) if "healthcheck" in inputs else None,
        "ExposedPorts": {name: {} for name in ports},
        "HostConfig": {
            "Init": False,  # without this, the host would choose
            # Without this, Docker says `default`, for which the official provider replaces the container.
            "NetworkMode": inputs.get("networkMode") or _ALWAYS["networkMode"],
            "Privileged": inputs.get("privileged", False),
            "CapAdd": capabilities.get("adds"),
            "CapDrop": capabilities.get("drops"),
            "SecurityOpt": inputs.get("securityOpts"),
            "ReadonlyRootfs": inputs.get("readOnly", False),
            "Tmpfs": inputs.get("tmpfs"),
            "Memory": inputs.get("memory", 0) * MEBIBYTE,
            "MemorySwap": inputs.get("memorySwap", 0) * MEBIBYTE,
            "NanoCpus": _nano_cpus(inputs),
            "LogConfig": {"Type": inputs.get("logDriver", ""), "Config": inputs.get("logOpts", {})},
            "RestartPolicy": {"Name": inputs["restart"]},
            "Ulimits": [
                {"Name": limit["name"], "Soft": limit["soft"], "Hard": limit["hard"]}
                for limit in inputs.get("ulimits", ())
            ],
            "Binds": [_bind(volume) for volume in inputs.get("volumes", ())],
            "PortBindings": {
                name: [{"HostIp": port["ip"], "HostPort": str(port["external"])}]
                for name, port in ports.items()
            },
        },
    }


def limits(inputs: Values) -> dict[str, Any]:
    """The settings that can change in a running container, as arguments of `update_container`."""
    return {
        "restart_policy": {"Name": inputs["restart"]},
        "mem_limit": inputs.get("memory", 0) * MEBIBYTE,
        "memswap_limit": inputs.get("memorySwap", 0) * MEBIBYTE,
    }


def outputs(details: dict[str, Any], known: Values) -> Values:
    """The state of a container, from Docker's details and its inputs or its last outputs."""
    config = details["Config"]
    host = details["HostConfig"]
    state = details["State"]
    given = known.get("image", "")  # Podman reports it with its default registry
    podman_names = [f"{prefix}{given}" for prefix in ("localhost/", "docker.io/", "docker.io/library/")]
    result = _ALWAYS | known
    result |= {name: config.get(key) or default for name, (key, default) in _CONFIG.items()}
    result |= {name: host.get(key) or default for name, (key, default) in _HOST_CONFIG.items()}
    result |= {
        "name": details["Name"].removeprefix("/"),
        "image": given if config["Image"] in podman_names else config["Image"],
        "platform": details.get("Platform", ""),
        # The official provider ignores options that Docker adds.
        "securityOpts": known.get("securityOpts") or host.get("SecurityOpt") or [],
        "restart": host["RestartPolicy"]["Name"] or "no",
        "logDriver": host["LogConfig"]["Type"],
        "shmSize": host.get("ShmSize", 0) // MEBIBYTE,
        "exitCode": state["ExitCode"],
        # A stopped container is reported with mustRun false, so that the next update starts it.
        "mustRun": known.get("mustRun", True) and state["Running"],
        "memory": host["Memory"] // MEBIBYTE,
        **_networks(details["NetworkSettings"]),
    }
    if "memorySwap" in known:  # otherwise Docker chooses
        result["memorySwap"] = host["MemorySwap"] // MEBIBYTE
    if host["NanoCpus"] != _nano_cpus(known):
        result["cpus"] = str(host["NanoCpus"] / 10**9)
    return result


def for_podman(inputs: Values) -> Values:
    """The inputs with ``U`` (the container's user) as the owner of each tmpfs: Podman refuses ``uid=``."""
    mounts = {path: re.sub(r"\buid=\d+", "U", options) for path, options in inputs["tmpfs"].items()}
    return inputs | {"tmpfs": mounts}


def _bind(volume: Values) -> str:
    source = volume.get("volumeName") or volume["hostPath"]
    return f"{source}:{volume['containerPath']}:{'ro' if volume.get('readOnly') else 'rw'}"


def _health(check: Values) -> dict[str, Any]:
    times = {name[0].upper() + name[1:]: _nanoseconds(check[name]) for name in _TIMES}
    return times | {"Test": check["tests"], "Retries": check.get("retries", 0)}


def _nanoseconds(duration: str) -> int:
    """Parses a duration such as ``1m30s`` or ``500ms``."""
    parts = re.findall(r"(\d+)(ms|s|m|h)", duration)
    if "".join(map("".join, parts)) != duration:
        raise ProviderError(f"'{duration}' is not a duration; write it like 10s, 1m30s or 500ms")
    return sum(int(number) * _NANOSECONDS[unit] for number, unit in parts)


def _nano_cpus(values: Values) -> int:
    """A container's CPU limit in Docker's unit; 0 for none."""
    return round(float(values.get("cpus") or 0) * 10**9)


def _networks(settings: dict[str, Any]) -> Values:
    return {
        "bridge": settings.get("Bridge", ""),
        "networkDatas": [
            {
                "networkName": name,
                "ipAddress": network["IPAddress"],
                "ipPrefixLength": network["IPPrefixLen"],
                "gateway": network["Gateway"],
                "globalIpv6Address": network["GlobalIPv6Address"],
                "globalIpv6PrefixLength": network["GlobalIPv6PrefixLen"],
                "ipv6Gateway": network["IPv6Gateway"],
                "macAddress": network["MacAddress"],
            }
            for name, network in sorted((settings.get("Networks") or {}).items())
        ],
    }
