"""Mounts an image for one job. The kernel undoes all of it however the job ends, and no other process sees it."""

from __future__ import annotations

import os
import signal
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from ..commands import run, within
from ..mounts import is_mounted
from .check import check_before_use
from .claim import Holder, announced_job
from .client import CLIENT_OPTIONS, await_clean_marks, volfile_of, write_graph
from .filesystem import mount_files, mount_points, release_image, take_image
from .header import read_header
from .outline import update_outline
from .system import LIBC, ImageError, Places, checked, protect_clients, sync_file_system

CLONE_NEWNS, PR_SET_PDEATHSIG = 0x20000, 1


def hide_mounts() -> None:
    checked(LIBC.unshare(CLONE_NEWNS))
    run("mount", "--make-rslave", "/")


@contextmanager
def client_on(mount: Path, volume: str, graph: Path, *options: str) -> Iterator[None]:
    def prepare() -> None:
        LIBC.prctl(PR_SET_PDEATHSIG, signal.SIGKILL)
        protect_clients()

    mount.mkdir(parents=True, exist_ok=True)
    log = f"/var/log/glusterfs/image-{volume}.log"
    command = ["glusterfs", "--no-daemon", "--log-level=WARNING", f"--log-file={log}", f"--volfile={graph}", *options]
    with subprocess.Popen([*command, mount], preexec_fn=prepare) as client:
        try:
            if not within(60, lambda: client.poll() is not None or is_mounted(mount)) or not is_usable(mount):
                raise ImageError(f"volume {volume} cannot be mounted; see {log}")
            try:
                yield
            finally:
                await_clean_marks(mount)
        finally:
            subprocess.call(["umount", "--quiet", "--lazy", "--no-canonicalize", mount])
            client.kill()


def is_usable(mount: Path) -> bool:
    return os.path.exists(mount / ".meta")


@contextmanager
def sharded_volume(places: Places) -> Iterator[None]:
    places.run.mkdir(parents=True, exist_ok=True)
    with client_on(places.sharded, places.volume, write_graph(places), *(f"--{it}" for it in CLIENT_OPTIONS)):
        yield


@contextmanager
def plain_volume(places: Places) -> Iterator[Path]:
    with client_on(places.run / "plain", places.volume, volfile_of(places.volume), "--acl"):
        yield places.run / "plain"


@contextmanager
def attached_image(places: Places) -> Iterator[None]:
    """No client may start from here on. If it were the last process with the file system, it would wait for itself."""
    with announced_job(places):
        hide_mounts()
        device = take_image(places, Holder.JOB)
        try:
            yield
            os.fsync(device)
        finally:
            os.close(device)


@contextmanager
def image_files(volume: str) -> Iterator[tuple[Places, Path]]:
    """Yields the root of the file system. If the service has it mounted on this node, that mount is used."""
    places = Places.of_service(volume)
    if paths := mount_points(places):
        yield places, Path(paths[0])
        update_outline(places, Path(paths[0]))
        return
    places = Places.of_job(volume)
    files = places.run / "files"
    with sharded_volume(places), attached_image(places):
        files.mkdir(exist_ok=True)
        if read_header(places).needs_check:
            check_before_use(places, files, is_urgent=False)
        mount_files(places, files)
        has_failed = True
        try:
            yield places, files
            sync_file_system(files)
            update_outline(places, files)
            has_failed = False
        finally:
            run("umount", "--no-canonicalize", files)
            release_image(places, has_failed=has_failed)
