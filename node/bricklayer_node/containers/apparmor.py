"""Lets the processes of a container with `no-new-privileges` signal each other.

On Debian 13, crun has a profile of its own. With that option, it cannot leave this profile, and adds the one of the
container to it. Podman's profile allows signals only to its own name, and the combined name is another one.
"""

from __future__ import annotations

import hashlib
import shutil
from pathlib import Path

from ..commands import run

LOADED = Path("/sys/kernel/security/apparmor/profiles")
# It forbids what the default profiles of Podman and Docker forbid.
PROFILE = """#include <tunables/global>
profile NAME flags=(attach_disconnected,mediate_deleted) {
  #include <abstractions/base>
  capability,
  file,
  network,
  umount,
  deny mount,

  signal (receive) peer={unconfined,podman,crun,runc},
  signal (send,receive) peer=NAME{,//&*},
  ptrace (read,readby,trace,tracedby) peer=NAME{,//&*},

  # In /proc, only the folders of processes, and the settings of the container's own namespaces, are writable.
  deny @{PROC}/* w,
  deny @{PROC}/{[^1-9],[^1-9][^0-9],[^1-9s][^0-9y][^0-9s],[^1-9][^0-9][^0-9][^0-9]*}/** w,
  deny @{PROC}/sys/[^k]** w,
  deny @{PROC}/sys/kernel/{?,??,[^s][^h][^m]**} w,
  deny @{PROC}/{kcore,sysrq-trigger} rwklx,
  # In /sys, only /sys/fs/cgroup is.
  deny /sys/{[^f],f[^s],fs/[^c],fs/c[^g],fs/cg[^r]}*/** wklx,
  deny /sys/{firmware,kernel/security,devices/virtual/powercap}/** rwklx,
}
"""
# A running container keeps its profile when a later release has another one.
NAME = f"bricklayer-container-{hashlib.sha256(PROFILE.encode()).hexdigest()[:8]}"


def is_needed(options: list[str]) -> bool:
    """A privileged container has no profile, and one that the user names stays."""
    settings = {it.removeprefix("--security-opt=").replace(":", "=").removesuffix("=true") for it in options}
    has_other = "--privileged" in settings or any(it.startswith("apparmor=") for it in settings)
    return "no-new-privileges" in settings and not has_other


def options_for(options: list[str]) -> list[str]:
    """Loads the profile if a container with these options of Podman needs it. Each boot forgets it."""
    # Podman itself uses no profile without the parser.
    if not (is_needed(options) and LOADED.exists() and shutil.which("apparmor_parser")):
        return []
    if NAME not in LOADED.read_text().split():
        run("apparmor_parser", "--replace", "--skip-cache", stdin=PROFILE.replace("NAME", NAME))
    return [f"--security-opt=apparmor={NAME}"]
