"""Prepares a start of Caddy, and gives it new settings."""

from __future__ import annotations

import http.client
import json
import os
import pwd
import shutil
import socket
import ssl
from pathlib import Path

from ..commands import run
from ..files import make_folder, read_json, read_text, replace_file
from . import caddy, firewall
from .settings import FILE, LOADED, RUN, STATE, Settings, parse

USER = "caddy"


def is_pair(certificate: Path, key: Path) -> bool:
    try:
        ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER).load_cert_chain(certificate, key, password="")
    except OSError:
        return False
    return True


def configure(settings: Settings) -> str:
    """Caddy would refuse all names because of one wrong certificate. The check reports the names that lack theirs."""
    group = pwd.getpwnam(USER).pw_gid
    files = sorted({it.certificate for it in settings.sites if it.certificate})
    text = json.dumps(caddy.configuration(settings, [read_text(it) for it in files if is_pair(it, it)]))
    if settings.acme and settings.acme.trust:
        replace_file(RUN / "acme.pem", read_text(Path(settings.acme.trust)))
    replace_file(RUN / "caddy.json", text, 0o640, group)
    if settings.storage:
        # The user can have another id on each node.
        run("chown", "--recursive", "--no-dereference", f"{USER}:", make_folder(settings.storage))
        settings.storage.chmod(0o700)
    firewall.close(settings.closed)
    return text


def note_loaded(text: str) -> None:
    replace_file(make_folder(STATE) / LOADED.name, text)


def remove_incomplete(storage: Path) -> None:
    """Caddy never orders a certificate again if it finds a damaged one, and waits for the locks of a lost node."""
    for folder in storage.glob("certificates/*/*"):
        certificate, key, notes = (folder / f"{folder.name}.{it}" for it in ("crt", "key", "json"))
        if not (is_pair(certificate, key) and read_json(notes)):
            print(f"the certificate of {folder.name} is incomplete, so it is ordered again")
            shutil.rmtree(folder)
    for folder in storage.glob("acme/*/users/*"):
        has_key = any("-----END" in read_text(it) for it in folder.glob("*.key"))
        if not (has_key and any(map(read_json, folder.glob("*.json")))):
            shutil.rmtree(folder)
    shutil.rmtree(storage / "locks", ignore_errors=True)


def prepare() -> None:
    text = FILE.read_text()
    settings = parse(text)
    configure(settings)
    note_loaded(text)
    if settings.storage:
        # Caddy could have put a symbolic link there.
        user = pwd.getpwnam(USER)
        os.setgroups([])
        os.setgid(user.pw_gid)
        os.setuid(user.pw_uid)
        remove_incomplete(settings.storage)


def load(configuration: str) -> None:
    connection = http.client.HTTPConnection("localhost")
    connection.sock = socket.socket(socket.AF_UNIX)
    connection.sock.connect(str(caddy.ADMIN_SOCKET))
    headers = {"Content-Type": "application/json", "Cache-Control": "must-revalidate"}
    connection.request("POST", "/load", configuration, headers)
    if (response := connection.getresponse()).status != 200:
        raise OSError(f"Caddy refuses its settings: {response.read().decode(errors='replace')}")


def reload() -> None:
    """Caddy keeps its old configuration if it refuses the new one. A reload also retries each failed order."""
    old, new = LOADED.read_text(), FILE.read_text()
    try:
        configuration = configure(parse(new))
        # An order can fail before Caddy answers, and the check reads only the failures since this note.
        note_loaded(new)
        load(configuration)
    except OSError:
        note_loaded(old)
        firewall.close(parse(old).closed)
        raise


def clean() -> None:
    shutil.rmtree(STATE, ignore_errors=True)
    # After a crash, the programs behind the proxy still run. systemd sets this only if it stops a Caddy that is alive.
    if os.environ.get("MAINPID"):
        firewall.close([])
