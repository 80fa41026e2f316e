//! Checks that logins and secrets end with their lines in the spec, but not with those of an omitted service.

use super::cluster::{Cluster, assert_shows, report_text};
use crate::model::{Allow, Verdict};
use crate::simulation::harness;

const HEAD: &str = "\
apiVersion: bricklayer/v1
cluster: test
transport: simulated
nodes: {node01: {id: 1, disk: /data1}, node02: {id: 2, disk: /data1}}
fenceDevices:
  host: {agent: fence_virsh, options: {ip: 192.168.8.1, username: root}, plugs: {node01: vm1, node02: vm2}}
accounts: {ann: {uid: 3001}, bob: {uid: 3002}}
services:
  other: {resources: [{ip: {address: 192.168.7.9/24}}]}
";
const USERS: &str = "{ann: {password: {env: A}}, bob: {password: {env: B}}}";
const BOB: &str = ", bob: {password: {env: B}}";
const SECRETS: [&str; 3] =
    ["/etc/bricklayer/samba/passwords/ann", "/etc/bricklayer/mariadb/app/passwords/ann", "/etc/site.key"];

fn spec(resources: &str) -> String {
    format!("{HEAD}  app:\n    storage: 1GiB\n    resources:\n{resources}")
}

fn can_log_in(cluster: &Cluster, role: &str) -> bool {
    cluster.change_node("node01", |node| {
        node.directory("/data1/app").unwrap().databases.values().any(|data| !data.roles[role].is_empty())
    })
}

#[test]
fn a_removed_role_loses_its_login_also_if_an_earlier_release_has_created_it() {
    let mut cluster = Cluster::deployed(&spec(&format!("      - postgresql: {{roles: {USERS}}}\n")));
    cluster.change_nodes(|node| {
        node.directory_mut("/data1/app").unwrap().databases.values_mut().for_each(|data| data.managed.clear());
    });
    let without_consent = |it: &Cluster| harness::run_allowed(&it.sim, &it.spec, None, &Allow::default()).unwrap();
    assert_eq!(without_consent(&cluster).verdict, Verdict::UpToDate);

    let mut omitted = cluster.clone();
    omitted.set_spec(HEAD);
    _ = omitted.apply();
    assert!(can_log_in(&omitted, "bob"));

    cluster.edit(BOB, "");
    assert_shows(&report_text(&without_consent(&cluster)), &["remove the login of role bob", "--allow disruptive"]);
    assert!(can_log_in(&cluster, "bob"));
    cluster.converge();
    assert!(can_log_in(&cluster, "ann") && !can_log_in(&cluster, "bob"));
}

#[test]
fn secrets_leave_the_nodes_with_their_user_or_their_service() {
    const OLD_KEY: &str = "/etc/old.key: {secret: {env: K}}, ";
    let mut cluster = Cluster::deployed(&spec(&format!(
        "      - samba: {{users: {USERS}, shares: {{s: {{path: /srv/app/s, write: [ann]}}}}}}
      - mariadb: {{users: {USERS}}}
      - systemd: {{unit: nginx, packages: [nginx], files: {{{OLD_KEY}/etc/site.key: {{secret: {{env: K}}}}}}}}\n"
    )));
    let copies = |cluster: &Cluster, user| {
        let paths = SECRETS.map(|path| path.replace("ann", user));
        paths.map(|path| ["node01", "node02"].iter().filter_map(|node| cluster.file(node, &path)).count())
    };
    cluster.edit(BOB, "");
    cluster.edit(OLD_KEY, "");
    cluster.converge();
    assert_eq!([copies(&cluster, "ann"), copies(&cluster, "bob")], [[2; 3], [0, 0, 2]]);

    cluster.set_spec(HEAD);
    _ = cluster.apply();
    assert_eq!(copies(&cluster, "ann"), [2; 3]);

    cluster.set_spec(&format!("{HEAD}  app: {{state: absent}}\n"));
    _ = harness::run_allowed(&cluster.sim, &cluster.spec, None, &Allow::default()).unwrap();
    assert_eq!(copies(&cluster, "ann"), [2; 3]);
    cluster.converge();
    assert_eq!(copies(&cluster, "ann"), [0; 3]);
    assert!(cluster.file("node01", "/etc/old.key").is_none());
}
