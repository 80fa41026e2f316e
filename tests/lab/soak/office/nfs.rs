//! Follows `docs/nfs.md`. The client is the kernel of a virtual machine.

use super::guide::{Guide, assert_none_lost};
use crate::lab::harness::Release;

const CLIENT: &str = "node03";
/// Stores the number in each request twice: in a file that stays open and locked, and in a renamed one. After the loss of
/// a lock, Linux fails each write. Any error ends the program.
const WRITER: &str = r#"
import fcntl, os, socket
os.chdir("/mnt/projects")
log = os.open("log", os.O_WRONLY | os.O_CREAT | os.O_SYNC)
fcntl.lockf(log, fcntl.LOCK_EX)
server = socket.create_server(("192.168.7.13", 7000))
while True:
    with server.accept()[0] as connection:
        line = connection.recv(100)
        os.write(log, line)
        with open("draft", "wb") as file:
            file.write(line)
        os.rename("draft", f"{int(line)}.number")
        connection.sendall(line)
"#;

fn change_clients_without_a_restart(guide: &Guide) {
    let lab = &guide.lab;
    guide.edit("root: [192.168.7.13]", "read: [192.0.0.0/8, \"fd00:7::/64\"]");
    guide.run("apply").exits(0).prints("reload exports-nfs");
    assert_eq!(lab.sh(CLIENT, "cd /mnt/projects/open && touch squashed && stat -c %u squashed"), "65534\n");
    guide.edit("write: [192.168.7.0/24]", "write: [192.168.7.14]");
    guide.run("apply").exits(0);
    lab.try_sh(CLIENT, "cat /mnt/projects/plan && touch /mnt/projects/open/new").exits(1).prints("Read-only");
    lab.sh(CLIENT, "umount /mnt/projects");
    guide.edit("192.0.0.0/8", "192.168.9.0/24");
    guide.run("apply").exits(0);
    lab.try_sh(CLIENT, "mount -t nfs4 192.168.7.82:/projects /mnt/projects").exits(32);
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn exports_keep_open_files_and_locks() {
    let guide = Guide::on_bare_nodes(Release::Bookworm, "exports.yaml");
    let lab = &guide.lab;
    lab.run(&["up", "--machine", CLIENT]).exits(0);
    lab.sh(CLIENT, "install -d -m 777 /srv/old/open && echo plan >/srv/old/plan && chown 1234:99 /srv/old/plan");
    guide.follow(include_str!("../../../../docs/nfs.md"));
    assert_eq!(lab.sh(CLIENT, "stat -c %u:%g /mnt/projects/plan"), "1234:99\n");

    lab.run(&["in", CLIENT, "systemd-run", "--unit=writer", "python3", "-c", WRITER]).exits(0);
    let written = guide.write_through_failures("exports", |number| {
        let request = format!("exec 3<>/dev/tcp/192.168.7.13/7000 && echo {number} >&3 && read -t 300 <&3");
        lab.run(&["admin", "bash", "-c", &request]).code == 0
    });
    let [active, _] = guide.active_and_standby("exports");
    let lock = r#"python3 -c 'import os; os.lockf(os.open("/srv/exports/projects/log", 1), os.F_TLOCK, 0)'"#;
    lab.try_sh(active, lock).exits(1).prints("BlockingIOError");
    lab.sh(CLIENT, "systemctl is-active writer && systemctl stop writer");
    // The client could answer from its cache.
    for files in ["log", "*.number"] {
        assert_none_lost(&written, &lab.sh(active, &format!("cat /srv/exports/projects/{files}")));
    }
    change_clients_without_a_restart(&guide);
}
