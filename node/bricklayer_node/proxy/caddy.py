"""Caddy's configuration. It also suits version 2.6, which Debian 12 and 13 have."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any
from urllib.parse import urlsplit

from .settings import RUN, Settings, Site

ADMIN_SOCKET = RUN / "admin"
NOT_FOUND = {"handle": [{"handler": "static_response", "status_code": 404}]}
# Unlike an error of the application itself, one of the proxy has this header.
ERROR_HEADER = "Proxy-Status"
ERROR = {
    "handler": "static_response",
    "status_code": "{http.error.status_code}",
    "headers": {ERROR_HEADER: ["bricklayer; error=destination_unavailable"]},
    "body": "The application behind this name does not answer.\n",
}
REDIRECT = {
    "handler": "static_response",
    "status_code": 308,
    "headers": {"Location": ["https://{http.request.host}{http.request.uri}"]},
}


def route(site: Site) -> dict[str, Any]:
    backend = urlsplit(site.backend)
    # By default, it would keep only 32 idle connections, and open a new one for each further client.
    transport: dict[str, Any] = {"protocol": "http", "keep_alive": {"max_idle_conns_per_host": 256}}
    if backend.scheme == "https":
        # The connection does not leave the node, and such a port has a certificate that it has signed itself.
        transport["tls"] = {"insecure_skip_verify": True}
    handler = {"handler": "reverse_proxy", "upstreams": [{"dial": backend.netloc}], "transport": transport}
    return {"match": [{"host": [site.name]}], "handle": [handler], "terminal": True}


def server(settings: Settings, port: int, routes: list[dict[str, Any]]) -> dict[str, Any]:
    return {
        "listen": [f"[{it}]:{port}" if ":" in it else f"{it}:{port}" for it in settings.addresses],
        "routes": [*routes, NOT_FOUND],
        "errors": {"routes": [{"handle": [ERROR]}]},
        "automatic_https": {"disable": True},
        # HTTP/3 would need a further port in each firewall.
        "protocols": ["h1", "h2"],
        "read_header_timeout": "1m",
    }


def certificates(settings: Settings, files: Iterable[str]) -> dict[str, Any]:
    """Each of the `files` is a text with a key and its certificates."""
    ordered = [it.name for it in settings.sites if not it.certificate]
    app: dict[str, Any] = {"certificates": {"load_pem": [{"certificate": it, "key": it} for it in files]}}
    if settings.acme and ordered:
        issuer = {
            "module": "acme",
            "ca": settings.acme.server,
            "email": settings.acme.email,
            "trusted_roots_pem_files": [str(RUN / "acme.pem")] if settings.acme.trust else [],
            "challenges": {"bind_host": settings.addresses[0]},
        }
        app["certificates"]["automate"] = ordered
        app["automation"] = {"policies": [{"issuers": [issuer]}]}
    return app


def configuration(settings: Settings, files: Iterable[str]) -> dict[str, Any]:
    names = [it.name for it in settings.sites]
    redirects = [{"match": [{"host": names}], "handle": [REDIRECT]}] if names else []
    servers = {
        "http": server(settings, 80, redirects),
        "https": {**server(settings, 443, [route(it) for it in settings.sites]), "tls_connection_policies": [{}]},
    }
    return {
        "admin": {"listen": f"unix/{ADMIN_SOCKET}", "origins": ["localhost"], "config": {"persist": False}},
        "storage": {"module": "file_system", "root": str(settings.storage or RUN / "storage")},
        "apps": {"http": {"servers": servers}, "tls": certificates(settings, files)},
    }
