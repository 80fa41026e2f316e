"""A node with one backup, in a temporary folder. Its programs are stand-ins, and its clock stands still."""

import os
import subprocess
import tempfile
import unittest
from pathlib import Path
from unittest.mock import patch

from bricklayer_node.backup.catalog import Catalog, Listing
from bricklayer_node.backup.cli import KINDS
from bricklayer_node.backup.phases import enter
from bricklayer_node.backup.query import query
from bricklayer_node.backup.retention import DAY, Entry
from bricklayer_node.backup.settings import Backup

NOW = 100 * DAY


def entry(days_ago, timeline="-", label="label", position="0/1"):
    return Entry(label, "full", NOW - days_ago * DAY, NOW - days_ago * DAY, "1", timeline, "-", "15-1", position)


class BackupTest(unittest.TestCase):
    def patch(self, target, *value, **options):
        patcher = patch(
            target if target.startswith(("os.", "time.")) else f"bricklayer_node.{target}", *value, **options
        )
        self.addCleanup(patcher.stop)
        return patcher.start()

    def node(self, kind, *entries, **settings):
        """Returns the source of a backup whose volume is mounted. The entries are its last view of the repository."""
        self.doCleanups()
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.top = top = Path(folder.name).resolve()
        for path in ("etc/nightly/live", "etc/nightly/secrets", "state/nightly", "run/nightly", "volume/data", "bin"):
            (top / path).mkdir(parents=True)
        for name in ("settings.VOLATILE", "tasks.VOLATILE", "setup.VOLATILE"):
            self.patch(f"backup.{name}", top / "run")
        self.patch("backup.settings.SETTINGS", top / "etc")
        self.patch("backup.settings.STORED", top / "state")
        for name in ("backup.restore.PROGRAMS", "units.UNITS"):
            self.patch(name, top / "run")
        self.patch("os.environ", {"PATH": f"{top}/bin:{os.defpath}"})
        self.patch("time.time", lambda: NOW)
        self.sleep = self.patch("time.sleep")
        self.is_mounted = self.patch("backup.settings.Backup.is_mounted", return_value=True)
        self.patch("backup.files.backup.Files.volume_id", lambda _: "7")
        self.listing = self.patch("backup.catalog.run_limited", side_effect=self.list_again)
        for name in ("systemctl", "setpriv"):
            self.program(name)
        for name in ("cibadmin", "pg_isready"):
            self.program(name, "exit 2")
        common = {"root": top / "volume", "data": top / "volume/data", "scratch": top / "scratch", "type": "s3"}
        self.write_settings("nightly", **{"kind": kind, "period": DAY, **common, **settings})
        self.backup = Backup("nightly")
        self.root, self.staging, self.state = self.backup.root, self.backup.staging, self.backup.state
        rows = Listing("7", list(entries)).rows()
        (self.state / "catalog").write_text("".join("\t".join(map(str, row)) + "\n" for row in rows))
        (self.backup.live / "restic.env").write_text("export RESTIC_PASSWORD='it'\\''s secret'\n")
        return KINDS[kind](self.backup)

    def list_again(self, backup, *_):
        return subprocess.CompletedProcess([], 0, Catalog.of(backup).text, "")

    def write_settings(self, name, /, **values):
        self.write(f"etc/{name}/backup.settings", "".join(f"{key}={value}\n" for key, value in values.items()))

    def write(self, path, text=""):
        (self.top / path).parent.mkdir(parents=True, exist_ok=True)
        (self.top / path).write_text(text)

    def program(self, name, body=""):
        self.write(f"bin/{name}", f'#!/bin/sh\necho "{name} $*" >>{self.top}/calls\n{body}\n')
        (self.top / "bin" / name).chmod(0o755)

    def calls(self):
        return (self.top / "calls").read_text() if (self.top / "calls").exists() else ""

    def query(self, source, *job):
        return ["\t".join(map(str, row)) for row in query(source, *job)]

    def staged(self, kind, **settings):
        source = self.node(kind, **settings)
        for path in ("data/old", ".other", ".bricklayer-restore/new/data/new", ".bricklayer-restore/new/data/.new"):
            self.write(f"volume/{path}")
        (self.staging / "new/data").chmod(0o750)
        self.root.chmod(0o755)
        enter(self.backup, "staged", "latest", "1")
        return source

    def in_use(self):
        """The mode of the volume, and its files without those of a restore."""
        files = (str(it.relative_to(self.root)) for it in self.root.rglob("*") if it.is_file())
        names = sorted(it for it in files if not it.startswith(self.staging.name))
        return " ".join([f"{self.root.stat().st_mode & 0o777:o}", *names])
