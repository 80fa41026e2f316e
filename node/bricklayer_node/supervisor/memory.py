"""Makes the OOM killer prefer a query to the daemons that all queries need. Unlike a unit, this needs no restart."""

from contextlib import suppress

from .process import Process, all_processes

# Pacemaker is not listed, because every service would inherit its protection.
DAEMONS = ("corosync", "glusterd", "glusterfs", "glusterfsd")
# Debian gives this value to PostgreSQL. A daemon that takes nearly all memory is still killed.
PROTECTED = "-900"


def protect(process: Process) -> None:
    """Keeps a value that somebody else has set. A container may not allow the change."""
    with suppress(OSError):
        score = process.file("oom_score_adj")
        if int(score.read_text()) == 0:
            score.write_text(PROTECTED)


def protect_daemons() -> None:
    for process in all_processes():
        with suppress(OSError):
            if process.name in DAEMONS and process.status("Uid") == 0:
                protect(process)
