"""Tests the decisions of a backup that real nodes reach only after days, or with a second cluster."""

import signal
import subprocess

from backup_node import NOW, BackupTest, entry

from bricklayer_node.backup import jobs, setup, tasks
from bricklayer_node.backup.catalog import Catalog, Listing
from bricklayer_node.backup.phases import enter
from bricklayer_node.backup.query import job_state, percent_done
from bricklayer_node.backup.retention import DAY, Entry
from bricklayer_node.backup.source import Activity
from bricklayer_node.backup.system import BackupError
from bricklayer_node.backup.tick import tick


class Ticks(BackupTest):
    def started_task(self, source):
        attempt = self.patch("backup.tick.attempt", return_value=(True, ""))
        self.patch("backup.files.backup.run_limited", side_effect=self.list_again)
        tick(source)
        return " ".join(attempt.call_args.args[1:]) if attempt.called else ""

    def test_files_that_a_power_cut_has_emptied_count_as_missing(self):
        source = self.node("files", entry(0), verify_period=DAY)
        expected = self.query(source)
        self.assertEqual(self.started_task(source), "verify scheduled")
        for name in ("verified", "failed-repository", "failed-backup", "failed-verify", "restore", "found"):
            (self.state / name).write_text("")
        self.assertEqual((self.query(source), self.started_task(source)), (expected, "verify scheduled"))

    def test_the_original_database_stops_its_backups_when_a_rehearsal_writes_to_its_repository(self):
        source = self.node("database", entry(2, "0000000A"))
        source.is_archiving = lambda: True

        def task_on(timeline):
            source.activity = lambda: Activity("7", timeline, 0)
            return self.started_task(source)

        self.assertEqual([*map(task_on, ["0000000A", "0000000B", "00000009"])], ["backup", "backup full", ""])
        self.assertIn("a restored copy of the database writes", (self.state / "failed-backup").read_text())
        self.write("volume/data/bricklayer-archive-gap", "cancelled\n")
        (self.state / "failed-backup").unlink()
        self.assertEqual(task_on("00000009"), "backup full")

    def test_a_node_reports_an_unfinished_restore_without_its_repository(self):
        source = self.staged("database")
        (self.state / "restore").unlink()
        self.listing.side_effect = lambda *_: subprocess.CompletedProcess([], 1, "", "unreachable\n")
        self.assertRaisesRegex(BackupError, "unreachable", tick, source)
        self.assertIn("restore\tstaged\tlatest\t1", self.query(source))

    def test_a_failover_ends_the_archiver_of_mariadb_without_a_traceback(self):
        source, handlers = self.node("mariadb"), []
        self.addCleanup(signal.signal, signal.SIGINT, signal.signal(signal.SIGINT, signal.default_int_handler))
        source.archive_binlogs = lambda: handlers.append(signal.getsignal(signal.SIGINT)) or []
        source.run_archiver()
        self.assertEqual(handlers, [signal.SIG_DFL])


class Retention(BackupTest):
    def fates(self, backups, **settings):
        """The first letter of each fate. A backup is `DAY[d][:CHECK[:TIMELINE]]`, with `d` for a differential one."""

        def read(label, check="-", timeline="1"):
            at = int(label.rstrip("d")) * DAY
            return Entry(label, "diff" if "d" in label else "full", at, at, "1", f"0000000{timeline}", check, "15-1")

        self.node("database", *(read(*it.split(":")) for it in backups.split()), **settings)
        catalog = Catalog.of(self.backup)
        return "".join(it[0] for it in self.backup.retention.fates(catalog.entries)) + catalog.good

    def test_a_retention_keeps_all_that_its_times_need(self):
        for settings, backups, expected in [
            ({"keep_days": 14}, "1 20 60", "err"),
            ({"keep_days": 14}, "1 8 9d 15 22 24d", "errrrr"),
            ({"keep_days": 14}, "1 2d 2d 3d 9d 9d", "rerrrr"),
            ({"keep_days": 1, "keep_daily": 3}, "1 2d 3d 8 9d", "sesrr"),
            # Day 4 was a Monday, and day 789 was the leap day of 1972.
            ({"keep_days": 1, "keep_weekly": 3}, "2 3 4 9 10d 11 12", "eseserr"),
            ({"keep_days": 1, "keep_monthly": 3}, "729 760 761 789 790 800 801", "eseserr"),
            ({"keep_days": 1}, "1 2 3:-:2 9", "errr"),
        ]:
            self.assertEqual(self.fates(backups, **settings), expected, backups)

    def test_the_last_good_backup_outlasts_damaged_ones(self):
        for backups, expected in [
            ("1 2 10:damaged 20:damaged", "errr2"),
            ("1 2 10:damaged 20 30", "eeerr"),
            ("1 2:verified 5 10:failed 20 30", "errrrr2"),
            ("1 5 10:failed 20", "rrrr-"),
            ("1 10:failed 20:verified 30 40", "eesrr"),
        ]:
            self.assertEqual(self.fates(backups, keep_days=1, verify_period=1), expected, backups)

    def expired(self, source, time=0):
        forget = self.patch("backup.restic.Restic.expire")
        tasks.expire(source, makes_room=True, time=time)
        return forget.call_args.args[0] if forget.called else []

    def test_only_a_requested_backup_frees_a_repository_in_which_no_backup_has_succeeded_for_long(self):
        source = self.node("files", entry(9, label="old"), entry(9), keep_days=1)
        (self.state / "checksums").write_text(self.backup.checksums())
        self.assertEqual([self.expired(source), self.expired(source, NOW)], [[], ["old"]])
        attempt = self.patch("backup.jobs.attempt", return_value=(True, ""))
        jobs.run_job(source, "1", "backup", "full")
        attempt.assert_called_once_with(source, "backup", "full", str(NOW))
        self.staging.mkdir()
        enter(self.backup, "staging", "latest", "1")
        self.assertEqual(self.expired(source, NOW), [])

    def test_each_program_is_given_the_expired_backups(self):
        entries = [entry(30, "00000001", "old", "a1"), entry(20, "00000001", "kept", "b2"), entry(0, "00000001")]
        for kind, expected in [
            ("files", ["restic forget old\n"]),
            ("mariadb", ["restic forget a1\n"]),
            ("database", ["repo-rm --recurse backup/nightly/old\n", "expire --repo1-retention-archive=2 "]),
        ]:
            source = self.node(kind, *(it._replace(used="1") for it in entries))
            self.program("restic", "if [ $1 = snapshots ]; then echo []; fi")
            (self.state / "checksums").write_text(self.backup.checksums())
            tasks.expire(source, makes_room=False)
            self.assertEqual([it for it in [*expected, "kept", "b2"] if it in self.calls()], expected)

    def test_a_repository_that_is_new_to_the_node_expires_nothing_that_is_already_beyond_keep(self):
        entries = [entry(40), entry(20), entry(0)]
        for keep_days, is_known, expected in [
            (1, False, (0, ["surplus\t1"])),
            (99, False, (0, [])),
            (1, True, (1, [])),
        ]:
            source = self.node("files", *entries, keep_days=keep_days)
            (self.state / "found").write_text(self.backup.repository_id if is_known else "other")
            self.patch("backup.files.backup.Files.list_repository", return_value=Listing("7", entries))
            self.patch("os.fchown")
            source.restic.config_text = str
            setup.configure(source)
            surplus = [it for it in self.query(source) if it.startswith("surplus")]
            self.assertEqual((len(self.expired(source)), surplus), expected)


class Setup(BackupTest):
    def test_a_host_key_keeps_its_padding(self):
        for key in ("ssh-ed25519 AAAA", "ecdsa-sha2-nistp256 AAA=", "ssh-rsa AA=="):
            source = self.node("files", type="ssh", host_key=key, host="backup", host_port=22, user="u")
            self.write("etc/nightly/secrets/ssh-key", "key")
            source.repository.write_login(self.backup.live)
            self.assertEqual((self.backup.live / "known_hosts").read_text(), f"repository {key}\n")

    def test_a_shell_and_this_program_read_the_same_settings_for_restic(self):
        source = self.node("files", host="::1", host_port=9000, bucket="b", region="r", uri_style="host")
        for name in ("password", "s3-key", "s3-secret"):
            self.write(f"etc/nightly/secrets/{name}", ' it\'s $HOME "=" \\ #é \r\nmore')
        (config := source.restic.config).write_text(source.restic.config_text())
        self.program("restic", 'printf "%s\\n" "$* $RESTIC_REPOSITORY $RESTIC_PASSWORD"')
        expected = '-o s3.bucket-lookup=dns init s3:https://[::1]:9000/b it\'s $HOME "=" \\ #é\n'
        by_hand = subprocess.check_output(["sh", "-c", f"PATH={self.top}/bin; . {config}; restic init"])
        self.assertEqual([by_hand.decode(), source.restic.output("init")[1]], [expected] * 2)

    def test_ending_a_backup_spares_a_repository_below_its_scratch_folder(self):
        source = self.node("files")
        for name in ("cache", "nightly"):
            (self.backup.scratch / name).mkdir(parents=True)
        setup.remove_backup(source)
        self.assertEqual([it.name for it in self.backup.scratch.iterdir()], ["nightly"])


class Queries(BackupTest):
    def test_the_catalog_of_release_f8dbaf4b_is_printed_as_it_is(self):
        source = self.node("database")
        lines = ["repository\tready", "source\t7", "archive\t15-1", "backup\tlabel\tfull\t1\t2\t3\t00000001"]
        (self.state / "catalog").write_text("\n".join(lines))
        self.assertEqual(self.query(source)[1:5], lines)

    def test_a_job_that_ends_during_a_query_is_reported_as_done(self):
        self.node("files")
        self.patch("time.monotonic", side_effect=range(100))
        self.assertEqual(job_state(self.backup, "1"), "running\t-")
        self.sleep.side_effect = lambda _: self.write("run/nightly/result.1", "done\n")
        self.assertEqual(job_state(self.backup, "1"), "done")
        self.program("systemctl", f"echo done >{self.backup.run}/result.2; exit 3")
        self.assertEqual([job_state(self.backup, "2"), job_state(self.backup, "3")], ["done", ""])

    def test_the_progress_comes_from_the_log_of_either_program(self):
        self.node("files")
        for log, percent in [
            ("", "-"),
            ("DETAIL: backup file a (8KB, 12.50%) checksum\n", "12"),
            ("[0:02] 7.1%\nx\n", "7"),
        ]:
            self.backup.log.write_text(log)
            self.assertEqual(percent_done(self.backup), percent)
