"""Reads processes from /proc. Nothing here touches a volume, so nothing waits for one."""

import os
import signal
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple


class Process(NamedTuple):
    pid: int
    name: str
    state: str
    parent: int
    page_faults: int
    cpu_ticks: int
    start_time: int

    def file(self, name: str) -> Path:
        return Path(f"/proc/{self.pid}/{name}")

    def status(self, key: str) -> int:
        return int(self.file("status").read_bytes().split(f"\n{key}:".encode())[1].split()[0])

    def environment(self) -> dict[str, str]:
        entries = os.fsdecode(self.file("environ").read_bytes()).split("\0")
        return dict(entry.split("=", 1) for entry in entries if "=" in entry)


def read_process(pid: int) -> Process:
    """See proc_pid_stat(5)."""
    head, _, tail = os.fsdecode(Path(f"/proc/{pid}/stat").read_bytes()).rpartition(") ")
    state, *rest = tail.split()
    field = dict(enumerate(map(int, rest), start=4))
    return Process(pid, head.partition("(")[2], state, field[4], field[10] + field[12], field[14], field[22])


def all_processes() -> Iterator[Process]:
    for name in filter(str.isdigit, os.listdir("/proc")):
        with suppress(OSError):
            yield read_process(int(name))


def kill_tree(root: Process) -> None:
    """Kills the descendants of root, or root itself once they have exited. The caller repeats this.

    Pacemaker starts a new server as soon as root is gone, and no old process may write by then.
    """
    os.kill(root.pid, signal.SIGSTOP)
    alive = [process for process in all_processes() if process.state != "Z"]
    tree = [root.pid]
    for parent in tree:
        tree.extend(process.pid for process in alive if process.parent == parent)
    for pid in tree[1:] or tree:
        with suppress(ProcessLookupError):
            os.kill(pid, signal.SIGKILL)
