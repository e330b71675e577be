"""Neither a moved entry, nor a lost file, nor a list of stacks changes or deletes a topic by itself."""

import json
import re
import shutil

import pulumi
import pytest
import yaml

from messaging.components import KafkaPlatform
from messaging.components.dynamic import provider
from messaging.components.dynamic.catalogue import CatalogueCheckProvider
from messaging.operations.recovery import planning
from messaging.stack import Stack
from tests.fakes.pulumi_stack import PulumiStack
from tests.support.harness import ROOT
from tests.unit.streams.catalogues import ENTRY, TOPIC, save

INCLUDING = {"include": ["teams/*.yaml"], "stacks": {"staging": "dev"}, "topics": {"kept": TOPIC}}
SMALL = TOPIC | {"environments": TOPIC["environments"] | {"staging": {"partitions": 2}}}


@pytest.fixture
def stack(recording_engine, project):
    return PulumiStack()


@pytest.fixture
def folder(project):
    return project.folder / "schemas"


def up(stack, **args):
    return stack.up(lambda: KafkaPlatform("shop", {"environment": "dev", "catalogue": "schemas"} | args))


def checked(run):
    return run.named("shop-streams-check").inputs


def inputs(run):
    """Each resource's inputs, without the one that every check removes."""
    return {
        (resource.type, resource.name): resource.inputs | {"entryFiles": None} for resource in run.registered
    }


def test_entries_that_move_between_files_change_no_input(stack, folder):
    shutil.copytree(ROOT / "schemas", folder)
    streams = yaml.safe_load((folder / "streams.yaml").read_text())["streams"]
    for name in "ab":
        schema = {"type": "record", "name": name, "fields": [{"name": "id", "type": "string"}]}
        save(
            folder,
            {
                f"{name}.avsc": json.dumps(schema),
                f"types/{name}.avsc": json.dumps(schema | {"name": f"T{name}"}),
            },
        )
        streams[name] = ENTRY | {"value": f"{name}.avsc", "mqtt": {"topic": f"{name}/{{id}}"}}
    root = {
        "types": {f"types/{name}.avsc": {"owner": "shop", "compatibility": "FULL"} for name in "ab"},
        "streams": streams,
        "topics": {
            name: TOPIC | {"access": {"consume": ["x"]}, "quotas": {name: {"produce": "1m"}}} for name in "cd"
        },
        "services": {name: {"consume": ["s*"], "manage": [f"{name}-*"]} for name in "xy"},
    }
    on = {"enabled": True}
    args = {"security": {"profile": "tls+scram"}, "mqtt": on, "monitoring": on, "canary": on}
    args |= {"backup": {"to": "/srv/backup"}, "ui": {"product": "console"}}
    save(folder, {"streams.yaml": root | {"deleted": ["old", "older"]}})
    up(stack, **args)
    before = inputs(up(stack, **args))

    backwards = {key: dict(reversed(entries.items())) for key, entries in root.items()}
    root = {"include": ["a.yaml"], "deleted": ["older"]}
    save(folder, {"streams.yaml": root, "a.yaml": backwards | {"deleted": ["old"]}})

    after = inputs(up(stack, **args))
    assert [key for key in before | after if before.get(key) != after.get(key)] == []


@pytest.mark.parametrize(
    "files",
    [
        {"teams/a.yaml": ""},
        {"streams.yaml": INCLUDING | {"include": ["taems/*.yaml"]}},
        {"teams/a.yaml": {"topics": {"trial": TOPIC | {"stacks": ["staging"]}}}},
        {"teams/a.yaml": {"deleted": ["trial@staging"]}},
    ],
)
def test_a_topic_that_a_stack_no_longer_gets_is_not_deleted(stack, folder, files):
    save(folder, {"streams.yaml": INCLUDING, "teams/a.yaml": {"topics": {"trial": TOPIC}}})
    up(stack)
    save(folder, files)

    with pytest.raises(pulumi.RunError, match="trial"):
        up(stack)

    assert ("trial",) in stack.of_kind("Topic")


def test_the_advice_of_the_check_deletes_a_topic_in_one_stack_only(stack, folder):
    staging = PulumiStack()
    staging.name = "staging"
    save(folder, {"streams.yaml": INCLUDING, "teams/a.yaml": {"topics": {"trial": TOPIC}}})
    olds = checked(up(stack))
    up(staging)
    team = {"topics": {"trial": TOPIC | {"stacks": ["dev"]}}}
    save(folder, {"teams/a.yaml": team})
    new_staging = PulumiStack()
    new_staging.name = "staging"

    (failure,) = CatalogueCheckProvider().check(olds, checked(up(new_staging))).failures
    save(folder, {"teams/a.yaml": team | {"deleted": re.findall(r"add (\S+) to the list", failure.reason)}})

    assert not CatalogueCheckProvider().check(olds, checked(up(staging))).failures
    up(stack)
    assert ("trial",) in stack.of_kind("Topic") - staging.of_kind("Topic")


def test_a_stack_whose_name_the_catalogue_misspells_gets_no_topic(stack, folder):
    stack.name = "stagging"
    save(folder, {"streams.yaml": INCLUDING})

    with pytest.raises(pulumi.RunError, match="staging"):
        up(stack)

    assert not stack.of_kind("Topic")


def test_a_further_production_stack_has_its_own_size_and_productions_protection(recording_engine, folder):
    args = {"environment": "prod", "catalogue": "schemas"}
    root = {"stacks": {"staging": "prod"}, "topics": {"small": SMALL}}
    save(folder, {"streams.yaml": root})
    engine = recording_engine("staging")

    engine.run(lambda: KafkaPlatform("shop", args))

    (topic,) = (topic for topic in engine.of_type(":Topic") if topic.inputs["name"] == "small")
    assert (topic.inputs["partitions"], topic.inputs["replicationFactor"]) == (2, 3)
    assert topic.options["protect"]


def test_a_recovery_compares_the_backup_with_the_topics_of_its_own_stack(project, folder):
    topics = {"small": SMALL, "other": TOPIC | {"stacks": ["dev"]}}
    save(folder, {"streams.yaml": INCLUDING | {"topics": topics}})
    save(project.folder, {"Pulumi.staging.yaml": {"config": {"messaging:environment": "dev"}}})

    assert planning._partitions(Stack(project.folder, "staging"))[0] == {"small": 2}


@pytest.mark.parametrize("section", ["topics", "streams"])
def test_the_advice_without_the_check_deletes_an_entry_that_other_stacks_keep(stack, folder, section):
    entry = TOPIC if section == "topics" else ENTRY | {"value": "teams/trial.avsc"}
    schema = json.dumps({"type": "record", "name": "Trial", "fields": []})
    save(folder, {"streams.yaml": INCLUDING, "teams/trial.avsc": schema})
    save(folder, {"teams/a.yaml": {section: {"trial": entry}}})
    up(stack)
    save(folder, {"teams/a.yaml": ""})
    with pytest.raises(pulumi.RunError, match=f"the {section[:-1]} trial is no longer"):
        up(stack)
    team = {section: {"trial": entry | {"stacks": ["staging"]}}}
    save(folder, {"teams/a.yaml": team})

    with pytest.raises(pulumi.RunError) as refused:
        up(stack)
    save(
        folder, {"teams/a.yaml": team | {"deleted": re.findall(r"add (\S+) to the list", str(refused.value))}}
    )
    up(stack)

    assert ("trial",) not in stack.of_kind("Topic")


def test_refusal_of_a_check_names_the_file_of_the_entry(stack, folder):
    save(folder, {"streams.yaml": INCLUDING, "teams/a.yaml": {"topics": {"own": TOPIC}}})
    olds = checked(up(stack))
    save(folder, {"teams/a.yaml": {"topics": {"own": TOPIC | {"stacks": ["prod"]}}}})

    with pytest.raises(pulumi.RunError, match=r"list in schemas/teams/a\.yaml"):
        up(stack)
    news = checked(up(PulumiStack()))
    provider.entry_files.clear()  # the providers have a process of their own
    result = CatalogueCheckProvider().check(olds, news)

    assert "list in schemas/teams/a.yaml" in result.failures[0].reason
    assert "a.yaml" not in str(result.inputs)
