"""sentinel VOLUME GROUP PEER PIDS BRICKS: signals the lockstep daemon when one of its facts may have changed.

The daemon idles meanwhile; see `rest.sh`. Each source of a fact needs a sign here. A needless signal costs one round.
"""

from __future__ import annotations

import os
import signal
import socket
import struct
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import suppress
from functools import partial

from ..cib import cib_checksum

# With the query of the CIB, a change reaches the daemon within a second.
PAUSE_SECONDS = 0.9
NETLINK_NETFILTER, NFT_MSG_GETGEN, NLM_F_REQUEST = 12, 0x0A10, 1


def read(path: str) -> bytes:
    with open(path, "rb", buffering=0) as file:
        return file.read()


def write(path: str, text: str) -> None:
    """A reader never finds the file empty."""
    with open(os.open(path, os.O_WRONLY | os.O_CREAT, 0o600), "wb", buffering=0) as file:
        file.write(text.encode())


def version(path: str) -> object:
    status = os.stat(path)
    return status.st_ino, status.st_size, status.st_mtime_ns


def versions(folder: str) -> object:
    return {name: poll(partial(version, f"{folder}/{name}")) for name in os.listdir(folder)}


def names(folder: str) -> object:
    return {name for name in os.listdir(folder) if not name.endswith(".new")}


def is_stopped(pid: object) -> bool:
    return read(f"/proc/{pid}/stat").rpartition(b") ")[2][:1] in b"TZ"


def brick(path: str) -> object:
    """Its identity, whether it has room, and whether it has marks. A disk that has failed raises an error."""
    space = os.statvfs(path)
    with os.scandir(f"{path}/.glusterfs/indices/xattrop") as entries:
        has_marks = any(not it.name.startswith("xattrop-") for it in entries)
    return os.stat(f"{path}/.glusterfs").st_ino, space.f_bavail * 20 >= space.f_blocks, has_marks


def network(peer: str) -> object:
    """Packets to a node that is off get lost all the time."""
    rows = [line.split() for line in read("/proc/net/snmp").splitlines()]
    counters = {key: value for keys, values in zip(rows[::2], rows[1::2]) for key, value in zip(keys, values)}
    losses = () if peer == "off" else (b"RetransSegs", b"OutDiscards", b"OutNoRoutes")
    return [counters[it] for it in (b"EstabResets", *losses)]


def firewall() -> object:
    """The generation of nftables, which rises with each transaction."""
    with socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, NETLINK_NETFILTER) as kernel:
        kernel.send(struct.pack("IHH12x", 20, NFT_MSG_GETGEN, NLM_F_REQUEST))
        return kernel.recv(4096)[20:28]


def list_signs(volume: str, group: str, peer: str, pids: str, bricks: str) -> Iterator[Callable[[], object]]:
    yield from (firewall, partial(network, peer))
    yield from (partial(is_stopped, pid) for pid in pids.split())
    yield from (partial(brick, path) for path in bricks.split())
    yield from (partial(read, file) for file in (f"{group}/cgroup.procs", "/proc/mounts", "guests"))
    yield from (partial(names, folder) for folder in (".", "defects", f"/run/gluster/vols/{volume}"))
    yield from (partial(versions, it) for it in ("/var/log/glusterfs/bricks", f"/var/lib/bricklayer/lockstep/{volume}"))
    for transport in ("tcp", "unix"):
        yield partial(version, f"/var/lib/glusterd/vols/{volume}/trusted-{volume}.{transport}-fuse.vol")
    # It can take long, so it comes last.
    yield cib_checksum


def poll(sign: Callable[[], object]) -> object:
    try:
        return sign()
    except OSError as error:
        return error.errno


def uptime_ms() -> int:
    return int(float(read("/proc/uptime").split()[0]) * 1000)


def is_idle(daemon: int) -> bool:
    """Only then does the daemon get a signal, which bash mishandles in a command substitution, or a heartbeat."""
    with suppress(OSError, ValueError):
        return uptime_ms() < int(read("idle")) and not is_stopped(daemon)
    return False


def beat() -> None:
    write("heartbeat", f"{uptime_ms() // 1000}\n")
    with suppress(OSError, KeyError), socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as systemd:
        address = os.environ["NOTIFY_SOCKET"]
        systemd.sendto(b"WATCHDOG=1", socket.MSG_DONTWAIT, address.replace("@", "\0", address[0] == "@"))


class Sentinel:
    def __init__(self, signs: list[Callable[[], object]]) -> None:
        self.daemon, self.changes = os.getppid(), 0
        self.values = {sign: poll(sign) for sign in signs}

    def report(self) -> None:
        write("sentinel", f"{os.getpid():10} {self.changes:15} {uptime_ms():15}\n")

    def poll_all(self) -> None:
        for sign, known in self.values.items():
            self.values[sign] = poll(sign)
            if self.values[sign] != known:
                self.changes += 1
                # The daemon writes `idle` before it reads the count. So it gets the new count or the signal.
                self.report()
                if is_idle(self.daemon):
                    os.kill(self.daemon, signal.SIGUSR1)
        self.report()
        if is_idle(self.daemon):
            beat()


if __name__ == "__main__":
    sentinel = Sentinel(list(list_signs(*sys.argv[1:])))
    sentinel.report()
    while os.getppid() == sentinel.daemon:
        time.sleep(PAUSE_SECONDS)
        sentinel.poll_all()
