"""Production of 0.3.0 under load: Kafka is upgraded, rolled back, upgraded again, and finalized.

Takes Docker, a clone with its history, Maven and twenty minutes.
"""

import pytest
import yaml

from messaging.cluster.release import kafka_release
from messaging.images.catalogue import IMAGES
from messaging.kafka.cluster import METADATA_VERSION, features
from tests.support import cluster
from tests.support.cluster import BROKERS, UP_SECONDS, assert_unnoticed
from tests.support.releases import COMMITS, install
from tests.support.traffic import Traffic

pytestmark = pytest.mark.timeout(2400)


def images_of(workspace):
    return {workspace.container(name).attrs["Config"]["Image"] for name in BROKERS}


def metadata_versions(workspace):
    """The level that the cluster uses, and the highest one that its first broker supports."""
    levels = features(cluster.broker(workspace, 1))
    return levels.finalized[METADATA_VERSION], levels.supported[METADATA_VERSION]


def test_a_kafka_upgrade_is_previewed_can_be_rolled_back_and_loses_nothing(tmp_path):
    today = cluster.make(tmp_path)
    messaging = ("messaging", "--stack", "prod")
    with today:
        earlier = install(COMMITS["0.3.0"], tmp_path / "released", today)
        earlier.command(str(earlier.root / ".venv/bin/python"), "-m", "images", "build", "kafka", timeout=900)
        old = yaml.safe_load((earlier.root / ".site.yaml").read_text())["images"]["kafka"]
        new = IMAGES["kafka"].reference
        before, after = kafka_release(old), kafka_release(new)
        (earlier.root / ".site.yaml").write_text((today.root / ".site.yaml").read_text().replace(new, old))
        earlier.up("--skip-preview", timeout=UP_SECONDS)

        assert f"upgrading Kafka {before} -> {after}" in today.pulumi("preview").text
        today.change_settings("images", {"kafka": old})
        today.up("--skip-preview", timeout=UP_SECONDS)
        assert images_of(today) == {old}, "images.kafka keeps the old one"

        with Traffic(today, cluster.bootstrap(today), list(BROKERS)) as traffic:

            def roll_to(image):
                today.change_settings("images", {"kafka": image})
                with traffic.stretch() as stretch:
                    today.up("--skip-preview", timeout=UP_SECONDS)
                assert_unnoticed(stretch, nodes=3)
                assert images_of(today) == {image}

            roll_to(new)
            health = today.command(*messaging, "health", "--timeout", "60", check=False)
            assert health.code == 3, health.text
            assert "upgrade-metadata" in health.text
            level, newest = metadata_versions(today)
            today.command(*messaging, "upgrade-metadata", "--dry-run")

            today.change_settings("images", {"kafka": old})
            assert today.pulumi("preview", check=False).code, "the way back needs an override"
            consent = {"reason": "the upgrade is not finished", "approvedBy": "the operator"}
            today.change_settings("overrides", {f"Kafka {after} -> {before}": consent})
            roll_to(old)
            roll_to(new)

            with traffic.stretch() as stretch:
                finished = today.command(*messaging, "upgrade-metadata", "-o", "json").json()
            assert_unnoticed(stretch, nodes=0)
            assert finished["before"] == level < newest == finished["after"], "a dry run changes nothing"
            assert metadata_versions(today) == (newest, newest)

            assert traffic.gone() == 0
        cluster.wait_until_healthy(today, 180)
