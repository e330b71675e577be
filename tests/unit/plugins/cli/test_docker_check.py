"""When the `pulumi` wrapper checks the Docker engine, and how it finds that engine in a state."""

import json
from pathlib import Path

import pytest

from messaging.wrapper import docker_check
from messaging.wrapper.invocation import Invocation

RELEASED = Path(__file__).parents[3] / "data" / "released" / "dev.json"


@pytest.mark.parametrize(
    ("line", "is_checked"),
    [
        ("destroy", True),
        ("down -y", True),
        ("-s up --color never refresh", True),
        ("up --refresh=true", True),
        ("update -yf", True),
        ("up --target urn", True),
        ("up --yes --stack refresh", False),
        ("preview --refresh", False),
        ("config set destroy 1", False),
        ("destroy --help", False),
        ("", False),
    ],
)
def test_commands_that_can_drop_resources_are_checked(line, is_checked):
    assert docker_check.may_drop(line.split(), {}) is is_checked


def test_up_is_checked_if_the_environment_skips_the_preview():
    assert docker_check.may_drop(["up"], {"PULUMI_OPTION_SKIP_PREVIEW": "true"})


@pytest.mark.parametrize(
    "flags", ["-s prod", "-sprod", "-s=prod", "--stack prod", "--stack=prod", "-ys prod"]
)
def test_the_state_of_the_named_stack_is_read(tmp_path, flags):
    cli = tmp_path / "pulumi"
    cli.write_text('#!/bin/sh\necho "$@" >"$0.asked"\necho {}\n')
    cli.chmod(0o755)

    docker_check.refuse_another(Invocation(cli, ["destroy", *flags.split(), "-C", "/there"], {}))

    assert (tmp_path / "pulumi.asked").read_text().split()[-2:] == ["--stack=prod", "--cwd=/there"]


def test_a_state_of_an_earlier_release_names_its_engine():
    resources = json.loads(RELEASED.read_text())["checkpoint"]["latest"]["resources"]
    provider = next(resource for resource in resources if resource["type"] == "pulumi:providers:docker")
    provider["inputs"]["host"] = "unix:///home/first/docker.sock"

    (engine,) = docker_check.engines_in(resources)

    assert (engine.address, engine.owner.instance) == ("unix:///home/first/docker.sock", "earlier")
    assert engine.id
    assert engine.network_id
    assert not list(
        docker_check.engines_in(
            [resource for resource in resources if not resource["type"].startswith("docker:")]
        )
    )
