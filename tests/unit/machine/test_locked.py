"""A site's pip settings become variables for uv, and a failed installation gives advice."""

from messaging.machine.locked import advice, settings

CONFIGURED = """\
:env:.find-links='/opt/wheels\\n/srv/wheels'
:env:.disable-pip-version-check='1'
global.index-url='https://mirror.example.org/simple'
global.cert='/etc/ssl/certs/site.pem'
install.index-url='https://user:word@mirror.example.org/simple'
"""


def test_uv_finds_packages_where_pip_does():
    assert settings(CONFIGURED) == {
        "UV_FIND_LINKS": "/opt/wheels,/srv/wheels",
        "UV_DEFAULT_INDEX": "https://user:word@mirror.example.org/simple",
        "SSL_CERT_FILE": "/etc/ssl/certs/site.pem",
    }


def test_uv_gets_no_variables_without_pip_settings():
    assert settings("") == {}


def test_a_failed_installation_names_what_the_machine_lacks() -> None:
    assert "rust" in advice("Darwin", "x86_64", (3, 15))
    assert "PYTHON=" in advice("Linux", "x86_64", (3, 16))
    assert "package index" in advice("Darwin", "arm64", (3, 15))
