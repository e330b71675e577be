"""How the diagnosis judges the backup service's status."""

import time
from dataclasses import replace

import pytest

from messaging.admin.backup_status import BackupStatus
from messaging.cluster.findings import Severity
from messaging.cluster.roll import NodeContainer
from messaging.operations.health.answers import Answers, ServiceAnswer
from messaging.operations.health.diagnosis import Diagnosis
from messaging.operations.health.hosts import InspectedContainer
from messaging.operations.health.questions import NoAnswer
from messaging.operations.health.service_checks import judge_services
from messaging.report.drift import HealthFinding

WELL = BackupStatus(store="s3://acme/prod", point=7, point_at=1, complete_at=1)
REFUSED = "the store s3://acme/prod refuses the login"


def answers(status):
    return Answers(stack="prod", services={"backup": ServiceAnswer("kafka-backup", status)} if status else {})


def test_health_shows_the_age_of_the_last_point():
    status = replace(WELL, point_at=int(time.time() - 130) * 1000)
    diagnosis = Diagnosis(findings=(), answers=answers(status), view=None, quorum=None)

    assert [*judge_services(answers(status), ())] == []
    assert "backup: last restore point 2 min ago, in s3://acme/prod" in diagnosis.summary()
    assert 130 <= diagnosis.plain()["backup"]["ageSeconds"] < 180
    assert "backup" not in replace(diagnosis, answers=answers(None)).plain()


@pytest.mark.parametrize(
    ("status", "kind", "named"),
    [
        (replace(WELL, is_behind=True, error=REFUSED), "backup-behind", REFUSED),
        (BackupStatus(is_behind=True), "backup-behind", "no complete restore point"),
        (replace(WELL, error=REFUSED), "backup-failing", REFUSED),
        (
            replace(WELL, damaged_batches=("t-3 is damaged",), error="t-3 is damaged."),
            "backup-stopped",
            "t-3",
        ),
        (replace(WELL, gaps=("orders-3 lacks 5 to 9",)), "backup-gap", "orders-3"),
        (replace(WELL, damage=("points/7 is missing",)), "backup-damaged", "verify --deep --stack prod"),
        (NoAnswer("it is not running", OSError()), "backup-failing", "docker logs kafka-backup"),
    ],
)
def test_a_fault_of_the_backup_degrades_the_platform_and_is_no_drift(status, kind, named):
    (finding,) = judge_services(answers(status), ())

    assert (finding.kind, finding.status) == (kind, Severity.DEGRADED)
    assert named in finding.text
    assert not HealthFinding.of_json(finding.plain()).is_drift


def test_backup_status_is_unknown_while_the_service_starts():
    container = NodeContainer(state="running", built_from="", health="starting")
    containers = {
        "kafka-backup": InspectedContainer(name="kafka-backup", role="backup", host="", container=container)
    }

    (finding,) = judge_services(replace(answers(NoAnswer("refused", OSError())), containers=containers), ())

    assert finding.status == Severity.UNKNOWN


def test_a_late_answer_is_unknown_and_a_stopped_container_is_reported_once():
    (late,) = judge_services(answers(NoAnswer("no answer within 8 s")), ())

    assert late.status == Severity.UNKNOWN
    assert [*judge_services(answers(NoAnswer("it is not running", OSError())), {"kafka-backup"})] == []
