"""The GlusterFS client of an image.

Only this client has the translator for shards, and it has no caches. So no option of the volume can turn sharding off,
or hold back a write, and the volume stays an ordinary one for all other files.
"""

from __future__ import annotations

import os
import re
import signal
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from uuid import UUID

from ..commands import run, within
from ..files import opened
from ..gluster.brick import ROOT, Brick, Name
from ..gluster.layout import DISK, FOLDER, SHARD_BYTES
from ..gluster.rpc import LinkError
from ..gluster.volfile import Translator
from ..mounts import is_mounted
from .loop import writes_through
from .record import add_guest, host_to_leave_out, without_host
from .system import ImageError, Places

# This awk program turns the volfile of a volume into that of its image. The lockstep daemon runs it too.
# Beyond `shard-lru-limit`, GlusterFS syncs a shard in the background, and `fsync` does not wait for that.
GRAPH_FILTER = rf"""
$1 == "volume" {{ name = $2; text = ""; keep = 0 }}
$1 == "option" && $2 == "strict-locks" {{ next }}
{{ text = text $0 "\n" }}
$1 == "type" && $2 == "protocol/client" {{ keep = 1 }}
$1 == "type" && $2 == "cluster/replicate" {{ keep = 1; top = name; sets++ }}
$1 == "end-volume" && keep {{ printf "%s", text }}
END {{
  if (sets != 1) exit 1
  print "volume shards\ntype features/shard\noption shard-block-size {SHARD_BYTES}\noption shard-lru-limit 2000000000"
  print "subvolumes " top "\nend-volume"
}}
"""
# With the default of 64 requests, a large write keeps only one shard busy. `clear_marks` opens shards by their ids.
CLIENT_OPTIONS = ["background-qlen=512", "aux-gfid-mount"]


def volfile_of(volume: str) -> Path:
    return Path(f"/var/lib/glusterd/vols/{volume}/trusted-{volume}.tcp-fuse.vol")


def brick_paths(volume: str) -> set[Path]:
    """Includes those of other nodes, which do not exist here."""
    lines = volfile_of(volume).read_text().splitlines()
    return {Path(line.split()[2]) for line in lines if " remote-subvolume " in line}


def write_graph(places: Places) -> Path:
    """For a client that the lockstep daemon does not control. It has the password of the bricks."""
    graph, text = places.run / "client.vol", run("awk", GRAPH_FILTER, volfile_of(places.volume))
    host = host_to_leave_out(places.volume, text)
    graph.touch(0o600)
    graph.write_text(without_host(text, host) if host else text)
    return graph


def require_shards(places: Places) -> None:
    if not (places.sharded / ".meta/graphs/active/shards").exists():
        raise ImageError(
            f"the client of volume {places.volume} lacks the translator for shards: run `bricklayer apply`"
        )


def brick_clients(places: Places) -> Iterator[tuple[Translator, bool]]:
    """Yields the client's settings for each brick, and whether it is connected."""
    for folder in sorted((places.sharded / ".meta/graphs/active").glob(f"{places.volume}-client-*")):
        options = {option.name: option.read_text().strip() for option in (folder / "options").iterdir()}
        yield Translator(folder.name, options), "connected = 1" in (folder / "private").read_text()


def connected_bricks(places: Places) -> list[Brick]:
    return [Brick(client) for client, is_connected in brick_clients(places) if is_connected]


def image_id(brick: Brick) -> UUID:
    folder = brick.get(Name(ROOT, FOLDER.encode()))
    return brick.get(Name(folder.id, os.path.basename(DISK).encode())).id


def sync_first_shard(places: Places, disk: int) -> None:
    """Makes the header and the size durable. An `fsync` would also visit each shard that was written since the last."""
    if writes_through(places):
        with suppress(LinkError, OSError):
            for brick in connected_bricks(places):
                brick.sync(image_id(brick))
            return
    os.fsync(disk)


def clear_marks(places: Places) -> None:
    """Saves the second of `await_clean_marks`: a sync takes the delay over, and closing its descriptor ends that."""
    for entry in (
        it for brick in brick_paths(places.volume) for it in brick.glob(".glusterfs/indices/dirty/*-*-*-*-*")
    ):
        with suppress(OSError), opened(places.sharded / ".gfid" / entry.name) as file:
            os.fdatasync(file)


def await_clean_marks(mount: Path) -> None:
    """A client clears the dirty mark of a file a second after the last write, but not when it exits."""
    # The client may have ended.
    with suppress(OSError):
        within(5, lambda: not re.search(r"-replicate-\d", (mount / ".meta/frames").read_text()))


def mount_volume(places: Places, options: str) -> None:
    run("mount", "-t", "glusterfs", "-o", options, write_graph(places), places.sharded)
    # The lockstep daemon must wait for a client that has only one brick.
    for client in clients_of(places.sharded) if len(connected_bricks(places)) == 1 else ():
        with suppress(FileNotFoundError):
            add_guest(places.volume, client)


def unmount_volume(mount: Path) -> None:
    if not is_mounted(mount):
        return
    await_clean_marks(mount)
    run("umount", "--lazy", "--no-canonicalize", mount)
    # Without its client, a file system that the kernel still has can no longer write.
    for client in clients_of(mount):
        with suppress(ProcessLookupError):
            os.kill(client, signal.SIGKILL)


def clients_of(mount: Path) -> Iterator[int]:
    """Any user can start a program with these arguments, so it must belong to root."""
    for folder in Path("/proc").glob("[0-9]*"):
        with suppress(OSError):
            is_client = (folder / "comm").read_bytes() == b"glusterfs\n" and folder.stat().st_uid == 0
            if is_client and (folder / "cmdline").read_bytes().endswith(b"\0%s\0" % bytes(mount)):
                yield int(folder.name)
