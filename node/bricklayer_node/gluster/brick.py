"""A client of one brick. Changes go through the brick's process, which keeps its handles, indices and caches right.

A mount and libgfapi can neither change marks atomically nor take the locks of the replication. So this speaks version
400 of the protocol, which glusterfs4-xdr.x in GlusterFS's sources defines.
"""

from __future__ import annotations

import errno
import hashlib
import os
import socket
import stat
import sys
from collections.abc import Iterator
from contextlib import closing, contextmanager
from enum import IntEnum
from struct import pack, unpack
from typing import NamedTuple
from uuid import UUID, uuid4

from .drain import REQUESTS
from .rpc import Connection, LinkError, Reply, opaque
from .volfile import Translator, is_on

ROOT = UUID(int=1)
GONE = (errno.ENOENT, errno.ESTALE)
PORT_MAP, HANDSHAKE, FILES = (34123456, 1), (14398633, 2), (1298437, 400)
BYTES_TYPE, ID_TYPE = 6, 7
STATUS_LENGTH = 148
ANONYMOUS_DESCRIPTOR = -2
# The types of values in a dictionary that have a fixed length.
VALUE_LENGTHS = {2: 8, 3: 8, 4: 8, ID_TYPE: 16, 8: STATUS_LENGTH, 9: 36}
SET_OWNER_AND_MODE, SET_TIMES = 0x07, 0x70
SET_LOCK, SET_LOCK_AND_WAIT, WRITE_LOCK, UNLOCK = 1, 2, 1, 2
# GlusterFS's clients lock a whole file with the length 0. `break_lock` spares locks with any other length.
OWN_LOCK_LENGTH = 2**63 - 1


class LockTimeout(LinkError):
    """A client has kept its lock for minutes, so it has probably leaked it."""


class Op(IntEnum):
    MKNOD = 3
    MKDIR = 4
    UNLINK = 5
    RMDIR = 6
    SYMLINK = 7
    RENAME = 8
    LINK = 9
    TRUNCATE = 10
    READ = 12
    WRITE = 13
    STATFS = 14
    FSYNC = 16
    SETXATTR = 17
    GETXATTR = 18
    REMOVEXATTR = 19
    OPENDIR = 20
    LOOKUP = 27
    READDIR = 28
    INODELK = 29
    ENTRYLK = 31
    XATTROP = 33
    RCHECKSUM = 37
    SETATTR = 38
    READDIRP = 40
    RELEASEDIR = 42
    FALLOCATE = 44
    SEEK = 48


class Name(NamedTuple):
    directory: UUID
    text: bytes


class File:
    """The status of a file or a directory."""

    def __init__(self, reply: Reply) -> None:
        self.encoded = reply.take(STATUS_LENGTH)
        self.id = UUID(bytes=self.encoded[:16])
        self.device, self.size, self.links, user, group, self.mode = unpack(">40xQQ72xIII4xI", self.encoded)
        self.permissions = (user, group, self.mode)
        self.modified = unpack(">88xq20xI28x", self.encoded)
        self.is_directory = stat.S_ISDIR(self.mode)


def encode(values: dict[bytes, bytes | UUID]) -> bytes:
    pairs = b"".join(
        opaque(key + b"\0")
        + (pack(">I", ID_TYPE) + value.bytes if isinstance(value, UUID) else pack(">I", BYTES_TYPE) + opaque(value))
        for key, value in values.items()
    )
    return pack(">III", len(pairs), len(values), len(values)) + pairs


def decode(reply: Reply) -> dict[bytes, bytes]:
    values = {}
    for _ in range(reply.numbers(">8xI")[0]):
        key, length = reply.opaque().rstrip(b"\0"), VALUE_LENGTHS.get(reply.number())
        values[key] = reply.take(length) if length else reply.opaque()
    return values


def log_in(client: Translator) -> Connection:
    options = client.options
    values = {key: options[key] for key in ("remote-subvolume", "username", "password") if key in options}
    values |= {"process-uuid": str(uuid4()), "process-name": "lockstep", "fops-version": str(FILES[0])}
    values |= {"mgmt-version": "0"}
    # The handshake has an older encoding of dictionaries.
    pairs = (pack(">II", len(key), len(it.encode()) + 1) + f"{key}\0{it}\0".encode() for key, it in values.items())
    try:
        is_secure = os.path.exists("/var/lib/glusterd/secure-access")
        with closing(Connection(options, 24007, uses_tls=is_secure)) as glusterd:
            (port,) = glusterd.call(PORT_MAP, 1, opaque(options["remote-subvolume"].encode())).numbers(">4xi")
        connection = Connection(options, port, uses_tls=is_on(client, "transport.socket.ssl-enabled"))
        connection.call(HANDSHAKE, 1, opaque(pack(">I", len(values)) + b"".join(pairs)))
    except OSError as error:
        reason = error.strerror if error.errno else "it does not run"
        raise LinkError(f"cannot use brick {options['remote-host']}:{options['remote-subvolume']}: {reason}") from error
    return connection


class Brick:
    """Connects at its first request."""

    def __init__(self, client: Translator) -> None:
        self.client = client
        self.connection: Connection | None = None

    def call(self, op: Op, file: UUID, arguments: bytes = b"", new_id: UUID | None = None, data: bytes = b"") -> Reply:
        if not self.connection:
            self.connection = log_in(self.client)
            # A brick that has just started resolves nothing before this.
            self.find(ROOT)
        extra = encode({b"gfid-req": new_id} if new_id else {})
        with REQUESTS:
            reply = self.connection.call(FILES, op, file.bytes + arguments + extra + data)
        if op not in (Op.READ, Op.RCHECKSUM):
            decode(reply)
        return reply

    def find(self, what: UUID | Name) -> File | None:
        """Also completes a name that a crash has left without an id or a handle."""
        try:
            if isinstance(what, UUID):
                return File(self.call(Op.LOOKUP, what, bytes(20) + opaque(b"")))
            return File(self.call(Op.LOOKUP, UUID(int=0), what.directory.bytes + bytes(4) + opaque(what.text), uuid4()))
        except OSError as error:
            # For a name, ESTALE is about its directory.
            if error.errno in (GONE if isinstance(what, UUID) else (errno.ENOENT,)):
                return None
            raise

    def get(self, what: UUID | Name) -> File:
        if file := self.find(what):
            return file
        raise OSError(errno.ENOENT, f"it is missing on {self.client.options['remote-host']}")

    def entries(self, directory: UUID) -> Iterator[tuple[Name, File]]:
        descriptor, offset, has_more = self.call(Op.OPENDIR, directory).take(8), 0, True
        while has_more:
            reply, has_more = self.call(Op.READDIRP, directory, descriptor + pack(">QI", offset, 65536)), False
            while reply.number():
                (offset,), text, file, has_more = reply.numbers(">8xQ8x"), reply.opaque(), File(reply), True
                decode(reply)
                if text not in (b".", b".."):
                    yield Name(directory, text), file
        self.call(Op.RELEASEDIR, directory, descriptor)

    def names(self, directory: UUID) -> Iterator[bytes]:
        """Unlike `entries`, this works for the indices of the brick."""
        descriptor, offset, has_more = self.call(Op.OPENDIR, directory).take(8), 0, True
        while has_more:
            reply, has_more = self.call(Op.READDIR, directory, descriptor + pack(">QI", offset, 65536)), False
            while reply.number():
                (offset,), text, has_more = reply.numbers(">8xQ8x"), reply.opaque(), True
                if text not in (b".", b".."):
                    yield text
        self.call(Op.RELEASEDIR, directory, descriptor)

    def virtual_attribute(self, file: UUID, key: bytes) -> bytes:
        return decode(self.call(Op.GETXATTR, file, pack(">I", 1) + opaque(key)))[key]

    def path_of(self, directory: UUID) -> list[Name]:
        names: list[Name] = []
        for text in self.virtual_attribute(directory, b"glusterfs.ancestry.path").strip(b"/\0").split(b"/"):
            names.append(Name(self.get(names[-1]).id if names else ROOT, text))
        return names

    def usage(self) -> tuple[int, int]:
        """The inodes and the bytes that are in use on the brick's file system."""
        size, blocks, free_blocks, inodes, free_inodes = self.call(Op.STATFS, ROOT).numbers(">8xQQQ8xQQ")
        return inodes - free_inodes, (blocks - free_blocks) * size

    def make_directory(self, name: Name, new_id: UUID) -> None:
        self.call(Op.MKDIR, name.directory, pack(">II", 0o755, 0) + opaque(name.text), new_id)

    def make_file(self, name: Name, new_id: UUID) -> None:
        self.call(Op.MKNOD, name.directory, pack(">QII", 0, stat.S_IFREG | 0o600, 0) + opaque(name.text), new_id)

    def make_symlink(self, name: Name, new_id: UUID, target: bytes) -> None:
        self.call(Op.SYMLINK, name.directory, opaque(name.text) + bytes(4) + opaque(target), new_id)

    def make_node(self, name: Name, like: File) -> None:
        device = os.makedev(like.device >> 32, like.device & 0xFFFFFFFF)
        self.call(Op.MKNOD, name.directory, pack(">QII", device, like.mode, 0) + opaque(name.text), like.id)

    def link(self, file: UUID, name: Name) -> None:
        self.call(Op.LINK, file, name.directory.bytes + opaque(name.text))

    def rename(self, old: Name, new: Name) -> None:
        self.call(Op.RENAME, old.directory, new.directory.bytes + opaque(old.text) + opaque(new.text))

    def unlink(self, name: Name) -> None:
        self.call(Op.UNLINK, name.directory, opaque(name.text) + bytes(4))

    def remove_tree(self, top: Name) -> None:
        pending = [top]
        while pending:
            name, file = pending[-1], self.get(pending[-1])
            if not file.is_directory:
                self.unlink(pending.pop())
            elif inside := [child for child, _ in self.entries(file.id)]:
                pending += inside
            else:
                self.call(Op.RMDIR, name.directory, bytes(4) + opaque(pending.pop().text))

    def has_data(self, file: UUID, offset: int, data: bytes) -> bool:
        reply = self.call(Op.RCHECKSUM, file, pack(">qQII", ANONYMOUS_DESCRIPTOR, offset, len(data), 0))
        method = "sha256" if b"fips-mode-rchecksum" in decode(reply) else "md5"
        reply.take(8)
        return reply.opaque().startswith(hashlib.new(method, data).digest())

    def next_data(self, file: UUID, offset: int) -> int:
        """Where the first byte from this offset on is that may have been written."""
        try:
            return self.call(Op.SEEK, file, pack(">qQi", ANONYMOUS_DESCRIPTOR, offset, 0)).numbers(">Q")[0]
        except OSError as error:
            return sys.maxsize if error.errno == errno.ENXIO else offset

    def read(self, file: UUID, offset: int, length: int, flags: int = 0) -> bytes:
        reply = self.call(Op.READ, file, pack(">qQII", ANONYMOUS_DESCRIPTOR, offset, length, flags))
        (length,) = reply.numbers(f">{STATUS_LENGTH}xI")
        decode(reply)
        return reply.take(length)

    def write(self, file: UUID, offset: int, data: bytes) -> None:
        reply = self.call(Op.WRITE, file, pack(">qQII", ANONYMOUS_DESCRIPTOR, offset, len(data), 0), data=data)
        if reply.result != len(data):
            raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))

    def sync(self, file: UUID) -> File:
        return File(self.call(Op.FSYNC, file, pack(">qI", ANONYMOUS_DESCRIPTOR, 0)))

    def truncate(self, file: UUID, size: int) -> None:
        self.call(Op.TRUNCATE, file, pack(">Q", size))

    def allocate(self, file: UUID, size: int) -> None:
        try:
            self.call(Op.FALLOCATE, file, pack(">qIQQ", ANONYMOUS_DESCRIPTOR, 0, 0, size))
        except OSError as error:
            if error.errno != errno.EOPNOTSUPP:
                raise

    def set_status(self, like: File, fields: int) -> None:
        self.call(Op.SETATTR, like.id, like.encoded + pack(">I", fields))

    def attributes(self, file: UUID) -> dict[bytes, bytes]:
        return decode(self.call(Op.GETXATTR, file, bytes(4) + opaque(b"")))

    def set_attribute(self, file: UUID, key: bytes, value: bytes) -> None:
        self.call(Op.SETXATTR, file, bytes(4) + encode({key: value}))

    def remove_attribute(self, file: UUID, key: bytes) -> None:
        self.call(Op.REMOVEXATTR, file, opaque(key))

    def add(self, file: UUID, key: str, counters: tuple[int, int, int]) -> None:
        """Adds to a mark atomically, if the file still exists."""
        try:
            self.call(Op.XATTROP, file, bytes(4) + encode({key.encode(): pack(">3i", *counters)}))
        except OSError as error:
            if error.errno not in GONE:
                raise

    @contextmanager
    def locked(self, directory: UUID, domain: str) -> Iterator[None]:
        """Keeps the clients from changing the names in a directory."""
        all_names = pack(">IQ", 1, 0) + opaque(b"") + opaque(domain.encode())
        self.call(Op.ENTRYLK, directory, pack(">I", 0) + all_names)
        try:
            yield
        finally:
            self.call(Op.ENTRYLK, directory, pack(">I", 1) + all_names)

    def set_lock(self, file: UUID, domain: str, command: int, kind: int) -> None:
        whole_file = pack(">IIQQI", kind, 0, 0, OWN_LOCK_LENGTH, 0) + opaque(b"")
        self.call(Op.INODELK, file, pack(">II", command, kind) + whole_file + opaque(domain.encode()))

    @contextmanager
    def data_locked(self, file: UUID, domain: str) -> Iterator[None]:
        """Keeps the clients from changing the contents of a file."""
        try:
            self.set_lock(file, domain, SET_LOCK_AND_WAIT, WRITE_LOCK)
        except LinkError as error:
            if isinstance(error.__cause__, socket.timeout):
                raise LockTimeout(f"GlusterFS's client did not release the file with the id {file}") from error
            raise
        try:
            yield
        finally:
            self.set_lock(file, domain, SET_LOCK, UNLOCK)

    def is_locked(self, file: UUID, domain: str) -> bool:
        try:
            self.set_lock(file, domain, SET_LOCK, WRITE_LOCK)
            self.set_lock(file, domain, SET_LOCK, UNLOCK)
        except OSError as error:
            return error.errno == errno.EAGAIN
        return False

    def break_lock(self, file: UUID) -> bool:
        """Takes the lock on a file's contents from GlusterFS's clients. Returns whether one had it."""
        return b"granted locks=" in self.virtual_attribute(file, b"glusterfs.clrlk.tinode.kgranted.0,0-0")
