"""SharedPlatform: the platform of another stack, on which a team declares streams under its prefix."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

import pulumi
import pulumi_kafka as kafka

from messaging.components import judges
from messaging.components.declarations import Applications, Declarations, refusal
from messaging.components.dynamic.existing import login_inputs
from messaging.components.dynamic.provider import STAND_IN_TEXT, stand_ins
from messaging.components.event_stream import StreamTarget
from messaging.components.existing_cluster import provider_login
from messaging.components.moves.platforms import prefix_outputs
from messaging.components.plan import teams as team_plan
from messaging.components.plan.client import ClientAddresses
from messaging.components.runtime import platform_addresses, policy_check, sdk, unknown
from messaging.components.runtime.options import component_options, is_protected
from messaging.config.argument_types import OverridesArgs
from messaging.config.settings import RegistryAccess
from messaging.conventions import tokens
from messaging.errors import MessagingError
from messaging.security import team_access, teams
from messaging.security.team_access import TeamLogin
from messaging.streams import model
from messaging.streams.topics import TopicConstraints


class SharedPlatform(pulumi.ComponentResource):
    """The platform of another stack, on which a team declares streams and clients under its prefix.

    Pass it as ``platform`` to ``Stream`` and ``Client``. The team's stack needs no Docker engine.
    """

    bootstrap_servers: pulumi.Output[str]
    """Kafka's ``bootstrap.servers`` for clients outside the platform's Docker network."""
    schema_registry_url: pulumi.Output[str]
    """The Schema Registry's URL. A platform on several hosts has several, separated by commas."""
    cluster_id: pulumi.Output[str]
    """Kafka's cluster id."""

    def __init__(
        self,
        name: str,
        access: pulumi.Input[Any],
        opts: pulumi.ResourceOptions | None = None,
        *,
        deleted: Sequence[str] = (),
        adopt: Sequence[str] = (),
        overrides: Mapping[str, OverridesArgs] | None = None,
    ) -> None:
        """Connects to the platform with the team's login.

        Args:
            name: The component's name in Pulumi.
            access: The secret that ``KafkaPlatform.team()`` returned, usually from a ``StackReference``.
            opts: Pulumi's resource options. ``protect`` protects the team's topics and subjects.
            deleted: The streams and dead letter queues that may be deleted with their messages.
            adopt: Existing topics that this stack takes over. Each must belong to one of its streams.
            overrides: Confirms changes that delete messages, each by the name that its refusal gives.
        """
        faults = [
            f"{argument} must be a list of names"
            for argument, names in (("deleted", deleted), ("adopt", adopt))
            if not isinstance(names, list | tuple) or not all(isinstance(topic, str) for topic in names)
        ]
        try:
            confirmed = {
                change: f"{why['reason']} (approved by {why['approved_by']})"
                for change, why in (overrides or {}).items()
            }
        except AttributeError, KeyError, TypeError:
            faults.append("overrides must be a dictionary that has a reason and approved_by for each change")
        run = judges.current()
        try:
            values = _wait_for(access)
        except MessagingError as error:
            faults.append(str(error))
        if faults:
            raise refusal("SharedPlatform", name, faults)
        if values["team"]:
            login = TeamLogin.of(values["stack"]).credentials(values["authorities"])
            brokers = platform_addresses.OtherBrokers(values["bootstrapServers"], login)
            policy_check.enforce_platform(run.policies, name, values["environment"], brokers)
        super().__init__(tokens.SHARED_PLATFORM, name, None, component_options("SharedPlatform", name, opts))
        servers, registry, trust = (
            values[key] for key in ("bootstrapServers", "schemaRegistryUrl", "authorities")
        )
        prefix = run.moves.prefix_for(name, opts)
        run.moves.add_platform(
            name,
            prefix,
            tokens.SHARED_PLATFORM,
            cluster_id=values["clusterId"],
            servers=servers,
            streams=lambda: self.declarations.entries,
            deleted=deleted,
            overrides=confirmed,
        )
        stack = TeamLogin.of(values["stack"])
        provider = kafka.Provider(
            f"{prefix}provider",
            bootstrap_servers=servers.split(",") if values["team"] else unknown.hide(servers),
            **unknown.hide(provider_login(stack.credentials(trust))),
            opts=pulumi.ResourceOptions(parent=self),
        )
        has_login = registry.startswith("https:")
        self.declarations: Declarations = _TeamDeclarations(
            team=values["team"],
            platform=self,
            label=f"SharedPlatform {name!r}",
            environment=values["environment"],
            promises=TopicConstraints(
                brokers=int(values["brokers"]),
                replication_factor=int(values["replicationFactor"]),
                min_insync_replicas=int(values["minInsyncReplicas"]),
                largest_bytes=int(values["largestBytes"]),
                is_durable=values["durable"],
                has_other_topics=True,
            ),
            target=StreamTarget(
                provider=provider,
                registry=RegistryAccess(
                    url=registry, user=stack.username, password=stack.password, trust=trust
                )
                if has_login
                else RegistryAccess(url=registry),
                identity=None,
                depends_on=[],
                protect_data=values["protectData"] or is_protected(opts),
                adopted=tuple(adopt),
                prefix=prefix,
            ),
            ready=[],
            check_inputs={
                "brokers": servers,
                "clusterId": values["clusterId"],
                "overrides": confirmed,
                "login": pulumi.Output.secret(login_inputs(stack.credentials(trust))),
            },
            applications=_applications(values),
            deleted=tuple(deleted),
        )
        self.declarations.guard_removals()
        sdk.wait_for_calls_first()
        outputs = {
            key: unknown.hide(values[key]) for key in ("bootstrapServers", "schemaRegistryUrl", "clusterId")
        }
        self.bootstrap_servers, self.schema_registry_url, self.cluster_id = (
            pulumi.Output.from_input(value) for value in outputs.values()
        )
        outputs |= prefix_outputs(name, prefix)
        self.register_outputs(outputs | {"team": values["team"], "environment": values["environment"]})


@dataclass(kw_only=True, eq=False)
class _TeamDeclarations(Declarations):
    team: str
    """The team's name. Empty while a preview does not know it."""

    def plan(self, declared: model.Catalogue) -> tuple[tuple[model.TopicSpec, ...], list[str]]:
        """Plans the topics, and also refuses what the team's login may not do."""
        topics, faults = super().plan(declared)
        return topics, [*team_plan.stream_faults(self.team, declared), *faults]


class _SameLogin(dict[str, Any]):
    """Gives every Client the login of the team's applications: Kafka cannot let a team grant rights."""

    def __contains__(self, _service: object) -> bool:
        return True

    def __missing__(self, _service: str) -> Any:
        return next(iter(self.values()))


def _applications(values: Mapping[str, Any]) -> Applications:
    login = TeamLogin.of(values["applications"])
    connection = ClientAddresses(
        servers=values["bootstrapServers"],
        registry=values["schemaRegistryUrl"],
        protocol="SSL" if login.certificate else "SASL_SSL",
        mechanism="" if login.certificate else team_access.MECHANISM,
    )
    keys = ("certificate", "key") if login.certificate else ("username", "password")
    secret = pulumi.Output.secret(unknown.hide({key: getattr(login, key) for key in keys}))
    logins = _SameLogin({teams.application_user(values["team"]): secret})
    return Applications(inside=connection, outside=connection, trust=values["authorities"], logins=logins)


def _wait_for(access: pulumi.Input[Any]) -> Mapping[str, Any]:
    """Returns what ``team()`` exported, or stand-ins in a preview that does not know it yet."""
    output = pulumi.Output.from_input(access)
    try:
        is_known, value = sdk.wait_for(output.is_known()), sdk.wait_for(output.future())
    except KeyError as error:
        sdk.forget_failure(error)
        raise MessagingError(
            f"the platform's stack has no output {error}. Export kafka.team(…) there under this name, and "
            "run `pulumi up` there first"
        ) from None
    if is_known:
        return team_access.checked(value)
    pulumi.log.warn(
        "the team's access is not known yet. This preview checks neither prefix nor cluster, and shows "
        "streams as updates. `pulumi up` runs all checks"
    )
    stand_ins.add("access")
    return team_access.stand_in(STAND_IN_TEXT)
