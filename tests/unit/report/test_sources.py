"""What two checkouts say of policies and secrets that no event shows."""

import pytest

from messaging.report import sources

STACK = """\
encryptionsalt: v1:a:b
config:
  messaging:environment: prod
  messaging:docker: {{host: tcp://h:1}}
  messaging:password:
    secure: {secret}
"""


def project(folder, files):
    for name, text in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text)
    return folder


def test_what_alters_the_policies_is_told_levels_with_both_sides(tmp_path, capsys):
    same = {"policies/dev.json": "{}", "policies/README.md": "a"}
    old = {"policies/prod.json": '{"all": "mandatory"}', "policies/a.py": "1", "policies/b.py": "1"}
    new = {"policies/prod.json": '{"all": "advisory", "q": "disabled"}', "policies/b.py": "2"}
    before = project(tmp_path / "a", same | old)
    after = project(tmp_path / "b", same | new | {"policies/README.md": "b", sources.EXCEPTIONS: "[]"})

    told = sources.policies(before, after)
    sources.main("judges", str(before), str(after))

    assert told == [
        "policies/a.py goes",
        "policies/b.py changes",
        "policies/exceptions.json is new",
        "policies/prod.json: all mandatory -> advisory",
        "policies/prod.json: q nothing -> disabled",
    ]
    # Its exceptions a change may choose itself.
    assert capsys.readouterr().out.splitlines() == [one for one in told if "exceptions" not in one]


def test_a_secret_is_another_one_where_its_encrypted_text_is(tmp_path, capsys):
    project(tmp_path, {name: STACK.format(secret=secret) for name, secret in (("a", 1), ("b", 1), ("c", 2))})
    assert sources.changed_secrets(tmp_path / "a", tmp_path / "b") == []
    assert sources.changed_secrets(tmp_path / "a", tmp_path / "c") == ["messaging:password"]
    assert sources.changed_secrets(tmp_path / "none", tmp_path / "c") == ["messaging:password"]
    for what in ("environment", "secrets"):
        sources.main(what, str(tmp_path / "a"))
    assert capsys.readouterr().out == "prod\nmessaging:password\n"


@pytest.mark.parametrize("text", ["", "a: [1", "- a", "config: 1", "config: {a: {secure: 1, b: 2}}"])
def test_a_file_that_says_nothing_of_it_has_no_secret(tmp_path, text):
    file = project(tmp_path, {"a": text}) / "a"
    assert (sources.secrets(file), sources.environment(file)) == ({}, "")


DEV = "config:\n  messaging:environment: dev\n"
SERVICE = "secretsprovider: hashivault://key\nencryptedkey: AAAA\n  BBBB\n"


@pytest.mark.parametrize("end", ["\n", "\r\n"])
def test_a_temporary_stack_needs_no_key_and_replaces_every_secret(tmp_path, end):
    config = f"{DEV}  messaging:receiverSecrets:\n    on-call:\n      secure: v1:AAAA\n"
    file = tmp_path / "Pulumi.one.yaml"
    file.write_text(f"encryptionsalt: v1:salt\n{config}{SERVICE}", encoding="utf-8-sig", newline=end)

    sources.forget_key(file)

    assert file.read_text() == config
    assert sources.secrets(file) == {'messaging:receiverSecrets["on-call"]': "v1:AAAA"}


def test_the_environment_is_read_without_its_prefix_and_from_the_project(tmp_path):
    files = {"Pulumi.a.yaml": "config: {environment: dev}", "Pulumi.b.yaml": "config: {}"}
    project(tmp_path, files | {"Pulumi.yaml": "name: messaging\nconfig: {environment: prod}"})

    assert [sources.environment(tmp_path / name) for name in files] == ["dev", "prod"]
