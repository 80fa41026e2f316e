"""The findings that only this node can have. They follow from its files, so they also cover what the spec omits."""

from __future__ import annotations

import json
import os
import re
import time
from collections.abc import Iterator, Mapping
from contextlib import suppress
from functools import partial
from pathlib import Path

from ..commands import PROGRAMS, run
from ..files import read_json, read_pairs, read_text
from ..mounts import mounts
from ..pacemaker import Cluster
from ..snapshots import RUN, mounted_volumes
from ..supervisor.probes import probe, read_checks
from .backups import BackupReport
from .findings import RECOVERY_SECONDS, SLOW_SECONDS, Announcement, Finding, Site, fault, fine
from .snapshots import snapshot_findings
from .system import in_children

CHECK_SECONDS = 15
GLUSTERD = Path("/var/lib/glusterd")
COROSYNC_CONF = Path("/etc/corosync/corosync.conf")
NEARLY_FULL_PERCENT = 90
FULL_PERCENT = 99
EXPIRY_WARNING_DAYS = (90, 14)


def read_event(file: Path) -> tuple[bool, str]:
    """Returns whether it is from the last day, and its text."""
    with suppress(FileNotFoundError, ValueError):
        seconds, text = file.read_text(errors="replace").strip().split(" ", 1)
        return time.time() - int(seconds) < 86400, text
    return False, ""


def own_bricks() -> Iterator[tuple[str, Path, Path]]:
    """The volume, the directory and the PID file of each brick that should run here."""
    for file in sorted(GLUSTERD.glob("vols/*/bricks/*")):
        brick, volume = read_pairs(file), file.parents[1]
        is_own = brick.get("uuid") == read_pairs(GLUSTERD / "glusterd.info")["UUID"]
        if is_own and read_pairs(volume / "info")["status"] == "1":
            name = brick["hostname"] + brick["path"].replace("/", "-")
            yield volume.name, Path(brick["path"]), Path(f"/run/gluster/vols/{volume.name}/{name}.pid")


def brick_runs(pid_file: Path) -> bool:
    with suppress(OSError, ValueError):
        return Path(f"/proc/{int(pid_file.read_text())}/comm").read_text() == "glusterfsd\n"
    return False


def usage(path: Path) -> tuple[float, int]:
    """The used percent of its blocks or inodes, and the free bytes in whole MiB, so that a report rarely changes."""
    room = os.statvfs(path)
    blocks, inodes = room.f_bavail / room.f_blocks, room.f_favail / room.f_files if room.f_files else 1
    return 100 - 100 * min(blocks, inodes), room.f_bavail * room.f_frsize >> 20 << 20 if inodes else 0


class NodeChecks:
    def __init__(self, site: Site, cluster: Cluster | None, announced: Mapping[str, Announcement]) -> None:
        self.site, self.cluster, self.announced = site, cluster, announced

    def run(self) -> list[Finding]:
        checks = [self.disks, self.sectors, self.images, self.snapshots, self.bricks, self.comparisons]
        checks += [self.backups, self.certificates, self.answers, self.rehearsals, self.witness]
        findings = []
        for name, (rows, error) in in_children({it.__name__: partial(list, it()) for it in checks}, 20).items():
            key, node = f"check {name} {self.site.node}", self.site.node
            if error:
                findings.append(Finding(key, f"{node} cannot check its {name}: {error}", delay=SLOW_SECONDS))
            else:
                findings += [fine(key, f"{node} can check its {name}"), *(Finding(*row) for row in rows)]
        return findings

    def room(self, path: Path, name: str, kind: Mapping[str, object], limits: tuple[int, ...]) -> Iterator[Finding]:
        used, free = usage(path)
        kind = {**kind, "free": free}
        for limit in limits:
            key = f"{name} above {limit}"
            if used > limit:
                yield Finding(key, f"{name} is {int(used)}% full", fault=kind)
            # A disk that hovers around its limit must not send one message after the other.
            elif key in self.announced and used > limit - (100 - limit) / 5:
                yield Finding(key, f"{name} is still nearly full", fault=kind)
            else:
                yield fine(key, f"{name} is less than {limit}% full")

    def failing_disk(self, key: str, error: str) -> Finding:
        return Finding(key, error, fault=fault("diskFailing", node=self.site.node, error=error))

    def disks(self) -> Iterator[Finding]:
        paths = [path for _, path, _ in own_bricks() if path.exists()] + [Path("/var/lib"), Path("/var/log")]
        roots = {path: next(filter(os.path.ismount, [path, *path.parents])) for path in map(Path.resolve, paths)}
        for mount in sorted(set(roots.values())):
            name = f"the file system {mount} on {self.site.node}"
            # An image has reserved all that it needs.
            can_grow = any(not (path / ".bricklayer-image").exists() for path in roots if roots[path] == mount)
            limits = (NEARLY_FULL_PERCENT, FULL_PERCENT) if can_grow else (FULL_PERCENT,)
            yield from self.room(mount, name, fault("diskFull", node=self.site.node, path=str(mount)), limits)
            if os.statvfs(mount).f_flag & os.ST_RDONLY:
                yield self.failing_disk(name, f"{name} is read-only")
            else:
                yield fine(name, f"{name} is writable")

    def sectors(self) -> Iterator[Finding]:
        """The lockstep daemon writes these files."""
        node, status = self.site.node, self.site.command("status")
        for folder in sorted(Path("/var/lib/bricklayer/lockstep").glob("*")):
            volume, (is_recent, error) = folder.name, read_event(folder / "disk")
            disks, _, what = error.partition(" ")
            if error and (is_recent or any(Path(f"/run/bricklayer/lockstep-{volume}/defects").glob("*"))):
                yield self.failing_disk(f"disk {volume} {node}", f"disk {disks} on {node} {what}")._replace(delay=10)
            else:
                yield fine(f"disk {volume} {node}", f"the disk of volume {volume} on {node} has no new errors")
            is_recent, place = read_event(folder / "loss")
            if is_recent:
                text = f"volume {volume} may have lost data: {place} can be outdated; run {status}"
                yield Finding(f"loss {volume} {node}", text, delay=10)
            else:
                yield fine(f"loss {volume} {node}", f"volume {volume} has lost no further data")

    def images(self) -> Iterator[Finding]:
        paths = {Path(it.source): Path(it.path) for it in reversed(mounts())}
        images = {device.name: path for device, path in paths.items() if device.parent == Path("/dev/bricklayer")}
        images.update({volume: RUN / f"image-{volume}/top" for volume in mounted_volumes().values()})
        for volume, path in sorted(images.items()):
            kind = fault("storageFull", volume=volume)
            with suppress(OSError):
                yield from self.room(path, f"the image on volume {volume}", kind, (NEARLY_FULL_PERCENT, FULL_PERCENT))

    def snapshots(self) -> Iterator[Finding]:
        for volume in sorted(mounted_volumes().values()):
            with suppress(FileNotFoundError):
                report = json.loads((RUN / f"image-{volume}/snapshots.json").read_bytes())
                yield from snapshot_findings(volume, report, self.site.command("status"))

    def bricks(self) -> Iterator[Finding]:
        if not (cluster := self.cluster):
            return
        causes = [f"node {name}" for name in cluster.nodes]
        for volume, path, pid_file in own_bricks():
            key = f"replicas {volume}"
            if Path("/var/lib/bricklayer/lockstep", volume, "record").exists():
                continue
            if not brick_runs(pid_file):
                node = self.site.node
                text, kind = f"volume {volume} lacks its brick on {node}", fault("brickDown", node=node, volume=volume)
                yield Finding(key, text, causes=[f"node {node}"], can_be_planned=True, fault=kind)
                continue
            with os.scandir(path / ".glusterfs/indices/xattrop") as entries:
                is_healed = all(it.name.startswith("xattrop-") for it in entries)
            if not is_healed and not cluster.drained:
                text, kind = f"a replica of volume {volume} is stale", fault("stale", volume=volume)
                yield Finding(key, text, delay=SLOW_SECONDS, causes=causes, can_be_planned=True, fault=kind)
            elif is_healed and cluster.online == set(cluster.nodes):
                yield fine(key, f"all bricks of volume {volume} are up to date")

    def comparisons(self) -> Iterator[Finding]:
        for file in sorted(Path("/var/lib/bricklayer/verify").glob("*/result")):
            volume, different = file.parent.name, read_json(file).get("different")
            if different:
                listing = self.site.command(f"volume verify {volume} --last")
                yield Finding(f"contents {volume}", f"the replicas of volume {volume} differ; run {listing}")
            elif different == 0:
                yield fine(f"contents {volume}", f"the replicas of volume {volume} are equal")

    def backups(self) -> Iterator[Finding]:
        for file in sorted(Path("/etc/bricklayer/backups").glob("*/backup.settings")):
            name = file.parent.name
            text = run(PROGRAMS / "backup", name, "query", seconds=CHECK_SECONDS)
            report = BackupReport(name, text, self.site, self.announced.get(f"backup {name}"))
            yield from report.findings(int(read_pairs(file)["period"]))

    def certificates(self) -> Iterator[Finding]:
        """`tls/scripts/README.md` has the records."""
        program = PROGRAMS / "certificates"
        listing = run(program, "query", seconds=CHECK_SECONDS) if program.exists() else ""
        rows = [line.split("\t") for line in listing.splitlines()]
        ends = {f"the certificate for {it[1]} on {self.site.node}": int(it[3]) for it in rows if it[0] == "certificate"}
        if authorities := [int(it[3]) for it in rows if it[0] == "authority"]:
            ends["the certificate authority"] = min(authorities)
        for name, end in ends.items():
            day = time.strftime("%F", time.gmtime(end))
            for days in EXPIRY_WARNING_DAYS:
                if end - time.time() < days * 86400:
                    yield Finding(f"{name} {days}", f"{name} expires on {day}; run {self.site.command('apply')}")
                else:
                    yield fine(f"{name} {days}", f"{name} is valid until {day}")

    def rehearsals(self) -> Iterator[Finding]:
        file, node = Path("/run/bricklayer/rehearsal/failures"), self.site.node
        if not (cluster := self.cluster) or not file.exists():
            return
        reasons = dict(line.split("\t", 1) for line in file.read_text(errors="replace").splitlines())
        # A rehearsal also fails without its brick.
        causes = [f"node {node}", *(f"replicas {volume}" for volume, _, _ in own_bricks())]
        for name in cluster.services:
            key = f"rehearsal {name} {node}"
            if name in reasons:
                text = f"service {name} would not start on {node}: {reasons[name]}; run {self.site.command('status')}"
                yield Finding(key, text, delay=SLOW_SECONDS, causes=causes, can_be_planned=True)
            else:
                yield fine(key, f"service {name} can start on {node}")

    def witness(self) -> Iterator[Finding]:
        if not self.cluster or not re.search(r"^\s*model:\s*net", read_text(COROSYNC_CONF), re.MULTILINE):
            return
        listing = run("corosync-qdevice-tool", "-sv", seconds=CHECK_SECONDS)
        fields = dict(re.findall(r"^(.+?):\t+(.*)", listing, re.MULTILINE))
        host = fields["QNetd host"].rpartition(":")[0]
        if fields["State"] == "Connected":
            yield fine("witness", f"the witness at {host} is back")
        else:
            text, kind = f"the witness at {host} does not answer", fault("noWitness", host=host)
            yield Finding("witness", text, delay=RECOVERY_SECONDS, can_be_planned=True, fault=kind)

    def answers(self) -> Iterator[Finding]:
        """Pacemaker shows a service as started before it answers, and even if the supervisor has given up on it."""
        if not (cluster := self.cluster):
            return
        checks, doubtful = read_checks(), {}
        for name in (it for it in cluster.services if cluster.owner(it) == self.site.node):
            awaits_all_clear = any(f"{kind} {name}" in self.announced for kind in ("service", "move", "failure"))
            for resource in (it.get("id", "") for it in cluster.services[name]):
                if resource in checks and (awaits_all_clear or checks[resource].note("overdue").exists()):
                    doubtful[resource] = name
        probes = {f"probe.{it}": partial(probe, checks[it]) for it in doubtful}
        for (resource, name), (answer, error) in zip(doubtful.items(), in_children(probes, CHECK_SECONDS).values()):
            result, _, reason = (answer or f"failed\t{error}").partition("\t")
            if result != "passed":
                reason = f"{resource} on {self.site.node} ({reason})"
                kind = fault("unresponsive", service=name, reason=f"the check of {reason} fails")
                text = f"service {name} fails its check: {reason}"
                yield Finding(f"service {name}", text, delay=RECOVERY_SECONDS, fault=kind)
