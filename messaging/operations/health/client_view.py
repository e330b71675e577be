"""Asks the questions that need a client of the whole cluster: groups, restores, ACLs and quotas."""

from collections.abc import Callable, Mapping, Sequence
from typing import Any

from messaging.admin.groups import GroupList
from messaging.cluster.roll import NodeFacts
from messaging.operations.health import access, checks, consumers
from messaging.operations.health.answers import Answers, SurveyedNode
from messaging.operations.health.questions import DiagnosisDeadline, Gaps, NoAnswer, Question
from messaging.security.credentials import Login
from messaging.stack import Stack
from messaging.stack.connection import ClusterConnection
from messaging.stack.state import StackState
from messaging.stack.state_file import operator_url

_A_BROKER_IS_SILENT = NoAnswer("not all brokers answer")


class ClientSurvey:
    """These questions start after the groups have answered: that fetches the login, and shows it to work."""

    def __init__(
        self,
        deadline: DiagnosisDeadline,
        stack: Stack,
        connect: Callable[[], ClusterConnection],
        state: StackState,
        groups: Question[GroupList],
    ) -> None:
        def ask(check: Callable[..., list[Any]], *arguments: Any) -> Question[list[Any]]:
            return deadline.ask(lambda: [] if isinstance(groups.answer(), NoAnswer) else check(*arguments))

        self._deadline = deadline
        self._groups = groups
        self._resources = access.in_cluster(stack.all_resources, stack.resources) if state.there else ()
        self._restores = ask(checks.partly_restored, connect)
        self._blocked = ask(checks.blocked, connect)
        own = connect if stack.uses_existing_cluster else stack.connect  # options may name another cluster
        self._acls = ask(access.missing_acls, own, self._resources)
        self._quotas = ask(access.missing_quotas, own, self._resources)
        self._batches: consumers.BatchChecks | None = None
        self._expired = None
        if prometheus := operator_url("prometheusUrl", state.outputs):
            login = None if stack.uses_existing_cluster else Login.of(state.outputs.get("operators"))
            self._expired = deadline.ask(consumers.expired_earlier, prometheus, login)

    def check_batches(self, nodes: Sequence[SurveyedNode], facts: Mapping[str, NodeFacts]) -> None:
        """Starts to read from the stack's own brokers. Call it early: other answers may use up the time."""
        self._batches = consumers.BatchChecks(self._deadline, self._groups, nodes, facts)

    def answers(self, answers: Answers, gaps: Gaps) -> dict[str, Any]:
        """Returns these members of the answers, and adds the open questions to `gaps`."""
        is_whole = answers.all_brokers_answer

        def answer[Answer](question: Question[Answer]) -> Answer | NoAnswer:
            """If a broker does not answer, these would arrive late: does not wait for them."""
            reply = question.answer(float(is_whole))
            is_cut_short = isinstance(reply, NoAnswer) and reply.is_late and not is_whole
            return _A_BROKER_IS_SILENT if is_cut_short else reply

        members: dict[str, Any] = {"managed_prefixes": access.managed_prefixes(self._resources)}
        groups = answer(self._groups)
        if isinstance(groups, NoAnswer):
            what = "consumer groups, the batches that they read next, restores, ACLs and quotas"
            is_explained = answers.is_own and not is_whole  # by a finding, with its advice
            gaps.note(
                what, _A_BROKER_IS_SILENT.reason if is_explained else groups.reason, is_expected=not is_whole
            )
            return members | {"lag": groups}
        # The login to an existing cluster may lack the rights on other people's topics and groups.
        is_limited = not (is_whole and answers.is_own)
        if problems := consumers.problems(groups, answers):
            gaps.note("all consumer groups", problems, is_expected=is_limited)
        if self._batches:
            members["damaged_batches"] = self._batches.damaged(groups.rows, gaps)
        # A Prometheus that does not answer has a finding of its own.
        expired = self._expired.answer() if self._expired else []
        earlier = gaps.known("what groups have skipped in the last day", expired, [], is_expected=True)
        members |= consumers.answers_of(groups.rows, earlier) | {
            "partly_restored": gaps.known("restores", answer(self._restores), (), is_expected=is_limited),
            "blocked": gaps.known("blocked topics", answer(self._blocked), (), is_expected=is_limited),
        }
        if not is_whole:  # a broker that is cut off has old metadata
            gaps.note(
                "ACLs, quotas, and offsets beyond a log's end", _A_BROKER_IS_SILENT.reason, is_expected=True
            )
            return members | {"beyond_end": {}}
        if encrypted := access.count_encrypted(self._resources):
            gaps.note(
                f"{encrypted} of the ACLs and quotas", "the state has them as secrets", is_expected=True
            )
        return members | {
            "missing_acls": gaps.known("the ACLs", self._acls.answer(), []),
            "missing_quotas": gaps.known("the quotas", self._quotas.answer(), []),
        }
