"""The web application: it reads what a view needs, renders it, and sets security headers. It is read only.

Everybody who writes to a topic controls its payloads, so nothing in a page may run: templates escape
everything, and the content security policy forbids scripts, inline styles and external content.
"""

import time
from collections.abc import Callable
from functools import partial
from typing import Any

from flask import Blueprint, Flask, Response, abort, make_response, render_template, request, url_for
from werkzeug.exceptions import HTTPException, MethodNotAllowed

from messaging.admin import coordinators, formats  # noqa: F401 - no page should wait for coordinators to load
from messaging.admin.dead_letters import SUFFIXES
from messaging.admin.timed_reads import gather
from messaging.console import metrics, views
from messaging.console.views import ConsoleCluster, View
from messaging.conventions.host_names import NAMES_VARIABLE, HostNames
from messaging.security import service_login
from messaging.security.service_login import ServiceLogin
from messaging.texts.text import visible_in_json

READS = ("GET", "HEAD")
HEADERS = {
    "Content-Security-Policy": (
        "default-src 'none'; style-src 'self'; img-src 'self'; form-action 'self'; base-uri 'none'; "
        "frame-ancestors 'none'"
    ),
    "X-Content-Type-Options": "nosniff",
    "Referrer-Policy": "no-referrer",
    "Cross-Origin-Opener-Policy": "same-origin",
    "Cross-Origin-Resource-Policy": "same-origin",
    "Cache-Control": "no-store",
}


def create_app(
    clusters: tuple[ConsoleCluster, ...],
    context_path: str = "",
    host_names: HostNames | None = None,
    login: ServiceLogin | None = None,
) -> Flask:
    """The WSGI application that shows `clusters` under `context_path`, and asks for `login`."""
    app = Flask(__name__, static_folder=None)
    app.jinja_env.trim_blocks = app.jinja_env.lstrip_blocks = True
    app.jinja_env.finalize = lambda value: visible_in_json(value) if type(value) is str else value
    app.jinja_env.filters |= {
        "number": formats.number,
        "size": formats.size,
        "setting": formats.setting,
        "moment": formats.moment,
        "ago": lambda milliseconds: formats.ago(milliseconds, time.time()),
    }
    app.register_blueprint(_addresses({cluster.name: cluster for cluster in clusters}, context_path))
    app.context_processor(
        lambda: {
            "clusters": [cluster.name for cluster in clusters],
            "monitored": [cluster.name for cluster in clusters if cluster.prometheus],
            "style": url_for("console.static", filename="console.css"),
            "icon": url_for("console.static", filename="icon.svg"),
            "error_classes": SUFFIXES,
            "api": _api_address(context_path),
        }
    )
    if login:
        app.before_request(partial(_refuse_stranger, login))
    app.before_request(partial(_refuse_foreign_host, host_names or HostNames()))
    app.before_request(_refuse_all_but_reads)
    app.after_request(lambda response: response.headers.update(HEADERS) or response)
    app.after_request(_redirect_by_path)
    app.register_error_handler(HTTPException, _failed)
    return app


def _addresses(clusters: dict[str, ConsoleCluster], context_path: str) -> Blueprint:
    """The addresses of all pages; each exists as JSON under ``/api``, too."""
    pages = Blueprint("console", __name__, static_folder="static", url_prefix=context_path)
    add = partial(pages.add_url_rule, methods=["GET"], provide_automatic_options=False, strict_slashes=False)

    def page(
        endpoint: str, section: str, view: Callable[..., View], cluster: str = "", **parameters: str
    ) -> Response:
        if cluster and cluster not in clusters:
            abort(404, f"there is no cluster {cluster!r}; the clusters are {', '.join(clusters)}")
        title, readers, values = view(clusters[cluster] if cluster else clusters, **parameters)
        parts = gather(readers)
        if any(part.is_wrong_query for part in parts.values()):
            status = 400
        elif any(part.missing for part in parts.values()):  # the object does not exist
            status = 404
        elif parts and all(part.error is not None for part in parts.values()):  # nothing could be read
            status = 503
        else:
            status = 200
        if request.endpoint == f"console.api_{endpoint}":
            head = {"title": title} | ({"cluster": cluster} if cluster else {})
            read = {name: part.value for name, part in parts.items()}
            errors = {name: part.error for name, part in parts.items() if part.error is not None}
            return make_response(formats.plain(head | values | read | {"errors": errors}), status)
        shown = {"title": title, "endpoint": endpoint, "section": section, "parts": parts}
        return _html(f"{endpoint}.html", status, page=shown, cluster=cluster, **values)

    for path, (endpoint, section, view) in views.PAGES.items():
        show = partial(page, endpoint, section, view)
        add(path or "/", endpoint, show)
        add(f"/api{path or '/clusters'}", f"api_{endpoint}", show)
    watched = {name: cluster.kafka for name, cluster in clusters.items()}
    add("/metrics", "metrics", lambda: Response(metrics.scrape(watched), content_type=metrics.CONTENT_TYPE))
    # The console's own health: it must not be restarted because a broker is down.
    add("/actuator/health", "health", lambda: {"status": "UP"})
    return pages


def _refuse_stranger(login: ServiceLogin) -> Response | None:
    if request.endpoint == "console.health" or login.accepts(request.headers.get("Authorization", "")):
        return None
    challenge = {"WWW-Authenticate": service_login.CHALLENGE}
    return Response(f"{service_login.REFUSAL}\n", 401, challenge, mimetype="text/plain")


def _refuse_foreign_host(host_names: HostNames) -> Response | None:
    """Answers in plain text, because the error page names the clusters."""
    host = request.headers.get("Host", "")
    # The health page shows nothing, and somebody's monitoring may ask for it under any name.
    if request.endpoint == "console.health" or host_names.allows(host):
        return None
    advice = (
        f"The console does not answer under the name {host.partition(':')[0]!r}. To allow it, add it to "
        f"messaging:ui.otherNames, or to {NAMES_VARIABLE} if you run the console without a stack.\n"
    )
    return Response(advice, 403, mimetype="text/plain")


def _refuse_all_but_reads() -> None:
    if request.method not in READS:
        raise MethodNotAllowed(READS, "the console only reads: it answers only GET and HEAD")


def _redirect_by_path(response: Response) -> Response:
    """Flask's own redirects say ``http``, also if a load balancer in front of the console ends TLS."""
    if response.location:
        response.location = response.location.removeprefix(request.host_url.rstrip("/"))
    return response


def _failed(error: HTTPException) -> Response:
    status = error.code or 500
    fault = error.description or error.name
    if "/api/" in request.path:
        response = make_response({"title": error.name, "errors": {"request": fault}}, status)
    else:
        response = _html("error.html", status, title=error.name, status=status, fault=fault)
    if isinstance(error, MethodNotAllowed):
        response.headers["Allow"] = ", ".join(READS)
    return response


def _html(template: str, code: int, /, **values: Any) -> Response:
    # lone surrogates, which schemas may contain, are escaped
    return make_response(render_template(template, **values).encode(errors="backslashreplace"), code)


def _api_address(context_path: str) -> str:
    """The address of the current page as JSON."""
    path = request.full_path.removesuffix("?").removeprefix(context_path)
    return f"{context_path}/api{'/clusters' if path in ('', '/') else path}"
