"""Generated refactorings on Pulumi's engine and a broker with logins. After each, Kafka itself is asked.

One platform serves as own brokers, as an existing cluster, and as a team's platform.
"""

import copy
import json
import re
import shlex
import sys
from collections import Counter
from pathlib import Path

import pytest
from confluent_kafka import Producer, TopicPartition
from confluent_kafka import admin as kafka_admin

from messaging.conventions import tokens
from messaging.kafka import cluster
from messaging.kafka.protocol import Address
from messaging.security.credentials import Credentials
from messaging.security.http import session
from messaging.stack.state_file import revealed
from tests.support import harness, programs, refactored_program, refactorings, releases, seeds
from tests.support.closed_port import CLOSED_PORT

STEPS = 5
"""Enough for each kind of edit."""
SOURCE = Path(refactored_program.__file__).read_text()
OF_RELEASE = """
from messaging.components.moves import tracker
assert hasattr(tracker, "current"), "the program has loaded today's components"
"""
INLINE = """
import json, os, runpy
from pulumi import automation

run = runpy.run_path("__main__.py")["run"]
layout = json.load(open("layout.json"))
project = os.getcwd()
os.chdir("..")  # an inline program runs outside of its project
def program():
    run(layout | {"exits": False})
options = automation.LocalWorkspaceOptions(work_dir=project)
automation.select_stack("dev", os.path.basename(project), program, opts=options).up()
"""


class Program:
    """A deployed `refactored_program.py`."""

    def __init__(self, root):
        path = programs.path_with_remote_component(root.parent)
        variables = {"PULUMI_CONFIG_PASSPHRASE": "of this test", "PATH": path}
        self.workspace = programs.project(root, harness.BIN.parent, SOURCE, stack="dev", **variables)
        self.layout = {}

    def write(self, layout):
        (self.workspace.root / "layout.json").write_text(json.dumps(layout))

    def up(self, layout, *flags, check=True):
        self.write(layout)
        run = self.workspace.up("--skip-preview", *flags, check=check)
        assert "Traceback" not in run.text, run.text
        self.layout = self.layout if run.code else layout
        return run

    def settle(self, layout):
        """Updates twice, so that the state has no spare name of a shifted resource."""
        self.up(layout)
        self.up(layout)

    def preview_and_update(self, layout):
        """Returns the operations that a preview has shown, and those of the update after it."""
        self.write(layout)
        shown, done = self.workspace.operations(), self.workspace.change()
        self.layout = layout
        return shown, done

    def up_inline(self, layout, *, check=True):
        self.write(layout)
        path = f"{harness.BIN}:{self.workspace.environment['PATH']}"
        run = self.workspace.shell(f"PATH={shlex.quote(path)} python -c {shlex.quote(INLINE)}", check=check)
        self.layout = self.layout if run.code else layout
        return run

    def follow(self, refused):
        """Runs the first command that a refusal names."""
        assert refused.code, refused.text
        self.workspace.command(*shlex.split(re.search("`(pulumi [^`]+)`", refused.text)[1]), "--yes")

    def edited(self, **changes):
        return copy.deepcopy(self.layout) | {"aliases": [], "deleted": []} | changes

    def outputs(self):
        return self.workspace.pulumi("stack", "output", "--json", "--show-secrets").json()


class Kafka:
    """The broker and the registry, as a super user sees them."""

    def __init__(self, program):
        state = program.workspace.pulumi("stack", "export", "--show-secrets").json()["deployment"]
        (provider,) = (item for item in state["resources"] if item["type"] == tokens.KAFKA_PROVIDER)
        inputs = revealed(provider["inputs"])
        self.outputs = program.outputs()
        self.server = self.outputs["platform"]["operators"]["servers"]
        self.registry = self.outputs["platform"]["operators"]["schemaRegistryUrl"]
        login = Credentials(trust=inputs["caCert"], pair=inputs["clientKey"] + inputs["clientCert"])
        self._login = login
        host, port = self.server.split(":")
        self._address = Address(host=host, port=int(port), login=login)
        self._settings = {"bootstrap.servers": self.server, **login.librdkafka()}
        self._admin = kafka_admin.AdminClient(self._settings)
        self._filled = set()

    def allow_everything(self, user):
        for kind, name in (("BROKER", "kafka-cluster"), ("TOPIC", "*")):
            acl = kafka_admin.AclBinding(kind, name, "LITERAL", f"User:{user}", "*", "ALL", "ALLOW")
            self._admin.create_acls([acl])[acl].result(30)

    def contents(self, prefix):
        anything = kafka_admin.AclBindingFilter("TOPIC", None, "PREFIXED", None, None, "WRITE", "ALLOW")
        acls = self._admin.describe_acls(anything).result(30)
        rights = {(acl.principal[5:], f"{acl.name}*") for acl in acls if acl.name.startswith(prefix)}
        with session(self._login) as client:
            subjects = client.get(f"{self.registry}/subjects", timeout=30).json()
        names = {
            "topics": self._admin.list_topics(timeout=30).topics,
            "subjects": subjects,
            "quotas": cluster.clients_with_quota(self._address, timeout=30),
        }
        contents = {kind: {name for name in names[kind] if name.startswith(prefix)} for kind in names}
        return contents | {"acls": {right for right in rights if right[0] in refactorings.SERVICES}}

    def assert_has(self, layout):
        """Each topic gets one message when it is first seen, and must have it ever after."""
        declared = refactorings.declared(layout)
        assert self.contents(layout["prefix"]) == declared
        producer = Producer(self._settings)
        for topic in declared["topics"] - self._filled:
            producer.produce(topic, b"kept", partition=0)
        assert producer.flush(60) == 0
        self._filled |= declared["topics"]
        ends = {TopicPartition(topic, 0): kafka_admin.OffsetSpec.latest() for topic in declared["topics"]}
        counts = {key.topic: end.result(30).offset for key, end in self._admin.list_offsets(ends).items()}
        assert counts == dict.fromkeys(declared["topics"], 1)


@pytest.fixture(scope="module")
def own(tmp_path_factory):
    program = Program(tmp_path_factory.mktemp("refactoring") / "shop")
    workspace = program.workspace
    arguments = {"environment": "dev", "instance": workspace.instance, "port_offset": workspace.offset}
    arguments |= {"security": {"profile": "tls+scram"}, "services": [*refactorings.SERVICES, "guest"]}
    with workspace:
        program.up(refactorings.first_layout(arguments, "own."))
        yield program


@pytest.fixture(scope="module")
def kafka(own):
    return Kafka(own)


@pytest.fixture(scope="module")
def team(kafka, tmp_path_factory):
    program = Program(tmp_path_factory.mktemp("refactoring") / "lab")
    program.up(refactorings.first_layout({"access": kafka.outputs["team"]}, "lab."))
    return program


@pytest.fixture(scope="module")
def existing(kafka, tmp_path_factory):
    program = Program(tmp_path_factory.mktemp("refactoring") / "guest")
    outputs = kafka.outputs["platform"]
    authority = program.workspace.root / "ca.pem"
    authority.write_text(outputs["authorities"])
    kafka.allow_everything("guest")
    login = {"login": "scram-sha-512", "user": "guest", "authority": str(authority)}
    arguments = {
        "environment": "dev",
        "kafka": {"brokers": outputs["bootstrapServers"], "rights": True, **login},
        "kafka_password": outputs["logins"]["guest"]["password"],
        "schema_registry": {
            "url": outputs["schemaRegistryUrl"],
            "user": "operator",
            "authority": str(authority),
        },
        "schema_registry_password": outputs["operatorPassword"],
    }
    program.up(refactorings.first_layout(arguments, "guest."))
    return program


def all_moved(program, place):
    layout = program.edited(
        name=place.lower(), aliases=[program.layout["name"]], place=place, plain_place=place
    )
    for item in (*layout["streams"].values(), *layout["clients"].values()):
        if item["place"] != refactored_program.CATALOGUE:
            item["place"] = place
    return layout


def of_kafka(operations):
    """Counts creations and deletions. Of two resources of one ACL, either may be the new one."""
    without_event = {*refactorings.PARENTS, "queues"}  # these components have no outputs to report
    operations = (operation for operation, name in operations if name not in without_event)
    return Counter(operation for operation in operations if operation in {"create", "delete", "replace"})


def of_buckets(operations):
    return sorted(step for step in operations if step[1].startswith("bucket-"))


def test_the_preview_of_a_pure_move_creates_only_the_new_parent(own):
    own.write(all_moved(own, "Department"))

    assert own.workspace.operations() == [("create", "Department")]


def test_no_flag_takes_partitions_or_a_stream_away(own, kafka):
    layout = own.edited()
    kafka.assert_has(layout)
    smaller = own.edited()
    smaller["streams"]["own.orders"]["partitions"] = 1
    without = own.edited()
    del without["streams"]["own.orders"]

    own.up(smaller, "--target", "**::shop-own.orders-topic", check=False)
    assert own.up(without, "--exclude", "**::shop-removals-check", check=False).code
    own.up(layout, "--replace", "**::acl-1")

    kafka.assert_has(layout)


@pytest.mark.parametrize("seed", seeds.chosen(1))
@pytest.mark.parametrize("kind", ["own", "existing", "team"])
def test_a_sequence_of_refactorings_loses_nothing(request, kafka, kind, seed, tmp_path):
    program = request.getfixturevalue(kind)
    generator = refactorings.Refactorings(f"{kind} {seed}", f"127.0.0.1:{CLOSED_PORT}")
    kafka.assert_has(program.layout)
    without_library = Program(tmp_path / "alone")
    without_library.up(program.layout | {"platform": False})

    for _ in range(STEPS):
        layout, edits = generator.step(program.layout)
        sys.stdout.write(f"{edits}\n")
        if refactorings.must_be_refused(program.layout, layout):
            assert "`deleted`" in program.up(layout, check=False).text
            kafka.assert_has(program.layout)
            layout["deleted"] = sorted(program.layout["streams"].keys() - layout["streams"].keys())
        shown, done = program.preview_and_update(layout)
        without_library.write(layout | {"platform": False})

        kafka.assert_has(layout)
        assert of_kafka(done) == of_kafka(shown)
        assert of_buckets(done) == of_buckets(without_library.workspace.change())

    program.up(program.edited(**refactorings.PLAIN_SURROUNDINGS))
    assert program.workspace.operations() == []


def test_a_targeted_topic_with_another_name_is_replaced_and_no_other(own, kafka):
    own.settle(own.edited(topics=["own.first", "own.second"]))
    kafka.assert_has(own.layout)

    own.up(own.edited(topics=["own.third", "own.fourth"]), "--target", "**::topic-0")

    kafka.assert_has(own.edited(topics=["own.third", "own.second"]))
    own.up(own.edited())
    kafka.assert_has(own.layout)


def test_a_targeted_topic_whose_name_has_shifted_is_created_as_the_warning_says(own, kafka):
    own.up(own.edited())
    layout = own.edited(topics=["own.before", *own.layout["topics"]])

    warned = own.up(layout, "--target", "**::topic-0")
    own.up(layout, *shlex.split(re.search("--target '[^']+'", warned.text)[0]))

    kafka.assert_has(layout)


def test_the_state_is_exported_if_the_engine_lacks_its_function_to_read_it(own, kafka):
    file = own.workspace.root / "__main__.py"
    source = file.read_text()
    lacking = 'from messaging.components.runtime import deployed\ndeployed._READ += "Gone"\n'
    file.write_text(lacking + source)
    try:
        shown, done = own.preview_and_update(all_moved(own, "Exported"))
    finally:
        file.write_text(source)

    assert {name for operation, name in (*shown, *done) if operation == "create"} <= {"Exported", "queues"}
    kafka.assert_has(own.layout)


def test_a_parent_moves_while_its_children_shift_and_one_has_a_copy(own, kafka):
    twice = [["mailer", "own.twice*"]] * 2
    own.up(own.edited(acls=twice, plain_place="Service"))
    own.up(own.edited(acls=twice[:1]))

    own.up(own.edited(topics=["own.front", *own.layout["topics"]], outer="Domain"))

    kafka.assert_has(own.layout)
    assert own.workspace.operations() == []


def test_a_move_that_fails_halfway_can_be_taken_back(own, kafka):
    broken = all_moved(own, "Halfway")
    broken["topics"].append("no topic has this name")

    assert own.up(broken, check=False).code
    own.up(own.edited())

    kafka.assert_has(own.layout)


def test_the_spare_names_of_an_earlier_release_are_taken_over(existing, kafka, tmp_path):
    releases.extract(releases.WITHOUT_STACK_TRANSFORM, tmp_path / "release")
    file = existing.workspace.root / "__main__.py"
    source = file.read_text()
    twice = [["mailer", "guest.spare*"]] * 2
    existing.settle(existing.edited(topics=["guest.one", "guest.two"], acls=twice))
    kafka.assert_has(existing.layout)
    file.write_text(f"import sys\nsys.path.insert(0, {str(tmp_path / 'release')!r})\n{source}{OF_RELEASE}")
    try:
        existing.up(existing.edited(topics=["guest.zero", "guest.one", "guest.two"], acls=twice[:1]))
    finally:
        file.write_text(source)
    state = existing.workspace.pulumi("stack", "export").out
    assert "::topic-0~2" in state
    assert "::acl-0~2" in state

    shown, done = existing.preview_and_update(existing.edited())

    assert of_kafka(shown) == of_kafka(done) == {}
    kafka.assert_has(existing.layout)


def test_an_inline_program_moves_everything(existing, kafka):
    layout = all_moved(existing, "Inline")

    existing.up_inline(layout)

    kafka.assert_has(layout)
    assert existing.workspace.operations() == []


def test_an_inline_program_with_another_cluster_is_told_how_to_drop_a_second_acl(existing, kafka):
    twice = [["mailer", "guest.twice*"]] * 2
    existing.up(existing.edited(acls=twice, other_cluster=f"127.0.0.1:{existing.workspace.port(9092)}"))
    layout = existing.edited(acls=twice[:1])

    existing.follow(existing.up_inline(layout, check=False))
    existing.up_inline(layout)

    kafka.assert_has(layout)


def test_a_plain_topic_becomes_a_stream_as_the_refusal_says(own, kafka):
    layout = own.edited()
    layout["streams"][layout["topics"].pop()] = {"label": "promoted", "place": "", "partitions": 1}

    own.follow(own.up(layout, check=False))
    own.up(layout)

    kafka.assert_has(layout)


LATE_VALUES = """
def prefixed(args):
    key = "name" if "name" in args.props else "aclResourceName"
    return pulumi.ResourceTransformResult(args.props | {{key: "guest." + args.props[key]}}, args.opts)

on_platform = pulumi.ResourceOptions(provider=platform.kafka_provider)
def topic(label, name, replicas=1, opts=on_platform):
    return pulumi_kafka.Topic(label, opts, name=name, partitions=1, replication_factor=replicas)

name = {name}
opts = on_platform.merge(pulumi.ResourceOptions(transforms={transforms}))
topic("{label}", name, opts=opts)
pulumi_kafka.Acl(
    "{label}", opts, acl_principal="User:mailer", acl_host="*", acl_operation="Write",
    acl_permission_type="Allow", acl_resource_type="Topic", acl_resource_name=name,
    resource_pattern_type_filter="Prefixed",
)
"""


def test_a_rename_deletes_nothing_whose_name_comes_from_a_failed_resource_or_a_transform(existing, kafka):
    file = existing.workspace.root / "__main__.py"
    layout = existing.edited()
    more = existing.edited(
        topics=[*layout["topics"], "guest.late"], acls=[*layout["acls"], ["mailer", "guest.late*"]]
    )

    def update(label, name, transforms="None"):
        file.write_text(SOURCE + LATE_VALUES.format(label=label, name=name, transforms=transforms))
        run = existing.up(layout, "--continue-on-error", check=False)
        kafka.assert_has(more)
        return run

    update("first", '"guest.late"')
    assert update("second", 'topic("bad", "guest.bad", replicas=3).name.apply(lambda _: "guest.late")').code
    assert not update("third", '"late"', "[prefixed]").code


IN_APPLY = """
opts = pulumi.ResourceOptions(provider=platform.kafka_provider)
source = pulumi_kafka.Topic("{source}", opts, name="guest.{source}", partitions=1, replication_factor={replicas})
source.id.apply(lambda _: pulumi_kafka.Topic("inner", opts, name="guest.inner", partitions=1, replication_factor=1))
"""  # noqa: E501


def test_a_topic_stays_if_the_apply_that_declares_it_waits_for_a_failed_or_excluded_resource(existing, kafka):
    file = existing.workspace.root / "__main__.py"
    layout = existing.edited()
    more = existing.edited(topics=[*layout["topics"], "guest.good", "guest.inner"])
    file.write_text(SOURCE + IN_APPLY.format(source="good", replicas=1))
    existing.up(layout)
    kafka.assert_has(more)

    file.write_text(SOURCE + IN_APPLY.format(source="bad", replicas=3))

    for flags in (["--continue-on-error"], ["--exclude", "**::bad"]):
        assert existing.up(layout, *flags, check=False).code
        kafka.assert_has(more)


NAMED_BY_BUCKET = """
replaced_first = pulumi.ResourceOptions(delete_before_replace=True)
source = Bucket(_BucketProvider(), "source", {{"name": "{bucket}"}}, replaced_first)
opts = pulumi.ResourceOptions(provider=platform.kafka_provider)
name = source.name.apply(lambda _: "guest.derived")
pulumi_kafka.Topic("derived", opts, name=name, partitions=1, replication_factor=1)
"""


def test_a_topic_stays_while_the_source_of_its_name_is_deleted_and_replaced(existing, kafka):
    file = existing.workspace.root / "__main__.py"
    layout = existing.edited()

    for bucket in ("first", "second"):
        file.write_text(SOURCE + NAMED_BY_BUCKET.format(bucket=bucket))
        existing.up(layout)
        kafka.assert_has(existing.edited(topics=[*layout["topics"], "guest.derived"]))


def test_replacing_a_volume_is_refused_under_its_new_urn_too(own):
    own.write(all_moved(own, "Infra"))

    refused = own.workspace.pulumi("preview", "--replace", "**Infra**::*kafka-1-data", check=False)

    own.write(own.layout)
    assert "cannot replace shop-kafka-1-data" in refused.text


def test_the_first_passwords_and_certificate_authority_still_work(own, kafka):
    before = kafka.outputs["platform"]
    login = before["logins"]["checkout"]
    settings = {"bootstrap.servers": before["bootstrapServers"], "ssl.ca.pem": before["authorities"]}
    settings |= {"security.protocol": "SASL_SSL", "sasl.mechanism": "SCRAM-SHA-512"}
    settings |= {"sasl.username": login["username"], "sasl.password": login["password"]}

    assert kafka_admin.AdminClient(settings).list_topics(timeout=30).cluster_id == before["clusterId"]
    assert own.outputs()["team"] == kafka.outputs["team"]


def test_a_renamed_stack_is_told_how_to_take_its_name_back(own):
    workspace = own.workspace
    workspace.pulumi("stack", "rename", "staging")

    commands = (
        ("pulumi", "preview"),
        ("messaging", "repair"),
        ("messaging", "reclaim", "--volumes", "--yes"),
    )
    runs = [workspace.command(*words, "--stack", "staging", check=False) for words in commands]
    assert all(run.code for run in runs)
    (advice,) = {re.search("`([^`]+)`", run.text)[1] for run in runs}
    workspace.command(*shlex.split(advice))

    assert workspace.operations() == []
