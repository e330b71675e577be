"""Tests a node's configuration. The platform tests show that Kafka accepts it."""

import re
from dataclasses import replace

import pytest

from messaging.components.plan import broker_properties, topology


def environment_of(settings, number=0):
    planned = topology.plan(settings)
    return broker_properties.environment(planned.nodes[number], planned, settings)


def with_properties(settings, added):
    """Returns the settings with additional broker properties."""
    return replace(settings, cluster=replace(settings.cluster, kafka_settings=added))


@pytest.fixture
def variables(dev):
    return environment_of(dev)


def test_each_listener_is_bound_advertised_and_mapped(variables):
    assert variables["KAFKA_LISTENERS"] == (
        "CONTROLLER://0.0.0.0:9093,INTERNAL://0.0.0.0:29092,CLIENT://0.0.0.0:9092,EXTERNAL://0.0.0.0:19092"
    )
    assert variables["KAFKA_ADVERTISED_LISTENERS"] == (
        "INTERNAL://kafka-dev:29092,CLIENT://kafka-dev:9092,EXTERNAL://localhost:9092"
    )
    assert variables["KAFKA_LISTENER_SECURITY_PROTOCOL_MAP"] == (
        "CONTROLLER:PLAINTEXT,INTERNAL:PLAINTEXT,CLIENT:PLAINTEXT,EXTERNAL:PLAINTEXT"
    )


def test_no_name_has_a_single_letter_between_underscores(variables):
    """The images turn such names into different properties."""
    assert not [name for name in variables if re.search(r"_[A-Z]_", name)]


def test_environment_has_no_jvm_options_that_tools_would_inherit(variables):
    assert not {"KAFKA_HEAP_OPTS", "KAFKA_OPTS", "KAFKA_JMX_OPTS", "KAFKA_JMX_PORT", "JMX_PORT"} & set(
        variables
    )


def test_heap_and_jmx_are_arguments_of_the_start_command(dev):
    node = topology.plan(replace(dev, port_offset=7)).nodes[0]

    command = broker_properties.start_command(node, topology.plan(dev), dev)

    assert "/etc/confluent/docker/run" in command
    assert "KAFKA_HEAP_OPTS=-Xms512m -Xmx512m" in command
    assert "KAFKA_JMX_PORT=9108" in command
    assert "KAFKA_JMX_HOSTNAME=localhost" in command


def test_offsets_outlast_any_retention(variables):
    assert int(variables["KAFKA_OFFSETS_RETENTION_MINUTES"]) >= 100 * 365 * 24 * 60


def test_dynamic_settings_are_not_in_the_environment(dev):
    added = {"log.retention.ms": "1000", "num.io.threads": "4", "queued.max.requests": "700"}

    variables = environment_of(with_properties(dev, added))
    dynamic = broker_properties.dynamic(with_properties(dev, added))

    assert variables["KAFKA_QUEUED_MAX_REQUESTS"] == "700"
    assert variables["KAFKA_NUM_IO_THREADS"] == "4", "a broker that starts does not take any number of them"
    assert not {"KAFKA_LOG_RETENTION_MS", "KAFKA_LOG_SEGMENT_BYTES"} & set(variables)
    assert dynamic == {
        "log.flush.interval.messages": "1",
        "log.retention.ms": "1000",
        "log.segment.bytes": str(64 * 1024 * 1024),
        "min.insync.replicas": "1",
        "unclean.leader.election.enable": "false",
    }


@pytest.mark.parametrize(
    ("value", "written"),
    [
        ("x\\", "x\\\\"),
        (r"C:\new\table", r"C:\\new\\table"),
        ("a=b:c #d!", "a=b:c #d!"),
    ],
)
def test_backslashes_are_escaped_in_the_environment_but_not_in_dynamic_settings(dev, value, written):
    added = {"config.providers": value, "max.connections.per.ip.overrides": value}

    assert environment_of(with_properties(dev, added))["KAFKA_CONFIG_PROVIDERS"] == written, (
        "read from a properties file"
    )
    assert broker_properties.dynamic(with_properties(dev, added))["max.connections.per.ip.overrides"] == value


def test_brokers_flush_every_message_unless_the_stack_overrides_it(dev, prod):
    flush = "log.flush.interval.messages"

    assert broker_properties.dynamic(prod)[flush] == "1"
    assert broker_properties.dynamic(with_properties(prod, {flush: "10000"}))[flush] == "10000"
    assert broker_properties.dynamic(dev)[flush] == "1"


def test_production_has_replication_factor_three_and_min_isr_two(prod):
    variables = environment_of(prod)

    factors = {value for name, value in variables.items() if "REPLICATION_FACTOR" in name}
    in_sync = {
        value for name, value in variables.items() if name.endswith(("MIN_ISR", "MIN_INSYNC_REPLICAS"))
    }
    assert (factors, in_sync) == ({"3"}, {"2"})


@pytest.mark.parametrize(("cpus", "network", "io"), [(1, 3, 8), (2, 3, 8), (4, 5, 16), (8, 9, 32)])
def test_thread_counts_scale_with_the_cpu_limit(prod, cpus, network, io):
    cluster = replace(prod.cluster, deployment=replace(prod.deployment, cpus=cpus))

    variables = environment_of(replace(prod, cluster=cluster))

    assert (variables["KAFKA_NUM_NETWORK_THREADS"], variables["KAFKA_NUM_IO_THREADS"]) == (
        str(network),
        str(io),
    )


def test_dedicated_controller_has_no_client_listeners(prod):
    dedicated = replace(prod, cluster=replace(prod.cluster, dedicated=True))
    planned = topology.plan(dedicated)

    variables = environment_of(dedicated)

    assert variables["KAFKA_PROCESS_ROLES"] == "controller"
    assert variables["KAFKA_LISTENERS"] == "CONTROLLER://0.0.0.0:9093"
    assert "KAFKA_ADVERTISED_LISTENERS" not in variables
    assert variables["KAFKA_MIN_INSYNC_REPLICAS"] == "2"
    command = broker_properties.start_command(planned.nodes[0], planned, dedicated)
    assert command[:2] == ("env", "--unset=KAFKA_ADVERTISED_LISTENERS")
    assert "/etc/confluent/docker/run" in command
    broker = environment_of(dedicated, 3)
    assert broker["KAFKA_PROCESS_ROLES"] == "broker"
    assert "CONTROLLER://" not in broker["KAFKA_LISTENERS"]
