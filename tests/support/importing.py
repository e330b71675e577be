"""Imports a generated cluster into a new project, edits every entry, and releases one topic."""

import copy
import random
import re
import shutil
import uuid
from contextlib import closing
from dataclasses import dataclass

import yaml
from confluent_kafka import TopicPartition
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource, OffsetSpec

from messaging.conventions.naming import THROTTLES
from messaging.kafka import cluster, configs
from messaging.kafka.protocol import Address
from messaging.registry.client import RegistryClient
from messaging.streams import age_limit
from messaging.streams.catalogue import loading
from tests.support import found_cluster, harness

DAYS_90 = str(90 * 86_400_000)


def prove(platform, folder, *, seed, count, more_names=()):
    """Runs the whole story for one seed. `more_names` take one import each."""
    tag = f"i{uuid.uuid4().hex[:6]}"
    topics = found_cluster.generate(seed, tag, count, (*found_cluster.SHORT_NAMES, *more_names))
    # Only a text with a star is a pattern; in brackets, the star matches no name.
    exact = [f"{name[:-1]}[*{name[-1]}]" for name in more_names]
    story = _Story(platform, folder, topics)
    with found_cluster.created(topics, story.brokers, story.url, tag):
        story.take_over([f"*{tag}*", "???[!*]", f"_*{tag}*", *exact])
        story.edit_and_release(random.Random(seed))  # noqa: S311 - test data


@dataclass
class _Edit:
    """A changed entry, and what the cluster must show unless it is refused."""

    entry: dict
    shows: dict
    may_be_refused: bool


class _Story:
    def __init__(self, platform, folder, topics):
        self.topics = {topic.name: topic for topic in topics}
        self.address = Address(host="localhost", port=platform.port(9092))
        self.brokers = f"localhost:{platform.port(9092)}"
        self.url = f"http://localhost:{platform.port(8081)}"
        self.admin = AdminClient({"bootstrap.servers": self.brokers})
        self.project = harness.new_workspace(folder, "unused", environment={"PULUMI_OPTION_POLICY_PACK": ""})
        self.schemas = self.project.root / "schemas"
        self.stack = self.project.root / "Pulumi.dev.yaml"
        shutil.rmtree(self.schemas)
        config = {
            "messaging:environment": "dev",
            "messaging:kafka": {"brokers": self.brokers, "encrypted": False},
            "messaging:schemaRegistry": {"url": self.url},
        }
        self.stack.write_text(yaml.safe_dump(yaml.safe_load(self.stack.read_text()) | {"config": config}))

    def take_over(self, patterns):
        before = self.observe()
        rows = {}
        for pattern in patterns:
            run = self.project.command(
                "messaging", "import", "--owner", "shop", "--write", "-o", "json", "--", pattern
            )
            rows |= {row["topic"]: row for row in run.json() if row["topic"] in self.topics}
        assert {name: row["as"] for name, row in rows.items()} == {
            name: topic.becomes for name, topic in self.topics.items()
        }, rows
        for name, topic in self.topics.items():
            is_odd = topic.becomes is None or topic.schemas in found_cluster.REMARKS
            # Kafka may have deleted the message that the remark would be about.
            if topic.settings.get("retention.ms") not in ("0", "1500"):
                assert bool(rows[name]["remark"]) == is_odd, (topic, rows[name])

        steps = self.project.change()

        taken = {f"{name}-topic" for name, topic in self.topics.items() if topic.becomes}
        assert {step for step in steps if step[1] in taken} == {("import", name) for name in taken}
        assert self.project.operations() == []
        assert self.observe() == before, "an import changes nothing in the cluster or the registry"

    def edit_and_release(self, chance):
        document = yaml.safe_load((self.schemas / loading.FILE).read_text())
        released = next(name for name in document["streams"] if self._may_be_released(name))
        self._release(document, released)
        entries = {
            name: (key, entry)
            for key in ("streams", "topics")
            for name, entry in document[key].items()
            if name in self.topics
        }
        kinds = [*_EDITS]
        edits = {}
        for number, (name, (_, entry)) in enumerate(chance.sample(sorted(entries.items()), len(entries))):
            changed = copy.deepcopy(entry)
            edits[name] = _Edit(changed, *kinds[number % len(kinds)](changed, name))
        self._throttle(entries)
        expected = self.observe()

        def write(names):
            edited = copy.deepcopy(document)
            for name in names:
                edited[entries[name][0]][name] = edits[name].entry
            (self.schemas / loading.FILE).write_text(yaml.safe_dump(edited))

        accepted = set(edits)
        while refused := self._refused(write, accepted):
            assert [name for name in refused if not edits[name].may_be_refused] == []
            accepted -= refused

        for name in accepted:
            expected[name] = {
                key: value for key, value in (expected[name] | edits[name].shows).items() if value is not None
            }
        observed = self.observe()
        for name in accepted:  # the age limit follows an edited retention or cleanup policy
            for state in (observed, expected):
                state[name].pop(age_limit.SETTING, None)
        assert observed == expected
        assert len(edits) / 2 < len(accepted) < len(edits)
        (end,) = self.admin.list_offsets({TopicPartition(released, 0): OffsetSpec.latest()}).values()
        assert end.result(30).offset == 1
        assert released not in self.project.outputs()["topics"]

    def observe(self):
        """The own settings, size and subjects of each topic."""
        state = cluster.configuration(self.address, configs.TOPIC, self.topics, dynamic=True)
        present = self.admin.list_topics(timeout=30).topics
        with closing(RegistryClient(self.url)) as registry:
            subjects = registry.subjects()
            for name, shown in state.items():
                shown |= {"partitions": len(present[name].partitions), "queue": f"{name}.dlq" in present}
                shown["replicas"] = len(present[name].partitions[0].replicas)
                if (subject := f"{name}-value") in subjects:
                    shown |= {
                        "versions": registry.versions(subject),
                        "level": registry.compatibility(subject),
                    }
        return state

    def _refused(self, write, names):
        """Deploys the edits of these topics; returns those that the catalogue or the update refuses."""
        write(names)
        try:
            loading.load(self.schemas)
        except loading.CatalogueError as error:
            text = str(error)
            place = r": (?:streams|topics)\.{}[. ]"
        else:
            run = self.project.up("--skip-preview", "--refresh", check=False)
            if run.code == 0:
                return set()
            text = run.text
            if needed := re.findall(r"overrides: \{'(.+? -> .+?)': \{reason", text):
                why = {"reason": "The edit is wanted.", "approvedBy": "the tests"}
                self.project.change_settings("overrides", dict.fromkeys(needed, why))
                return self._refused(write, names)
            place = r"(?:the topic|` of) {} "
        refused = {name for name in names if re.search(place.format(re.escape(name)), text)}
        assert refused, text
        assert "Traceback" not in text
        return refused

    def _may_be_released(self, name):
        topic = self.topics.get(name)
        return (
            topic and "type" not in topic.schemas and topic.settings.get("retention.ms") not in ("0", "1500")
        )

    def _release(self, document, name):
        """Releases a topic by the manual's steps."""
        self.project.command("messaging", "topic", "release", "--", name)
        entry = document["streams"].pop(name)
        for part in ("key", "value"):
            if entry[part] != "string":
                (self.schemas / entry[part]).unlink()
                shutil.rmtree(self.schemas / "history" / f"{name}-{part}")
        self.project.pulumi("config", "rm", "--path", "messaging:kafka.adopt")

    def _throttle(self, names):
        """Throttles topics as a reassignment does."""
        throttles = [
            ConfigEntry(name, "0:1", incremental_operation=AlterConfigOpType.SET) for name in THROTTLES
        ]
        resources = [ConfigResource("topic", name, incremental_configs=throttles) for name in names]
        for answer in self.admin.incremental_alter_configs(resources).values():
            answer.result(30)
        harness.wait_for(
            lambda: all(
                settings.get(throttle) == "0:1"
                for settings in cluster.configuration(
                    self.address, configs.TOPIC, names, dynamic=True
                ).values()
                for throttle in THROTTLES
            ),
            "the throttles",
        )


# Each edit changes an entry. It returns what the cluster must then show, and whether it may be refused.


def _own(entry, setting):
    entry["inherit"] = [name for name in entry.get("inherit", ()) if name != setting]
    entry.get("settings", {}).pop(setting, None)


def _retention(entry, _name):
    may_be_refused = "retention.ms" in (*entry.get("inherit", ()), *entry.get("settings", ()))
    entry["environments"]["dev"]["retention"] = "90d"
    return {"retention.ms": DAYS_90}, may_be_refused


def _own_retention(entry, _name):
    _own(entry, "retention.ms")
    _own(entry, "cleanup.policy")
    entry["cleanup"] = "delete"
    for size in entry["environments"].values():
        size["retention"] = "90d"
    return {"retention.ms": DAYS_90, "cleanup.policy": "delete"}, False


def _cleanup(entry, _name):
    entry["cleanup"] = "compact,delete"
    return {"cleanup.policy": "compact,delete"}, "cleanup.policy" in entry.get("inherit", ())


def _more_partitions(entry, _name):
    entry["environments"]["dev"]["partitions"] = 3
    return {"partitions": 3}, False


def _one_partition(entry, _name):
    size = entry["environments"]["dev"]
    before = size["partitions"]
    size["partitions"] = 1
    return {"partitions": 1}, before > 1


def _replicas(entry, _name):
    entry["environments"]["dev"]["replicas"] = 2
    return {"replicas": 2}, True


def _in_sync(entry, _name):
    entry["environments"]["dev"]["minInsyncReplicas"] = 1
    return {"min.insync.replicas": "1"}, False


def _settings(entry, _name):
    kept = {name: value for name, value in entry.get("settings", {}).items() if name == "retention.ms"}
    shows = dict.fromkeys(entry.get("settings", {}).keys() - kept)
    entry["settings"] = kept | {"compression.type": "lz4", "flush.ms": found_cluster.LARGEST - 1}
    return shows | {"compression.type": "lz4", "flush.ms": str(found_cluster.LARGEST - 1)}, False


def _queue_and_level(entry, name):
    if "value" not in entry:
        return _more_partitions(entry, name)
    entry |= {"deadLetters": {"queues": "general"}, "compatibility": "FULL_TRANSITIVE"}
    return {"queue": True, "level": "FULL_TRANSITIVE"}, len(f"{name}.dlq") > 249


_EDITS = (
    _retention,
    _own_retention,
    _cleanup,
    _more_partitions,
    _one_partition,
    _replicas,
    _in_sync,
    _settings,
    _queue_and_level,
)
