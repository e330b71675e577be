"""Asks everything that a stack declares, at once and with one deadline."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from typing import Any

from messaging.admin import lookup
from messaging.cluster import dns_names, observe
from messaging.cluster.node_findings import newest
from messaging.cluster.roll import MISSING, NodeContainer, NodeFacts
from messaging.conventions import service_table
from messaging.conventions.naming import BROKER
from messaging.errors import CommandError
from messaging.kafka import cluster, configs, protocol
from messaging.kafka.model import Features, View
from messaging.kafka.protocol import Address, NotListeningError, SlowError
from messaging.operations.health import (
    access,
    checks,
    consumers,
    devices,
    hosts,
    inside,
    old_site,
    release_levels,
    secrets_copy,
)
from messaging.operations.health.answers import Answers, ServiceAnswer, SurveyedNode
from messaging.operations.health.client_view import ClientSurvey
from messaging.operations.health.hosts import InspectedContainer
from messaging.operations.health.questions import DiagnosisDeadline, Gaps, NoAnswer, Question
from messaging.operations.health.service_checks import check_of
from messaging.operations.health.waivers import waivers_of
from messaging.security.credentials import Login
from messaging.stack import Stack, engines, platforms
from messaging.stack import state as states
from messaging.stack.connection import ClusterConnection
from messaging.stack.containers import KAFKA_ROLES
from messaging.stack.recovery import Recovery
from messaging.stack.state import StackState
from messaging.stack.state_file import operator_url
from messaging.waiting import until

_HOSTS_SHARE = 0.35
"""The share of the time that the Docker hosts get. Then brokers are asked at their declared address."""
_ELECTION_SECONDS = 12.0
"""How long brokers are asked again for the active controller. After it fails, they need about 10 s."""
_LEVEL_READERS = 4
_NO_LISTENER = "it has no listener for clients"


class Survey:
    """The questions of one diagnosis."""

    def __init__(self, stack: Stack, connect: Callable[[], ClusterConnection], seconds: float) -> None:
        self._stack = stack
        self._connect = connect
        self._deadline = DiagnosisDeadline(seconds)
        self._ask = self._deadline.ask
        self._gaps = Gaps()
        self._is_late = False

    def answers(self) -> Answers:
        """Asks. Raises an error if the stack cannot be read, or if its cluster or all its hosts refuse."""
        stack = self._stack
        reading = self._ask(_read_state, stack, self._connect, self._gaps)
        protocol.import_library()
        state = reading.answer()
        if isinstance(state, NoAnswer):
            if state.error:
                raise state.error
            return Answers(stack=stack.name, unknown={"the stack's state": state.reason})
        is_shared = state.there and len(platforms.names(stack.all_resources)) > 1
        answers = Answers(
            stack=stack.name,
            platform=stack.component if is_shared else "",
            is_own=not stack.uses_existing_cluster,
            declared=state.declared,
            waivers=waivers_of(stack, has_state=state.there),
            recovery=Recovery.in_state(stack.all_resources) if state.there else None,
            has_outdated_secrets=state.there and secrets_copy.is_outdated(stack),
            seconds=self._deadline.seconds,
        )
        groups = self._ask(consumers.listed, self._connect)
        returned = self._ask(old_site.ask, stack, groups.answer) if state.there else None
        as_client = ClientSurvey(self._deadline, stack, self._connect, state, groups)
        records = dns_names.records_in(state.outputs)
        lookups = {name: self._ask(dns_names.look_up, name, address) for name, address in records.items()}
        services = self._ask_services(state, is_own=answers.is_own)
        answers = (
            self._own_cluster(answers, state, as_client)
            if answers.is_own
            else self._existing_cluster(answers)
        )
        answers = replace(answers, **services())
        answers = replace(answers, **as_client.answers(answers, self._gaps))
        names = [self._known(f"where {name} leads", lookups[name], None) for name in lookups]
        return replace(
            answers,
            dns_names=[*filter(None, names)],
            old_site=returned.answer(float(answers.all_brokers_answer)) if returned else None,
            unknown=self._gaps.unknown,
            skipped=self._gaps.skipped,
            is_late=self._is_late,
        )

    def of_nodes(self) -> Answers:
        """Asks only Kafka's nodes and their hosts, which answer at once even while clients stand still."""
        protocol.import_library()
        state = states.of(self._stack.resources)
        answers = Answers(stack=self._stack.name, declared=state.declared, seconds=self._deadline.seconds)
        is_shared = len(platforms.names(self._stack.all_resources)) > 1
        return self._own_cluster(replace(answers, platform=self._stack.component if is_shared else ""), state)

    def _known[Answer, Default](
        self, what: str, question: Question[Answer], default: Default
    ) -> Answer | Default:
        """Returns the answer; without one, notes that it is unknown."""
        return self._gaps.known(what, question.answer(), default)

    def _ask_services(self, state: StackState, *, is_own: bool) -> Callable[[], dict[str, Any]]:
        """Starts the questions to all parts but Kafka's nodes. Returns a function that collects answers."""
        stack = self._stack
        declared = state.declared
        outputs = state.outputs
        login = Login.of(outputs.get("operators")) if is_own else None
        questions: dict[str, Question[Any]] = {}
        for name, check, output in (
            ("backends_down", checks.backends_down, "loadBalancerUrl"),
            ("unscraped", checks.unscraped, "prometheusUrl"),
        ):
            if address := operator_url(output, outputs):
                questions[name] = self._ask(check, address, login)
        if is_own and declared.registry_user and (stack.component or not outputs):
            self._gaps.note("the subjects", f"{declared.registry} asks for a password", is_expected=True)
        elif declared.registry or "schemaRegistryUrl" in outputs or not is_own:
            questions["subjects"] = self._ask(checks.subjects, stack, declared)
        if outputs and devices.log_in(stack):
            questions["devices"] = self._ask(devices.ask, stack, self._connect)
        containers = {item.role: item for item in state.objects if item.kind == "container"}
        statuses = {
            entry.role: self._ask(check_of(entry.role).ask, stack, containers[entry.role])
            for entry in service_table.SERVICES
            if entry.health and entry.role in containers
        }
        names = sorted(declared.subjects) if "subjects" in questions else []
        shares = filter(None, (names[start::_LEVEL_READERS] for start in range(_LEVEL_READERS)))
        readers = [self._ask(checks.levels, stack, declared, share) for share in shares]

        def collect() -> dict[str, Any]:
            expiry = checks.next_expiry(stack.resources) if is_own and outputs else None
            answers = {name: question.answer() for name, question in questions.items()}
            levels: dict[str, str | None] = {}
            if isinstance(answers.get("subjects"), frozenset):
                for reader in readers:
                    levels |= self._known("the subjects' compatibility levels", reader, {})
            services = {
                role: ServiceAnswer(containers[role].name, status.answer())
                for role, status in statuses.items()
            }
            return answers | {"levels": levels, "expiry": expiry, "services": services}

        return collect

    def _existing_cluster(self, answers: Answers) -> Answers:
        def find() -> tuple[str, dict[int, Address]]:
            platform, reader = self._connect()
            return platform.cluster_id, {
                broker.id: Address(host=broker.host, port=broker.port, login=reader.login)
                for broker in reader.metadata(lookup.deadline()).brokers
            }

        answer = self._ask(find).answer()
        if isinstance(answer, NoAnswer):
            if answer.error:
                raise answer.error
            self._gaps.note("the cluster's brokers", answer.reason)
            return answers
        cluster_id, brokers = answer
        nodes = [SurveyedNode(number, str(address), broker=True) for number, address in brokers.items()]
        addresses = {str(address): address for address in brokers.values()}
        return replace(answers, nodes=nodes, facts=self._facts(nodes, addresses, cluster_id))

    def _own_cluster(
        self, answers: Answers, state: StackState, as_client: ClientSurvey | None = None
    ) -> Answers:
        stack = self._stack
        declared = state.declared
        places = engines.addresses(stack, stack.resources if stack.section("hosts") else ())
        lists = {
            host: self._ask(hosts.containers, host, address, stack.owner, declared.networks)
            for host, address in places.items()
        }
        examinations = {host: self._ask(self._examine, lists[host], places[host]) for host in places}

        def listed_within(share: float) -> dict[str, InspectedContainer]:
            return _by_name([seen for listed in lists.values() for seen in listed.answer_or((), share)])

        early = listed_within(_HOSTS_SHARE if declared.addresses else 2 * _HOSTS_SHARE)
        patience = hosts.probe_seconds(self._deadline.seconds)
        addresses = {name: replace(at, patience=patience) for name, at in _addresses(early, state).items()}
        nodes = _nodes(early, state)
        within = inside.InsideSurvey(self._deadline, early, places)
        brokers = {node.name: (node.id, addresses[node.name]) for node in nodes if node.name in addresses}
        details = {name: self._ask(_settings_and_features, *broker) for name, broker in brokers.items()}
        moves = {name: self._ask(cluster.reassignments, address) for name, address in addresses.items()}
        resources = access.in_cluster(stack.all_resources, stack.resources) if state.there else ()
        logins = {name: self._ask(access.missing_logins, addresses[name], resources) for name in brokers}
        facts = self._facts(nodes, addresses)
        led = [name for name in brokers if not isinstance(facts[name].quorum, str) and facts[name].answers]
        facts = self._after_election(nodes, facts, lambda: within.with_quorum(nodes, declared.voters, facts))
        if as_client:
            as_client.check_batches(nodes, facts)
        if not early:  # a slow host may have answered meanwhile
            early = listed_within(2 * _HOSTS_SHARE)
            within = inside.InsideSurvey(self._deadline, early, places)
        serving = [name for name in brokers if facts[name].answers]
        known = {
            name: answer
            for name in serving
            if (answer := self._known(f"the settings of {name}", details[name], None))
        }
        features = {name: answer[2] for name, answer in known.items()}
        # This starts a tool in a broker's container, so it is skipped if the cluster is in trouble.
        is_whole = len(known) == len(brokers) and known.keys() <= early.keys()
        place = {name: places[inspected.host] for name, inspected in early.items()}
        release = self._ask(release_levels.ask, stack, place, features if is_whole else {})

        silent = {host: why for host in lists if isinstance(why := lists[host].answer(), NoAnswer)}
        if len(silent) == len(lists) and all(why.error for why in silent.values()):
            raise next(why.error for why in silent.values() if why.error)
        examined = [
            self._known(f"the process of {inspected.name}", question, inspected)
            for examination in examinations.values()
            for inspected, question in examination.answer_or(())
        ]
        containers = _missing(state, silent) | _by_name(examined)
        for name in serving:
            if (seen := containers.get(name)) and seen.container.runs and not (seen.disk and seen.clock):
                self._gaps.note(f"the disk and the clock of {name}", "its container did not report them")
        if not nodes and containers.keys() - early.keys():
            self._gaps.note("Kafka's nodes", "the Docker host answered too late")
        elif not nodes and not silent:
            raise CommandError(
                f"the stack {stack.name} has no broker here. Make it: `pulumi up --stack {stack.name}`"
            )
        # On a busy host, the tool outlives the first deadline; the container keeps its answer.
        levels = release.answer() if is_whole else NoAnswer("not all nodes answer")
        released = self._gaps.known("whether an upgrade is unfinished", levels, {}, is_expected=True)
        moving = self._known("the partition reassignments", moves[led[0]], {}) if led else {}
        return replace(
            answers,
            hosts={host: _why_silent(places[host], silent.get(host)) for host in places},
            containers=containers,
            **within.answers(nodes, facts, self._gaps),
            nodes=nodes,
            facts={
                name: replace(fact, container=containers[name].container if name in containers else None)
                for name, fact in facts.items()
            },
            missing_logins={
                name: users
                for name in known
                if (users := self._known(f"the logins on {name}", logins[name], None)) is not None
            },
            features=[*features.values()],
            released=released,
            moving=[f"{topic}-{number}" for topic, number in sorted(moving)],
            defaults={name: answer[0] for name, answer in known.items()},
            settings={name: answer[1] for name, answer in known.items()},
        )

    def _examine(
        self, listed: Question[list[InspectedContainer]], address: str
    ) -> list[tuple[InspectedContainer, Question[InspectedContainer]]]:
        timeout = self._deadline.seconds
        return [(seen, self._ask(hosts.examine, seen, address, timeout)) for seen in listed.answer_or(())]

    def _facts(
        self, nodes: Sequence[SurveyedNode], addresses: Mapping[str, Address], cluster_id: str = ""
    ) -> dict[str, NodeFacts]:
        def look(address: Address) -> View:
            return cluster.read_view(address, cluster_id=cluster_id)

        views = {name: self._ask(look, address) for name, address in addresses.items()}
        quorums = {name: self._ask(cluster.quorum, address) for name, address in addresses.items()}
        silent = {name: why for name in views if isinstance(why := views[name].answer(), NoAnswer)}
        late = {name for name, why in silent.items() if why.is_late}
        closed = {name for name, why in silent.items() if isinstance(why.error, NotListeningError)}
        slow = {name for name, why in silent.items() if isinstance(why.error, SlowError)}
        self._is_late = bool(views) and late == views.keys()
        return {
            node.name: NodeFacts(
                container=None,
                view=_or_reason(views.get(node.name)),
                quorum=_or_reason(quorums.get(node.name)),
                address=addresses.get(node.name),
                is_closed=node.name in closed,
                is_slow=node.name in slow,
                is_late=node.name in late,
            )
            for node in nodes
        }

    def _after_election(
        self,
        nodes: Sequence[SurveyedNode],
        facts: dict[str, NodeFacts],
        by_metrics: Callable[[], dict[str, NodeFacts]],
    ) -> dict[str, NodeFacts]:
        """Asks again while no broker knows an active controller, so that an election is not an outage."""
        serving = {name: fact.address for name, fact in facts.items() if fact.answers and fact.address}

        def ask() -> dict[str, NodeFacts]:
            quorums = {name: self._ask(cluster.quorum, address) for name, address in serving.items()}
            if is_led(measured := by_metrics()):
                return measured
            return facts | {name: replace(facts[name], quorum=_or_reason(quorums[name])) for name in serving}

        def is_led(known: Mapping[str, NodeFacts]) -> bool:
            return newest(nodes, known)[1] is not None

        if is_led(facts) or not serving or not self._deadline.left():
            return facts
        return until(ask, done=is_led, seconds=min(_ELECTION_SECONDS, self._deadline.left()), pause=0.2)


def _or_reason[Answer](question: Question[Answer] | None) -> Answer | str:
    answer = question.answer() if question else NoAnswer(_NO_LISTENER)
    return answer.reason if isinstance(answer, NoAnswer) else answer


def _read_state(stack: Stack, connect: Callable[[], ClusterConnection], gaps: Gaps) -> StackState:
    """Returns the last saved state, even during a run."""
    if stack.lacks_login:
        stack.use_login(connect())
    _ = stack.owner, stack.uses_existing_cluster  # both may have to start Pulumi
    try:
        state = states.of(stack.resources)
        why = f"Pulumi knows no stack {stack.name}"
    except CommandError as error:
        state = StackState()
        why = str(error)
    if not state.there:
        gaps.note("what the stack has deployed", why, is_expected=True)
    return state


def _why_silent(address: str, why: NoAnswer | None) -> NoAnswer | None:
    return NoAnswer(f"{why.reason} from {address}") if why and why.is_late and address else why


def _by_name(containers: Sequence[InspectedContainer]) -> dict[str, InspectedContainer]:
    """Indexes containers. A node that moves may be on two hosts: then the one that runs counts."""
    return {
        inspected.name: inspected
        for inspected in sorted(containers, key=lambda inspected: (inspected.container.runs, inspected.name))
    }


def _missing(state: StackState, silent: Mapping[str, NoAnswer]) -> dict[str, InspectedContainer]:
    """Returns the declared containers of the hosts that answer, as if all were missing."""
    missing = NodeContainer(state=MISSING, built_from="")
    return {
        item.name: InspectedContainer(name=item.name, role=item.role, host=item.host, container=missing)
        for item in state.objects
        if item.kind == "container" and item.host not in silent
    }


def _nodes(containers: Mapping[str, InspectedContainer], state: StackState) -> list[SurveyedNode]:
    """Returns the nodes that the state or a host has."""
    ids = state.declared.node_ids | {name: inspected.node_id for name, inspected in containers.items()}
    roles = {item.name: item.role for item in state.objects if item.kind == "container"}
    roles |= {name: inspected.role for name, inspected in containers.items()}
    return sorted(
        SurveyedNode(ids.get(name, 0), name, role == BROKER)
        for name, role in roles.items()
        if role in KAFKA_ROLES
    )


def _addresses(by_name: Mapping[str, InspectedContainer], state: StackState) -> dict[str, Address]:
    """Returns each broker's address: the one that its container advertises, or else the declared one."""
    containers = observe.prefer_operator_listener(
        {name: inspected.container for name, inspected in by_name.items()}
    )
    advertised = {name: node.advertised for name, node in containers.items() if node.advertised}
    return {**state.declared.addresses, **advertised}


def _settings_and_features(broker: int, address: Address) -> tuple[dict[str, str], dict[str, str], Features]:
    (defaults,) = cluster.configuration(
        address, configs.BROKER, [cluster.WHOLE_CLUSTER], dynamic=True
    ).values()
    return defaults, cluster.own_settings(address, broker), cluster.features(address)
