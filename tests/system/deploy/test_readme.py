"""The README's examples, in previews of production. No run has a Docker engine."""

import json
import re
import shutil

import yaml

from tests.support import harness, manual, programs


def block_with(words):
    """The README's only code block that has these words."""
    blocks = re.findall(r"(?ms)^```\w+\n(.*?)^```", (harness.ROOT / "README.md").read_text())
    (block,) = (block for block in blocks if words in block)
    return block


def test_the_stream_is_an_excerpt_of_the_catalogue():
    catalogue = yaml.safe_load((harness.ROOT / "schemas/streams.yaml").read_text())

    assert manual.merged(catalogue, yaml.safe_load(block_with("streams:"))) == catalogue


def test_a_preview_of_a_field_without_a_default_prints_the_shown_error(tmp_path):
    project = manual.production(tmp_path)
    file = project.root / "schemas/sensor-data.avsc"
    schema = json.loads(file.read_text())
    schema["fields"].append({"name": "battery", "type": "int", "doc": "Percent."})
    file.write_text(json.dumps(schema))

    preview = project.pulumi("preview", check=False)

    assert preview.code != 0
    assert manual.missing_lines(block_with("battery"), preview) == [], preview.text


def test_an_update_with_one_in_sync_replica_prints_the_shown_violation(tmp_path):
    project = manual.production(tmp_path)
    unsafe = {"sensor-data": {"environments": {"prod": {"minInsyncReplicas": 1}}}}
    manual.edit(project.root / "schemas/streams.yaml", {"streams": unsafe})

    update = project.up(check=False)

    assert update.code != 0
    assert "Updating" not in update.text
    assert manual.missing_lines(block_with("topic-min-isr"), update) == [], update.text


def test_a_preview_of_the_program_has_a_topic_and_acls_and_violates_no_policy(tmp_path):
    variables = {"DOCKER_HOST": manual.NO_ENGINE, "PULUMI_CONFIG_PASSPHRASE": "of this test"}
    program = block_with("KafkaPlatform")
    shop = programs.project(tmp_path / "shop", harness.BIN.parent, program, stack="prod", **variables)
    shutil.copy(harness.ROOT / "examples/pulumi/order.avsc", shop.root)

    preview = shop.pulumi("preview")

    assert re.search(r"kafka:index:Topic \S*orders", preview.text), preview.text
    assert re.search(r"kafka:index:Acl \S*checkout", preview.text), preview.text
