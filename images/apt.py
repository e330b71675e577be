"""Uses the host's apt sources to download packages of the Debian release of the images.

apt says which sources are Debian's; their entries are copied with the other release's name. Mirrors, proxies,
certificates and passwords are used only on the host, and do not get into an image.
"""

import os
import platform
import re
import subprocess
import tempfile
from collections import defaultdict
from collections.abc import Sequence
from pathlib import Path

from messaging.images.steps import Log

ETC = Path("/etc/apt")
"""The host's apt configuration."""

# apt's configuration for reaching a mirror; the rest is about installing on this host
_REACH = re.compile(r"^Acquire::(https?|ftp|Retries|Check-Valid-Until|Check-Date|ForceIPv[46])\b")
_PARTS = ("", "-updates", "-security")
_DEBIAN = "Debian"


def sources(suite: str) -> dict[str, str]:
    """The host's Debian sources with another release's name: apt's files by name.

    A site may publish copies of Debian under its own name; they count if Debian itself offers nothing. On
    hosts other than Debian, these are mmdebstrap's defaults.
    """
    lists: dict[str, str] = defaultdict(str)
    for location, names in _offered(suite).items():
        file, _, number = location.rpartition(":")
        if any(names.values()):
            pieces = re.split(r"(\s+)", _entry(Path(file), int(number)))
            lists[f"host{Path(file).suffix}"] += "".join(names.get(piece, piece) for piece in pieces) + "\n\n"
    return dict(lists) or _default(suite)


def _default(suite: str) -> dict[str, str]:
    """The sources that mmdebstrap writes by default; it does nothing else here."""
    with tempfile.TemporaryDirectory() as folder:
        written = Path(folder, "apt")
        hooks = [f"--setup-hook=mkdir {written}", f'--setup-hook=cp -r "$1/etc/apt/." {written}']
        custom = ["mmdebstrap", "--variant=custom", "--skip=update", "--format=null", *hooks]
        custom += ["--mode=chrootless"] if os.geteuid() else []  # so that the hooks may write to the folder
        subprocess.run([*custom, suite, "/dev/null"], check=True, capture_output=True)
        files = [written / "sources.list", *sorted(written.glob("sources.list.d/*"))]
        return {
            f"default{file.suffix}": file.read_text()
            for file in files
            if file.exists() and file.stat().st_size
        }


def _entry(file: Path, number: int) -> str:
    """An entry of a file by apt's count: a line, or a paragraph with more than comments."""
    text = file.read_text(errors="replace")
    if file.suffix == ".list":
        return text.splitlines()[number - 1]
    return [entry for entry in re.split(r"\n\s*\n", text) if re.search(r"(?m)^\w", entry)][number - 1]


def _offered(suite: str) -> dict[str, dict[str, str]]:
    """Maps the suites of each source entry to those of the other release.

    A suite to leave out maps to an empty name.
    """
    host = platform.freedesktop_os_release()
    if host["ID"] != "debian":
        return {}
    parts = {f"{host.get('VERSION_CODENAME')}{part}": f"{suite}{part}" for part in _PARTS}
    command = ["apt-get", "indextargets", "--format", "$(SOURCESENTRY) $(RELEASE) $(CODENAME) $(ORIGIN)"]
    output = subprocess.run(
        [*command, "Created-By: Packages", "Component: main"], capture_output=True, text=True, check=False
    ).stdout
    fields = [line.split(" ", 3) for line in output.splitlines()]
    debians = {codename for _, _, codename, origin in fields if origin == _DEBIAN}
    suites: dict[str, dict[str, str]] = defaultdict(dict)
    for entry, name, codename, origin in fields:
        counts = origin == _DEBIAN or codename not in debians
        suites[entry][name] = parts.get(codename, "") if counts else ""
    return suites


def options() -> str:
    """The host's settings for reaching a mirror (proxy, timeouts), in apt's format."""
    dump = ["apt-config", "dump", "--no-empty", "Acquire"]
    lines = subprocess.run(dump, capture_output=True, text=True, check=True).stdout.splitlines()
    return "".join(f"{line}\n" for line in lines if _REACH.match(line))


def download(
    packages: Sequence[str], *, suite: str, status: Path, state: Path, target: Path, log: Log
) -> None:
    """Downloads packages with those dependencies that a system does not have yet.

    ``status`` is dpkg's record of that system; ``state`` keeps the package indexes for the next time.
    """
    for folder in (state / "lists/partial", target / "partial"):
        folder.mkdir(parents=True, exist_ok=True)
    # In files, because all users can see command lines: an address may contain a password.
    with tempfile.TemporaryDirectory() as name:
        for file, text in sources(suite).items():
            Path(name, file).write_text(text)
        settings = {
            "Dir::Etc::SourceList": "/dev/null",
            "Dir::Etc::SourceParts": name,
            "Dir::State": state,
            "Dir::State::status": status,
            "Dir::Cache": state,
            "Dir::Cache::Archives": target,
            # apt downloads as an unprivileged user, who cannot read folders below a home directory.
            "APT::Sandbox::User": "root",
            "APT::Install-Recommends": "false",
        }
        apt = ["apt-get", "--yes", *(f"--option={key}={value}" for key, value in settings.items())]
        log.run([*apt, "update"])
        log.run([*apt, "install", "--download-only", *packages])
