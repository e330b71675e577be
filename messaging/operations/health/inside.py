"""Asks the questions that look into the nodes of a stack's own cluster: their ports and their files."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from itertools import islice
from typing import Any

from messaging.cluster import data_folder, node_metrics, routes
from messaging.cluster.data_folder import DataFolder
from messaging.cluster.node_findings import newest
from messaging.cluster.roll import NodeFacts
from messaging.conventions.naming import BROKER
from messaging.docker.node_files import NodeFiles
from messaging.kafka import cluster, replica_reads
from messaging.kafka.protocol import Address
from messaging.operations.health import hosts, ports
from messaging.operations.health.answers import SurveyedNode
from messaging.operations.health.hosts import InspectedContainer
from messaging.operations.health.questions import DiagnosisDeadline, Gaps, NoAnswer
from messaging.stack import engines
from messaging.stack.containers import KAFKA_ROLES

_HELPER_SECONDS = 2
_MOST_INDEX_TRIALS = 128


class InsideSurvey:
    """The questions to the containers of Kafka's nodes. They start at once."""

    def __init__(
        self,
        deadline: DiagnosisDeadline,
        containers: Mapping[str, InspectedContainer],
        places: Mapping[str, str],
    ) -> None:
        """`places` has the address of each Docker host."""
        self._ask = deadline.ask
        self._seconds = hosts.probe_seconds(deadline.seconds)
        nodes = {name: seen for name, seen in containers.items() if seen.role in KAFKA_ROLES}
        self._engines = {name: places[seen.host] for name, seen in nodes.items()}
        self._running = {name: seen for name, seen in nodes.items() if seen.container.state == "running"}
        brokers = {
            name: seen.container.settings for name, seen in self._running.items() if seen.role == BROKER
        }
        wanted = list(routes.routes_between(brokers))
        self._routes = [
            (name, own, self._ask(ports.try_from_broker, name, self._engines[name], own, self._seconds))
            for name in brokers
            if (own := [route for route in wanted if route.source == name])
        ] + [
            (route.target, [route], self._ask(ports.try_from_here, route, self._seconds))
            for route in wanted
            if route.source == routes.THIS_MACHINE
        ]
        # A command that ends while it creates a container for a stopped node would leave that behind.
        readable = nodes if deadline.left() > _HELPER_SECONDS else self._running
        is_stopped = all(seen.container.state == "exited" for seen in containers.values())
        self._folders = {
            name: self._ask(read_folder, name, self._engines[name])
            for name, seen in readable.items()
            if not (is_stopped or seen.container.state == "paused" or seen.container.missing_folder)
        }

    def with_quorum(
        self, nodes: Sequence[SurveyedNode], voters: Iterable[str], facts: dict[str, NodeFacts]
    ) -> dict[str, NodeFacts]:
        """Adds the quorum as the nodes' own metrics show it, for those that follow an elected leader."""
        ids = {node.name: node.id for node in nodes}
        questions = {
            name: self._ask(ports.allegiance, name, self._engines[name], self._seconds)
            for name in self._running
        }
        followed = {ids[name]: own for name in questions if (own := questions[name].answer_or(None))}
        quorum = node_metrics.elected(followed, [ids[name] for name in voters if name in ids])
        return {
            name: replace(fact, quorum=quorum)
            if quorum and followed.get(ids[name]) == (quorum.leader_id, quorum.epoch)
            else fact
            for name, fact in facts.items()
        }

    def answers(
        self, nodes: Sequence[SurveyedNode], facts: Mapping[str, NodeFacts], gaps: Gaps
    ) -> dict[str, Any]:
        """Returns these members of the answers, and adds the open questions to `gaps`."""
        serving = {name: fact.address for name, fact in facts.items() if fact.answers and fact.address}
        view, _ = newest(nodes, facts)
        best = next((serving[name] for name in serving if facts[name].view is view), None)
        short = {part.topic for part in view.partitions if part.is_under_min} if view else ()
        eligible = self._ask(cluster.complete_replicas, best, short) if best and short else None
        for name in (node.name for node in nodes if node.name not in self._folders):
            if name not in self._engines:
                why = "its Docker host has not listed it in time"
                gaps.note(f"the files and ports of {name}", why, is_expected=name not in serving)
            else:
                gaps.note(f"the files of {name}", "its container does not run", is_expected=True)
        folders = self._tried_folders(serving, gaps)
        is_open: dict[routes.Route, bool] = {}
        for name, wanted, tried in self._routes:
            answer = tried.answer()
            if not isinstance(answer, NoAnswer):
                is_open |= answer
                if len(answer) < len(wanted):
                    answer = NoAnswer("its container could not try them all")
            gaps.known(f"the ports of {name}", answer, None, is_expected=name not in serving)
        complete = (
            gaps.known("the eligible leaders", eligible.answer(), None, is_expected=True) if eligible else {}
        )
        return {"routes": is_open, "folders": folders, "eligible": complete}

    def _tried_folders(self, serving: Mapping[str, Address], gaps: Gaps) -> dict[str, DataFolder]:
        """Returns the data folders, with the indexes through which a broker fails to read as damaged."""
        folders = {}
        trials = {}
        for name, question in self._folders.items():
            is_well = name in serving or (name in self._running and self._running[name].role != BROKER)
            if folder := gaps.known(f"the files of {name}", question.answer(), None, is_expected=not is_well):
                folders[name] = folder
                newest_indexes = dict(islice(folder.index_trials.items(), _MOST_INDEX_TRIALS))
                if newest_indexes and name in serving:
                    trials[name] = self._ask(replica_reads.failing_indexes, serving[name], newest_indexes)
                if older := len(folder.index_trials) - len(newest_indexes):
                    why = f"only the newest {_MOST_INDEX_TRIALS} are tried"
                    gaps.note(f"reads through {older} older index files of {name}", why, is_expected=True)
        for name, trial in trials.items():
            failing = gaps.known(f"the index files of {name}", trial.answer(), ())
            folders[name] = replace(folders[name], damaged_indexes=(*folders[name].damaged_indexes, *failing))
        return folders


def read_folder(name: str, address: str) -> DataFolder:
    """Lists a node's data folder."""
    with engines.client_of(address) as client:
        return data_folder.read(NodeFiles(client, name).run(data_folder.LISTING))
