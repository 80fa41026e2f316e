//! Uses each key of a share and of an export as a client, before and after a pulled plug.

use super::guide::{Guide, RECOVERY};
use super::samba::smb;
use crate::lab::harness::Release;

const SHARES: &str = "homes: {path: /srv/files/homes, write: [team]}
            scans: {path: /srv/files/scans, guests: write}
            macs: {path: /srv/files/macs, write: [bob], private: true, timeMachine: 512MiB}
            R&D: {path: /srv/files/entwürfe, write: [ann]}
            invoices:";
const EXPORTS: &str = r#"      - nfs:
          exports:
            media: {path: /srv/files/Bob's $5 café, write: ["*"], user: bob, unprivilegedPorts: true}
            six: {path: /srv/files/six, write: ["fd00:8::/64"], read: ["fd00:8::1/128"], user: bob}
      - ip:"#;
/// Creates a directory as root, and prints the NFS status. The arguments are the server, the source port, the export and
/// the name. Unlike the kernel's client, it needs no virtual machine.
const MKDIR: &str = r#"
import os, socket, struct, sys
server, port, export, name = sys.argv[1:]
words = lambda *numbers: struct.pack(f">{len(numbers)}I", *numbers)
opaque = lambda data: words(len(data)) + data + bytes(-len(data) % 4)
call = os.urandom(4) + words(0, 2, 100003, 4, 1, 1) + opaque(bytes(20)) + words(0, 0, 0, 0)
call += words(3, 24, 15) + opaque(export.encode()) + words(6, 2) + opaque(name.encode()) + words(0, 0)
connection = socket.create_connection((server, 2049), 30, ("", int(port)))
connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
connection.sendall(words(1 << 31 | len(call)) + call)
print(struct.unpack(">8I", connection.makefile("rb").read(32))[7], end="")
"#;
const NFS4_OK: &str = "0";
const NFS4ERR_NOENT: &str = "2";
const NFS4ERR_ROFS: &str = "30";

fn assert_exports(guide: &Guide, node: &str) {
    let lab = &guide.lab;
    let mkdir = |server: &str, port: &str, export: &str| {
        lab.run(&["admin", "python3", "-c", MKDIR, server, port, export, node]).exits(0).stdout.clone()
    };
    assert_eq!(mkdir("192.168.7.81", "0", "media"), NFS4_OK);
    assert_eq!(lab.sh(node, &format!("stat -c %U /srv/files/Bob*/{node}")), "bob\n");
    let over_ipv6 = node.replace("node0", "fd00:8::1");
    assert_eq!(mkdir(&over_ipv6, "700", "six"), NFS4ERR_ROFS);
    assert_eq!(mkdir(&over_ipv6, "0", "six"), NFS4ERR_NOENT);
}

fn write_files(guide: &Guide) {
    guide.lab.shell("echo Dear >letter; echo urgent >stream").exits(0);
    smb(guide, "ann", "office", "mkdir d; put letter d/a; put letter d/b; del d/a").exits(0);
    smb(guide, "bob", "office", "put letter c; put stream c:tag; del d/b").exits(0);
    smb(guide, "ann", "ann", "put letter diary").exits(0);
    smb(guide, "ann", "R&D", "put letter").exits(0);
    guide.lab.shell("smbclient -U scanner% -N //192.168.7.81/scans -c 'put letter scan'").exits(0);
    // The sync of any later write could save this copy too.
    smb(guide, "ann", "office", "scopy c copy").exits(0);
}

fn assert_shares(guide: &Guide) {
    smb(guide, "ann", "office", "get copy -").exits(0).prints("Dear");
    smb(guide, "ann", "office", r#"get "Recycle Bin/ann/d/a" -"#).exits(0).prints("Dear");
    smb(guide, "bob", "office", r#"get "Recycle Bin/bob/d/b" -; get c:tag -"#).exits(0).prints("Dear").prints("urgent");
    smb(guide, "bob", "office", r#"get "Recycle Bin/ann/d/a" -"#).exits(1).prints("ACCESS_DENIED");
    smb(guide, "ann", "homes", "get diary -").exits(0).prints("Dear");
    for share in ["homes", "ann"] {
        smb(guide, "bob", share, "get diary -").exits(1).prints("NOT_FOUND");
    }
    smb(guide, "ann", "R&D", "get letter -").exits(0).prints("Dear");
    smb(guide, "bob", "macs", "ls").exits(0).prints("524288 blocks of size 1024");
    smb(guide, "bob", "scans", "get scan -").exits(0).prints("Dear");
    guide.lab.shell("smbclient -U % //192.168.7.81/office -c ls").exits(1).prints("ACCESS_DENIED");
}

/// A restart would not help, and would interrupt the other shares.
fn assert_closed_share_is_reported(guide: &Guide, node: &str) {
    let pid = || guide.lab.sh(node, "systemctl show -p MainPID bricklayer-samba");
    let before = pid();
    guide.lab.sh(node, "chmod 0 /srv/files/invoices; sleep 45");
    guide.run("status -o json").exits(2).prints("share invoices cannot be opened: NT_STATUS_ACCESS_DENIED");
    guide.lab.sh(node, "chmod 2770 /srv/files/invoices");
    assert_eq!(pid(), before);
}

fn remove_user(guide: &Guide) {
    let [active, _] = guide.active_and_standby("files");
    let user = "users:\n            eve: {password: {file: ./bob.password}}";
    guide.edit("accounts:\n", "accounts:\n  eve: {uid: 3003}\n");
    guide.edit("users:", user);
    guide.run("apply").exits(0);
    let session = "sleep 600 | PASSWD=forgotten smbclient -U eve //192.168.7.81/scans";
    guide.lab.sh(active, &format!("systemd-run -u session sh -c '{session}'"));
    let is_connected = "smbstatus --configfile=/etc/bricklayer/samba/smb.conf --processes | grep -w eve";
    guide.lab.wait_until(active, is_connected);
    guide.edit(user, "users:");
    guide.run("apply --allow disruptive").exits(0);
    guide.lab.wait_until(active, &format!("! {is_connected}"));
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn bins_homes_guests_and_own_passwords_survive_a_pulled_plug() {
    let guide = Guide::on_prepared_nodes(Release::Trixie, "files.yaml");
    let lab = &guide.lab;
    lab.run(&["ipv6", "--dual", "node01", "node02"]).exits(0);
    guide.run("init --template samba").exits(0);
    guide.adapt();
    guide.add_bob();
    guide.edit("invoices:", SHARES);
    guide.edit("      - ip:", EXPORTS);
    lab.shell("echo Grüße-2024 >ann.password").exits(0);
    guide.run("apply").exits(0);
    let [active, standby] = guide.active_and_standby("files");
    write_files(&guide);
    assert_shares(&guide);
    assert_exports(&guide, active);
    assert_closed_share_is_reported(&guide, active);

    lab.sh(standby, "printf '%s\\n' for-bob-only own-secret own-secret | smbpasswd -s -r 192.168.7.81 -U bob");
    lab.run(&["unplug", active]).exits(0);
    lab.wait_for_service_on(standby, "files");
    let log_in = |password: &str| lab.shell(&format!("PASSWD={password} smbclient -U bob //192.168.7.81/bob -c ls"));
    log_in("own-secret").exits(0);
    assert_exports(&guide, standby);

    lab.run(&["plug", active]).exits(0);
    lab.wait_until_within(RECOVERY, standby, &format!("crm_mon -1 | grep -q 'Online:.*{active}'"));
    guide.edit("entwürfe, write: [ann]", "entwürfe, write: [team]");
    guide.run("apply").exits(0).prints("reload files-samba");
    log_in("own-secret").exits(0);
    log_in("for-bob-only").exits(1).prints("LOGON_FAILURE");
    lab.shell("echo forgotten >bob.password").exits(0);
    guide.run("apply").exits(0);
    log_in("own-secret").exits(1).prints("LOGON_FAILURE");
    assert_shares(&guide);
    remove_user(&guide);
    guide.run("status").exits(0);
}
