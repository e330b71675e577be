"""Names the installed release of this package in a project's ``requirements.txt``."""

import logging
import re
import shutil
from importlib.metadata import distribution
from pathlib import Path
from urllib.parse import unquote, urlsplit

from messaging.texts.documents import load_json
from messaging.texts.text import read_text

log = logging.getLogger(__name__)

PACKAGE = "iot-platform-messaging"
_NAMED = re.compile(r"iot[-_]platform[-_]messaging(?![-_]?[a-z])", re.IGNORECASE)
_VENDOR = "vendor"


def write(project: Path) -> None:
    """Pin the package, and keep the file's other requirements."""
    file = project / "requirements.txt"
    lines = read_text(file).splitlines() if file.exists() else []
    others = [line for line in lines if not _NAMED.search(line)]
    file.write_text("\n".join([*others, _pin(project), ""]), encoding="utf-8")


def _pin(project: Path) -> str:
    """Return the requirement. A local file is copied into the project, so that each clone has it."""
    installed = distribution(PACKAGE)
    origin = load_json(installed.read_text("direct_url.json") or "{}")  # pip and uv both write it
    if not (url := origin.get("url")):
        return f"{PACKAGE}=={installed.version}"
    if url.startswith("file:"):
        file = Path(unquote(urlsplit(url).path))
        if file.is_file():
            copy = project / _VENDOR / file.name
            if copy.resolve() != file.resolve():
                copy.parent.mkdir(exist_ok=True)
                shutil.copyfile(file, copy)
            return f"./{_VENDOR}/{file.name}"
        log.info("requirements.txt names %s, which other machines lack. For CI, name a wheel or URL", file)
    if repository := origin.get("vcs_info"):
        url = f"{repository['vcs']}+{url}@{repository['commit_id']}"
    if folder := origin.get("subdirectory"):
        url += f"#subdirectory={folder}"
    return f"{PACKAGE} @ {url}"
