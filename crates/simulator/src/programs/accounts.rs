//! Simulates users and groups. `/etc/passwd` and `/etc/group` have only those that no package has created.

use crate::program::{Call, failed, printed, silent};
use crate::systemd::units::{setting, unit_text};
use crate::world::node::Node;
use crate::{NodeName, Output, World};

/// The package, name, uid, gid, home and shell of well-known users. Those of the base system have no package.
const PACKAGED: [(Option<&str>, &str, u32, u32, &str); 6] = [
    (None, "root", 0, 0, "/root:/bin/bash"),
    (None, "www-data", 33, 33, "/var/www:/usr/sbin/nologin"),
    (Some("postgresql-common"), "postgres", 104, 112, "/var/lib/postgresql:/bin/bash"),
    (Some("postgresql-server"), "postgres", 104, 112, "/var/lib/pgsql:/bin/bash"),
    (Some("mariadb-server"), "mysql", 105, 113, "/nonexistent:/bin/false"),
    (Some("redis-server"), "redis", 106, 114, "/var/lib/redis:/usr/sbin/nologin"),
];

/// The fields of each entry of `passwd` or `group`.
fn entries(node: &Node, kind: &str) -> Vec<Vec<String>> {
    let fields = |line: &str| line.split(':').map(str::to_owned).collect::<Vec<_>>();
    let mut all: Vec<_> =
        node.files.get(&format!("/etc/{kind}")).into_iter().flat_map(|it| it.text.lines()).map(fields).collect();
    for (package, name, uid, gid, login) in PACKAGED {
        if package.is_none_or(|it| node.packages.contains_key(it)) && all.iter().all(|entry| entry[0] != name) {
            let rest = if kind == "group" { format!("{gid}:") } else { format!("{uid}:{gid}::{login}") };
            all.push(fields(&format!("{name}:x:{rest}")));
        }
    }
    all
}

pub(crate) fn find(node: &Node, kind: &str, name: &str) -> Option<Vec<String>> {
    entries(node, kind).into_iter().find(|entry| entry[0] == name)
}

fn store(node: &mut Node, kind: &str, entry: &str) {
    let path = format!("/etc/{kind}");
    let lines = node.files.get(&path).into_iter().flat_map(|file| file.text.lines());
    let others = lines.filter(|line| line.split(':').next() != entry.split(':').next());
    let text: String = others.chain([entry]).flat_map(|line| [line, "\n"]).collect();
    node.put(&path, &text, "644");
}

/// Forgets the entries that the installed packages would have created in the same way, so that equal nodes compare equal.
pub(crate) fn drop_packaged(node: &mut Node) {
    for kind in ["passwd", "group"] {
        let Some(file) = node.files.remove(&format!("/etc/{kind}")) else { continue };
        let packaged: Vec<String> = entries(node, kind).iter().map(|entry| entry.join(":")).collect();
        for line in file.text.lines().filter(|line| packaged.iter().all(|it| it != line)) {
            store(node, kind, line);
        }
    }
}

/// The user and the group that an argument of `chown` selects.
pub(crate) fn resolve(node: &Node, owner: &str) -> Option<String> {
    let (user, group) = owner.split_once(':')?;
    let is_id = |text: &str| text.parse::<u32>().is_ok();
    if is_id(user) || is_id(group) {
        let exists = |kind, name| is_id(name) || find(node, kind, name).is_some();
        return (exists("passwd", user) && exists("group", group)).then(|| owner.to_owned());
    }
    let primary = find(node, "passwd", user)?.swap_remove(3);
    let is_selected = |it: &Vec<String>| if group.is_empty() { it[2] == primary } else { it[0] == group };
    Some(format!("{user}:{}", entries(node, "group").into_iter().find(is_selected)?[0]))
}

/// Simulates `query-accounts KIND:NAME...`.
pub fn query(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let of_kind = |kind| {
        entries(&world.nodes[at], kind).into_iter().map(move |it| format!("{kind}\t{}:{}\n", it[0], it[2..].join(":")))
    };
    let units = call.args.iter().filter_map(|key| key.strip_prefix("unit:"));
    let units =
        units.filter_map(|unit| Some(format!("unit\t{unit}:{}\n", setting(unit_text(world, at, unit)?, "User")?)));
    printed(of_kind("passwd").chain(of_kind("group")).chain(units).collect::<String>())
}

/// Simulates `make-account NAME GID [UID HOME SHELL]`.
pub fn make(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let [name, gid, of_user @ ..] = call.args else { return failed(2, "make-account: parameter not set\n") };
    let mut new = vec![("group", gid, format!("{name}:x:{gid}:"), format!("groupadd: GID '{gid}' already exists\n"))];
    if let [uid, home, shell] = of_user {
        let entry = format!("{name}:x:{uid}:{gid}::{home}:{shell}");
        new.push(("passwd", uid, entry, format!("useradd: UID {uid} is not unique\n")));
    }
    let node = world.node_mut(at);
    new.retain(|(kind, ..)| find(node, kind, name).is_none());
    for (kind, id, entry, error) in new {
        if entries(node, kind).iter().any(|other| other[2] == *id) {
            return failed(4, error);
        }
        store(node, kind, &entry);
    }
    silent()
}

/// Simulates `usermod --append --groups GROUPS -- USER`.
pub fn usermod(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let ["--append", "--groups", groups, "--", user] = call.args else { return failed(2, "Usage: usermod\n") };
    let node = world.node_mut(at);
    if find(node, "passwd", user).is_none() {
        return failed(6, format!("usermod: user '{user}' does not exist\n"));
    }
    for group in groups.split(',') {
        let Some(entry) = find(node, "group", group) else {
            return failed(6, format!("usermod: group '{group}' does not exist\n"));
        };
        let members: Vec<&str> = entry[3].split_terminator(',').filter(|it| it != user).chain([*user]).collect();
        store(node, "group", &format!("{group}:x:{}:{}", entry[2], members.join(",")));
    }
    silent()
}
