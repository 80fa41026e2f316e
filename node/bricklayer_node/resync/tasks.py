"""tasks VOLFILE HOST TASK[,ARGUMENT]...: runs each task on the bricks of a host."""

import errno
import os
import signal
import sys
import time
from collections.abc import Callable
from pathlib import Path

from ..gluster import drain
from ..gluster.brick import LockTimeout
from ..gluster.rpc import LinkError
from ..gluster.volfile import replica_sets
from . import comparison, gaps, leaks, listing, locked, marks, refill, repair, results, scans, space
from .healer import Healer
from .race import SHORT_PASS_SECONDS, Race
from .replica import Replica

# Fewer failed passes in a row are normal while the service changes names.
MOST_FAILED_PASSES = 5
# GlusterFS's healer would wait for a leaked lock for good. After this time it ends, and the daemon starts ours again.
GLUSTER_HEALER_SECONDS = 120
# With the name of a file, these errors come from this node's disk.
DAMAGE = (errno.EIO, errno.EBADMSG, errno.EUCLEAN)


FOR_EACH_BRICK: dict[str, Callable[..., None]] = {
    "mend": scans.mend,
    "hand-over-dirty": marks.hand_over_dirty,
    "hand-over-blame": marks.hand_over_blame,
    "compare": comparison.compare,
    "recheck": scans.recheck,
    "blame-dirty": marks.blame_dirty,
    "clear-dirty": marks.clear_dirty,
    "release-locks": leaks.release,
    "remove-listing": listing.remove,
    "trim": space.trim,
    "sync": Replica.sync,
    "inspect": gaps.inspect,
    "check-key-blocks": gaps.check_key_blocks,
    "request-image": marks.request_image,
    "add-blanks": refill.add_as_blanks,
    "require-shards": gaps.require_none,
}


def pause_after_failure(seconds: float) -> None:
    """While a block waits for the user, each attempt only reads the bad sector again."""
    time.sleep(10 if results.read("undecided") else seconds)


def heal(replicas: list[Replica], what: str) -> None:
    """Runs until the daemon ends it, and keeps the fact `names` up to date."""
    drain.on_sigterm()
    progress, failed_passes = results.Progress("copying"), 0
    healers = [Healer(replica, progress, copies_data=what == "files") for replica in replicas]
    race = Race(replicas, progress)
    while True:
        busy = [healer for healer in healers if healer.find_work()]
        began = time.monotonic()
        failures = [failure for healer in busy for failure in healer.work()]
        failed_passes = failed_passes + 1 if failures else 0
        seconds = time.monotonic() - began
        race.end_pass(seconds, is_stuck=failed_passes > MOST_FAILED_PASSES)
        if failed_passes > MOST_FAILED_PASSES:
            results.report_problem(min(failures))
        if busy:
            results.write("names", "many" if failures or seconds > SHORT_PASS_SECONDS else "few")
        else:
            for healer in healers:
                healer.finish()
            results.write("names", "none")
        if failed_passes > MOST_FAILED_PASSES:
            pause_after_failure(0.5)
        else:
            time.sleep(0.02 if busy else 0.5)


def heal_data(replicas: list[Replica], log: str, *options: str) -> None:
    """Heals the data that is left, and then becomes GlusterFS's healer for any later mark."""
    try:
        for replica in replicas:
            locked.heal(replica, log)
    except LockTimeout:
        Path("stuck").touch()
        raise
    Path("progress").unlink(missing_ok=True)
    signal.alarm(GLUSTER_HEALER_SECONDS)
    os.execvp("glusterfs", ["glusterfs", f"--log-file={log}", *options])


def find_leftovers(replicas: list[Replica]) -> None:
    if any(map(marks.has_leftovers, replicas)):
        Path("suspect").touch()


FOR_ALL_BRICKS: dict[str, Callable[..., None]] = {
    "heal": heal,
    "heal-data": heal_data,
    "repair": repair.repair,
    "find-locks": leaks.find,
    "find-leftovers": find_leftovers,
}


def main(volfile: str, host: str, *tasks: str) -> None:
    try:
        replicas = [Replica(config) for config in replica_sets(Path(volfile).read_text(), host)]
        for task, *arguments in (task.split(",") for task in tasks):
            if task in FOR_ALL_BRICKS:
                FOR_ALL_BRICKS[task](replicas, *arguments)
            else:
                for replica in replicas:
                    FOR_EACH_BRICK[task](replica, *arguments)
    except (LinkError, OSError) as error:
        if isinstance(error, OSError) and error.errno in DAMAGE and error.filename:
            Path("defects/other").touch()
        results.report_problem(str(error))
        # The daemon starts the task again at once.
        pause_after_failure(1)
        sys.exit(1)


if __name__ == "__main__":
    main(*sys.argv[1:])
