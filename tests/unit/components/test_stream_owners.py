"""The console learns the streams' owners and purposes from a file that is written while it runs."""

import json

import pytest

from messaging.components import KafkaPlatform, Stream
from messaging.streams import owners
from messaging.streams.catalogue import loading
from tests.support.default_settings import IMAGES
from tests.support.harness import ROOT

EXISTING = {"kafka": {"brokers": "b-1.example.org:9092"}, "schemaRegistry": {"url": "https://r.example.org"}}


def written_file(engine):
    """Returns the text of the file that the console's environment names."""
    variables = dict(item.split("=", 1) for item in engine.named("kafka-ui-container").inputs["envs"])
    return engine.named("kafka-ui-owners").inputs["files"][variables["KAFKA_CLUSTERS_0_OWNERS"]]


@pytest.mark.parametrize("sections", [{}, EXISTING], ids=["own", "existing"])
def test_the_console_gets_the_owners_of_the_catalogue(configure, engine, tmp_path, sections):
    values = sections | {"ui": {"product": "console"}, "images": {"console": IMAGES["console"]}}
    configure({"environment": "dev"} | {key: json.dumps(value) for key, value in values.items()})
    stream = loading.load(ROOT / "schemas").streams[0]

    engine.run_project()

    file = tmp_path / "owners.json"
    file.write_text(written_file(engine))
    expected = {"stream": stream.name, "owner": stream.owner, "purpose": stream.purpose}
    assert owners.of_topic(file, stream.name) == expected


@pytest.mark.usefixtures("configure")
def test_a_changed_purpose_changes_only_the_consoles_file_and_no_container(recording_engine):
    def deployed(purpose):
        def program():
            kafka = KafkaPlatform("shop", environment="dev", ui={"product": "console"})
            Stream("orders", platform=kafka, owner="shop", purpose=purpose)

        engine = recording_engine("dev")
        engine.run(program)
        return {(item.type, item.name): item.inputs for item in engine.registered if item.custom}

    before = deployed("Orders as placed.")
    after = deployed("Paid orders.")

    (changed,) = [key for key in before | after if before.get(key) != after.get(key)]
    assert changed[1].endswith("kafka-ui-owners")
    (text,) = after[changed]["files"].values()
    assert json.loads(text) == {"orders": {"owner": "shop", "purpose": "Paid orders."}}
