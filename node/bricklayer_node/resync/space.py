"""Frees space on a stale brick that is too full for a resync."""

import stat

from ..gluster.brick import ROOT
from . import marks
from .replica import Replica


def trim(replica: Replica) -> None:
    """Deletes and shortens files as the service has done on the current replica. That needs no space."""
    pending = [ROOT]
    while pending:
        for name, file in replica.peer.entries(pending.pop()):
            if not file.id.int:
                continue
            if file.is_directory:
                pending.append(file.id)
            elif not (found := replica.locate(file.id)):
                replica.peer.unlink(name)
            elif stat.S_ISREG(file.mode) and found.status.st_size < file.size:
                marks.blame(replica, file.id, marks.Counters(data=1))
                replica.peer.truncate(file.id, found.status.st_size)
