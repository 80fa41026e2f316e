"""Gives access to the bricks of a volume, on any node, and finds out whether they should be equal now."""

import os
import re
import subprocess
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import NamedTuple

from ..commands import try_run
from ..lockstep import DaemonReport
from ..pacemaker import read_attribute
from ..units import UNITS
from .tree import NoVerdict, Tree


class Brick(NamedTuple):
    name: str
    """GlusterFS's name for the brick, by which the others blame it."""
    host: str
    path: str
    has_data: bool
    graph: str
    """A volfile for a client of only this brick. Such a client heals nothing."""


def parse_sets(volfile: str) -> list[list[Brick]]:
    bricks, sets = {}, []
    for name, body in re.findall(r"^volume (\S+)\n(.*?)^end-volume", volfile, re.DOTALL | re.MULTILINE):
        options = dict(re.findall(r"option (\S+) (.*)", body))
        if "type protocol/client" in body:
            lines = "".join(f"option {key} {value}\n" for key, value in {**options, "ping-timeout": "20"}.items())
            graph = f"volume {name}\ntype protocol/client\n{lines}end-volume\n"
            bricks[name] = Brick(name, options["remote-host"], options["remote-subvolume"], True, graph)
        elif "type cluster/replicate" in body:
            *others, last = (bricks[member] for member in body.partition(" subvolumes ")[2].split())
            if "thin-arbiter" not in options:
                others.append(last._replace(has_data="arbiter-count" not in options))
            sets.append(others)
    return sets


def read_sets(volume: str) -> list[list[Brick]]:
    volfile = Path(f"/var/lib/glusterd/vols/{volume}/trusted-{volume}.tcp-fuse.vol")
    if not volfile.exists():
        raise NoVerdict("the volume does not exist")
    sets = parse_sets(volfile.read_text())
    if not sets:
        raise NoVerdict("the volume has no replicas")
    return sets


@contextmanager
def mounted(brick: Brick, folder: Path, is_writable: bool) -> Iterator[Tree]:
    """Mounts a brick without any cache. The job has its own mount namespace, so no other program sees the mount."""
    point, volfile = folder / brick.name, folder / f"{brick.name}.vol"
    point.mkdir(exist_ok=True)
    volfile.write_text(brick.graph)
    command = ["glusterfs", "--no-daemon", f"--volfile={volfile}", "--process-name=verify", "--acl", "--lru-limit=4096"]
    command += ["--attribute-timeout=0", "--entry-timeout=0", "--direct-io-mode=enable", "--use-readdirp=no"]
    command += [
        "--fuse-mountopts=nodev,nosuid",
        "--log-level=ERROR",
        f"--log-file=/var/log/glusterfs/{folder.name}.log",
    ]
    client = subprocess.Popen([*command, *([] if is_writable else ["--read-only"]), point])
    tree = Tree(brick.host, str(point), brick.has_data)
    try:
        deadline = time.monotonic() + 20
        while not os.path.ismount(point):
            if client.poll() is not None or time.monotonic() > deadline:
                raise NoVerdict(f"brick {brick.host}:{brick.path} does not answer")
            time.sleep(0.1)
        yield tree
    finally:
        tree.forget()
        client.kill()
        client.wait()
        try_run("umount", "--lazy", "--no-canonicalize", point)
        volfile.unlink()


def uses_lockstep(volume: str) -> bool:
    return os.path.exists(UNITS / f"bricklayer-lockstep-{volume}.service")


def is_settled(volume: str, trees: Sequence[Tree]) -> bool:
    """Whether no heal and no resync is due or under way."""
    if any(int(os.getxattr(tree.root, "glusterfs.xattrop_index_count").rstrip(b"\0")) for tree in trees):
        return False
    if not uses_lockstep(volume):
        return True
    reports = filter(None, map(DaemonReport.parse, read_attribute(f"lockstep-{volume}").values()))
    return [(report.current, report.unclean) for report in reports] == [("both", "false")] * 2


def require_settled(volume: str, trees: Sequence[Tree]) -> None:
    # An ordinary write also passes through the index of the files to heal.
    for _ in range(20):
        if is_settled(volume, trees):
            return
        time.sleep(0.25)
    raise NoVerdict(f"a {'resync' if uses_lockstep(volume) else 'heal'} is due or under way")
