"""Tells a preview that the first gate of a rolling restart would refuse, however long it waited."""

import os
from collections import defaultdict

from messaging.cluster import roll
from messaging.cluster.node_findings import judge_nodes
from messaging.components.dynamic.gate_nodes import MOVES_FROM, facts_of, nodes_of, own_node
from messaging.components.dynamic.inputs import GateInputs
from messaging.components.dynamic.provider import stack_name
from messaging.conventions.naming import REPAIRING
from messaging.texts.phrases import join_phrases, phrase

_earlier: dict[str, dict[str, bool]] = defaultdict(dict)
"""By cluster: the nodes whose gates this run has checked, and whether each restarts."""


def refusals(olds: GateInputs, news: GateInputs, *, restarts: bool) -> list[str]:
    """Refuse the restart of a node while another one is down that the update does not bring back first.

    Call it for each gate, in the order of the rolling restart.
    """
    earlier = _earlier[str(news.get("clusterId"))]
    is_first = restarts and not any(earlier.values())
    before = {*earlier}
    earlier[news["node"]] = restarts
    if not is_first or MOVES_FROM in news or os.environ.get(REPAIRING):
        return []
    target = own_node(news)
    nodes = nodes_of(news)
    facts = facts_of(olds, news)
    containers = ((node, facts[node.name].container) for node in nodes if node.name in before)
    if any(container and not node.is_built(container) for node, container in containers):
        return []  # that node gets a new container first, which may be all that the cluster lacks
    verdict = roll.decide(target, nodes, facts)
    if not verdict.hopeless:
        return []
    causes = [finding.text for finding in judge_nodes(nodes, facts, stack=stack_name())] or verdict.reasons
    lines = [
        f"this update restarts {target.name}, which would interrupt clients now:",
        *(phrase("  - ", cause) for cause in causes),
        *filter(None, [verdict.advice]),
    ]
    return [join_phrases("\n", lines)]
