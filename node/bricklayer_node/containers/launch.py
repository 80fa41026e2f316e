"""Starts one container of an application."""

from __future__ import annotations

import base64
import json
import os
import shutil
import tempfile
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path, PurePosixPath
from typing import NamedTuple

from ..commands import Word
from ..files import read_json, replace_file
from . import apparmor, firewall, hosts
from .jobs import JobRecord
from .nas import NasFolders
from .networks import Attachment
from .podman import LABEL, Image, in_image, podman
from .settings import Definition
from .shared_folders import SharedFolders
from .storage import Storage, uses

CGROUPS = Path("/sys/fs/cgroup")
# Podman reads no longer line from a file with variables.
LONGEST_LINE = 60_000
# A container works without these. `application.rs` has the same list.
SYSTEM_PATHS = ("/etc/localtime", "/etc/timezone", "/lib/modules")
# As in Docker, any user can listen on port 80, and ping. Only a container with a network of its own can set these.
SYSCTLS = ("--sysctl=net.ipv4.ip_unprivileged_port_start=0", "--sysctl=net.ipv4.ping_group_range=0 2147483647")


def leave_unit_group() -> Path | None:
    """Only a control group without processes can have groups with limits. Returns it, if there is cgroup v2."""
    if not (CGROUPS / "cgroup.controllers").exists():
        return None
    unit = CGROUPS / Path("/proc/self/cgroup").read_text().rpartition("0::/")[2].strip()
    (unit / "main").mkdir(exist_ok=True)
    (unit / "main/cgroup.procs").write_text(str(os.getpid()))
    return unit


class Site(NamedTuple):
    """What all containers of an application share."""

    # `SERVICE@CONTAINER` for the resource `container`.
    service: str
    folder: Path
    group: Path | None
    shared: SharedFolders
    nas: NasFolders

    def in_podman(self, container: str) -> str:
        return f"bricklayer-{container}" if "@" in self.service else f"bricklayer-{self.service}_{container}"


class Launch(NamedTuple):
    site: Site
    definition: Definition
    image: Image
    attachments: list[Attachment]
    neighbours: list[hosts.Entry]
    record: JobRecord

    @property
    def name(self) -> str:
        return self.site.in_podman(self.definition.name)

    def start(self) -> int:
        """Returns the id of its first process."""
        folder, definition = self.site.folder / self.name, self.definition
        shutil.rmtree(folder, ignore_errors=True)
        folder.mkdir()
        # No value may be an argument, which every user can read.
        long = {
            name: it
            for name, it in definition.environment.items()
            if len(it.encode()) > LONGEST_LINE or {*it} & {*"\r\n"}
        }
        lines = (f"{name}\n" if name in long else f"{name}={it}\n" for name, it in definition.environment.items())
        replace_file(folder / "variables", "".join(lines), 0o600)
        firewall.check_local_ports(*(it.partition("=")[2] for it in definition.ports))
        podman(*self.arguments(folder), wrapper=self.group_wrapper(), variables=long)
        firewall.forget_flows(*(it.partition("=")[2] for it in definition.ports))
        return int((folder / "pid").read_text())

    def arguments(self, folder: Path) -> Iterator[Word]:
        definition = self.definition
        yield from ("run", "--detach", "--replace", "--pull=never", f"--name={self.name}", f"--pidfile={folder}/pid")
        yield from ("--image-volume=ignore", "--http-proxy=false", "--sdnotify=ignore")
        yield f"--label={LABEL}={self.site.service}"
        if "logging" not in definition.options:
            yield from ("--log-driver=journald", f"--log-opt=tag={definition.name}")
        yield from ("--cgroups=split", "--pids-limit=-1") if definition.limits else ["--cgroups=disabled"]
        yield from definition.limits.values()
        yield from self.network_options()
        yield from self.volume_options(folder)
        gateway = next((str(it.network.gateway) for it in self.attachments), "127.0.0.1")
        for key, options in definition.options.items():
            yield from (it.replace("host-gateway", gateway) if key == "extra_hosts" else it for it in options)
        yield f"--env-file={folder}/variables"
        if not definition.is_short_form:
            yield from ("--no-healthcheck", *self.capabilities_of_docker())
        yield from apparmor.options_for([it for own in definition.options.values() for it in own])
        if definition.user:
            yield f"--user={definition.user}"
        if definition.entrypoint is not None:
            yield f"--entrypoint={json.dumps(definition.entrypoint if any(definition.entrypoint) else [])}"
        yield from (self.image.id, *(definition.command or []))

    def capabilities_of_docker(self) -> list[str]:
        """Podman lacks these by default. It would also give them to another user than root, unlike Docker.

        Docker's MKNOD is missing on purpose. Without a control group, it would open the disks of the node.
        """
        named = {it.partition("=")[2] for key in ("cap_add", "cap_drop") for it in self.definition.options.get(key, [])}
        is_root = (self.definition.user or self.image.user).partition(":")[0] in ("", "0", "root")
        return [f"--cap-add={it}" for it in ("AUDIT_WRITE", "NET_RAW") if is_root and not named & {it, "ALL"}]

    def network_options(self) -> Iterator[str]:
        if self.definition.is_short_form:
            # Its `options` can name any network, and its ports are published in that one.
            yield from (*(it.option() for it in self.attachments), *self.definition.ports)
            is_in_pod = any(it.startswith("--pod") for it in self.definition.options.get("options", []))
            yield from () if self.definition.network_mode or is_in_pod else SYSCTLS
            return
        mode, _, other = (self.definition.network_mode or "").partition(":")
        if mode:
            yield f"--network=container:{self.site.in_podman(other)}" if other else f"--network={mode}"
            return
        yield from (it.option() for it in self.attachments)
        yield from self.definition.ports
        yield from SYSCTLS
        yield from (f"--add-host={name}:{address}" for address, name in self.neighbours)

    def volume_options(self, folder: Path) -> Iterator[str]:
        storage = Storage(self.definition.storage)
        for use in uses(self.definition, self.image):
            if use.kind == "nas":
                source = self.site.nas.source(self.definition.nas[use.target])
                yield f"--volume={source}:{use.target}{':ro' if use.read_only else ''}"
            elif use.kind != "host" or os.path.exists(use.source):
                flags = ",".join(filter(None, ("ro" if use.read_only else "", use.label)))
                yield f"--volume={storage.source(use)}:{use.target}{flags and ':'}{flags}"
            elif use.source in read_json(storage.optional).get("paths", ()):
                print(f"{use.source} does not exist on this node, so {self.definition.name} starts without it")
            elif use.source not in SYSTEM_PATHS:
                raise OSError(f"{use.source} does not exist on this node: provide it, or remove it from `volumes`")
        for target, options in self.definition.tmpfs.items():
            yield f"--tmpfs={target}{':' if options else ''}{','.join(options)}"
        yield from (f"--tmpfs={it}:exec" for it in self.missing_working_dir())
        for number, (target, secret) in enumerate(self.definition.secrets.items()):
            file = folder / f"secret-{number}"
            replace_file(file, base64.b64decode(secret["base64"]).decode(errors="surrogateescape"), secret["mode"])
            os.chown(file, secret["uid"], secret["gid"])
            # Debian mounts /run with `noexec`.
            yield f"--volume={file}:{target}:ro{',exec' if secret['mode'] & 0o111 else ''}"

    def missing_working_dir(self) -> list[str]:
        """Docker creates it, and Podman refuses to start."""
        mounts = [*self.definition.volumes, *self.definition.tmpfs]
        for path in (PurePosixPath(it.partition("=")[2]) for it in self.definition.options.get("working_dir", [])):
            if not any(path.is_relative_to(it) or PurePosixPath(it).is_relative_to(path) for it in mounts):
                with self.image.mounted() as root:
                    return [] if in_image(root, str(path)).is_dir() else [str(path)]
        return []

    def group_wrapper(self) -> list[Word]:
        """Podman splits the control group in which it runs, so each start needs a new one."""
        if not (self.definition.limits and self.site.group):
            return []
        for old in self.site.group.glob(f"{self.name}@*"):
            for group, _, _ in os.walk(old, topdown=False):
                with suppress(OSError):
                    os.rmdir(group)
        new = tempfile.mkdtemp(prefix=f"{self.name}@", dir=self.site.group)
        return ["sh", "-c", 'echo $$ >"$0/cgroup.procs" && exec "$@"', new]
