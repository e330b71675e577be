"""Policies for containers: images, limits, restarts, health checks, isolation, ports and secrets."""

import re
from collections.abc import Collection, Iterable
from functools import cache
from pathlib import Path
from typing import Any

import yaml

from messaging.guardrails.reading import CONTAINER, NETWORK, ROLE, VOLUME, Resource, number
from messaging.guardrails.rule import policy

_SECONDS = {"h": 3600.0, "m": 60.0, "s": 1.0, "ms": 0.001}
_NEVER_FAILING = ("|| true", "exit 0")
"""A health check whose command ends like this can never fail."""
_BUILT_HERE = re.compile(r"iot-platform/[\w-]+:\S+-[0-9a-f]{12}")
"""An image that ``messaging ready`` builds: no registry has it, and its tag has a hash of its content."""
_SOCKETS = re.compile(r"/(docker|containerd|podman)\.sock$|^/$|^(/var)?/run/?$")
"""Sockets of container engines, and folders that contain them."""
_SECURED = ("SSL", "SASL_SSL", "https")
_LISTENER = re.compile(r"(\w+)://[^,]*?:(\d+)")
_CERTIFICATES = "/etc/kafka/secrets"
_ENCRYPTED = {
    *(
        plain + above
        for plain in (3000, 8080, 8081, 8404, 9090, 19095, *range(9201, 9231))
        for above in (100, 300)
    ),
    8481,
}
"""The TLS ports of a load balancer: each plain port plus 100 and plus 300, and the port for other hosts."""
_SECRET = re.compile(
    r"(pass(word|phrase|wd)|(?<![a-z])pass|secret|token|(api|access|private|secret)[._-]?key|user[._-]?info)"
    r"\s*=\s*['\"]?(?![$'\"\s]|file:)\S|://[^\s/:@]+:[^\s/@]+@|PRIVATE KEY-----",
    re.IGNORECASE,
)
"""A secret's name with a literal value, a password in an address, or a private key."""


@policy("image-pinned", CONTAINER, fix="Name a tag or a digest in images/registry.yaml or messaging:images.")
def _image_pinned(container: Resource) -> Iterable[str]:
    """A container's image has a fixed tag."""
    image = container.props["image"]
    tag = image.rpartition("/")[2].partition(":")[2]
    if tag in {"", "latest"} and "sha256:" not in image:
        yield f"{container} runs {image}, which has no fixed tag."


@policy("image-digest", CONTAINER, fix="Append @sha256:... to the reference in messaging:images.")
def _image_digest(container: Resource) -> Iterable[str]:
    """An image that the stack chooses has a digest."""
    image = container.props["image"]
    if "sha256:" not in image and not _BUILT_HERE.fullmatch(image) and image not in _project_pins():
        yield f"{container} runs {image}, whose tag may be moved."


@cache
def _project_pins() -> Collection[str]:
    """The public images that the project pins, from a checkout or from the installed package."""
    for folder in Path(__file__).resolve().parents[:3]:
        if (file := folder / "images" / "registry.yaml").exists():
            return frozenset(yaml.safe_load(file.read_text(encoding="utf-8")).values())
    return frozenset()


@policy("grace-period", CONTAINER, fix="Raise it, and set no stop_signal.", seconds=60)
def _grace(container: Resource, seconds: int) -> Iterable[str]:
    """A Kafka node has enough time to stop."""
    if not container.is_node:
        return
    for key in ("destroyGraceSeconds", "stopTimeout"):
        value = container.props.get(key)
        if (number(value) or 0) < seconds:
            yield f"{container} has {key} {value or 'not set'}; at least {seconds} s are required."
    if container.props.get("stopSignal") not in {None, "", "SIGTERM"}:
        yield f"{container} is stopped by {container.props['stopSignal']}; a clean shutdown needs SIGTERM."


@policy("memory-limit", CONTAINER, fix="Set memory and memory_swap; the same value means no swap.")
def _memory(container: Resource) -> Iterable[str]:
    """A container has a memory limit, swap included."""
    for key in ("memory", "memorySwap"):
        if (number(container.props.get(key)) or 0) <= 0:
            yield f"{container} has {key} {container.props.get(key) or 'not set'}; a limit in MiB is needed."


@policy("restart-policy", CONTAINER, fix="Set restart to unless-stopped; leave out rm and start.")
def _restart(container: Resource) -> Iterable[str]:
    """A container restarts automatically, and is kept when it stops."""
    if container.props.get("restart") not in {"unless-stopped", "always"}:
        yield f"{container} has restart {container.props.get('restart') or 'not set'}."
    for key, default in (("rm", False), ("start", True)):
        if container.props.get(key, default) != default:
            yield f"{container} has {key} {str(not default).lower()}."


@policy(
    "health-check",
    CONTAINER,
    fix="Add a health check that detects failures quickly.",
    minutes=10,
    startMinutes=60,
)
def _health(container: Resource, minutes: int, startMinutes: int) -> Iterable[str]:  # noqa: N803 - a JSON key
    """A container has a health check that notices failures soon."""
    check = container.props.get("healthcheck") or {}
    tests = " ".join(check.get("tests") or ["NONE"])
    if tests.startswith("NONE") or tests.endswith(_NEVER_FAILING):
        yield f"{container} has no health check that can fail: {tests}."
    # Docker's defaults for missing values and 0 are 30 s, 30 s and 3 attempts.
    attempt_seconds = (_seconds(check.get("interval")) or 30) + (_seconds(check.get("timeout")) or 30)
    detection_seconds = attempt_seconds * (number(check.get("retries")) or 3)
    for event, seconds, most in (
        ("is noticed", detection_seconds, minutes),
        ("counts", _seconds(check.get("startPeriod")), startMinutes),
    ):
        if seconds > most * 60:
            yield f"{container}: a failure {event} after {seconds:.0f} s; at most {most:.0f} min are allowed."


def _seconds(duration: str | None) -> float:
    """A duration in the spelling of Docker's provider, such as ``1m30s``; 0 if it is missing."""
    parts = re.findall(r"([\d.]+)(ms|h|m|s)", duration or "")
    return sum(float(amount) * _SECONDS[unit] for amount, unit in parts)


@policy("no-privileged-container", CONTAINER, fix="Remove it.")
def _privileged(container: Resource) -> Iterable[str]:
    """A container has no privileges on its host."""
    if container.props.get("privileged"):
        yield f"{container} is privileged."
    if added := (container.props.get("capabilities") or {}).get("adds"):
        yield f"{container} is given the capabilities {', '.join(added)}."
    for option in container.items("securityOpts"):
        if "unconfined" in option:
            yield f"{container} has the security option {option}."


@policy("no-host-namespace", CONTAINER, fix="Remove it; publish the ports that are needed.")
def _host_namespaces(container: Resource) -> Iterable[str]:
    """A container shares no namespace with its host."""
    for key in ("networkMode", "pidMode", "ipcMode", "usernsMode"):
        if container.props.get(key) == "host":
            yield f"{container} has {key} host."


@policy("no-docker-socket", CONTAINER, fix="Remove the mount; run Docker clients on the host.")
def _docker_socket(container: Resource) -> Iterable[str]:
    """No container has access to the Docker engine."""
    mounted = [entry.get("hostPath") for entry in container.items("volumes")]
    for location in [*mounted, *(entry.get("source") for entry in container.items("mounts"))]:
        if _SOCKETS.search(location or ""):
            yield f"{container} mounts {location}; an engine's socket gives root access to the host."


@policy("ports-on-loopback", CONTAINER, fix="Bind it to 127.0.0.1, or list it as secured.", secured=[])
def _loopback(container: Resource, secured: list[str]) -> Iterable[str]:
    """Ports that are published beyond the host are secured."""
    if container.props.get("publishAllPorts"):
        yield f"{container} publishes all its ports."
    safe = {f"{container.props.get('name')}:{port}" for port in _secured_ports(container)} | {*secured}
    for entry in container.items("ports"):
        address = _address(entry)
        inside = number(entry["internal"])
        if _is_open(entry) and f"{container.props.get('name')}:{inside}" not in safe:
            outside = f"{address}:{number(entry.get('external'))}"
            yield f"{container} publishes its port {inside} as {outside}, and does not secure it."


def _address(port: dict[str, Any]) -> str:
    return port.get("ip") or "0.0.0.0"  # noqa: S104 - Docker's default


def _is_open(port: dict[str, Any]) -> bool:
    """Whether other machines can reach a published port."""
    return not _address(port).startswith("127.") and _address(port) != "::1"


def _is_local(node: Resource) -> bool:
    """Whether a node publishes ports on loopback only, and advertises a loopback address.

    Any other advertised host means that a load balancer or a tunnel exposes the node.
    """
    advertised = re.search(r"EXTERNAL://([^,]*):\d+", node.settings.get("advertised.listeners", ""))
    advertises_loopback = not advertised or re.fullmatch(r"localhost|127\.[\d.]+|\[?::1\]?", advertised[1])
    return (
        bool(advertises_loopback)
        and not node.props.get("publishAllPorts")
        and not any(map(_is_open, node.items("ports")))
    )


def _protocols(container: Resource) -> dict[str, str]:
    """The protocol of each listener of a Kafka node."""
    protocols = container.settings.get("listener.security.protocol.map", "")
    return {name: protocol for name, _, protocol in (pair.partition(":") for pair in protocols.split(","))}


def _secured_ports(container: Resource) -> list[str]:
    """The container's ports on which it speaks TLS."""
    if container.labels.get(ROLE) == "load-balancer":
        is_secured = _CERTIFICATES in (entry.get("containerPath") for entry in container.items("volumes"))
        return [str(port) for port in _ENCRYPTED] if is_secured else []
    listeners = container.settings.get("listeners", "")
    listeners += "," + dict(container.variables).get("SCHEMA_REGISTRY_LISTENERS", "")
    protocols = _protocols(container)
    return [port for name, port in _LISTENER.findall(listeners) if protocols.get(name, name) in _SECURED]


@policy("external-tls", CONTAINER, fix="Set messaging:security.profile, or put a TLS proxy in front.")
def _external_tls(container: Resource) -> Iterable[str]:
    """Clients on other machines speak TLS."""
    protocol = _protocols(container).get("EXTERNAL", "SSL")
    if protocol not in _SECURED and not _is_local(container):
        yield f"{container} speaks {protocol} on its EXTERNAL listener; everybody on the network can read it."


@policy("no-secret-in-sight", CONTAINER, NETWORK, VOLUME, fix="Upload it as a file, and name that file.")
def _no_secret(container: Resource) -> Iterable[str]:
    """A container has no secrets in its environment, commands, options or labels."""
    # In an application's container, only the variables for Kafka and the registry are checked.
    is_foreign = container.type == CONTAINER and container.is_foreign
    for location, text in _texts(container):
        if _SECRET.search(text) and (not is_foreign or location.startswith(("KAFKA_", "SCHEMA_REGISTRY_"))):
            yield f"{container} has a secret in {location}, where `docker inspect` shows it."


def _texts(container: Resource) -> Iterable[tuple[str, str]]:
    """Everything that `docker inspect` shows, as NAME=VALUE, each with its location."""
    yield from ((entry.partition("=")[0], entry) for entry in container.items("envs"))
    named: dict[str, Any] = container.labels
    for options in ("driverOpts", "options", "logOpts"):
        named |= container.props.get(options) or {}
    yield from ((name, f"{name}={value}") for name, value in named.items())
    words = {key: container.items(key) for key in ("command", "entrypoints")}
    words["healthcheck"] = (container.props.get("healthcheck") or {}).get("tests") or []
    for location, line in words.items():
        yield f"its {location}", re.sub(r"(\s--?[\w-]+)\s+", r"\1=", " ".join(line))
