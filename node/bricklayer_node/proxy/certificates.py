"""Finds out whether the proxy serves a valid certificate for each name, and why not."""

from __future__ import annotations

import json
import ssl
import time
from contextlib import suppress

from ..commands import RESTART_IS_USELESS, TRY_LATER, try_run
from .browser import Browser
from .settings import FILE, LOADED, Settings, Site

# Caddy renews a certificate when a third of its time is left, so this allows for some failed attempts.
WARNING_SHARE = 1 / 6
LONGEST_WARNING_SECONDS = 14 * 86400
RETRY = "to order it again at once, run `systemctl reload bricklayer-proxy` there"
REPLACE = "replace its file, which is named in `certificates` of the spec, and run `bricklayer apply`"
ISSUE = "`bricklayer apply` issues a new one"


def order_error(name: str) -> str:
    """Why the last order with the current settings has failed."""
    selection = ["--unit=bricklayer-proxy", f"--since=@{LOADED.stat().st_mtime:.6f}", "--grep=could not get cert"]
    for line in reversed((try_run("journalctl", "--output=cat", *selection, seconds=3) or "").splitlines()):
        with suppress(ValueError, KeyError):
            if (entry := json.loads(line))["identifier"] == name:
                return str(entry["error"]).rpartition("urn:ietf:params:acme:error:")[2][:130]
    return ""


def fault(browser: Browser, site: Site, address: str) -> tuple[int, str]:
    """Returns the status of the check, and its message."""
    is_missing = False
    try:
        with browser.connect(site.name, address) as connection:
            fields = connection.getpeercert() or {}
        start, end = (ssl.cert_time_to_seconds(str(fields[it])) for it in ("notBefore", "notAfter"))
        if end - time.time() > min((end - start) * WARNING_SHARE, LONGEST_WARNING_SECONDS):
            return 0, ""
        problem = f"the certificate of {site.name} expires on {time.strftime('%F', time.gmtime(end))}"
    except ssl.SSLCertVerificationError as error:
        problem = f"a browser refuses the certificate of {site.name}: {error.verify_message}"
    except ssl.SSLError:
        problem = f"{site.name} has no certificate"
        is_missing = True
    if site.certificate:
        is_users = site.certificate.is_relative_to(FILE.parent)
        return RESTART_IS_USELESS, f"{problem}: {REPLACE if is_users else ISSUE}"
    if reason := order_error(site.name):
        return RESTART_IS_USELESS, f"{problem}: ACME reports {reason}; {RETRY}"
    if is_missing:
        return TRY_LATER, f"the certificate of {site.name} is being ordered"
    return RESTART_IS_USELESS, problem


def worst_fault(settings: Settings) -> tuple[int, str]:
    browser = Browser(settings)
    return max((fault(browser, it, settings.addresses[0]) for it in settings.sites), default=(0, ""))
