//! Gets earlier versions out of a share, and undoes a flood of changes. `compose/undo.rs` undoes an update.

use super::office::guide::{Guide, RECOVERY};
use super::office::samba::smb;
use crate::lab::harness::inbox::Inbox;
use crate::lab::harness::{FinishedCommand, Release};

/// The command that a message or a hint suggests.
#[track_caller]
pub fn suggested(run: &FinishedCommand, words: &str) -> String {
    let text = [&run.stdout, &run.stderr].map(|it| it.split_whitespace().collect::<Vec<_>>().join(" ")).join(" ");
    let command = text.split('`').find(|it| it.starts_with(&format!("bricklayer {words}")));
    command.unwrap_or_else(|| panic!("no `{words}` in {text}")).to_owned()
}

/// Returns the token by which a client names that version.
fn take(guide: &Guide) -> String {
    let run = guide.run("snapshot take files");
    let name = run.exits(0).stdout.split_whitespace().find(|it| it.ends_with('Z')).expect("it prints the name");
    format!("@GMT-{}", name.replace('-', ".").replace('T', "-").trim_end_matches('Z'))
}

fn previous_version_after_a_pulled_plug(guide: &Guide) {
    let lab = &guide.lab;
    lab.shell("echo first >one; echo second >two").exits(0);
    smb(guide, "ann", "office", "put one budget; put one gone; put one hidden").exits(0);
    lab.shell("PASSWD_FILE=ann.password smbcacls -U ann //192.168.7.81/office hidden -S ACL:ann:ALLOWED/0/FULL")
        .exits(0);
    let version = take(guide);
    // btrfs alone would lose these in the power cut.
    smb(guide, "ann", "office", "put two budget; mkdir folder; rename hidden folder/moved; rm gone").exits(0);
    let [active, standby] = guide.active_and_standby("files");
    lab.run(&["unplug", active]).exits(0);
    lab.wait_for_service_on(standby, "files");
    let names = "cd /srv/files/office; find budget gone hidden folder 2>/dev/null || :";
    assert_eq!(lab.sh(standby, names), "budget\nfolder\nfolder/moved\n");

    smb(guide, "bob", "office", "get budget -").exits(0).prints("second");
    smb(guide, "bob", "office", "allinfo budget").prints(&version);
    smb(guide, "bob", "office", &format!("get {version}/budget -")).exits(0).prints("first");
    smb(guide, "bob", "office", &format!("ls {version}/*")).exits(0).prints("gone");
    smb(guide, "bob", "office", &format!("get {version}/hidden -")).prints("ACCESS_DENIED");
    for change in [format!("put two {version}/budget"), format!("rm {version}/gone")] {
        smb(guide, "ann", "office", &change).prints("NT_STATUS_");
    }
    smb(guide, "ann", "office", &format!("get {version}/budget -; get {version}/gone -")).prints("first first");
    lab.run(&["plug", active]).exits(0);
    lab.wait_until_within(RECOVERY, standby, &format!("crm_mon -1 | grep -q 'Online:.*{active}'"));
    guide.run("apply").exits(0);
}

fn flood(guide: &Guide, inbox: &mut Inbox<'_>) {
    let lab = &guide.lab;
    let copy = |folder: &str| {
        let smb = "PASSWD_FILE=ann.password smbclient -U ann //192.168.7.81/office -c 'prompt; mput doc*'";
        let files = "head -c 716M /dev/urandom | split -b 8M - doc";
        lab.shell(&format!(
            "mkdir {folder}; cp ann.password {folder}; cd {folder}; {files}; {smb} 2>&1 | sort | tail -n 99"
        ))
    };
    assert!(!copy("good").stdout.contains("NT_STATUS"));
    take(guide);
    copy("bad").prints("NT_STATUS_DISK_FULL");
    inbox.expect(&["overwritten or deleted", "is held"]);
    guide.run("snapshot list files").exits(0).prints("manual (held)").prints("90 files");
    let [_, standby] = guide.active_and_standby("files");
    guide.run(&format!("service relocate files --to {standby} --yes")).exits(0);
    smb(guide, "ann", "office", "ls docaa").exits(0);
    let rollback = lab.shell(&format!("{} --yes", suggested(guide.run("status").exits(2), "snapshot rollback")));
    rollback.exits(0).prints("files is back at").prints("to undo this");
    let get =
        "PASSWD_FILE=../ann.password smbclient -U ann //192.168.7.81/office -c 'prompt; mget doc*; put docaa new'";
    lab.shell(&format!("rm bad/*; cd bad; {get} && diff -r -x ann.password . ../good")).exits(0);
    lab.shell(&format!("{} --yes", suggested(&rollback, "snapshot release"))).exits(0);
    let [active, _] = guide.active_and_standby("files");
    lab.wait_until(active, "[ $(df -m --output=avail /srv/files | tail -n 1) -gt 125 ]");
    guide.run("status").exits(0).prints("removed early");
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_share_has_previous_versions_and_survives_a_flood() {
    let guide = Guide::on_prepared_nodes(Release::Trixie, "files.yaml");
    guide.run("init --template samba").exits(0);
    guide.adapt();
    guide.add_bob();
    let mut inbox = Inbox::open(&guide.lab);
    guide.edit("\nservices:", &format!("\n{}services:", inbox.section));
    guide.run("apply").exits(0);
    guide.run("status -v").prints("SNAPSHOTS OF");
    guide.run("snapshot rollback files --to 2020-01-01T00.00.00Z --yes").exits(1).prints("has no snapshot");
    flood(&guide, &mut inbox);
    previous_version_after_a_pulled_plug(&guide);
}
