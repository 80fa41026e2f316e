//! Follows `docs/samba.md` with `smbclient`.

use super::guide::{Guide, assert_none_lost};
use crate::lab::harness::{FinishedCommand, Release};

pub fn smb(guide: &Guide, user: &str, share: &str, commands: &str) -> FinishedCommand {
    let password = format!("PASSWD=$(tr -d '\\r' <{user}.password)");
    guide.lab.shell(&format!("{password} timeout 30 smbclient -t 5 -U {user} '//192.168.7.81/{share}' -c '{commands}'"))
}

fn acl(guide: &Guide, options: &str) -> String {
    let command = format!("PASSWD_FILE=ann.password smbcacls -U ann //192.168.7.81/office letter.txt {options}");
    guide.lab.shell(&command).exits(0).stdout.clone()
}

fn assert_access(guide: &Guide) {
    smb(guide, "bob", "office", "get letter.txt -").exits(0).prints("Dear");
    smb(guide, "bob", "office", "put old/letter.txt letter.txt").prints("ACCESS_DENIED");
    smb(guide, "bob", "office", "put old/letter.txt 2026/notes.txt").exits(0);
    smb(guide, "bob", "invoices", "put old/letter.txt new").prints("ACCESS_DENIED");
    guide.lab.shell("smbclient -N //192.168.7.81/office -c ls").exits(1).prints("tree connect failed");
}

fn change_without_a_restart(guide: &Guide) {
    guide.lab.shell(r#"cp bob.password former; printf '%s\r\n' '$(id) "\n%U;' >bob.password"#).exits(0);
    guide.edit("shares:", "shares:\n            Büro 2: {path: /srv/files/two, write: [bob], settings: {coment: x}}");
    guide.run("apply").exits(3).prints("Unknown parameter encountered: \"coment\"");
    guide.lab.sh("node02", "! grep -r coment /etc/bricklayer/samba");
    guide.edit("coment", "comment");
    guide.run("apply").exits(0).prints("reload files-samba");
    smb(guide, "bob", "Büro 2", "put former").exits(0);
    smb(guide, "ann", "Büro 2", "ls").exits(1).prints("ACCESS_DENIED");
    guide.lab.shell("PASSWD_FILE=former smbclient -U bob //192.168.7.81/office -c ls").prints("LOGON_FAILURE");
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn shares_keep_their_files_users_and_acls() {
    let guide = Guide::on_bare_nodes(Release::Bookworm, "files.yaml");
    guide.lab.shell("mkdir -p old/2026; echo Dear >old/letter.txt; echo notes >old/2026/notes.txt").exits(0);
    guide.follow(include_str!("../../../../docs/samba.md"));
    guide.add_bob();
    guide.run("apply").exits(0);
    acl(&guide, "--add ACL:bob:ALLOWED/0/READ");
    let with_sids = acl(&guide, "--numeric");
    assert_access(&guide);
    change_without_a_restart(&guide);

    // Programs save a document under another name first.
    let written = guide.write_through_failures("files", |number| {
        std::fs::write(guide.lab.path("draft"), format!("{number}\n")).unwrap();
        let run = smb(&guide, "ann", "invoices", &format!("put draft {number}.tmp; rename {number}.tmp {number}.txt"));
        run.code == 0 && !run.stdout.contains("NT_STATUS") && !run.stderr.contains("NT_STATUS")
    });
    smb(&guide, "bob", "invoices", "prompt; mget *.txt").exits(0);
    assert_none_lost(&written, &guide.lab.shell("cat ./*.txt").stdout);
    assert_eq!(acl(&guide, "--numeric"), with_sids);
    assert_access(&guide);
}
