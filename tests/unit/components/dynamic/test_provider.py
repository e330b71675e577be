"""Tests the providers' base class as Pulumi calls it: a real `python -m pulumi.dynamic` over gRPC."""

import os
import subprocess
import sys
from pathlib import Path

import grpc
import pytest
from google.protobuf import struct_pb2
from pulumi.dynamic.dynamic import serialize_provider
from pulumi.runtime.proto import provider_pb2, provider_pb2_grpc

from messaging.components.dynamic.gate import GRACE_SECONDS, ClusterReadyProvider
from messaging.components.dynamic.identity import ClusterIdentityProvider
from messaging.components.dynamic.provider import EmptyProvider
from tests.support.closed_port import CLOSED_ADDRESS, CLOSED_PORT

PROJECT = Path(__file__).resolve().parents[4]


@pytest.fixture(scope="module")
def server():
    process = subprocess.Popen(
        [sys.executable, "-u", "-m", "pulumi.dynamic", CLOSED_ADDRESS],
        cwd=PROJECT,
        env=os.environ | {"DOCKER_HOST": "unix:///nowhere/docker.sock"},
        stdout=subprocess.PIPE,
        text=True,
    )
    assert process.stdout is not None
    with process, grpc.insecure_channel(f"127.0.0.1:{process.stdout.readline().strip()}") as channel:
        yield provider_pb2_grpc.ResourceProviderStub(channel)
        process.kill()


def struct(values):
    message = struct_pb2.Struct()
    message.update(values)
    return message


def test_refusal_reaches_the_user_without_a_traceback(server):
    nodes = [{"id": 1, "name": "kafka-dev", "host": "127.0.0.1", "port": CLOSED_PORT}]
    properties = {
        "__provider": serialize_provider(ClusterReadyProvider()),
        "clusterId": "c",
        "nodes": nodes,
        "voters": [1],
        "containers": ["c1"],
        "timeoutSeconds": -GRACE_SECONDS,  # so that it gives up at once
    }

    with pytest.raises(grpc.RpcError) as refused:
        server.Create(provider_pb2.CreateRequest(properties=struct(properties)))

    details = refused.value.details() or ""
    assert details.startswith("Refusal: the Kafka cluster was not ready")
    assert "\n  - kafka-dev: " in details
    assert "docker logs kafka-dev --tail 50" in details
    assert "Traceback" not in details


def test_unexpected_exception_keeps_its_traceback(server):
    properties = {"__provider": serialize_provider(ClusterReadyProvider()), "nodes": "nonsense"}

    with pytest.raises(grpc.RpcError) as failed:
        server.Create(provider_pb2.CreateRequest(properties=struct(properties)))

    assert "Traceback" in (failed.value.details() or "")


def test_refused_check_returns_failures_instead_of_raising(server):
    provider = {"__provider": serialize_provider(ClusterIdentityProvider())}
    facts = {
        "voters": ["1@a:9093"],
        "processRoles": "combined",
        "brokers": {},
        "data": {},
        "overrides": {},
        "imageSource": "local",
        "kafkaRelease": "4.1",
        "topics": {},
    }

    answer = server.Check(
        provider_pb2.CheckRequest(
            olds=struct(provider | facts | {"clusterId": "one"}),
            news=struct(provider | facts | {"clusterId": "two"}),
        )
    )

    assert ["messaging:instance" in failure.reason for failure in answer.failures] == [True]


def test_changed_ignores_outputs_and_the_pickled_provider():
    assert not EmptyProvider().changed(
        {"a": 1, "output": 2, "__provider": "x"}, {"a": 1.0, "__provider": "y"}
    )
