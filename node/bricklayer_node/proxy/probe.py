"""Opens each host name as a browser would. `src/features/proxy/README.md` describes the output."""

from __future__ import annotations

import http.client
import os
import socket
import ssl
import threading
import time
from collections.abc import Callable
from contextlib import suppress
from functools import partial

from ..commands import one_line
from .browser import SECONDS, Browser
from .caddy import ERROR_HEADER
from .settings import LOADED, parse

PAGE_SECONDS = 10


def certificate_at(browser: Browser, name: str, address: str) -> bytes | None:
    with suppress(OSError), browser.connect(name, address) as connection:
        return connection.getpeercert(binary_form=True)
    return None


def dns_record(browser: Browser, own: list[str], name: str) -> str:
    """Another address is right too if it leads to the proxy, as that of a router does."""
    try:
        found = sorted({str(it[4][0]) for it in socket.getaddrinfo(name, 443, type=socket.SOCK_STREAM)})
    except socket.gaierror as error:
        return "missing\t-" if error.errno in (socket.EAI_NONAME, socket.EAI_NODATA) else "unknown\t-"
    if set(found) & set(own):
        return "ok\t-"
    served = certificate_at(browser, name, found[0])
    return "ok\t-" if served and served == certificate_at(browser, name, own[0]) else f"elsewhere\t{found[0]}"


def page_failure(browser: Browser, address: str, name: str) -> str:
    connection = http.client.HTTPConnection(name)
    try:
        connection.sock = browser.connect(name, address)
        connection.sock.settimeout(PAGE_SECONDS)
        connection.request("GET", "/", headers={"User-Agent": "bricklayer"})
        response = connection.getresponse()
    except ssl.SSLError:
        # The check of the proxy reports that, with its cause.
        return "-"
    except (OSError, http.client.HTTPException) as error:
        return f"does not answer: {one_line(error)}"
    if response.getheader(ERROR_HEADER, "").startswith("bricklayer"):
        return "leads to a port that does not answer"
    return f"answers with HTTP {response.status}" if response.status >= 500 else "-"


def start(task: Callable[[], str], seconds: float, otherwise: str) -> Callable[[], str]:
    """Returns the function that waits for its result. A lookup has no timeout of its own."""
    results, deadline = [otherwise], time.monotonic() + seconds
    thread = threading.Thread(target=lambda: results.append(task()), daemon=True)
    thread.start()

    def result() -> str:
        thread.join(max(0, deadline - time.monotonic()))
        return results[-1]

    return result


def probe(*names: str) -> None:
    settings = parse(LOADED.read_text())
    browser, own = Browser(settings), settings.addresses
    records = [start(partial(dns_record, browser, own, it), 2 * SECONDS, "unknown\t-") for it in names]
    late = f"does not answer within {PAGE_SECONDS} s"
    pages = [start(partial(page_failure, browser, own[0], it), PAGE_SECONDS, late) for it in names]
    for name, record, page in zip(names, records, pages):
        print(name, record(), page(), sep="\t", flush=True)
    # OpenSSL must not clean up while a late thread uses it.
    os._exit(0)
