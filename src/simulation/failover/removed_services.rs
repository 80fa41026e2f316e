//! Checks what `state: absent` on a service deletes and keeps, and what the plans for such changes print.

use std::collections::BTreeSet;
use std::fs;
use std::time::Duration;

use super::cluster::{Cluster, assert_shows, replaced, report_text};
use crate::model::{Allow, Health, Intent, Report, Risk, Verdict};
use crate::simulation::lockstep::{apply_approved, simulate};
use crate::simulation::node;
use crate::spec::templates;
use crate::transport::simulated::{Fault, Schedule};
use crate::view::{TextStyle, plan_text};

const NODES: [&str; 2] = ["node01", "node02"];
const OTHER: &str = "services:\n  other: {storage: 512MiB}\n";
const BARE: &str = "  wiki: {state: absent}\n";
const SHARE: &str = "samba: {users: {ann: {password: {file: ./ann}}}, shares: {a: {path: /srv/wiki/a, write: [ann]}}}";
const SERVERS: [&str; 4] = [
    SHARE,
    "nfs: {exports: {a: {path: /srv/wiki/a, write: [192.168.7.0/24]}}}",
    "postgresql: {roles: {app: {password: {file: ./app}}}}",
    "mariadb: {users: {app: {password: {file: ./app}, from: [192.168.7.0/24]}}}",
];

fn spec(services: &str) -> String {
    let head = replaced(&templates::simulated_nodes("test"), "\ncontrols:", "\n#");
    format!("{head}accounts: {{ann: {{uid: 3001}}, bob: {{uid: 3002}}}}\n{services}")
}

fn wiki(resource: &str) -> String {
    format!("  wiki: {{storage: 1GiB, resources: [{{{resource}}}, {{ip: {{address: 192.168.7.83/24}}}}]}}\n")
}

fn with_absent(service: &str) -> String {
    replaced(service, "wiki: {", "wiki: {state: absent, ")
}

fn deployed() -> Cluster {
    Cluster::deployed(&spec(&format!("{OTHER}{}", wiki(SHARE))))
}

fn apply(cluster: &Cluster, risks: &[Risk]) -> Report {
    let allow = Allow(risks.iter().copied().collect());
    cluster.reconcile_with(&allow, None, Duration::from_secs(600), Schedule::none())
}

#[track_caller]
fn converge(cluster: &Cluster, risks: &[Risk]) {
    let report = apply(cluster, risks);
    assert_eq!(report.verdict, Verdict::UpToDate, "{}", report_text(&report));
}

fn full_plan(cluster: &Cluster, detail: bool) -> String {
    let (plan, _) =
        cluster.observe_with(&Intent { allow: Allow::all(), copy: cluster.copy.clone(), ..Intent::default() });
    plan_text::plan(&plan, &plan_text::Caption::default(), TextStyle { detail, ..TextStyle::plain() })
}

/// The volume ID on each brick of the service.
fn bricks(cluster: &Cluster) -> [Option<String>; 2] {
    NODES.map(|name| cluster.change_node(name, |it| it.directory("/data1/wiki")?.volume_id.clone()))
}

#[track_caller]
fn assert_gone(cluster: &Cluster) {
    let is_trace = |it: &&String| ["wiki", "/removed/", "containers/localhost"].iter().any(|word| it.contains(word));
    let is_server = |it: &&String| it.contains("bricklayer") && (it.contains("samba") || it.contains("nfs"));
    for name in NODES {
        let left: BTreeSet<String> = cluster.change_node(name, |node| {
            // systemd deletes the runtime directory of a unit that stops, and the simulator does not.
            let files = node.files.keys().filter(|it| !it.starts_with("/run/bricklayer-compose-"));
            let paths = files.chain(&node.sealed).chain(node.lockstep.keys());
            paths.filter(|it| is_trace(it) || is_server(it)).cloned().collect()
        });
        assert_eq!(left, BTreeSet::new());
    }
    assert_eq!(bricks(cluster), [None, None]);
    assert!(cluster.sim.world().volume("wiki").is_none());
    // The simulator keeps the history of removed resources. The test on real nodes also checks the status.
    let cib = cluster.run("node01", "cibadmin -Q");
    assert!(!cib.split_once("</configuration>").unwrap().0.contains("wiki"), "{cib}");
    assert_shows(&full_plan(cluster, false), &["no changes"]);
    assert!(cluster.plan().is_empty() && !cluster.status_text().contains("removed"), "{}", cluster.status_text());
}

#[test]
fn a_removed_service_keeps_its_data_until_a_run_allows_the_deletion() {
    for removed in [BARE.to_owned(), with_absent(&wiki(SHARE))] {
        let mut cluster = deployed();
        let before = bricks(&cluster);
        cluster.set_spec(&spec(&format!("{OTHER}{removed}")));
        assert_shows(&full_plan(&cluster, false), &["delete /data1/wiki (1.0 GiB) on node01, node02 [destructive]"]);
        converge(&cluster, &[Risk::Disruptive]);
        assert_eq!(bricks(&cluster), before);
        let status = cluster.status_text();
        assert_shows(
            &status,
            &["wiki still takes 1.0 GiB on node01 and 1.0 GiB on node02", "apply --allow destructive"],
        );
        assert!(cluster.status().health == Health::Healthy && !status.contains("no longer in the spec"), "{status}");

        let mut back = cluster.clone();
        back.set_spec(&spec(&format!("{OTHER}{}", wiki(SHARE))));
        converge(&back, &[]);
        assert_eq!((bricks(&back), back.file("node01", "/var/lib/bricklayer/removed/wiki")), (before.clone(), None));

        converge(&cluster, &[Risk::Destructive]);
        assert_gone(&cluster);
        cluster.set_spec(&spec(&format!("{OTHER}{}", wiki(SHARE))));
        converge(&cluster, &[]);
        assert!(bricks(&cluster).iter().all(|it| it.is_some() && !before.contains(it)));
    }
}

#[test]
fn removed_resources_stay_in_the_cib_until_they_have_stopped_in_their_order() {
    // Without a server, the mount has other options, so it restarts.
    let without_share = "  wiki: {storage: 1GiB, resources: [{ip: {address: 192.168.7.83/24}}]}\n";
    let without_address = format!("  wiki: {{storage: 1GiB, resources: [{{{SHARE}}}]}}\n");
    for (rest, stops) in [
        (BARE, &["wiki-ip", "wiki-samba", "wiki-mount"][..]),
        (without_share, &["wiki-samba", "wiki-mount"]),
        (&without_address, &["wiki-ip"]),
    ] {
        let mut cluster = deployed();
        cluster.set_spec(&spec(&format!("{OTHER}{rest}")));
        let sim = simulate(cluster.sim.world().clone());
        apply_approved(&sim, &cluster.spec, &Allow::all());
        cluster.sim.world().clone_from(&sim.world());
        let log = NODES.map(|name| cluster.change_node(name, |it| it.journal.events.clone())).concat();
        let stopped = log.iter().filter_map(|(.., it)| it.split_once("stop operation for ")?.1.split(' ').next());
        assert_eq!(stopped.filter(|it| it.starts_with("wiki-")).collect::<Vec<_>>(), stops);
        assert!(!cluster.run("node01", "cibadmin -Q").contains("leaving"));
    }
}

#[test]
#[ignore = "a sweep; `tests/soak/simulation` runs it"]
fn each_kind_of_service_leaves_nothing_also_as_the_last_one_or_on_a_device() {
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("compose.yaml"), "services: {web: {image: web}}").unwrap();
    let compose = format!("compose: {}/compose.yaml", folder.path().display());
    for (index, resource) in SERVERS.into_iter().chain([&*compose]).enumerate() {
        let others = if index % 2 == 0 { "services:\n" } else { OTHER };
        // An application publishes its ports on an earlier address.
        let wiki =
            |it: &str| if it == compose { format!("  wiki: {{storage: 1GiB, resources: [{it}]}}\n") } else { wiki(it) };
        let mut cluster = Cluster::deployed(&spec(&format!("{others}{}", wiki(resource))));
        cluster.set_spec(&spec(&format!("{others}{BARE}")));
        converge(&cluster, &[Risk::Disruptive, Risk::Destructive]);
        assert_gone(&cluster);
        cluster.set_spec(&spec(&format!("{others}{}", wiki(resource))));
        converge(&cluster, &[]);
    }
    let on_device =
        |wiki: &str| spec(&format!("services:\n  zoo: {{storage: 512MiB}}\n{wiki}")).replace("/data1", "/dev/vdb");
    let mut cluster = Cluster::deployed(&on_device("  wiki: {storage: 512MiB}\n"));
    cluster.set_spec(&on_device(BARE));
    converge(&cluster, &[Risk::Disruptive, Risk::Destructive]);
    assert!(cluster.sim.world().volume("wiki").is_none());
    assert_eq!(cluster.status().health, Health::Healthy, "{}", cluster.status_text());
}

#[test]
fn data_stays_if_the_spec_omits_the_service_or_keeps_or_reuses_its_volume() {
    let volume = "volumes: {wiki: {replica: 2, bricks: [node01:/data1/wiki, node02:/data1/wiki]STATE}}\n";
    let mount = "mounts: {wiki: {volume: wiki, path: /srv/wiki, image: {size: 1GiB}}}\n";
    let mut kept = deployed();
    kept.set_spec(&spec(&format!("{OTHER}{BARE}")));
    converge(&kept, &[Risk::Disruptive]);
    for text in [
        OTHER.to_owned(),
        format!("{OTHER}{BARE}{}", volume.replace("STATE", "")),
        format!("{OTHER}{BARE}{}", volume.replace("STATE", ", state: absent")),
        format!("{OTHER}{}volumes: {{wiki: {{state: started}}}}\n", with_absent(&wiki(SHARE))),
        format!("{OTHER}{BARE}  heir: {{resources: [mount: wiki]}}\n{mount}{}", volume.replace("STATE", "")),
    ] {
        let mut cluster = kept.clone();
        cluster.set_spec(&spec(&text));
        cluster.converge();
        assert_eq!(bricks(&cluster), bricks(&deployed()), "{text}");
    }
}

#[test]
fn a_removal_waits_for_a_lost_node_and_a_new_service_never_gets_an_old_brick() {
    let mut cluster = deployed();
    let before = bricks(&cluster);
    cluster.sim.world().cut_power(&node("node02"), None);
    for _ in 0..120 {
        cluster.pass(1);
        cluster.sim.world().cancel_boot(&node("node02"));
    }
    cluster.set_spec(&spec(&format!("{OTHER}{BARE}")));
    assert_eq!(cluster.apply().verdict, Verdict::Blocked);
    assert!(bricks(&cluster)[0].is_some() && cluster.file("node01", "/var/lib/bricklayer/removed/wiki").is_some());
    cluster.sim.world().boot(&node("node02"));
    cluster.pass(180);
    converge(&cluster, &[Risk::Disruptive]);

    let old = cluster.change_node("node02", |it| it.directory("/data1/wiki").cloned()).unwrap();
    let record = cluster.file("node02", "/var/lib/bricklayer/removed/wiki").unwrap();
    converge(&cluster, &[Risk::Destructive]);
    assert_gone(&cluster);
    // As if it had been lost just after the deletion of the volume.
    cluster.change_node("node02", |it| {
        it.make_directories("/data1/wiki");
        it.directory_mut("/data1/wiki").unwrap().clone_from(&old);
        it.directory_mut("/data1/wiki").unwrap().process = None;
        it.put("/var/lib/bricklayer/removed/wiki", &record, "644");
    });
    cluster.set_spec(&spec(&format!("{OTHER}{}", wiki(SHARE))));
    assert_shows(
        &report_text(&apply(&cluster, &[])),
        &["delete /data1/wiki (1.0 GiB) on node02", "--allow destructive"],
    );
    converge(&cluster, &[Risk::Destructive]);
    assert!(bricks(&cluster).iter().all(|it| it.is_some() && !before.contains(it)));
}

#[test]
#[ignore = "a sweep; `tests/soak/simulation` runs it"]
fn a_removal_converges_after_faults() {
    for seed in 0..6 {
        let mut cluster = deployed();
        cluster.set_spec(&spec(&format!("{OTHER}{BARE}")));
        let cut = Fault::PowerCut { node: node(NODES[usize::from(seed % 2 == 0)]), for_ms: 60_000 };
        _ = cluster.reconcile(None, Duration::from_secs(2 + 3 * seed), Schedule::none().and(150 + 200 * seed, cut));
        cluster.pass(300);
        cluster.converge();
        assert_gone(&cluster);
    }
}

#[test]
fn no_plan_prints_the_json_of_the_programs_on_the_nodes() {
    const REST: &str = "notify: {admins: {mail: {server: smtp.example.com, from: a@example.com, to: [b@example.com]}}}
backups: {nightly: {services: all, password: {file: ./backup}, repository: {directory: /mnt}}}\n";
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("compose.yaml"), "services: {web: {image: web}}").unwrap();
    let compose =
        format!("  app: {{storage: 512MiB, resources: [compose: {}/compose.yaml]}}\n", folder.path().display());
    let mut cluster = Cluster::deployed(&spec(&format!("services:\n{}{REST}", wiki(SHARE))));
    cluster.change_nodes(|node| node.grow_disks(8 << 20));
    let with_bob = SHARE.replace("users: {", "users: {bob: {password: {file: ./bob}}, ").replace("[ann]", "[ann, bob]");
    let server = |it: &str| format!("{}{}{REST}", wiki(SHARE), wiki(it).replace("wiki", "new").replace(".83", ".84"));
    let edits = [
        (format!("{}{REST}", wiki(&with_bob)), "shares a users: ann → ann, bob"),
        (format!("{}{compose}{REST}", wiki(SHARE)), "check of app-compose: added"),
        (format!("{BARE}{REST}"), "resource wiki-samba: removed"),
        (format!("{}{}", wiki(SHARE), REST.replace("[b@", "[c@")), "to: b@example.com → c@example.com"),
        (format!("{}{}", wiki(SHARE), REST.replace("admins", "others").replace("/mnt", "/root")), "others.json"),
        (format!("{}{REST}controls: {{port: 9000}}\n", wiki(SHARE)), "controls"),
    ];
    for (services, line) in
        edits.into_iter().chain(SERVERS[1..].iter().map(|it| (server(it), "resource new-ip: added")))
    {
        cluster.set_spec(&spec(&format!("services:\n{services}")));
        for text in [full_plan(&cluster, false), full_plan(&cluster, true)] {
            assert_shows(&text, &[line]);
            let is_json = |it: &&str| ["{\"", "[\"", "\": ", "&quot;:"].iter().any(|mark| it.contains(mark));
            assert_eq!(text.lines().filter(is_json).collect::<Vec<_>>(), [""; 0], "{services}");
        }
    }
}
