"""Client: an application's rights on a platform, with the addresses and the login that it needs."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cached_property
from itertools import chain
from typing import Any, Literal, Required, TypedDict, Unpack, overload

import pulumi

from messaging.components.access import acl
from messaging.components.declarations import Declarations, PlatformComponent, after, declarations_of, refusal
from messaging.components.plan import client
from messaging.components.runtime import calls, program_end, unknown
from messaging.components.runtime.options import component_options
from messaging.components.stream import Stream
from messaging.conventions import tokens
from messaging.conventions.naming import SERVICE_RULE
from messaging.security import teams
from messaging.security.client_files import with_files
from messaging.streams import rights
from messaging.streams.arguments import unknown_arguments
from messaging.streams.catalogue.service_rights import (
    DEPTHS,
    GROUP,
    GROUPS,
    PREFIX,
    PREFIXES,
    RIGHTS,
    TOPIC,
    TOPICS,
    topic_advice,
)
from messaging.streams.managed_topics import name_advice, underscore_advice
from messaging.streams.model import ServiceRights
from messaging.texts.text import shown


class ClientArgs(TypedDict, total=False):
    """The arguments of a :class:`Client`. Names and lists must be plain values, not Outputs."""

    platform: Required[PlatformComponent]
    """The ``KafkaPlatform`` or ``SharedPlatform`` that the application connects to."""
    name: str
    """The application's service name. Default: the component's name.

    With ``tls+scram`` or ``mtls``, a ``KafkaPlatform`` must name it in ``services`` or in its catalogue.
    """
    produce: Sequence[Stream | str]
    """The streams that the application writes to, or the names of topics that others own.

    ``"sensor-*"`` stands for all topics with that prefix.
    """
    consume: Sequence[Stream | str]
    """The streams, topics or prefixes that it reads. It may write to the streams' dead letter queues, too."""
    repair: Sequence[Stream | str]
    """The streams or prefixes whose dead letters the application reads and replays."""
    manage: Sequence[str]
    """Prefixes of the topics that the application creates, uses and deletes itself, as Kafka Streams does.

    Each begins with the service's name and a dash, such as ``"counter-*"``, or is one of Quix Streams, such
    as ``"changelog__counter--*"``. It may cover no stream, and no topics of another service. A
    ``SharedPlatform`` cannot give this right.
    """
    inspect: Literal["metadata", "messages"]
    """Lets a tool describe all topics, groups and brokers; with ``"messages"`` it may read all topics, too.

    Only a ``KafkaPlatform`` with its own brokers can give this right.
    """
    groups: Sequence[str]
    """Further consumer groups that the application may use, such as ``"legacy-readers"`` or ``"legacy-*"``.

    A consumer may always use the groups ``NAME`` and ``NAME-…``, where NAME is its service name. On a
    ``SharedPlatform``, every group must begin with the team's prefix instead.
    """


class Client(pulumi.ComponentResource):
    """Gives an application its ACLs, its login and the platform's addresses.

    Pass the keys of :class:`ClientArgs` as keywords, or as one dictionary:
    ``Client("checkout", platform=kafka, produce=[orders])``. ``opts`` takes Pulumi's resource options.

    The outputs resolve once the application's ACLs, login, topics and schemas exist.
    """

    envs: pulumi.Output[list[str]]
    """Secret environment variables as ``NAME=value``, for a container in the platform's Docker network.

    They include the password or private key, unless the program uses :attr:`uploads`.
    """
    external_envs: pulumi.Output[dict[str, str]]
    """Secret environment variables by name, for an application outside the platform's Docker network.

    They include the password or private key, if the platform issues logins.
    """

    @overload
    def __init__(self, name: str, args: ClientArgs, opts: pulumi.ResourceOptions | None = None) -> None: ...

    @overload
    def __init__(
        self, label: str, /, opts: pulumi.ResourceOptions | None = None, **keywords: Unpack[ClientArgs]
    ) -> None: ...

    def __init__(  # type: ignore[misc]
        self, label: str | None = None, /, args: Any = None, opts: Any = None, **keywords: Any
    ) -> None:
        # The keyword `name` names the service. Without a positional name, it names the component, too.
        name = str(keywords.pop("name", "")) if label is None else label
        args, opts = calls.arguments(f"Client {name!r}", args, opts, keywords)
        declarations = declarations_of("Client", name, args)
        service = args.get("name") or name
        given: Mapping[str, Any] = args
        used = {right: given.get(right) or () for right in RIGHTS}
        groups = given.get("groups") or ()
        manage = given.get("manage") or ()
        inspect = given.get("inspect") or ""
        on_topics = used | {"manage": manage, "inspect": inspect}
        faults = unknown_arguments(args, ("platform", "name", *on_topics, "groups"))
        faults += [*_name_faults(service, declarations, on_topics), *_stream_faults(used, declarations)]
        faults += [*_manage_faults(manage, declarations), *_group_faults(groups, on_topics, declarations)]
        faults += _inspect_faults(inspect, declarations)
        if faults:
            raise refusal("Client", name, faults)
        patterns = {right: tuple(item for item in used[right] if isinstance(item, str)) for right in RIGHTS}
        wanted = ServiceRights(
            name=service, groups=tuple(groups), manage=tuple(manage), inspect=inspect, **patterns
        )
        if conflicts := declarations.conflicts_of(wanted):
            raise refusal("Client", name, conflicts)
        declarations.clients[service] = wanted
        opts = component_options("Client", name, opts, kafka=declarations.target.provider)
        super().__init__(tokens.CLIENT, name, {"service": service}, opts)
        declarations.guarded.append(self)

        applications = declarations.applications
        streams = {right: [item for item in used[right] if isinstance(item, Stream)] for right in RIGHTS}
        acls = self._declare_acls(wanted, streams, declarations)
        needed = [*declarations.ready, *acls]
        named = {stream.entry.name for stream in chain(*streams.values())}
        for topic, resources in declarations.stream_resources.items():
            if topic in named or rights.is_covered(declarations.streams[topic], chain(*patterns.values())):
                needed += resources
        if service in applications.credentials:
            needed.append(applications.credentials[service])
        login = after(needed, applications.logins[service] if applications.logins else {})

        def variables(connection: client.ClientAddresses) -> pulumi.Output[dict[str, str]]:
            values = pulumi.Output.all(applications.trust, login)
            named = {"KAFKA_CLIENT_ID": service}
            chosen = values.apply(lambda both: client.variables(connection, *both) | named)
            return pulumi.Output.secret(chosen.apply(_known))

        self._variables = variables(applications.inside)
        self.external_envs = variables(applications.outside)
        takes_uploads = program_end.value_at_end(lambda: "uploads" in vars(self))
        self.envs = pulumi.Output.all(self._variables, takes_uploads).apply(lambda both: _envs(*both))
        self.register_outputs({"service": service})

    @cached_property
    def uploads(self) -> pulumi.Output[list[Any]]:
        """The password, private key and certificates as files, for ``docker.Container(uploads=...)``.

        If the program reads this attribute anywhere, :attr:`envs` only names the files, so `docker inspect`
        shows no secret. Then pass both to each of the application's containers.
        """
        return self._variables.apply(
            lambda values: [
                {"file": path, "content": content} for path, content in with_files(values)[1].items()
            ]
        )

    def _declare_acls(
        self, service: ServiceRights, used: Mapping[str, Sequence[Stream]], declarations: Declarations
    ) -> list[pulumi.Resource]:
        applications = declarations.applications
        target = declarations.target
        principal = applications.principal
        if principal is None:
            return []
        users = {user: acts_as for user, acts_as in applications.acting.items() if acts_as == service.name}
        users[service.name] = service.name
        entries = [
            replace(stream.entry, **{right: (service.name,)})  # type: ignore[arg-type]
            for right, streams in used.items()
            for stream in streams
        ]
        wide = applications.transactions.wide
        managing = ServiceRights(name=service.name, manage=service.manage)  # may add rights on its streams
        named = set(rights.rules(entries, users, [managing], wide=wide))
        deleted_with = applications.users
        acls: dict[rights.AclRule, pulumi.Resource] = {}

        def grant() -> None:
            prefixed = rights.of_prefixes(declarations.entries, users, [service], wide=wide)
            rules = sorted((named | prefixed) - acls.keys())
            applications.transactions.warn_of_shared_ids(rules)
            own_acls = applications.own_acls(rules) if applications.own_acls else []
            options = pulumi.ResourceOptions(parent=self, deleted_with=deleted_with, depends_on=own_acls)
            acls.update({rule: acl(rule, principal(rule.user), options, target.prefix) for rule in rules})

        grant()
        if service.consume or service.repair:
            program_end.at_end(grant)  # for the dead letter queues of streams that are declared later
        return list(acls.values())


def _known(values: dict[str, str]) -> pulumi.Output[dict[str, str]]:
    """Returns the variables. In a preview, each one that contains a stand-in becomes unknown."""
    return pulumi.Output.from_input(unknown.hide(values))


def _envs(values: Mapping[str, str], takes_uploads: bool) -> list[str]:
    chosen = with_files(values)[0] if takes_uploads else values
    return [f"{name}={value}" for name, value in chosen.items()]


def _name_faults(service: object, declarations: Declarations, used: Mapping[str, Any]) -> Iterator[str]:
    logins = declarations.applications.logins
    label = declarations.label
    if not isinstance(service, str) or not SERVICE_RULE.fullmatch(service):
        given = "an Output" if isinstance(service, pulumi.Output) else shown(service)
        advice = name_advice(manages=bool(used["manage"]))
        yield f"name is {given}. It must be a service's name, such as sensor-gateway{advice}"
    elif logins is not None and service not in logins:
        yield (
            f"name is {service}, which has no login. Add it to services of {label}, which has: "
            f"{', '.join(logins) or 'none'}"
        )
    elif service in declarations.clients:
        yield f"another Client of {label} is {service} already. Give one Client all of its streams"
    elif any(used.values()) and service in rights.services_in(declarations.catalogue):
        yield f"{service} has its rights in the catalogue's `access` or `services`. Give all in one place"


def _manage_faults(prefixes: object, declarations: Declarations) -> Iterator[str]:
    if prefixes and hasattr(declarations, "team"):
        yield (
            "manage is not for teams: their applications share one login, which cannot create topics. "
            "Declare this Client in the platform's own stack"
        )
    elif not isinstance(prefixes, list | tuple) or not all(isinstance(prefix, str) for prefix in prefixes):
        yield 'manage must be a list of plain prefixes, such as ["counter-*"] for the service counter'
    else:
        wrong = (prefix for prefix in prefixes if not PREFIX.fullmatch(prefix))
        yield from (
            f"manage has {shown(prefix)}. It takes {PREFIXES}{underscore_advice(prefix)}" for prefix in wrong
        )


def _inspect_faults(depth: object, declarations: Declarations) -> Iterator[str]:
    if depth and hasattr(declarations, "team"):
        yield "inspect is not for teams: their login sees only the team's topics"
    elif depth and depth not in DEPTHS:
        yield f"inspect is {shown(depth)}. It must be one of {', '.join(DEPTHS)}"


def _group_faults(groups: object, used: Mapping[str, Any], declarations: Declarations) -> Iterator[str]:
    if not isinstance(groups, list | tuple) or not all(isinstance(group, str) for group in groups):
        yield 'groups must be a list of plain texts, such as ["legacy-readers"]'
        return
    for group in groups:
        if not GROUP.fullmatch(group):
            yield f"groups has {shown(group)}. It takes {GROUPS}"
        yield from _team_faults("groups", group, declarations)
    if groups and not (
        used["consume"] or used["repair"] or used["manage"] or used["inspect"] == rights.MESSAGES
    ):
        yield "groups needs consume or repair: this Client reads no stream"


def _team_faults(argument: str, name: str, declarations: Declarations) -> Iterator[str]:
    team = getattr(declarations, "team", "")
    if team and not name.startswith(teams.prefix(team)):
        yield f"{argument} has {name}, but the team may use only names that begin with {teams.prefix(team)!r}"


def _stream_faults(used: Mapping[str, Any], declarations: Declarations) -> Iterator[str]:
    for right, streams in used.items():
        rule, allowed = (PREFIX, PREFIXES) if right == "repair" else (TOPIC, TOPICS)
        if not isinstance(streams, list | tuple) or not all(
            isinstance(item, Stream | str) for item in streams
        ):
            yield f'{right} must be a list of Streams or plain texts, such as [orders, "sensor-*"]'
            continue
        for stream in streams:
            if isinstance(stream, str):
                if not rule.fullmatch(stream):
                    yield f"{right} has {shown(stream)}. It takes Streams and {allowed}{topic_advice(stream)}"
                yield from _team_faults(right, stream, declarations)
            elif stream.declarations is not declarations:
                yield f"{right} has {stream.entry.name}, which is a stream of {stream.declarations.label}"
            elif right == "repair" and not stream.entry.queues:
                yield f"repair has {stream.entry.name}, which has no dead letter queues"
