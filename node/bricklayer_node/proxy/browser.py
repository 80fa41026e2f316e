"""Connects to a host name as a browser does."""

from __future__ import annotations

import socket
import ssl
from contextlib import suppress

from .settings import Settings

SECONDS = 3
# Python has a name for it only from 3.10 on.
PARTIAL_CHAIN = 0x80000


class Browser:
    def __init__(self, settings: Settings) -> None:
        """The clients of a user's file may trust an authority that this node lacks, so it trusts those in the file."""
        self.context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        self.context.verify_flags |= PARTIAL_CHAIN
        # Unlike the file with all authorities, this folder is read only as far as needed.
        self.context.load_verify_locations(capath="/etc/ssl/certs")
        files = {str(it.certificate) for it in settings.sites if it.certificate}
        for file in files | ({settings.acme.trust} if settings.acme and settings.acme.trust else set()):
            with suppress(OSError):
                self.context.load_verify_locations(file)

    def connect(self, name: str, address: str) -> ssl.SSLSocket:
        with socket.create_connection((address, 443), SECONDS) as connection:
            return self.context.wrap_socket(connection, server_hostname=name)
