"""Without an argument, prepares each start and reload of Samba. With `check`, uses it as a client.

With `sync`, it sets the flag for synced writes on the files of the shares.
"""

from __future__ import annotations

import sys


def main(task: str = "prepare") -> None:
    # The check runs every few seconds, so it loads only its own modules.
    try:
        if task == "check":
            from .check import check

            check()
        elif task == "sync":
            from .prepare import sync_shares

            sync_shares()
        else:
            from .prepare import prepare

            prepare()
    except OSError as error:
        sys.exit(str(error))
