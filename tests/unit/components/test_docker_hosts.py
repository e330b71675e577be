"""Tests the Docker hosts' resources: their inputs, and the order of deletion."""

import base64
import json
import pickle

from tests.support.default_settings import IMAGES


def test_the_guard_depends_on_every_other_resource(production_program):
    others = {resource.name for resource in production_program.registered if resource.custom} - {
        "docker-guard"
    }

    assert production_program.named("docker-guard").depends_on() == others


def test_inputs_do_not_depend_on_the_operators_environment_or_python_version(engine, configure, monkeypatch):
    monkeypatch.setenv("DOCKER_HOST", "ssh://somebody@10.0.0.1")
    monkeypatch.setenv("KAFKA_SASL_MECHANISM", "somebody's")
    monkeypatch.setattr(pickle, "DEFAULT_PROTOCOL", 5)  # as from Python 3.14 on
    configure({"environment": "dev", "images": json.dumps(IMAGES)})

    engine.run_project()

    assert "somebody" not in str([resource.inputs for resource in engine.registered])
    assert not {"host", "sshOpts"} & engine.named("docker-provider").inputs.keys()
    assert base64.b64decode(engine.named("docker-preflight").inputs["__provider"])[:2] == b"\x80\x04"
