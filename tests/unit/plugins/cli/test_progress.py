"""`make up` leaves out Pulumi's routine lines, and nothing else."""

import pytest

from messaging.wrapper.progress import is_shown


@pytest.mark.parametrize(
    "line",
    [
        " +  docker:index:Container kafka-1-container created (1s) ",
        " +- docker:index:Container kafka-1-container replaced (0.00s) [diff: ~envs,image]",
        " +  kafka:index:Topic orders-topic created (1s) ",
        " ~  kafka:index:Topic orders-topic updated (1s) [diff: ~config]",
        " -  kafka:index:Topic orders-topic deleted (0.15s) ",
        " +  kafka:index:Topic orders-topic **creating failed** error: no broker",
        " +  pulumi:pulumi:Stack messaging-dev creating (10s) waiting for the Kafka cluster (5 s)",
        "    pulumi:pulumi:Stack messaging-prod running restarting kafka-1: heap 300m -> 310m",
        "  pulumi:pulumi:Stack (messaging-dev):",
        "    warning: alerts have no receiver",
        "    error: the stream catalogue has 1 fault:",
        "    schemas/orders.avsc:1: field created is not in the writer's Order",
        "    localhost:9092 is created",
        "    + 92 created",
        "a line of a later Pulumi",
    ],
)
def test_progress_changes_diagnostics_and_unknown_lines_are_shown(line):
    assert is_shown(f"{line}\n")


@pytest.mark.parametrize(
    "line",
    [
        " +  docker:index:Container kafka-1-container create ",
        " +  docker:index:Container kafka-1-container creating (0s) ",
        " +  pulumi-python:dynamic/messaging:Subject orders-value-subject created (1s) ",
        " +  kafka:index:Topic orders.dlq.poison-topic created (1s) ",
        " ++ docker:index:Container kafka-1-container creating replacement (0s) [diff: ~envs]",
        " -- docker:index:Container kafka-1-container deleted original (1s) ",
        " +  pulumi:pulumi:Stack messaging-dev create warning: alerts have no receiver",
        "    pulumi:pulumi:Stack messaging-dev  ",
        "    pulumi:pulumi:Stack messaging-dev running ",
        "Loading policy packs...: done",
        "",
    ],
)
def test_routine_steps_and_what_the_diagnostics_repeat_are_left_out(line):
    assert not is_shown(f"{line}\n")
