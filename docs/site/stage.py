# noqa: INP001 - a script
"""Copies the manual, and each file that it links to, into the folder from which the site is built."""

import re
import shutil
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
_LINK = re.compile(r"(?<=\]\()[^):#\s]+(?=[)#])")
_SHOWN = (".md", ".png", ".svg")
_REFERENCE = {
    "components": (
        "components.kafka_platform.KafkaPlatform",
        "components.stream",
        "components.client",
        "components.shared_platform.SharedPlatform",
    ),
    "client": ("messaging.client", "messaging.client.testing"),
}


def served(link: str) -> str:
    """Returns a file's path on the site, which hides dot folders. Browsers show `.txt` as text."""
    return link.replace(".github/", "github/") + ("" if link.endswith(_SHOWN) else ".txt")


def _text_of(page: Path) -> str:
    """Returns a page in which links to folders lead to their README, as on a git server."""
    return _LINK.sub(
        lambda link: f"{link[0].rstrip('/')}/README.md" if (page.parent / link[0]).is_dir() else link[0],
        page.read_text(encoding="utf-8"),
    )


def stage(target: Path) -> None:
    """Writes the configuration, and the pages with the layout that they have in the repository."""
    shutil.rmtree(target, ignore_errors=True)
    files = [ROOT / "README.md", *sorted((ROOT / "docs").rglob("*.md"))]
    for file in files:
        copy = target / "pages" / served(file.relative_to(ROOT).as_posix())
        copy.parent.mkdir(parents=True, exist_ok=True)
        shutil.copyfile(file, copy)
        if file.suffix == ".md":
            text = _text_of(file)
            files += {(file.parent / link).resolve() for link in _LINK.findall(text)} - {*files}
            copy.write_text(_LINK.sub(lambda link: served(link[0]), text), encoding="utf-8")
    for name, objects in _REFERENCE.items():
        text = f"# The {name} in Python\n\n" + "".join(f"::: {it}\n\n" for it in objects)
        (target / "pages" / f"python-{name}.md").write_text(text, encoding="utf-8")
    shutil.copyfile(Path(__file__).with_name("mkdocs.yml"), target / "mkdocs.yml")
    shutil.copyfile(Path(__file__).with_name("manual.css"), target / "pages" / "manual.css")


if __name__ == "__main__":
    stage(Path(sys.argv[1]))
