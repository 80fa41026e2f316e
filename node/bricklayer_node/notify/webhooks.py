"""Sends one message by HTTP."""

from __future__ import annotations

import base64
import html
import http.client
import re
from contextlib import closing, suppress
from typing import Any
from urllib.parse import SplitResult, quote, unquote, urlsplit

from ..commands import one_line
from .connections import connect, tls_context
from .ledger import Message
from .payloads import payload

ANSWER_BYTES = 4096
ANSWER_SECONDS = 3
QUOTED_CHARACTERS = 200
# All users of a service have these words in their URL, and its answers need them.
PUBLIC_WORDS = {
    "api",
    "http",
    "https",
    "message",
    "sendMessage",
    "token",
    "version",
    "webhook",
    "webhooks",
    "workflows",
}
# These say nothing about the message: a timeout, a rate limit, and a server that is away.
BUSY = (408, 429, 502, 503, 504)


class RefusalError(OSError):
    """The server has answered with an error, which the length or a word of this message may have caused."""


def endpoint(settings: dict[str, Any], address: str, token: str) -> SplitResult:
    if not re.fullmatch(r"https?://[^/]\S*", address):
        raise OSError("the secret `url` must have a URL that begins with https:// or http://")
    kind, url = settings["kind"], urlsplit(address)
    if kind == "telegram":
        return url._replace(path=f"{url.path.rstrip('/')}/bot{quote(token, safe=':')}/sendMessage")
    if kind == "gotify":
        return url._replace(path=url.path.rstrip("/").removesuffix("/message") + "/message")
    # Without this, Discord does not report a message that it has failed to save.
    if kind == "discord" and "wait=" not in url.query:
        return url._replace(query=f"{url.query}&wait=true".lstrip("&"))
    return url


def login_headers(settings: dict[str, Any], login: str, token: str) -> dict[str, str]:
    headers = {"Authorization": f"Basic {base64.b64encode(unquote(login).encode()).decode()}"} if login else {}
    if not token or settings["kind"] == "telegram" or re.search(r"\{\{ *token *\}\}", settings.get("body", "")):
        return headers
    return {**headers, "X-Gotify-Key": token} if settings["kind"] == "gotify" else {"Authorization": f"Bearer {token}"}


def quoted(answer: bytes, secrets: list[str]) -> str:
    """A server can repeat any part of the request, in any encoding. So each word of a secret is masked."""
    text = answer.decode(errors="replace")
    if len(answer) == ANSWER_BYTES:
        text = re.sub(r"\w+$", "", text)
    text = html.unescape(re.sub(r"(?is)<(style|script)\b.*?(</\1>|$)|<[a-z/!][^>]*>", " ", text))
    words = {word for it in secrets for word in re.findall(r"[^\W_]+", f"{it} {unquote(it)}")} - PUBLIC_WORDS
    # Short words are also parts of harmless ones.
    patterns = [it if len(it) > 5 else rf"(?:(?<![^\W_])|(?<=%..)){it}(?![^\W_])" for it in words if len(it) > 2]
    masked = re.sub("|".join(sorted(patterns, key=len, reverse=True)) or "(?!)", "***", text)
    line = one_line(masked)
    return line if len(line) <= QUOTED_CHARACTERS else line[:QUOTED_CHARACTERS] + "..."


def post(settings: dict[str, Any], message: Message, address: str, token: str) -> None:
    """Follows no redirect, which could take the token to another host."""
    url, (body, headers) = endpoint(settings, address, token), payload(settings, message, token)
    login, _, host = url.netloc.rpartition("@")
    logins = login_headers(settings, login, token)
    tls = tls_context(settings["ca"]) if url.scheme == "https" else None
    with closing(http.client.HTTPSConnection(host, context=tls) if tls else http.client.HTTPConnection(host)) as server:
        connection = server.sock = connect(server.host, server.port, tls)
        target = (url.path or "/") + (url.query and f"?{url.query}")
        server.request("POST" if body else "GET", target, body, {"User-Agent": "bricklayer", **headers, **logins})
        with server.getresponse() as response:
            if response.status < 300:
                return
            answer = ""
            with suppress(OSError, http.client.HTTPException):
                connection.settimeout(ANSWER_SECONDS)
                secrets = [url.geturl(), token, *(it.rpartition(" ")[2] for it in logins.values())]
                answer = quoted(response.read(ANSWER_BYTES), secrets)
    status = f"HTTP {response.status} {http.client.responses.get(response.status, '')}".rstrip()
    raise (OSError if response.status in BUSY else RefusalError)(f"{status}: {answer}" if answer else status)
