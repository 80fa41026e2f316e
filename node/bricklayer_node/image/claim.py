"""Lets only one node mount an image. A second mount, even a read-only one, would destroy the file system.

There are two guards. A lock on the bricks ends with its client, but a brick that restarts forgets it. A claim in the
header is never forgotten, but also outlasts a crash. Pacemaker fences a node before it starts the service elsewhere, so
only the service may override the claim of the service. A job has an attribute in Pacemaker for as long as it runs, and
its claim ends with that.
"""

from __future__ import annotations

import fcntl
import os
import select
import signal
import subprocess
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from enum import Enum
from uuid import uuid4

from ..commands import run
from ..gluster.layout import DISK
from ..units import main_pid
from .header import Header, changed_header
from .system import PROGRAM, BusyError, ImageError, Places, RefusedError


class Holder(Enum):
    SERVICE = "service"
    JOB = "task"
    HAND = "hand"


# The kind of a claim whose holder has ended.
ABANDONED = "job"
# With this variable of an agent, Pacemaker 2.1.5 answers only for the local node (ClusterLabs/pacemaker#3027).
FOR_ALL_NODES = ("env", "--unset=OCF_RESKEY_CRM_meta_on_node")
# The exit code for this differs between its versions.
NO_SUCH_ATTRIBUTE = b"attribute does not exist"
TOKEN = uuid4().hex[:16]
# It waits for the end of its input, which even a killed job closes.
WITHDRAW = 'trap "" HUP INT TERM; read -r _; ! systemctl is-active --quiet pacemaker.service || "$@" --delete'


def job_attribute(places: Places, token: str) -> list[str]:
    return ["attrd_updater", "--private", "--name", f"bricklayer-image-{places.volume}-{token}"]


@contextmanager
def announced_job(places: Places) -> Iterator[None]:
    """Removes the attribute of this job when it ends. The helper must not keep the file system, so it starts first."""
    command = ["sh", "-c", WITHDRAW, "sh", *job_attribute(places, TOKEN)]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL):
        yield


def announce_job(places: Places) -> bool:
    """Without Pacemaker, no other node can see the job end, so its claim is like that of a manual mount."""
    with suppress(OSError):
        pacemaker = os.pidfd_open(main_pid("pacemaker.service"))
        run(*job_attribute(places, TOKEN), "--update", "runs")
        threading.Thread(target=outlast_pacemaker, args=(places, pacemaker), daemon=True).start()
        return True
    return False


def outlast_pacemaker(places: Places, pacemaker: int) -> None:
    """The attribute ends with Pacemaker. A job that cannot put a lasting claim in its place must end too."""
    select.select([pacemaker], [], [])
    try:
        with changed_header(places) as header:
            if header.claim.endswith(TOKEN) and header.claim.startswith(Holder.JOB.value):
                header.claim = header.claim.replace(Holder.JOB.value, Holder.HAND.value, 1)
    except (ImageError, OSError):
        os.kill(os.getpid(), signal.SIGKILL)


def is_job_running(places: Places, claim: str) -> bool:
    """Whether this is the claim of a job on another node, and Pacemaker does not show that the job has ended."""
    kind, node, token = claim.split(" ") if claim else ("", "", "")
    if kind != Holder.JOB.value or node == os.uname().nodename:
        return False
    query = subprocess.run([*FOR_ALL_NODES, *job_attribute(places, token), "--query", "--all"], capture_output=True)
    has_answered = query.returncode == 0 or NO_SUCH_ATTRIBUTE in query.stderr
    return 'value="runs"' in query.stdout.decode() or not has_answered or not has_quorum()


def has_quorum() -> bool:
    with suppress(OSError):
        return run("crm_node", "--quorum").strip() == "1"
    return False


def lock_disk(places: Places, seconds: float) -> int:
    """Returns a descriptor for the loop device, which keeps the lock for as long as it is attached."""
    disk, deadline = os.open(places.sharded / DISK, os.O_RDWR | os.O_DIRECT), time.monotonic() + seconds
    while True:
        try:
            fcntl.flock(disk, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            if time.monotonic() > deadline:
                os.close(disk)
                raise BusyError(f"the image on volume {places.volume} is mounted elsewhere") from None
            time.sleep(0.1)
        else:
            return disk


def take_claim(places: Places, header: Header, holder: Holder) -> None:
    """The caller has the lock, and has made sure that the image is not attached on this node."""
    here = os.uname().nodename
    if header.claim:
        kind, node, _ = header.claim.split(" ")
        has_ended = kind == ABANDONED or (kind == Holder.JOB.value and not is_job_running(places, header.claim))
        if node != here and not has_ended and not kind == holder.value == Holder.SERVICE.value:
            raise RefusedError(
                f"{node} has not unmounted the image on volume {places.volume}; if it is certain that {node} no longer "
                f"has it mounted, run `{PROGRAM} release {places.volume}`"
            )
    is_unseen = holder is Holder.JOB and not announce_job(places)
    header.claim = f"{(Holder.HAND if is_unseen else holder).value} {here} {TOKEN}"


def abandoned(claim: str) -> str:
    """Anybody may override the result, and then treats the image as after a crash."""
    return claim and f"{ABANDONED} {claim.partition(' ')[2]}"
