//! Builds an office with `init` and one `apply`, and lets the clients of all services write through pulled plugs.

use std::collections::BTreeSet;
use std::fs;
use std::sync::Mutex;

use super::guide::{Guide, assert_none_lost};
use super::wiki;
use crate::lab::harness::inbox::Inbox;
use crate::lab::harness::{FinishedCommand, Release};

pub fn smb(guide: &Guide, commands: &str) -> FinishedCommand {
    let share = format!("//{}/office", guide.address("files"));
    guide.lab.shell(&format!("PASSWD_FILE=ann.password timeout 30 smbclient -t 5 -U ann {share} -c '{commands}'"))
}

fn sql(guide: &Guide, query: &str) -> FinishedCommand {
    let login =
        format!("PGPASSWORD=$(cat app.password) PGCONNECT_TIMEOUT=5 timeout 15 psql -h {}", guide.address("db"));
    guide.lab.shell(&format!("{login} -U app app -XqAt -c '{query}'"))
}

/// Fills in what only the user knows: the fence device, the place of the backups, and the mail server.
pub fn write_spec(guide: &Guide, inbox: &Inbox<'_>) {
    let lab = &guide.lab;
    lab.init("--template samba office.yaml").exits(0).prints("fence device");
    guide.run("init --template mediawiki --template postgresql --template backups --template mail").exits(0);
    guide.run("apply").exits(1).prints("office.yaml:");
    let text = fs::read_to_string(lab.path(guide.spec)).unwrap();
    // This version offers the choices in comments. Release 0.3.0 writes an incomplete section.
    let fencing = text.find("# Choose how a lost server").or_else(|| text.find("fenceDevices:")).unwrap();
    guide.edit(text[fencing..].split_inclusive("\n\n").next().unwrap(), "");
    let pdu = "fenceDevices:\n  pdu:\n    agent: fence_apc_snmp\n    options: {ip: 10.9.0.100}\n    \
               secrets: {community: {file: ./pdu.community}}\n    plugs: {node01: \"1\", node02: \"2\"}\n";
    guide.edit("\naccounts:", &format!("\n{pdu}accounts:"));
    lab.shell("umask 077; echo private >pdu.community").exits(0);
    let text = fs::read_to_string(lab.path(guide.spec)).unwrap();
    let is_own = |line: &&str| !line.starts_with("            /") && !line.starts_with(&" ".repeat(14));
    assert!(text.lines().filter(is_own).count() <= 60, "{text}");
    guide.edit(&text[text.find("notify:").unwrap()..], &inbox.section);
    guide.edit("{directory: /mnt/nas}", lab.run(&["repository", "ssh"]).exits(0).stdout.trim());
}

/// Gives `work` a client that stores a number in all services, and then asserts that they have each acknowledged number.
pub fn assert_keeps_writes(guide: &Guide, work: impl FnOnce(&(dyn Fn(u64) -> bool + Sync))) {
    sql(guide, "CREATE TABLE numbers (number bigint)").exits(0);
    let to_wiki = wiki::writer(guide);
    let to_database = |number| sql(guide, &format!("INSERT INTO numbers VALUES ({number})")).code == 0;
    let to_share = |number| {
        fs::write(guide.lab.path("draft"), format!("{number}\n")).unwrap();
        let run = smb(guide, &format!("put draft {number}.tmp; rename {number}.tmp {number}.txt"));
        run.code == 0 && !run.stdout.contains("NT_STATUS") && !run.stderr.contains("NT_STATUS")
    };
    let clients: [&(dyn Fn(u64) -> bool + Sync); 3] = [&to_wiki, &to_database, &to_share];
    let stored = Mutex::new([const { BTreeSet::new() }; 3]);
    work(&|number| {
        let results = clients.map(|write| write(number));
        stored
            .lock()
            .unwrap()
            .iter_mut()
            .zip(results)
            .for_each(|(all, is_stored)| all.extend(is_stored.then_some(number)));
        results == [true; 3]
    });
    let [in_wiki, in_database, in_share] = stored.into_inner().unwrap();
    assert_none_lost(&in_wiki, &wiki::page(guide));
    assert_none_lost(&in_database, &sql(guide, "TABLE numbers").exits(0).stdout);
    smb(guide, "prompt; mget *.txt").exits(0);
    assert_none_lost(&in_share, &guide.lab.shell("cat ./*.txt").stdout);
}

fn get_a_folder_back(guide: &Guide) {
    fs::write(guide.lab.path("offer"), "42 EUR\n").unwrap();
    smb(guide, r#"mkdir "Müller GmbH"; put offer "Müller GmbH/offer""#).exits(0);
    guide.run("backup run nightly").exits(0);
    smb(guide, r#"deltree "Müller GmbH""#).exits(0);
    guide.run("backup run nightly-files").exits(0);
    guide.run("backup restore --only 'office/Müller GmbH'").exits(0);
    smb(guide, r#"get "Müller GmbH/offer" -"#).exits(0).prints("42 EUR");
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn an_office_of_sixty_lines_loses_nothing() {
    let guide = Guide::on_bare_nodes(Release::Trixie, "office.yaml");
    let inbox = Inbox::open(&guide.lab);
    write_spec(&guide, &inbox);
    guide.run("apply").exits(0);
    guide.run("status").exits(0);
    assert_keeps_writes(&guide, |write| _ = guide.write_through_failures("files", write));
    assert!(inbox.of("starttls").iter().any(|mail| mail.contains("was fenced")));
    get_a_folder_back(&guide);
}
