//! The clients that try to reach a volume: the admin host, and a user of a node.

use crate::lab::harness::{FinishedCommand, Lab};

/// The admin host has the files of this machine, so a client gets empty folders of its own.
const PRIVATE_FOLDERS: &str = r#"for folder in /etc/ssl /usr/lib/ssl /var/lib/glusterd /var/log/glusterfs /mnt; do
  mount -t tmpfs scratch "$folder"
done
cd "$0""#;

pub const QUERY: &str = "timeout 10 gluster --remote-host=node01m volume list | grep data00";
pub const READ: &str = "glusterfs --no-daemon --volfile-server=node01m --volfile-id=data00 /mnt &
trap 'kill -9 $! 2>/dev/null || :' EXIT
file=pgsql/PG_VERSION
timeout -s KILL 20 sh -c \"until cat /mnt/$file || cat /mnt/.bricklayer-image/outline/$file; do
  kill -0 $! || exit; sleep 1; done\"";

/// Runs `command` on the admin host, after the commands in `setup`.
pub fn on_admin_host(lab: &Lab, setup: &str, command: &str) -> FinishedCommand {
    let script = format!("{PRIVATE_FOLDERS}\n{setup}\n{command}");
    lab.run(&["admin", "unshare", "--mount", "sh", "-ec", &script, &lab.path("")])
}

/// Issues a certificate to `folder`, and returns the commands that bricklayer prints for its installation.
pub fn issue(lab: &Lab, spec: &str, name: &str, folder: &str) -> String {
    let issued = lab.bricklayer(&["key", "issue", name, "--out", &lab.path(folder), spec]);
    let commands: Vec<&str> = issued
        .exits(0)
        .stderr
        .lines()
        .skip_while(|line| !line.starts_with("To mount"))
        .filter(|line| line.starts_with("  "))
        .collect();
    format!("cd {folder}\n{}", commands.join("\n"))
}

/// Whether `user` can open the volume through the library of `GlusterFS`, which needs no mount.
pub fn is_open_to(lab: &Lab, user: &str) -> bool {
    let program = r#"import ctypes, os
api = ctypes.CDLL("libgfapi.so.0")
api.glfs_new.restype = ctypes.c_void_p
volume = ctypes.c_void_p(api.glfs_new(b"data00"))
api.glfs_set_volfile_server(volume, b"tcp", b"localhost", 24007)
api.glfs_set_logging(volume, b"/dev/null", 0)
print("connecting", flush=True)
paths = b"/pgsql", b"/.bricklayer-image"
os._exit(1 if api.glfs_init(volume) or all(api.glfs_access(volume, it, 0) for it in paths) else 0)"#;
    let command = format!("runuser -u {user} -- timeout -s KILL 20 /usr/bin/python3 -c '{program}'");
    lab.try_sh("node02", &command).prints("connecting").code == 0
}
