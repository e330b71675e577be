"""Lists of devices as people save them, and the names that are refused."""

import pytest

from messaging.devices import fleet_file, names
from messaging.devices.fleet_file import NamedDevice
from messaging.errors import CommandError


@pytest.fixture
def read(tmp_path):
    def read_saved(text, encoding="utf-8", **options):
        file = tmp_path / "fleet.csv"
        file.write_bytes(text.encode(encoding))
        return fleet_file.named((), file, **options)

    return read_saved


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
@pytest.mark.parametrize(
    "text",
    [
        "s-1\n007",
        "\r\n s-1 \r\n\r\n007\r\ns-1\r\n",
        "s-1\r007\r",
        "s-1,,\n007,,\n,,\n",
        "Name\ns-1\n007\n",
        "Serial number\ns-1\n007\n",
        'Row,"Place; floor; room",Device name\n1,"Köln, Dom",s-1\n2,,"007"\n',
        ";\nOrt;Device_ID\nKöln, Dom;s-1\n;\nBonn;007\n",
        "sep=|\r\nplace|name\r\nKöln|s-1\r\nBonn|007\r\n",
        "name\tplace\ns-1\tKöln\n007\n",
    ],
)
def test_each_form_of_a_file_gives_the_same_devices(read, text, encoding):
    assert read(text, encoding) == [NamedDevice("s-1"), NamedDevice("007")]


def test_columns_and_options_add_filters_and_an_empty_cell_removes_them(read):
    devices = read("name,Publish\nplug,tele/{name}/+ stat/#\nlamp,\n", subscribe=["cmnd/{name}/#"])

    assert devices == [
        NamedDevice("plug", ("tele/{name}/+", "stat/#"), ("cmnd/{name}/#",)),
        NamedDevice("lamp", (), ("cmnd/{name}/#",)),
    ]


def test_all_faults_are_named_with_their_lines(read):
    with pytest.raises(CommandError) as refusal:
        read("name;publish\n../s;\nok;a/#/b\n3,5E+14;\n;x\nok;y\n")

    assert [f"line {line}:" in str(refusal.value) for line in range(1, 7)] == [False, *[True] * 5]
    assert "spreadsheet" in str(refusal.value)


@pytest.mark.parametrize(
    ("text", "encoding", "cause"),
    [
        ("name\n\n", "utf-8", "names no device"),
        ("Device ID,Name\nd-1,Kitchen\n", "utf-8", "Device ID.* and .*Name"),
        ("serial,place\n1,Bonn\n", "utf-8", "heading `name`"),
        ("name\ns-1,s-2\n", "utf-8", "more cells"),
        ("name,place\ns-1,Köln\n", "cp1252", "UTF-8"),
        ("s\n" * (names.MOST_DEVICES + 1), "utf-8", "Split it"),
    ],
    ids=["empty", "two-headings", "no-heading", "cells", "encoding", "too-many"],
)
def test_a_file_that_cannot_be_understood_is_refused_with_the_cause(read, text, encoding, cause):
    with pytest.raises(CommandError, match=cause):
        read(text, encoding)


@pytest.mark.parametrize(
    "name",
    [
        "",
        "..",
        "../s",
        "/s",
        "s/",
        "a/../b",
        "a\\b",
        "s+",
        "#",
        "$s",
        "s\n",
        "Bridge",
        "authority",
        "s.key/x",
        "x" * 129,
    ],
)
def test_a_name_that_is_unsafe_in_a_topic_or_a_folder_is_refused(name):
    assert names.fault(name)


def test_only_a_new_name_is_refused_for_its_case():
    faults = [*names.look_alikes(["a", "A", "b", "B", "c"], ["b", "d"])]

    assert [fault.split()[2] for fault in faults] == ["A", "B"]
