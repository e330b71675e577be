"""Each file that is parsed has limits: past them it is refused quickly, by a message that names the limit."""

import io
import json
import resource
import shutil
import subprocess
import sys
from datetime import date
from pathlib import Path

import pytest

from messaging.backup.archive import archive
from messaging.config import existing_cluster
from messaging.config.fields import Fields
from messaging.errors import MessagingError
from messaging.guardrails import exceptions
from messaging.languages.avro import schema
from messaging.messages.produce import input_lines
from messaging.report import sources
from messaging.security import client_settings
from messaging.security.credentials import Files
from messaging.stack import project
from messaging.texts import documents
from messaging.texts.documents import load_json, read_json, read_yaml_with_lines
from messaging.texts.text import MAX_FILE_BYTES, MAX_GENERATED_BYTES, MIB, LimitError, read_bytes, shown

ROOT = Path(__file__).resolve().parents[2]
BIN = Path(sys.executable).parent
ENDLESS = Path("/dev/zero")


def repeated(first, later):
    """Nine anchors, each of which repeats the one before ten times."""
    lines = [f"a{n}: &a{n} {later % ', '.join([f'*a{n - 1}'] * 10)}" for n in range(1, 9)]
    return "\n".join([f"a0: &a0 {first}", *lines, ""])


PAST_A_LIMIT = {
    "aliases": repeated("[x, x, x]", "[%s]"),
    "merges": repeated("{x: 1}", "{<<: [%s]}"),
    "long aliases": repeated("x" * 100_000, "[%s]"),
    "depth": f"a: {'[' * 100_000}{']' * 100_000}\n",
    "depth by aliases": "a0: &a0 []\n" + "".join(f"a{n + 1}: &a{n + 1} [*a{n}]\n" for n in range(70)),
    "number": f"a: 1{':1' * 100_000}\n",
}


@pytest.mark.parametrize("kind", PAST_A_LIMIT)
def test_yaml_past_a_limit_is_refused_with_its_line(kind):
    with pytest.raises(LimitError, match=r"line \d+.* limit"):
        read_yaml_with_lines(PAST_A_LIMIT[kind])


def test_an_alias_inside_its_own_anchor_is_refused():
    with pytest.raises(LimitError, match="itself"):
        read_yaml_with_lines("a: &a [*a]")


def test_documents_are_read_at_the_depth_limit_and_refused_past_it():
    yaml_depth = documents.MAX_YAML_DEPTH
    json_depth = documents.MAX_JSON_DEPTH
    for read, depth in ((read_yaml_with_lines, yaml_depth), (read_json, json_depth), (load_json, json_depth)):
        assert read("[" * depth + "]" * depth)
        with pytest.raises(LimitError, match=str(depth)):
            read("[" * (depth + 1) + "]" * (depth + 1))


def test_merged_keys_may_be_overridden_at_any_level():
    document, _ = read_yaml_with_lines("a: &a {x: 1}\nin: {b: &b {<<: *a, x: 2}}\nc: {<<: *b}\n")

    assert document["c"] == document["in"]["b"] == {"x": 2}


def test_only_the_beginning_of_a_large_value_is_built_for_a_message():
    value = ["x"]
    for _ in range(30):
        value = [value, {"k": value}]

    assert len(shown(value)) < 100
    assert shown({"a": [1, "b", None]}) == repr({"a": [1, "b", None]})


def test_a_file_of_exactly_the_limit_is_read(tmp_path):
    (tmp_path / "file").write_bytes(b"ab")

    assert read_bytes(tmp_path / "file", 2) == b"ab"
    with pytest.raises(LimitError):
        read_bytes(tmp_path / "file", 1)


def limit_memory():
    if sys.platform == "linux":
        resource.setrlimit(resource.RLIMIT_AS, (2 * 10**9, 2 * 10**9))


@pytest.mark.parametrize(
    ("file", "kind", "command"),
    [
        ("schemas/streams.yaml", "aliases", "messaging schema check"),
        ("schemas/streams.yaml", "endless", "messaging schema check"),
        ("schemas/sensor-data.avsc", "large", "messaging schema check"),
        ("Pulumi.dev.yaml", "merges", "messaging topic list"),
        ("Pulumi.yaml", "depth", "messaging topic list"),
        ("Pulumi.dev.yaml", "aliases", "messaging topic list"),
        ("client.properties", "endless", "messaging --client-config client.properties topic list"),
        ("events", "deep event", "messaging preview-report events"),
    ],
)
def test_a_command_refuses_a_file_past_a_limit(tmp_path, file, kind, command):
    shutil.copy(ROOT / "Pulumi.yaml", tmp_path)
    shutil.copytree(ROOT / "schemas", tmp_path / "schemas")
    (tmp_path / file).unlink(missing_ok=True)
    if kind == "endless":
        (tmp_path / file).symlink_to(ENDLESS)
    else:
        others = {"large": '"int"' + " " * MAX_FILE_BYTES, "deep event": '{"a":' * 100_000}
        (tmp_path / file).write_text((PAST_A_LIMIT | others)[kind])
    program, *arguments = command.split()

    done = subprocess.run(
        [BIN / program, *arguments],
        cwd=tmp_path,
        capture_output=True,
        text=True,
        timeout=60,
        check=False,
        preexec_fn=limit_memory,
    )

    assert done.returncode == 1
    assert "Traceback" not in done.stderr
    assert "limit" in done.stderr
    assert Path(file).name in done.stderr


def test_the_pulumi_command_refuses_its_files_past_a_limit(tmp_path):
    from messaging.wrapper.command import set_defaults

    (tmp_path / "Pulumi.yaml").write_text(PAST_A_LIMIT["depth"])

    with pytest.raises(LimitError, match=r"Pulumi\.yaml"):
        set_defaults(Path("pulumi"), ["preview", "--cwd", str(tmp_path)], {})


def test_endless_certificates_and_settings_are_refused():
    faults = []
    existing_cluster.certificate_file(str(ENDLESS), "kafka.authority", Fields({}, faults), ROOT)
    assert "limit" in faults[0].problem

    for read in (
        Files(trust=str(ENDLESS)).credentials,
        lambda: project.text_in(ENDLESS),
        lambda: client_settings.login({"ssl.ca.location": str(ENDLESS)}),
        lambda: client_settings.login({"ssl.keystore.location": str(ENDLESS)}),
    ):
        with pytest.raises(MessagingError, match="limit"):
            read()


@pytest.mark.parametrize(
    "text",
    [
        "\n" * MIB,
        f"sasl.jaas.config={'a' * MIB}",
        f"ssl.certificate.pem={'-----BEGIN CERTIFICATE-----' * 50_000}",
    ],
    ids=["empty lines", "one word", "open blocks"],
)
@pytest.mark.timeout(30)
def test_long_client_settings_take_no_quadratic_time(text):
    with pytest.raises(MessagingError, match=r"bootstrap\.servers"):
        client_settings.access(client_settings.parse(text))


def test_exceptions_past_a_limit_are_refused(tmp_path):
    (tmp_path / "deep").write_text("[" * 100_000)

    for file in (ENDLESS, tmp_path / "deep"):
        with pytest.raises(exceptions.ExceptionsError, match="limit"):
            exceptions.load(file, (), date(2026, 1, 1))


def test_change_of_a_policy_file_is_detected_past_the_size_limit(tmp_path):
    for side in "ab":
        (tmp_path / side / "policies").mkdir(parents=True)
        (tmp_path / side / "policies" / "prod.json").write_text(" " * MAX_FILE_BYTES + json.dumps({side: 1}))

    assert sources.policies(tmp_path / "a", tmp_path / "b")


@pytest.mark.parametrize("raw", [False, True])
def test_an_endless_line_is_refused(raw):
    with ENDLESS.open("rb") as stream, pytest.raises(MessagingError, match=r"line 1 .* limit"):
        input_lines.checked(stream, str, raw=raw)


@pytest.mark.parametrize("encoding", ["utf-8", "utf-16"])
def test_long_lines_below_the_limit_stay_whole(encoding):
    lines = ["\U0001f600ä" * MIB, "b"]

    assert list(input_lines.checked(io.BytesIO("\n".join(lines).encode(encoding)), str, raw=False)) == lines


def test_the_manual_states_the_limits():
    table = (ROOT / "docs/reference/configuration.md").read_text().partition("## Limits of files")[2]
    sizes = (MAX_FILE_BYTES, MAX_GENERATED_BYTES, input_lines.MAX_LINE_BYTES, exceptions.MAX_MIB * MIB)
    sizes += (schema.MAX_SIZE, archive.MAX_DOCUMENT_BYTES, archive.MAX_MEMBER_BYTES)
    depths = (documents.MAX_YAML_DEPTH, documents.MAX_JSON_DEPTH)

    assert all(f"{size // MIB} MiB" in table for size in sizes)
    assert all(f"{depth} levels" in table for depth in depths)
    counts = (documents.MAX_YAML_VALUES, archive.MAX_DOCUMENT_VALUES, schema.MAX_DEPTH)
    assert all(f" {count:,} " in table for count in counts)
