"""The folders that an application has in a share or on a NAS."""

import os
import stat
import unittest
from pathlib import Path
from unittest import mock

from bricklayer_node.containers import acl, nas, nas_guard, shares
from bricklayer_node.containers.acl import GROUP, MASK, OTHER, OWN_GROUP, OWNER, USER
from bricklayer_node.mounts import Mount

ANN, BOB, APP, USERS, TEAM = 3001, 3002, 1000, 100, 3000
SHARE = shares.Share(Path("/srv/files/office"), USERS, 7, {ANN: [ANN, TEAM], BOB: [BOB]})
GRANT = acl.Grant(SHARE, {0: acl.WRITE, APP: acl.WRITE})
DEFAULT = acl.for_new_files({}, GRANT)


def status(mode, uid, gid=USERS, kind=stat.S_IFREG):
    return os.stat_result((kind | mode, 0, 0, 1, uid, gid, 0, 0, 0, 0))


def rights(entries, file, uid):
    """The check of the kernel. Samba gives each of its users the group of the share."""
    groups = [USERS, *SHARE.users[uid]] if uid in SHARE.users else [uid]
    entries = acl.effective(entries)
    if uid == file.st_uid:
        return entries[OWNER] & 6
    if (USER, uid) in entries:
        return entries[USER, uid] & 6
    found = [entries[GROUP, it] for it in groups if (GROUP, it) in entries]
    found += [entries[OWN_GROUP]] * (file.st_gid in groups)
    return max(found, default=entries[OTHER]) & 6


class Permissions(unittest.TestCase):
    def test_users_keep_their_rights_to_each_existing_file_also_after_a_chown_and_a_chmod(self):
        for mode in (0o660, 0o640, 0o600, 0o644, 0o666):
            for file in (status(mode, uid, gid) for uid in (ANN, 0) for gid in (USERS, TEAM, 0)):
                plain = {OWNER: 6, OWN_GROUP: mode >> 3 & 7, OTHER: mode & 7}
                new, taken = acl.for_file({}, file, GRANT, None), status(0o600, APP, APP)
                later = acl.for_file({**new, MASK: 0, OTHER: 0}, taken, GRANT, DEFAULT)
                self.assertEqual(acl.for_file(new, file, GRANT, None), new)
                self.assertEqual(rights(new, file, APP), 6)
                for user in (ANN, BOB):
                    before = rights(plain, file, user)
                    self.assertEqual([rights(new, file, user), rights(later, taken, user)], [before] * 2, file)

    def test_a_private_file_of_a_container_has_the_rights_of_its_folder(self):
        file, only_ann = status(0o600, APP), {**DEFAULT, OWN_GROUP: 0, (GROUP, USERS): 0, (USER, ANN): 7}
        for default, expected in ((DEFAULT, [6, 6]), (only_ann, [6, 0])):
            for old in ({}, {**default, OWNER: 6, MASK: 0}):
                new = acl.for_file(old, file, GRANT, default)
                self.assertEqual([rights(new, file, it) for it in (ANN, BOB)], expected)

    def test_the_recycle_bin_of_a_user_stays_closed(self):
        folder = status(0o700, ANN, kind=stat.S_IFDIR)
        self.assertEqual(rights(acl.for_file({**DEFAULT, MASK: 0}, folder, GRANT, None), folder, BOB), 0)

    def test_a_container_with_the_id_of_a_user_opens_nothing_to_that_user(self):
        grant = acl.Grant(SHARE, {BOB: acl.WRITE})
        for file, expected in ((status(0o600, ANN), 0), (status(0o660, ANN), 6)):
            self.assertEqual(rights(acl.for_file({}, file, grant, None), file, BOB), expected)

    def test_a_share_has_the_settings_of_the_server_unless_it_has_its_own(self):
        text = "# x\n[global]\nforce group = users\n\n[a]\npath = /a=b\n[b]\n\tForce Group = team\n"
        self.assertEqual(list(shares.sections(text)), [{"forcegroup": "users", "path": "/a=b"}, {"forcegroup": "team"}])


class Nas(unittest.TestCase):
    def test_a_path_is_on_a_nas_that_is_mounted_or_listed(self):
        table = [("/", "ext4", "/dev/sda1"), ("/mnt/a", "cifs", "//nas/a"), ("/srv/v", "fuse.glusterfs", "node01:/v")]
        table += [("/mnt/my b", "autofs", "systemd-1")]
        fstab = "# nas:/c /mnt/c nfs\nnas:/b /mnt/my\\040b nfs nofail 0 0\n"
        with mock.patch.multiple(nas, mounts=lambda: [Mount("", "", *it) for it in table], read_text=lambda _: fstab):
            paths = ["/mnt/a/x", "/mnt/my b", "/mnt/ab", "/mnt/c", "/srv/v/x", "/mnt/a/../x"]
            self.assertEqual([it for it in paths if nas.is_on_nas(it)], paths[:2])

    def test_the_options_of_docker_become_those_of_the_mount_programs(self):
        folder = {"type": "nfs", "device": "nas:/a", "options": "addr=nas,bg,nfsvers=4"}
        self.assertEqual(nas_guard.mount_command(folder, "/p")[1:], ["nas:/a", "/p", "-o", "nfsvers=4,retry=0"])
        folder = {"type": "cifs", "device": "//nas/a", "options": "addr=127.0.0.1,user=ann", "password": "hunter2"}
        self.assertEqual(nas_guard.mount_command(folder, "/p")[1:], ["//nas/a", "/p", "-o", "ip=127.0.0.1,user=ann"])
