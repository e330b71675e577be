"""Passwords from files, in the Python client and the command line."""

import os

import pytest

from messaging.client import SettingsError, settings
from messaging.security import client_settings


@pytest.fixture
def file(tmp_path, monkeypatch):
    for variable in ("KAFKA_SASL_PASSWORD_FILE", "SCHEMA_REGISTRY_BASIC_AUTH_USER_INFO_FILE"):
        monkeypatch.setenv(variable, str(tmp_path / "password"))
    return tmp_path / "password"


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
@pytest.mark.parametrize("end", ["", "\n", "\r\n"])
def test_a_password_is_the_same_however_its_file_was_saved(file, encoding, end):
    file.write_bytes(f"a:ü {end}".encode(encoding))

    kafka, registry = settings.complete(None, None)

    assert kafka["sasl.password"] == registry["basic.auth.user.info"] == "a:ü "
    assert client_settings.in_environment(os.environ)["sasl.password"] == "a:ü "


def test_a_missing_or_empty_file_is_named(file):
    with pytest.raises(SettingsError, match=f"KAFKA_SASL_PASSWORD_FILE is {file}.*No such file"):
        settings.complete(None, None)
    file.write_text("\n")
    with pytest.raises(client_settings.ClientSettingsError, match=r"PASSWORD_FILE.*empty.*INFO_FILE.*empty"):
        client_settings.in_environment(os.environ)
