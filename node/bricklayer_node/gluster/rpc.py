"""Remote procedure calls (RFC 5531) with GlusterFS's credentials and TLS, and their encoding (RFC 4506)."""

from __future__ import annotations

import os
import socket
import ssl
from contextlib import suppress
from struct import calcsize, pack, unpack_from

LAST_FRAGMENT = 1 << 31
AUTH_GLUSTERFS_V3 = 390040
# Bricks let this process id use their reserved space, and show it their internal attributes. With any other internal
# id, they serve one request at a time, and their idle threads spin meanwhile (`iot_schedule`).
NO_ROOT_SQUASH_PID = -4


class LinkError(Exception):
    """The connection is unusable. An OSError, in contrast, is the answer to one request."""


def opaque(data: bytes) -> bytes:
    return pack(">I", len(data)) + data + bytes(-len(data) % 4)


class Reply:
    def __init__(self, data: bytes) -> None:
        self.data, self.position, self.result = data, 0, 0

    def take(self, length: int) -> bytes:
        start = self.position
        self.position += length + -length % 4
        return self.data[start : start + length]

    def numbers(self, form: str) -> tuple[int, ...]:
        return unpack_from(form, self.take(calcsize(form)))

    def number(self) -> int:
        return self.numbers(">i")[0]

    def opaque(self) -> bytes:
        return self.take(self.number())


def tls_context(options: dict[str, str]) -> ssl.SSLContext:
    """Like GlusterFS, accepts any server that the authority has signed."""

    def path(option: str, name: str) -> str:
        # The folder is chosen when GlusterFS is built.
        folder = "/usr/lib/ssl" if os.path.exists(f"/usr/lib/ssl/{name}") else "/etc/ssl"
        return options.get(f"transport.socket.ssl-{option}", f"{folder}/{name}")

    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    # Python's own list lacks ciphers that a volume may demand.
    context.set_ciphers(options.get("transport.socket.ssl-cipher-list", "HIGH:!aNULL"))
    context.load_verify_locations(path("ca-list", "glusterfs.ca"))
    context.load_cert_chain(path("own-cert", "glusterfs.pem"), path("private-key", "glusterfs.key"))
    return context


def connect(host: str, port: int, family: socket.AddressFamily) -> socket.socket:
    stream = socket.socket(family)
    # A server with `allow-insecure` off accepts only a privileged port.
    for own_port in range(1023, 700, -1):
        with suppress(OSError):
            stream.bind(("", own_port))
            break
    # The service may be waiting for a lock of this process, so a lost link must end it within seconds.
    stream.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
    for option in (socket.TCP_NODELAY, socket.TCP_KEEPIDLE, socket.TCP_KEEPINTVL):
        stream.setsockopt(socket.IPPROTO_TCP, option, 1)
    stream.setsockopt(socket.IPPROTO_TCP, socket.TCP_USER_TIMEOUT, 4000)
    # The kernel must not go on sending the requests of a process that was killed.
    stream.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, pack("ii", 1, 0))
    stream.settimeout(120)
    stream.connect((host, port))
    return stream


class Connection:
    def __init__(self, options: dict[str, str], port: int, *, uses_tls: bool) -> None:
        host = options["remote-host"]
        self.address, self.calls = f"{host} port {port}", 0
        owner = pack(">iIIIIQI", NO_ROOT_SQUASH_PID, 0, 0, 0, 0, 0, 0) + opaque(os.urandom(8))
        self.credentials = pack(">I", AUTH_GLUSTERFS_V3) + opaque(owner) + pack(">II", 0, 0)
        family = socket.AF_INET6 if options.get("transport.address-family") == "inet6" else socket.AF_INET
        try:
            stream = connect(host, port, family)
            self.stream = tls_context(options).wrap_socket(stream) if uses_tls else stream
        except OSError as error:
            raise LinkError(f"cannot connect to {self.address}: {error}") from error
        self.input = self.stream.makefile("rb")

    def close(self) -> None:
        self.input.close()
        self.stream.close()

    def call(self, program: tuple[int, int], procedure: int, arguments: bytes) -> Reply:
        """Returns what follows the result and the error number, with which every reply of GlusterFS begins."""
        self.calls = self.calls % (LAST_FRAGMENT - 1) + 1
        message = pack(">6I", self.calls, 0, 2, *program, procedure) + self.credentials + arguments
        try:
            self.stream.sendall(pack(">I", LAST_FRAGMENT | len(message)) + message)
            # A server also sends notifications.
            while (reply := self.receive()).numbers(">II") != (self.calls, 1):
                pass
        except OSError as error:
            # After a timeout, a further request could still get a lock, but no reply.
            self.close()
            raise LinkError(f"lost the connection to {self.address}: {error}") from error
        if reply.number() != 0 or reply.numbers(">3I") != (0, 0, 0):
            raise LinkError(f"{self.address} has rejected procedure {procedure} of program {program}")
        reply.result, number = reply.numbers(">ii")
        if reply.result < 0:
            raise OSError(number, os.strerror(number))
        return reply

    def receive(self) -> Reply:
        data, header = b"", 0
        while not header & LAST_FRAGMENT:
            header = int.from_bytes(self.read(4), "big")
            data += self.read(header & ~LAST_FRAGMENT)
        return Reply(data)

    def read(self, length: int) -> bytes:
        data = self.input.read(length)
        if len(data) < length:
            raise LinkError(f"{self.address} has closed the connection")
        return data
