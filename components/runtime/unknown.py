"""Turns the Outputs among a platform's arguments into plain values, or into stand-ins while they are unknown.

No Output may reach a broker's container: Pulumi would delete the container before it replaces the resource
that the Output comes from, and no gate would run. So the program waits for the values. In a preview that
lacks one, it plans with a stand-in, and neither providers nor checks connect to anything.

Declaring the resources inside ``apply`` would not do: a preview would show them as deleted.
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any

import pulumi

from messaging.components.dynamic.provider import STAND_IN_NETWORK, STAND_IN_TEXT, has_stand_in, stand_ins
from messaging.components.runtime import sdk
from messaging.config.fields import Fault
from messaging.config.hosts import is_loopback
from messaging.conventions import tokens

_Path = tuple[str, ...]
_NAME = f"{STAND_IN_TEXT}.localhost"
_ADDRESS = STAND_IN_NETWORK + "{}"
_ADDRESSES = {
    "listeners.advertised_host": _ADDRESS,
    "listeners.bind_address": _ADDRESS,
    "docker.host": f"tcp://{_ADDRESS}:2376",
    "hosts.*.docker": f"tcp://{_ADDRESS}:2376",
    "hosts.*.address": _ADDRESS,
    "hosts.*.advertised_host": f"{{}}.{_NAME}",
    "kafka.brokers": f"{_ADDRESS}:9092",
    "kafka.token_url": f"https://{_ADDRESS}",
    "schema_registry.url": f"https://{_ADDRESS}:8081",
    "mqtt.url": f"mqtts://{_ADDRESS}",
    "backup.to": f"s3://{_ADDRESS}",
    "backup.endpoint": f"https://{_ADDRESS}",
}
_SECRETS = {
    "backup.access_key": STAND_IN_TEXT,
    "backup_secret": STAND_IN_TEXT,
    "mqtt_password": STAND_IN_TEXT,
    "mqtt_key": STAND_IN_TEXT,
    "security.users.*.password": STAND_IN_TEXT,
    "kafka_password": STAND_IN_TEXT,
    "schema_registry_password": STAND_IN_TEXT,
    "receiver_secrets.*": f"https://{_NAME}",
}
_KEY = "kafka_key"
"""This private key has no stand-in, because it must match a certificate."""
_numbers: dict[pulumi.Output[Any], int] = {}
"""The number in each Output's stand-in. Outputs get different ones: equal addresses mean one machine."""


@dataclass(slots=True)
class Resolved:
    """A platform's arguments without Outputs."""

    values: dict[str, Any] = field(default_factory=dict)
    faults: list[Fault] = field(default_factory=list)
    unknown: list[str] = field(default_factory=list)
    """The arguments that have a stand-in."""
    sources: list[pulumi.Resource] = field(default_factory=list)
    """The resources that the Outputs come from."""

    def options(self, opts: pulumi.ResourceOptions | None) -> pulumi.ResourceOptions:
        """Returns the platform's options: it waits for the sources, and uses no stand-in to connect."""
        added = pulumi.ResourceOptions(
            depends_on=self.sources or None, transformations=[_without_connections] if self.unknown else None
        )
        return pulumi.ResourceOptions.merge(opts, added)


def resolve(args: Mapping[str, Any]) -> Resolved:
    """Waits for the Outputs among a platform's arguments."""
    resolved = Resolved(faults=list(_first_host_faults(args)))

    def plain(value: Any, path: _Path) -> Any:
        if isinstance(value, Mapping):
            return {key: plain(item, (*path, str(key))) for key, item in value.items()}
        if isinstance(value, list | tuple):
            items = [plain(item, (*path, str(index))) for index, item in enumerate(value)]
            return [
                item for item, given in zip(items, value, strict=True) if item is not None or given is None
            ]
        if not isinstance(value, pulumi.Output):
            return value
        return _wait_for(value, path, resolved)

    resolved.values = plain(args, ())
    if "listeners.advertised_host" in resolved.unknown:
        listeners = resolved.values["listeners"]
        # Ports that are published on loopback need an advertised host on loopback.
        if is_loopback(str(listeners.get("bind_address") or "localhost")):
            listeners["advertised_host"] = _NAME
    if resolved.unknown and not resolved.faults:
        stand_ins.update(resolved.unknown)
        pulumi.log.warn(
            f"not known yet: {', '.join(resolved.unknown)}. This preview skips the checks that need these "
            "values, and shows what depends on them as updates. `pulumi up` runs all checks, and replaces a "
            "container only if its values have changed"
        )
    return resolved


def outputs_in(value: Any, path: _Path = ()) -> list[str]:
    """Returns the names of the arguments that are Outputs."""
    if isinstance(value, pulumi.Output):
        return [".".join(path)]
    if isinstance(value, list | tuple):
        value = dict(enumerate(value))
    items = value.items() if isinstance(value, Mapping) else ()
    return [name for key, item in items for name in outputs_in(item, (*path, str(key)))]


def hide(value: Any) -> Any:
    """Returns a value with an unknown Output in place of each text that contains a stand-in."""
    if isinstance(value, pulumi.Output):
        return value.apply(hide)
    if isinstance(value, Mapping):
        return {key: hide(item) for key, item in value.items()}
    if isinstance(value, list | tuple):
        return [hide(item) for item in value]
    return _unknown() if stand_ins and has_stand_in(value) else value


def _wait_for(output: pulumi.Output[Any], path: _Path, resolved: Resolved) -> Any:
    """Returns an Output's value or its stand-in, and records its sources and faults."""
    name = ".".join(path)
    address = _stand_in(_ADDRESSES, path)
    secret = _stand_in(_SECRETS, path)

    def refuse(problem: str) -> None:
        resolved.faults.append(Fault((name,), problem))

    if not (address or secret or name == _KEY):
        refuse(
            "is an Output, but must be a plain value: it decides what a preview shows. Only "
            "addresses, Docker engines and passwords can be Outputs"
        )
        return None
    stand_in = (address or secret).format(_numbers.setdefault(output, len(_numbers) % 254 + 1))
    resolved.sources += sdk.wait_for(output.resources())
    if address and sdk.wait_for(output.is_secret()):
        refuse(
            "is a secret, but addresses appear in containers' settings and in the state. If it need "
            "not be secret, pass pulumi.Output.unsecret(...)"
        )
    elif sdk.wait_for(output.is_known()):
        return sdk.wait_for(output.future())
    elif stand_in and pulumi.runtime.is_dry_run():
        resolved.unknown.append(name)
    else:
        refuse("is not known yet. First create the resource that it comes from")
    return stand_in


def _stand_in(patterns: Mapping[str, str], path: _Path) -> str:
    """Returns the stand-in of the argument at ``path``; empty if it has none."""
    for pattern, stand_in in patterns.items():
        parts = pattern.split(".")
        if len(parts) == len(path) and all(part in ("*", key) for part, key in zip(parts, path, strict=True)):
            return stand_in
    return ""


def _first_host_faults(args: Mapping[str, Any]) -> Iterator[Fault]:
    """Yields a fault if a preview could not tell the first host, on which the names of resources depend."""
    docker = args.get("docker")
    hosts = args.get("hosts")
    if not (isinstance(docker, Mapping) and isinstance(hosts, Mapping) and hosts):
        return
    first = docker.get("host")
    engines = [host.get("docker") for host in hosts.values() if isinstance(host, Mapping)]
    if first is not None and outputs_in([first, *engines]) and first not in engines:
        problem = "must be the same object as the first host's docker: Outputs cannot be compared"
        yield Fault(("docker.host",), problem)


def _unknown() -> pulumi.Output[Any]:
    return pulumi.Output.from_input(pulumi.UNKNOWN)


def _without_connections(
    args: pulumi.ResourceTransformationArgs,
) -> pulumi.ResourceTransformationResult | None:
    """Makes the providers' addresses unknown. Pulumi then calls no plugin, and plans no replacement."""
    props = dict(args.props)
    if args.type_ == tokens.DOCKER_PROVIDER:
        props["host"] = _unknown()
    elif args.type_ == tokens.KAFKA_PROVIDER:
        props["bootstrap_servers"] = _unknown()
    elif args.type_ == tokens.CONTAINER:
        # No plugin fills in its defaults now, so Pulumi would take their absence for a change.
        args.opts.replace_on_changes = None
    else:
        return None
    return pulumi.ResourceTransformationResult(props, args.opts)
