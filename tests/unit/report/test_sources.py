"""Changes of policies and secrets between two checkouts, which a preview's events do not show."""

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


def test_changed_policy_files_are_listed_with_old_and_new_levels(tmp_path):
    same = {"policies/dev.json": "{}", "policies/README.md": "a"}
    old = {"policies/prod.json": '{"all": "mandatory"}', "policies/a.py": "1", "policies/b.py": "1"}
    new = {"policies/prod.json": '{"all": "advisory", "q": "disabled"}', "policies/b.py": "2"}
    before = project(tmp_path / "a", same | old)
    after = project(tmp_path / "b", same | new | {"policies/README.md": "b", sources.EXCEPTIONS: "[]"})

    lines = sources.policies(before, after)

    assert lines == [
        "policies/a.py goes",
        "policies/b.py changes",
        "policies/exceptions.json is new",
        "policies/prod.json: all mandatory -> advisory",
        "policies/prod.json: q nothing -> disabled",
    ]


def test_secret_counts_as_changed_if_its_ciphertext_differs(tmp_path):
    project(tmp_path, {name: STACK.format(secret=secret) for name, secret in (("a", 1), ("b", 1), ("c", 2))})
    assert sources.changed_secrets(tmp_path / "a", tmp_path / "b") == []
    assert sources.changed_secrets(tmp_path / "a", tmp_path / "c") == ["messaging:password"]
    assert sources.changed_secrets(tmp_path / "none", tmp_path / "c") == ["messaging:password"]


@pytest.mark.parametrize("text", ["", "a: [1", "- a", "config: 1", "config: {a: {secure: 1, b: 2}}"])
def test_empty_or_malformed_stack_file_has_no_secrets_and_no_environment(tmp_path, text):
    file = project(tmp_path, {"a": text}) / "a"
    assert (sources.secrets(file), sources.environment(file)) == ({}, "")


DEV = "config:\n  messaging:environment: dev\n"
SERVICE = "secretsprovider: hashivault://key\nencryptedkey: AAAA\n  BBBB\n"


@pytest.mark.parametrize("end", ["\n", "\r\n"])
def test_forget_key_removes_the_encryption_settings_and_keeps_the_secrets(tmp_path, end):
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
