"""The host's apt sources, which the real apt reads, are rewritten for the images' Debian release."""

import re
import shutil
from typing import TYPE_CHECKING

import pytest

from messaging.images import apt

if TYPE_CHECKING:
    from pathlib import Path

pytestmark = pytest.mark.skipif(not shutil.which("apt-get"), reason="takes apt")


class Host:
    """A Debian 12 whose apt has its configuration in a folder."""

    def __init__(self, folder: Path) -> None:
        self.etc = folder / "etc"
        self.lists = folder / "lists"
        for path in (self.etc / "sources.list.d", self.etc / "apt.conf.d", self.lists / "partial"):
            path.mkdir(parents=True)

    def knows(self, uri: str, suite: str, origin: str = "Debian", codename: str | None = None) -> None:
        """Writes the index files that `apt-get update` keeps for a repository."""
        name = f"{uri.rpartition('//')[2].rpartition('@')[2].replace('/', '_')}_dists_{suite}"
        (self.lists / f"{name}_Release").write_text(f"Origin: {origin}\nCodename: {codename or suite}\n")
        (self.lists / f"{name}_main_binary-amd64_Packages").touch()

    def rewritten(self) -> str:
        return "\n".join(apt.sources("trixie").values())


@pytest.fixture
def host(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Host:
    debian = Host(tmp_path)
    (tmp_path / "conf").write_text(
        f'Dir::Etc "{debian.etc}";\nDir::State::Lists "{debian.lists}";\nAPT::Architecture "amd64";\n'
    )
    monkeypatch.setenv("APT_CONFIG", str(tmp_path / "conf"))
    monkeypatch.setattr(
        "platform.freedesktop_os_release", lambda: {"ID": "debian", "VERSION_CODENAME": "bookworm"}
    )
    return debian


def test_sources_get_the_images_release_and_keep_login_and_key(host: Host) -> None:
    key = "Signed-By:\n -----BEGIN PGP PUBLIC KEY BLOCK-----\n .\n abc\n -----END PGP PUBLIC KEY BLOCK-----\n"
    (host.etc / "sources.list.d" / "debian.sources").write_text(
        "Types: deb\nURIs: http://a:b@mirror.example/debian\n"
        "Suites: bookworm bookworm-updates bookworm-backports\n"
        f"Components: main\n{key}\n"
        "Types: deb\nEnabled: no\nURIs: http://off.example/debian\nSuites: bookworm\nComponents: main\n"
    )
    for suite in ("bookworm", "bookworm-updates", "bookworm-backports"):
        host.knows("http://mirror.example/debian", suite)

    rewritten = host.rewritten()

    assert re.search(r"Suites: trixie trixie-updates *\n", rewritten)
    assert "http://a:b@mirror.example/debian\n" in rewritten
    assert key in rewritten
    assert "off.example" not in rewritten


def test_one_line_sources_are_selected_by_codename_and_not_by_suite(host: Host) -> None:
    (host.etc / "sources.list").write_text(
        "deb [trusted=yes] http://mirror.example/debian oldstable main contrib # why\n"
        "deb http://mirror.example/debian stable main\n"
    )
    host.knows("http://mirror.example/debian", "oldstable", codename="bookworm")
    host.knows("http://mirror.example/debian", "stable", codename="trixie")

    assert (
        host.rewritten().strip() == "deb [trusted=yes] http://mirror.example/debian trixie main contrib # why"
    )


def test_sources_exclude_third_parties_and_include_a_sites_own_mirror(host: Host) -> None:
    (host.etc / "sources.list").write_text(
        "deb http://copy.example/debian bookworm main\n"
        "deb http://security.example/debian bookworm-security main\n"
        "deb http://vendor.example/12 bookworm-security main\n"
    )
    host.knows("http://copy.example/debian", "bookworm", origin="Site")
    host.knows("http://security.example/debian", "bookworm-security")
    host.knows("http://vendor.example/12", "bookworm-security", origin="Vendor")

    assert re.findall(r"http://(\S+) (\S+)", host.rewritten()) == [
        ("copy.example/debian", "trixie"),
        ("security.example/debian", "trixie-security"),
    ]


@pytest.mark.skipif(not shutil.which("mmdebstrap"), reason="takes mmdebstrap")
def test_a_host_that_is_not_debian_uses_debians_own_servers(
    host: Host, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("platform.freedesktop_os_release", lambda: {"ID": "ubuntu"})
    (host.etc / "sources.list").write_text("deb http://mirror.example/ubuntu jammy main\n")
    host.knows("http://mirror.example/ubuntu", "jammy", origin="Ubuntu")

    assert re.search(r"\btrixie\b", host.rewritten())
    assert "mirror.example" not in host.rewritten()


def test_options_include_the_hosts_proxy_and_ca_certificate(host: Host) -> None:
    (host.etc / "apt.conf.d" / "site").write_text(
        'Acquire::http::Proxy "http://proxy.example:1";\nAcquire::https::CAInfo "/site.pem";\n'
    )

    options = apt.options()
    assert "http://proxy.example:1" in options
    assert 'CAInfo "/site.pem";' in options
