"""No line of a file for --client-config is lost: it is read as Java or kcat reads it, or refused."""

import random
import re
import subprocess

import pytest

from messaging.errors import CommandError
from messaging.security import properties_file
from messaging.security.client_settings import CONNECTION, ClientSettingsError, options, parse
from tests.support import harness

SECURED = {"bootstrap.servers": "a:1,b:2", "security.protocol": "SSL"}
SECRET = "hunter2"
READER = """
import java.nio.file.*;
import java.util.*;

class Reader {
    public static void main(String[] files) throws Exception {
        for (String text : Files.readString(Path.of(files[0])).split("\\0", -1)) {
            Properties properties = new Properties();
            properties.load(new java.io.StringReader(text));
            properties.forEach((name, value) ->
                System.out.print(HexFormat.of().formatHex((name + "\\0" + value).getBytes("UTF-8")) + " "));
            System.out.println();
        }
    }
}
""".replace('"UTF-8"', "java.nio.charset.StandardCharsets.UTF_8")


@pytest.mark.parametrize(
    "text",
    [
        "bootstrap.servers=a:1,b:2\nsecurity.protocol: SSL",
        "bootstrap.servers a:1,b:2\n\tsecurity.protocol\tSSL  ",
        "bootstrap.servers=a\\:1,b\\:2\nsecurity.protocol=SSL",
        "bootstrap.servers=a:1,\\\r\n   b:2\r\nsecurity.protocol=SSL\r\n",
        "bootstrap.servers : a:1,b:2\r! note\rsecurity\\u002eprotocol=\\u0053SL",
        "bootstrap.servers:a:1,b:2\n# C:\\\nsecurity.protocol=SSL",
    ],
)
def test_each_form_of_javas_properties_is_read(text):
    assert parse(text) == SECURED


def test_backslashes_stay_in_kcats_form():
    values = {"sasl.password": "a\\nb\\u12\\:\\", "ssl.ca.location": "C:\\users\\ca.pem", **SECURED}

    assert parse("\n".join(f"{name}={value}" for name, value in values.items())) == values


@pytest.mark.parametrize(
    "lines",
    [
        "spring.kafka.security.protocol=SSL",
        "spring.kafka.ssl.trust-store-password=SECRET",
        "spring.kafka.properties[sasl.jaas.config]=SECRET",
        "export KAFKA_SASL_PASSWORD=SECRET",
        "KAFKA_SECURITY_PROTOCOL=SSL",
        "Security.Protocol=SSL",
        "secuirty.protcol=SASL_SSL",
        "sasl.pasword=SECRET",
        "SASL_USERNAME=SECRET",
        "kafka.schema.registry.url=SECRET",
        "ssl.ca.pme=SECRET",
        "ssl=true",
        '"security.protocol": "SSL",',
        "security:\n",
        "SECRET",
        "sasl.jaas.config=SECRET\\u12",
        "sasl.password=SECRET\\x\nsecurity.protocol: SSL",
    ],
)
def test_line_that_would_be_lost_is_refused_by_its_number_without_its_text(lines):
    with pytest.raises(ClientSettingsError, match=r"line 2 of c\.properties") as refusal:
        parse("bootstrap.servers=a:1\n" + lines.replace("SECRET", SECRET), "c.properties")

    assert SECRET not in str(refusal.value)


def test_stray_backslash_does_not_swallow_the_protocol():
    with pytest.raises(ClientSettingsError, match="line 2"):
        parse("sasl.jaas.config=Module required; \\\nsecurity.protocol=SSL")


@pytest.mark.parametrize(
    "line",
    [
        *("acks all", "topic=orders", "ssl.protocol=SSL", "ssl.crl.location=/c", "ssl.keystore.type=PEM"),
        *("producer.security.protocol=SSL", "ssl.endpoint.identification.algorithm=", "client.id=a"),
        *("basic.auth.credentials.source=USER_INFO", "security.providers=a", "sasl.kerberos.principal=a"),
        "ksql.schema.registry.url=http://a",
    ],
)
def test_settings_that_no_command_needs_are_accepted(line):
    assert parse(f"bootstrap.servers=a:1,b:2\nsecurity.protocol=SSL\n{line}").items() >= SECURED.items()


@pytest.mark.parametrize(
    "prefix", ["", "schema.registry.", "producer.", "main.consumer.", "value.converter.schema.registry."]
)
def test_no_real_setting_counts_as_a_typo(prefix):
    names = (harness.ROOT / "messaging/security/known_settings.txt").read_text().split()
    assert {"basic.auth.credentials.source", "share.acknowledgement.mode", "plugin.path"} <= {*names}

    for name in names:
        parse(f"{prefix}{name}=SSL")


def test_typo_of_a_setting_that_no_command_needs_is_not_corrected_to_another_setting():
    assert parse("bootstrap.servers=a:1\nschema.registry.basic.auth.credential.source=USER_INFO")


@pytest.mark.parametrize("name", [*CONNECTION, "schema.registry.url", "schema.registry.basic.auth.user.info"])
def test_advice_for_a_slip_names_the_meant_setting(name):
    slips = [
        name.title(),
        name.upper().replace(".", "_"),
        f"kafka.{name}",
        name[:-1],
        name[:-1] + "x",
    ]
    for slip in slips:
        with pytest.raises(ClientSettingsError, match=f"write it as {re.escape(name)}="):
            parse(f"{slip}=value")


@pytest.mark.parametrize(
    ("lines", "named"),
    [
        ("producer.security.protocol=SSL", "security.protocol"),
        ("value.converter.schema.registry.url=http://a", "schema.registry.url"),
        ("url=http://a", "schema.registry.url"),
        ("Bootstrap.Servers=b:1", "bootstrap.servers"),
        ("Bootstrap.Servers=a:1", None),
        ("producer.bootstrap.servers=b:1\nproducer.acks=all", None),
    ],
)
def test_setting_of_the_connection_that_commands_do_not_use_gets_a_warning(lines, named, caplog):
    assert parse(f"bootstrap.servers=a:1\n{lines}")["bootstrap.servers"] == "a:1"

    assert [named in message for message in caplog.messages] == ([True] if named else [])


def test_misspelled_option_for_the_registry_is_refused():
    assert options(["schema.registry.basic.auth.credentials.source=URL"])
    with pytest.raises(ClientSettingsError, match=r"schema\.registry\.ulr"):
        options(["schema.registry.ulr=http://a"])


@harness.needs("java", "javac")
def test_generated_files_are_read_as_java_reads_them(tmp_path):
    pieces = [*"ab=: \t\f#!\\\\\n\n\r\u00e9", "\r\n", "\\\n", "\\u00e9", "\\ud83d\\ude00", "\\n", "k.x=v"]
    choose = random.Random(1)  # noqa: S311 - repeatable inputs
    texts = ["".join(choose.choices(pieces, k=choose.randrange(20))) for _ in range(3000)]
    read = {}
    for text in texts:
        faults = {}
        entries = properties_file.java_entries(text, faults)
        if not faults and "\\\\ud83d" not in text:  # that would leave half a character
            read[text] = {entry.name: entry.value for entry in entries}
    (tmp_path / "Reader.java").write_text(READER)
    (tmp_path / "texts").write_bytes("\0".join(read).encode())

    printed = subprocess.check_output(["java", "Reader.java", "texts"], cwd=tmp_path, text=True)

    assert len(read) > 1000
    for (text, ours), line in zip(read.items(), printed.splitlines(), strict=True):
        javas = dict(bytes.fromhex(entry).decode().split("\0") for entry in line.split())
        assert ours | {"": ""} == javas | {"": ""}, repr(text)


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_a_file_from_any_editor_and_with_librdkafkas_name_for_the_brokers_is_read(tmp_path, encoding):
    file = tmp_path / "client.properties"
    file.write_text("metadata.broker.list=a:1\nsasl.password=grün\n", encoding=encoding)

    assert parse(properties_file.read(file)) == {"bootstrap.servers": "a:1", "sasl.password": "grün"}


def test_a_file_in_latin1_is_refused_by_its_line_without_its_text(tmp_path):
    file = tmp_path / "client.properties"
    file.write_text(f"bootstrap.servers=a:1\nsasl.password={SECRET}ü\n", encoding="latin-1")

    with pytest.raises(CommandError, match=r"line 2 .*UTF-8") as refusal:
        properties_file.read(file)

    assert SECRET not in str(refusal.value)


def test_a_name_that_is_cut_short_is_refused_with_the_whole_one():
    with pytest.raises(ClientSettingsError, match=r"write it as sasl\.username="):
        parse("sasl.user=a")
