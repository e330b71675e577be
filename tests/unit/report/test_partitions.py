"""The warning about added partitions."""

from unittest.mock import MagicMock

import pulumi
import pytest

from messaging.components import deployed_comparison
from messaging.conventions import tokens
from messaging.report import assemble, markdown
from messaging.report.preview import Preview, Step
from messaging.streams.model import TopicSpec


@pytest.mark.parametrize(
    ("name", "before", "count"),
    [
        pytest.param("doors", {"name": "doors", "partitions": 6.0}, 1, id="grows"),
        pytest.param("doors", {"name": "doors", "partitions": 9}, 0, id="stays"),
        pytest.param("doors", {}, 0, id="new"),
        pytest.param("doors", {"name": "gates", "partitions": 6}, 0, id="renamed"),
        pytest.param("doors.dlq.poison", {"name": "doors.dlq.poison", "partitions": 6}, 0, id="queue"),
    ],
)
def test_preview_warns_only_if_a_deployed_stream_gets_more_partitions(monkeypatch, name, before, count):
    warnings = []
    monkeypatch.setattr(pulumi.log, "warn", lambda text, _: warnings.append(text))
    topic = TopicSpec(name=name, partitions=9, replication_factor=1, config={})

    deployed_comparison.warn_of_topic(MagicMock(), topic, before, None, ())

    assert len(warnings) == count
    assert all("6 -> 9 moves keys of doors" in text and "cannot be undone" in text for text in warnings)


def test_report_without_a_state_warns_of_more_partitions_than_the_base_has(monkeypatch, tmp_path):
    def planned(partitions):
        inputs = {"name": "doors", "partitions": partitions}
        return Preview(
            steps=(
                Step(
                    operation="create",
                    urn="urn:pulumi:dev::shop::any:index:Type::doors",
                    type=tokens.TOPIC,
                    new=inputs,
                ),
            )
        )

    monkeypatch.setattr(assemble, "_read_extra", lambda _: (planned(6), ""))

    assert "moves keys of doors" in markdown.comment("prod", assemble.compare(planned(9), tmp_path, ""))
