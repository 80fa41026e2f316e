//! Checks what Samba and NFS-Ganesha get for each key. `tests/lab/soak/office/shares.rs` shows what they do with it.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::cluster::{Cluster, assert_shows, replaced, validate};
use crate::desired::conditions;
use crate::desired::resources::files::OnChange;
use crate::desired::resources::samba::CHECK_FILE;
use crate::desired::rules::services::all_resources;
use crate::model::Health;
use crate::simulation::node;
use crate::spec::released_template as template;

const SHARES: &str = "/etc/bricklayer/samba/shares.conf";
const EXPORTS: &str = "/etc/bricklayer/nfs/exports.conf";
const NFS_UNIT: &str = "/etc/systemd/system/bricklayer-nfs.service";
const INVOICES: &str = "invoices: {path: /srv/files/invoices, write: [ann], read: [bob]}";

/// A server with these `settings`, the share `office`, and `share`.
fn samba(settings: &str, share: &str) -> String {
    let text = replaced(&template("samba"), INVOICES, share);
    replaced(&text, "  shares:", &format!("  settings: {{{settings}}}\n          shares:"))
}

fn share(keys: &str) -> String {
    samba("", &format!("s: {{path: /srv/files/s, {keys}}}"))
}

fn export(keys: &str) -> String {
    let nfs = format!("      - nfs: {{exports: {{e: {{path: /srv/files/e, {keys}}}}}}}\n      - ip:");
    replaced(&template("samba"), "      - ip:", &nfs)
}

/// The generated files with at least this effect. The spec must have no warning.
#[track_caller]
fn files(text: &str, effect: OnChange) -> BTreeMap<String, String> {
    let loaded = crate::spec::from_bytes("test.yaml", text.into());
    assert!(loaded.findings.is_empty(), "{}", validate(text));
    let spec = loaded.spec.unwrap();
    let all = all_resources(&spec).flat_map(|entry| entry.files(&spec)).filter(|(_, it)| it.on_change >= effect);
    all.filter_map(|(path, file)| Some((path.to_string(), file.content?))).collect()
}

#[track_caller]
fn file(text: &str, path: &str) -> String {
    files(text, OnChange::Nothing).remove(path).unwrap()
}

/// The value of a setting as Samba reads it: the last one in the share, or else in `[global]`.
#[track_caller]
fn setting(text: &str, share: &str, name: &str) -> String {
    let config = file(text, "/etc/bricklayer/samba/smb.conf") + &file(text, SHARES);
    let sections = config.split("\n[").filter_map(|it| it.split_once("]\n"));
    let lines = sections.filter(|(title, _)| ["global", share].contains(title)).flat_map(|(_, it)| it.lines());
    let values = lines.filter_map(|line| line.trim_start().split_once(" = ")).filter(|(key, _)| *key == name);
    values.last().map_or("", |(_, value)| value).to_owned()
}

fn server(text: &str) -> Value {
    serde_json::from_str(&file(text, "/etc/bricklayer/samba/server.json")).unwrap()
}

#[test]
fn a_share_has_the_modules_for_apple_unless_the_settings_list_others() {
    for (settings, keys, modules) in [
        ("", "", "fruit streams_xattr"),
        ("", "recycle: true", "fruit streams_xattr recycle"),
        ("vfs objects: catia", "", "catia"),
        ("vfs objects: ''", "", ""),
        ("vfs objects: catia", "recycle: true", "catia recycle"),
        ("vfs objects: catia", "settings: {vfs objects: recycle}, recycle: true", "recycle"),
        ("vfs objects: catia", "timeMachine: 512MiB", "catia fruit streams_xattr"),
        ("vfs objects: streams_depot", "timeMachine: 512MiB", "fruit streams_depot"),
    ] {
        let text = samba(settings, &format!("s: {{path: /srv/files/s, write: [ann], {keys}}}"));
        let with_xfs = replaced(&text, "size: 1GiB", "size: 1GiB, filesystem: xfs");
        assert_eq!(setting(&with_xfs, "s", "vfs objects"), modules, "{settings} {keys}");
        assert_eq!(setting(&text, "s", "vfs objects"), format!("{modules} shadow_copy2 syncops").trim());
    }
    let own = samba("vfs objects: shadow_copy2", "s: {path: /srv/files/s, write: [ann]}");
    assert!(!file(&own, SHARES).contains("shadow:") && file(&share("write: [ann]"), SHARES).contains("shadow:snapdir"));
    let text = replaced(&share("write: [ann], timeMachine: 500GiB"), "size: 1GiB", "size: 1TiB");
    assert_eq!(setting(&text, "s", "fruit:time machine"), "yes");
    assert_eq!(setting(&text, "s", "fruit:time machine max size"), "512000M");
}

#[test]
fn each_user_has_a_recycle_bin_unless_the_settings_name_another_folder() {
    let folder = |text: &str| setting(text, "s", "recycle:repository");
    assert_eq!(folder(&share("write: [team], recycle: true")), "Recycle Bin/%u");
    assert_eq!(folder(&share("write: [team], recycle: true, private: true")), "Recycle Bin");
    assert_eq!(folder(&share("write: [team], recycle: true, settings: {'recycle:repository': .bin}")), ".bin");
    assert_eq!(
        folder(&samba("'recycle:repository': .bin", "s: {path: /srv/files/s, write: [ann], recycle: true}")),
        ".bin"
    );
}

#[test]
fn a_private_share_and_homes_have_a_folder_for_each_user() {
    for (name, key) in [("homes", ""), ("Homes", ""), ("mine", "private: true")] {
        let text = samba("", &format!("{name}: {{path: /srv/files/s, write: [team], {key}}}"));
        assert_eq!(setting(&text, name, "path"), "/srv/files/s/%u");
        assert_eq!(server(&text)["private"], json!({"/srv/files/s": ["ann", "bob"]}));
        // The group could otherwise rename the folders of the users.
        assert!(!file(&text, "/etc/bricklayer/samba/objects").contains("/srv/files/s "));
    }
}

#[test]
fn guests_get_only_their_share_and_the_others_stay_encrypted() {
    for (keys, writers) in [("guests: write", "ann bob nobody"), ("guests: read, write: [ann]", "ann")] {
        let text = share(keys);
        let names = ["guest ok", "valid users", "write list", "server smb encrypt", "map to guest"];
        let values = |share| names.map(|name| setting(&text, share, name));
        assert_eq!(values("s"), ["yes", "ann bob nobody", writers, "if_required", "bad user"]);
        assert_eq!(values("office"), ["", "ann bob", "ann bob", "desired", "bad user"]);
    }
    assert_eq!(setting(&share("write: [ann]"), "s", "restrict anonymous"), "2");
}

#[test]
fn the_passwords_are_in_the_image_and_no_share_shows_them() {
    assert_eq!(server(&template("samba"))["store"], "/srv/files/.bricklayer-samba/smbpasswd");
    let whole = samba("veto files: /*.exe/", "s: {path: /srv/files, write: [team]}");
    assert_eq!(setting(&whole, "s", "veto files"), "/*.exe/.bricklayer-samba/");
}

#[test]
fn the_check_opens_the_shares_that_admit_it_at_the_address_of_the_service() {
    let text = share("guests: read");
    let office = json!({"name": "office", "path": "/srv/files/office", "users": ["ann", "bob"]});
    assert_eq!(server(&text)["addresses"], json!(["192.168.7.81"]));
    assert_eq!(server(&text)["shares"], json!([office, {"name": "s", "path": "/srv/files/s", "users": [""]}]));
    assert_eq!(server(&share("read: [ann], settings: {Available: no}"))["shares"], json!([office]));
    assert_eq!(server(&share("read: [ann], settings: {hosts allow: 10.0.0.7}"))["filtersHosts"], true);
    assert_eq!(file(&export("read: ['*']"), "/etc/bricklayer/nfs/addresses"), "192.168.7.81\n");
}

#[test]
fn shares_and_folders_keep_their_names() {
    for (name, path) in [("R&D", "entwürfe"), ("C++ (alt)", "Q1, Q2; #3"), ("_写真", "it's $5")] {
        let (path, text) = (format!("/srv/files/{path}"), export("read: ['*']"));
        let text = replaced(&text, INVOICES, &format!("\"{name}\": {{path: \"{path}\", write: [ann]}}"));
        let text = replaced(&text, "e: {path: /srv/files/e", &format!("\"{name}\": {{path: \"{path}\""));
        assert_eq!(setting(&text, name, "path"), path);
        assert_shows(&file(&text, EXPORTS), &[&format!("Pseudo = \"/{name}\"; Path = \"{path}\";")]);
        assert_shows(&file(&text, NFS_UNIT), &[&format!("mkdir -p \"{}\"", path.replace('$', "$$"))]);
    }
}

#[test]
fn an_export_has_its_user_its_ports_and_only_clients_that_ganesha_can_read() {
    for (keys, part) in [
        ("read: ['*'], user: ann", "Squash = All_Squash; Anonymous_Uid = 3001; Anonymous_Gid = 3001;"),
        ("read: ['*'], user: nobody", "Squash = All_Squash; Anonymous_Uid = 65534; Anonymous_Gid = 65534;"),
        ("read: ['*'], unprivilegedPorts: true", "PrivilegedPort = false;"),
        ("write: [0.0.0.0/0]", "Clients = 0.0.0.0/1, 128.0.0.0/1;"),
        ("write: ['::/0']", "Clients = ::/1, 8000::/1;"),
        ("write: ['fd00:7::/127']", "Clients = fd00:7::, fd00:7::1;"),
        ("write: ['fd00:7::/64'], read: ['fd00:7::13/128']", "VFS; } CLIENT { Clients = fd00:7::13; Protocols"),
        ("write: ['*'], read: [10.0.0.0/8]", "RO; } CLIENT { Clients = *; Protocols = 4; Access_Type = RW;"),
    ] {
        assert_shows(&file(&export(keys), EXPORTS), &[part]);
    }
    assert_shows(&file(&export("read: ['*'], user: ann"), NFS_UNIT), &["chown 3001:3001"]);
}

#[test]
fn a_setting_that_cannot_work_gets_a_hint() {
    let guests = |settings| samba(settings, "s: {path: /srv/files/s, guests: write}");
    for (text, code, hint) in [
        (share("write: [ann], settings: {guest ok: yes}"), "error[samba-guests]", "write `guests: write`"),
        (samba("Public: true", INVOICES), "error[samba-guests]", "write `guests: write`"),
        (guests("map to guest: never"), "error[samba-guests]", "locks the guests out"),
        (guests("server smb encrypt: required"), "error[samba-guests]", "locks the guests out"),
        (samba("vfs objects: fruit stream_xattr", INVOICES), "warning[samba-module]", "did you mean `streams_xattr`"),
        (share("guests: write, private: true"), "error[share-access]", "guests have no private folder"),
        (share("write: [ann], recycle: true, timeMachine: 1TiB"), "error[share-access]", "could not make room"),
        (share("write: [ann], timeMachine: 500GiB"), "error[time-machine-size]", "until 500GiB is"),
        (share("write: [ann], timeMachine: 960MiB"), "error[time-machine-size]", "may take 960MiB"),
        (share("write: [team], private: true, timeMachine: 512MiB"), "error[time-machine-size]", "may take 1GiB"),
        (samba("", "s: {path: /srv/files/%U, write: [ann]}"), "error[", "write `private: true`"),
        (export("read: ['*'], user: media"), "error[share-access]", "add `media: {uid: NUMBER}` to `accounts`"),
        (export("read: ['%']"), "error[", "`\"*\"` for all"),
        (export("read: [10.0.0.7/0]"), "error[share-access]", "or `0.0.0.0/0`"),
        (export("read: ['fd00:7::/112']"), "warning[nfs-prefix]", "such as `/120` or `/96`"),
    ] {
        assert_shows(&validate(&text), &[code, hint]);
    }
}

#[test]
fn the_keys_of_a_share_and_the_clients_of_an_export_need_no_restart() {
    let restarts = |text: &str| files(text, OnChange::Restart);
    for keys in ["guests: write", "write: [ann], private: true, recycle: true", "write: [ann], timeMachine: 512MiB"] {
        assert_eq!(restarts(&share(keys)), restarts(&template("samba")), "{keys}");
    }
    assert_eq!(restarts(&export("read: ['*'], unprivilegedPorts: true")), restarts(&export("write: [10.0.0.7]")));
}

#[test]
fn a_module_that_the_nodes_lack_is_refused() {
    let mut cluster = Cluster::deployed(&template("samba"));
    cluster.edit("read: [bob]", "read: [bob], settings: {vfs objects: fruit zfsacl}");
    assert_shows(&cluster.plan_text(), &["Samba has no module zfsacl"]);
}

#[test]
fn a_deployed_server_gets_its_modules_before_its_shares_and_its_check_before_the_supervisor() {
    const CHECKS: &str = "/etc/bricklayer/checks.json";
    let (cluster, active) = (Cluster::deployed(&template("samba")), node("node01"));
    cluster.change_nodes(|node| {
        node.packages.remove("samba-vfs-modules").unwrap();
        node.files.retain(|path, _| ![SHARES, CHECK_FILE, CHECKS].contains(&path.as_str()));
    });
    let plan = cluster.plan();
    let written = |path| conditions::file_written(path, &active);
    let requires = |path| &plan.steps.iter().find(|it| it.provides.contains(&written(path))).unwrap().requires;
    assert!(requires(SHARES).contains(&conditions::package_installed(&active, "samba-vfs-modules")));
    assert!(requires(CHECKS).contains(&written(CHECK_FILE)));
    assert!(!cluster.plan_text().contains("restart"), "{}", cluster.plan_text());
    cluster.converge();
    assert_eq!(cluster.status().health, Health::Healthy);
}
