"""The operator's pages of the manual as HTML. Prometheus serves them, so that an alert's link opens.

Their paths and anchors are those of the published site.
"""

import hashlib
import html
import json
import posixpath
import re
from collections.abc import Collection
from functools import partial

import messaging
from messaging.texts.text import text_of

PAGES = (
    "docs/backup.md",
    "docs/disks.md",
    "docs/hosts.md",
    "docs/monitoring.md",
    "docs/mqtt.md",
    "docs/operations.md",
    "docs/policies.md",
    "docs/production.md",
    "docs/reference/acls.md",
    "docs/reference/backup.md",
    "docs/reference/bridge.md",
    "docs/reference/clients.md",
    "docs/reference/dead-letters.md",
    "docs/reference/diagnosis.md",
    "docs/reference/restore.md",
    "docs/reference/schemas.md",
    "docs/reference/sizing.md",
    "docs/reference/updates.md",
    "docs/restore.md",
    "docs/runbooks.md",
    "docs/runbooks/access.md",
    "docs/runbooks/backup.md",
    "docs/runbooks/brokers.md",
    "docs/runbooks/changes.md",
    "docs/runbooks/consumers.md",
    "docs/runbooks/devices.md",
    "docs/runbooks/disks.md",
    "docs/runbooks/partitions.md",
    "docs/runbooks/services.md",
    "docs/runbooks/state.md",
    "docs/security.md",
    "docs/streams.md",
    "docs/teams.md",
    "docs/troubleshooting.md",
)
"""The runbooks, and the pages that their steps need. MANIFEST.in names them, too."""
_HEADING = re.compile(r"<(h\d)>(.*?)</\1>")
_RELATIVE_LINK = re.compile(r'<a href="([^":#]+)(#[^"]*)?">(.*?)</a>', re.DOTALL)
_IMAGE = re.compile(r"<img [^>]*>")
_HEAD = """\
<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<style>
:root { color-scheme: light dark; font: 16px/1.5 system-ui, sans-serif }
body { max-width: 60rem; margin: auto; padding: 1rem; overflow-wrap: break-word }
h2, h3 { margin-top: 2.5rem; scroll-margin-top: 1rem }
pre, :not(pre) > code { background: #8882 }
:not(pre) > code { display: inline-block; max-width: 100% }
pre { padding: .75rem; overflow-x: auto }
table { display: block; overflow-x: auto; border-collapse: collapse }
th, td { border: 1px solid #8886; padding: .3rem .6rem; text-align: left; vertical-align: top }
</style>
"""
_NAVIGATION = '<nav><a href="{}">All alerts and symptoms</a></nav>\n'


def html_path(reference: str) -> str:
    """Returns ``docs/page.html#anchor`` for ``docs/page.md#anchor``."""
    return re.sub(r"\.md(?=#|$)", ".html", reference)


def digest() -> str:
    """Returns a hash of the pages. The state stores it in place of their text."""
    return hashlib.sha256(json.dumps([_HEAD, _sources()]).encode()).hexdigest()[:16]


def render() -> dict[str, str]:
    """Returns the HTML of each page, by its path."""
    from markdown_it import MarkdownIt  # loaded late: most runs need only the digest

    markdown = MarkdownIt("commonmark", {"html": False}).enable("table")
    sources = _sources()
    pages = {}
    for path, source in sources.items():
        folder = posixpath.dirname(path)
        title = html.escape(source.partition("\n")[0].lstrip("# "))
        body = _IMAGE.sub("", markdown.render(source))
        body = _HEADING.sub(_with_anchor, body)
        body = _RELATIVE_LINK.sub(partial(_link, folder=folder, served=sources), body)
        navigation = _NAVIGATION.format(posixpath.relpath("/docs/troubleshooting.html", f"/{folder}"))
        pages[html_path(path)] = f"{_HEAD}<title>{title}</title>\n{navigation}{body}"
    return pages


def _sources() -> dict[str, str]:
    """Returns the Markdown by path. Missing pages are left out: a checkout without them must still deploy."""
    files = {path: messaging.DATA / path for path in PAGES}
    return {path: _text(file.read_bytes()) for path, file in files.items() if file.is_file()}


def _text(page: bytes) -> str:
    """Decodes a page. Unreadable characters are replaced: an editor's encoding must not stop an update."""
    return text_of(page, errors="replace").replace("\r\n", "\n")


def _with_anchor(heading: re.Match[str]) -> str:
    tag, content = heading.groups()
    anchor = re.sub(r"<[^>]*>|&\w+;|[^\w\- ]", "", content).lower().replace(" ", "-")
    return f'<{tag} id="{anchor}">{content}</{tag}>'


def _link(link: re.Match[str], folder: str, served: Collection[str]) -> str:
    """Returns a link to a served page. For any other file, returns the link's text and the file's path."""
    target, anchor, text = link.groups("")
    path = posixpath.normpath(f"{folder}/{target}")
    if path in served:
        return f'<a href="{html_path(target)}{anchor}">{text}</a>'
    return f"{text} <small>({path} in the full manual)</small>"
