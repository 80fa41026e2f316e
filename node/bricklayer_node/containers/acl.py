"""Works out the POSIX ACL that opens a file in a share to containers, and keeps it open to the users of the share.

No user of the share gains or loses a right. Their rights become named entries, which outlast a `chown`. A `chmod` and
the mode of a new file then change only the mask, so raising the mask undoes them.
"""

from __future__ import annotations

import errno
import os
import stat
import struct
from collections.abc import Mapping
from typing import NamedTuple

from .shares import Share

# The rights by the tag and the id of an entry, as in linux/posix_acl.h.
Acl = dict[tuple[int, int], int]
ACCESS, DEFAULT = "system.posix_acl_access", "system.posix_acl_default"
USER, GROUP = 2, 8
OWNER, OWN_GROUP, MASK, OTHER = ((tag, 0xFFFFFFFF) for tag in (1, 4, 16, 32))
READ, WRITE = 5, 7
HEADER, ENTRY = struct.pack("<I", 2), struct.Struct("<HHI")


class Grant(NamedTuple):
    """What the containers of an application may do in one folder."""

    share: Share
    # `READ` or `WRITE`, by the id of a user.
    rights: Mapping[int, int]

    def writes(self, uid: int) -> bool:
        return self.rights.get(uid) == WRITE and uid not in self.share.users


def load(file: str, name: str) -> Acl:
    try:
        return {(tag, id): rights for tag, rights, id in ENTRY.iter_unpack(os.getxattr(file, name)[len(HEADER) :])}
    except OSError as error:
        if error.errno != errno.ENODATA:
            raise
    return {}


def store(file: str, name: str, acl: Acl) -> None:
    os.setxattr(file, name, HEADER + b"".join(ENTRY.pack(tag, it, id) for (tag, id), it in sorted(acl.items())))


def is_masked(entry: tuple[int, int]) -> bool:
    return entry not in (OWNER, MASK, OTHER)


def effective(acl: Acl) -> Acl:
    """The same rights with any mask."""
    return {entry: it & acl.get(MASK, 7) if is_masked(entry) else it for entry, it in acl.items()}


def with_containers(acl: Acl, grant: Grant, most: int) -> Acl:
    acl, share = dict(acl), grant.share
    for uid, rights in grant.rights.items():
        if uid in share.users:
            # A container with the id of a user has only the rights of that user.
            of_groups = 0
            for gid in [share.gid, *share.users[uid]]:
                of_groups |= acl.get((GROUP, gid), 0)
            acl.setdefault((USER, uid), of_groups)
        elif uid:
            acl[USER, uid] = acl.get((USER, uid), 0) | rights & most
    acl[MASK] = acl.get(MASK, 0) | most
    return acl


def for_new_files(old: Acl, grant: Grant) -> Acl:
    """The default ACL of a folder. Without one, Samba applies its masks."""
    acl = effective(old or {OWNER: 7, OWN_GROUP: grant.share.rights, OTHER: 0})
    acl.setdefault((GROUP, grant.share.gid), acl[OWN_GROUP])
    return with_containers(acl, grant, 7)


def for_file(old: Acl, status: os.stat_result, grant: Grant, inherited: Acl | None) -> Acl:
    """`inherited` is the default ACL of its folder if a container has made the file."""
    mode, owner, users = status.st_mode, (USER, status.st_uid), (GROUP, grant.share.gid)
    acl, is_folder = dict(old or {OWNER: mode >> 6 & 7, OWN_GROUP: mode >> 3 & 7, OTHER: mode & 7}), stat.S_ISDIR(mode)
    is_of_user = status.st_uid in grant.share.users
    if users not in acl and inherited:
        acl = {**inherited, OWNER: acl[OWNER], MASK: mode >> 3 & 7, OTHER: acl[OTHER]}
    elif users not in acl:
        acl = effective(acl)
        acl[GROUP, status.st_gid] = acl.get((GROUP, status.st_gid), 0) | acl[OWN_GROUP]
        acl.setdefault(users, acl[OTHER] & acl[OWN_GROUP] if status.st_gid else acl[OTHER])
    elif is_of_user and (owner not in acl or (is_folder and not acl[MASK])):
        # Samba has chosen this mode, as for the recycle bin of a user.
        acl = effective(acl)
    if is_of_user:
        acl.setdefault(owner, acl[OWNER])
    return with_containers(acl, grant, 7 if is_folder else 6)
