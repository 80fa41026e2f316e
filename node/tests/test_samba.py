"""Tests the store of Samba's passwords, and the check of its shares."""

import io
import json
import os
import tempfile
import unittest
from contextlib import redirect_stdout
from pathlib import Path
from unittest.mock import Mock, patch

from bricklayer_node.commands import PROGRAMS, RESTART_IS_USELESS, CommandError
from bricklayer_node.samba import check, passwords, synced
from bricklayer_node.supervisor import probes

MISSING = "NT_STATUS_BAD_NETWORK_NAME"


def entry(user, digit, uid=3001):
    return f"{user}:{uid}:{'X' * 32}:{digit * 32}:[U          ]:LCT-6B39AE3E:"


class InFolder(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = Path(folder.name)
        self.passdb = self.folder / "passdb"

    def replace(self, module, name, value):
        patcher = patch.object(module, name, value)
        self.addCleanup(patcher.stop)
        return patcher.start()


class Passwords(InFolder):
    def setUp(self):
        super().setUp()
        self.store = self.folder / "state/smbpasswd"
        self.chattr = self.replace(passwords, "run", Mock())
        self.install(ann=entry("ann", "A"), bob=entry("bob", "B"))
        # As smbd changes a password.
        self.store.write_text(self.store.read_text().replace("B" * 32, "F" * 32, 1))

    def install(self, **first):
        with redirect_stdout(io.StringIO()):
            passwords.install(self.passdb, str(self.store), first)
        return [line for line in self.passdb.read_text().splitlines() if not line.startswith("#")]

    def test_an_own_password_lasts_until_the_spec_has_another_one(self):
        inode = self.store.stat().st_ino
        self.assertEqual(self.install(bob=entry("bob", "B", 3009)), [entry("bob", "F", 3009)])
        self.assertEqual(self.install(bob=entry("bob", "C")), [entry("bob", "C")])
        self.assertEqual((self.passdb.resolve(), self.store.stat().st_ino), (self.store.resolve(), inode))

    def test_a_node_that_lacks_a_secret_keeps_the_password(self):
        self.assertEqual(self.install(bob=None, carla=None), [entry("bob", "F")])

    def test_a_former_user_is_locked_out_and_no_other_line_moves(self):
        at = self.store.read_text().index("bob")
        self.assertEqual(self.install(bob=entry("bob", "B")), [entry("bob", "F")])
        longest = entry("c" * 32, "C", 4294967294)
        self.assertEqual(self.install(bob=None, **{"c" * 32: longest}), [longest, entry("bob", "F")])
        self.assertEqual((self.store.read_text().index("bob"), self.store.stat().st_size), (at, 2 * passwords.SLOT))

    def test_a_damaged_line_resets_only_its_user(self):
        self.store.write_bytes(b"\xff\0" * 20 + self.store.read_bytes()[40:] + b"torn")
        self.assertEqual(self.install(ann=entry("ann", "A"), bob=None), [entry("ann", "A"), entry("bob", "F")])

    def test_a_store_that_cannot_be_written_admits_all_users_but_no_change(self):
        self.chattr.side_effect = CommandError("No space left on device")
        lines = self.install(bob=entry("bob", "B"), eve=entry("eve", "E"))
        self.assertEqual(lines, [entry("eve", "E"), entry("bob", "F")])
        self.assertFalse(self.passdb.is_symlink())

    def test_a_file_with_the_name_of_the_folder_is_moved_aside(self):
        self.store = self.folder / "taken/smbpasswd"
        self.store.parent.write_text("mine")
        self.assertEqual(self.install(ann=entry("ann", "A")), [entry("ann", "A")])
        self.assertEqual([it.read_text() for it in self.folder.glob("taken.*")], ["mine"])


class Synced(InFolder):
    def setUp(self) -> None:
        super().setUp()
        self.flags: dict[int, bytes] = {}
        self.replace(synced, "fcntl", Mock(ioctl=self.ioctl))
        self.units = self.replace(synced, "units", Mock())
        self.share = self.folder / "share"
        self.share.mkdir()

    def ioctl(self, file: int, request: int, value: bytes) -> bytes:
        if request == synced.SET_FLAGS:
            self.flags[os.fstat(file).st_ino] = value
        return self.flags.get(os.fstat(file).st_ino, bytes(4))

    def marked(self) -> list[str]:
        return sorted(it.name for it in self.folder.rglob("*") if any(self.flags.get(it.lstat().st_ino, b"")))

    def test_an_empty_share_gets_the_flag_before_samba_starts(self) -> None:
        synced.start({str(self.share): True})
        self.assertEqual((self.marked(), self.units.mock_calls), (["share"], []))

    def test_existing_files_get_the_flag_in_the_background_and_links_are_not_followed(self) -> None:
        (self.share / "inner").mkdir()
        (self.share / "inner/file").touch()
        (self.folder / "outside").touch()
        (self.share / "link").symlink_to(self.folder / "outside")
        synced.start({str(self.share): True})
        self.assertEqual((self.marked(), self.units.start_transient.call_count), ([], 1))
        for is_synced, names in (True, ["file", "inner", "share"]), (False, []):
            synced.mark_shares({str(self.share): is_synced})
            self.assertEqual(self.marked(), names)


class Check(InFolder):
    def setUp(self):
        super().setUp()
        self.passdb.write_text(f"{entry('ann', 'A')}\n# first\n{entry('bob', 'B')}\n")
        self.replace(check, "PASSDB", self.passdb)
        self.replace(check, "RUNTIME", self.folder)
        self.loaded = self.replace(check, "LOADED", self.folder / "server.json")
        self.connect = self.replace(check, "connect", Mock())
        self.errors = {}
        self.log_in = self.replace(check, "log_in", Mock(side_effect=lambda _, *who: self.errors.get(who[:2])))
        shares = [
            {"name": "office", "path": "/none", "users": ["ann", "bob", "carla"]},
            {"name": "scans", "path": "/none", "users": [""]},
        ]
        # This machine lacks the first address.
        self.loaded.write_text(json.dumps({"addresses": ["192.0.2.1", "127.0.0.2"], "shares": shares}))

    def result(self):
        with redirect_stdout(io.StringIO()) as output:
            try:
                check.check()
            except SystemExit as end:
                return end.code, output.getvalue()
        return 0, output.getvalue()

    def test_each_share_is_opened_at_the_address_of_the_service_and_again_after_a_reload(self):
        logins = [("127.0.0.2", "office", "ann", "A" * 32), ("127.0.0.2", "scans", "", "")]
        self.assertEqual([self.result(), self.result()], [(0, "")] * 2)
        self.assertEqual([it.args for it in self.log_in.call_args_list], logins)
        os.utime(self.loaded, (1, 1))
        self.result()
        self.assertEqual((self.log_in.call_count, self.connect.call_count), (4, 3))

    def test_a_server_of_the_last_release_only_has_to_answer(self):
        self.loaded.unlink()
        self.assertEqual(self.result(), (0, ""))
        self.connect.assert_called_once_with("127.0.0.1")
        self.log_in.assert_not_called()

    def test_one_user_who_can_open_a_share_is_enough(self):
        self.errors = {("office", "ann"): check.DENIED}
        self.assertEqual(self.result(), (0, ""))

    def test_only_the_loss_of_all_shares_asks_for_a_restart(self):
        self.errors = {("office", "ann"): MISSING, ("office", "bob"): MISSING, ("scans", ""): MISSING}
        self.assertEqual(self.result()[0], 1)
        self.errors["scans", ""] = check.DENIED
        self.assertEqual(self.result()[0], RESTART_IS_USELESS)
        del self.errors["scans", ""]
        self.assertEqual(self.result(), (RESTART_IS_USELESS, f"share office cannot be opened: {MISSING}\n"))
        self.errors.clear()
        self.assertEqual(self.result(), (0, ""))

    def test_only_a_check_of_bricklayer_can_decline_a_restart(self):
        command = ("/bin/sh", "-c", f"exit {RESTART_IS_USELESS}")
        for folder, error in [(PROGRAMS, probes.ProbeError), (Path("/bin"), probes.LastingError)]:
            with patch.object(probes, "PROGRAMS", folder), self.assertRaises(probes.ProbeError) as raised:
                probes.probe_command(*command)
            self.assertIs(type(raised.exception), error)
