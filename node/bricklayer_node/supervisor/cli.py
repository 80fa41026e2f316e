"""`supervisor run` is the daemon. Pacemaker's unit runs `supervisor delay-shutdown` after its stop.

`supervisor probe RESOURCE...` runs the check of each resource once. The daemon runs `supervisor limit-logs` every hour.
`supervisor connect HOST,PORT,... ...` tries the address of each service. Both print a line for each argument.
"""

import itertools
import subprocess
import time
from collections.abc import Callable
from contextlib import suppress

from ..commands import PROGRAMS, own_program
from ..containers import firewall
from .checks import Checks
from .cluster import delay_shutdown, is_managed
from .connections import connect_all
from .logs import limit_logs
from .memory import protect, protect_daemons
from .postgresql import Server, postmasters
from .probes import probe_all
from .process import Process, kill_tree


def supervise(server: Server, process: Process) -> None:
    if server.can_be_protected:
        protect(process)
    if not server.is_dying and server.hangs(process):
        # The answer of Pacemaker can take long, so the server gets another check.
        if is_managed(server.resource) and not server.has_woken(process):
            print(f"{server.resource} hangs although its storage works: killing it, so that Pacemaker restarts it")
            server.is_dying = True
        server.clock.reset()
    if server.is_dying:
        kill_tree(process)


def run() -> None:
    """Returns when `apply` has replaced this program. systemd then starts the new one."""
    program = PROGRAMS / "supervisor"
    installed = program.stat().st_mtime_ns
    servers: dict[tuple[int, int], Server] = {}
    checks = Checks()
    log_limiter = repairer = rehearsal = None
    for second in itertools.count():
        if program.stat().st_mtime_ns != installed:
            return
        if second % 10 == 0:
            protect_daemons()
        if second % 10 == 5 and (not repairer or repairer.poll() is not None) and firewall.is_lost():
            repairer = subprocess.Popen([*own_program("containers"), "repair"])
        if second % 60 == 59 and (not rehearsal or rehearsal.poll() is not None):
            with suppress(OSError):
                rehearsal = subprocess.Popen([PROGRAMS / "rehearse", "run"], stderr=subprocess.DEVNULL)
        if second % 3600 == 3599 and (not log_limiter or log_limiter.poll() is not None):
            log_limiter = subprocess.Popen([*own_program("supervisor"), "limit-logs"])
        known, servers = servers, {}
        for process, address in postmasters():
            # The process can exit at any time, which also empties its environment.
            with suppress(FileNotFoundError, ProcessLookupError, KeyError):
                key = (process.pid, process.start_time)
                servers[key] = known.get(key) or Server(process, address)
                supervise(servers[key], process)
        checks.tick(second)
        time.sleep(1)


def main(command: str, *arguments: str) -> None:
    commands: dict[str, Callable[..., None]] = {
        "run": run,
        "delay-shutdown": delay_shutdown,
        "probe": lambda *resources: print(*probe_all(resources), sep="\n"),
        "connect": lambda *targets: print(*connect_all(targets), sep="\n"),
        "limit-logs": limit_logs,
    }
    commands[command](*arguments)
