//! Compares the simulated cluster stack with what real nodes printed, and takes it through the failures of a two-node
//! cluster.

mod fenced;
mod qdevice;

use std::time::Duration;

use super::{TestWorld, node, recorded};
use crate::{Element, FenceMode, Output, World};

const NODES: [&str; 2] = ["node01", "node02"];
const GROUP: [&str; 3] = ["service01-ip", "service01-mount", "service01-postgresql"];

fn sample(name: &str) -> String {
    let text = recorded(name);
    let (_, rest) = text.split_once("\n# stdout\n").unwrap();
    format!("{}\n", rest.split_once("\n# stderr").map_or(rest, |(stdout, _)| stdout))
}

/// Two nodes with a volume and a database on it, before Corosync starts.
fn prepared() -> TestWorld {
    let addresses = |name: &str| {
        let number = &name[name.len() - 1..];
        vec![name.to_owned(), format!("192.168.9.1{number}"), format!("192.168.10.1{number}")]
    };
    let mut world = World::empty(NODES.map(|name| (node(name), addresses(name))));
    for name in NODES {
        world.give_storage(&node(name), "/dev/vdb", "/glvol00");
    }
    let sim = TestWorld::new(world);
    let packages = ["debian", "glusterfs-server", "corosync", "pacemaker", "fence-agents", "postgresql-15"];
    for name in NODES {
        run_ok(&sim, name, "install-packages", &packages);
        run_ok(&sim, name, "systemctl", &["disable", "--now", "corosync", "pacemaker", "postgresql"]);
        run_ok(&sim, name, "systemctl", &["enable", "--now", "glusterd"]);
        run_ok(&sim, name, "make-mount-point", &["/gldata00"]);
        let mut world = sim.world();
        let node = world.node_mut(&node(name));
        node.put("/etc/corosync/corosync.conf", &sample("71-configured-off/corosync.conf"), "644");
        node.put("/etc/corosync/authkey", "a key", "400");
        node.put("/etc/cluster/fence_virsh_key", "another", "600");
    }
    sim.advance(Duration::from_secs(1));
    run_ok(&sim, "node01", "gluster", &["peer", "probe", "192.168.9.12"]);
    sim.advance(Duration::from_secs(1));
    let bricks = ["192.168.9.11:/glvol00/brick", "192.168.9.12:/glvol00/brick"];
    run_ok(&sim, "node01", "gluster", &["volume", "create", "data00", "replica", "2", bricks[0], bricks[1]]);
    run_ok(&sim, "node01", "gluster", &["volume", "start", "data00"]);
    run_ok(&sim, "node01", "make-database", &["data00", "pgsql", "/usr/lib/postgresql/15/bin", "postgres"]);
    sim
}

/// Two nodes with a DC and an empty configuration.
fn empty() -> TestWorld {
    let sim = prepared();
    for name in NODES {
        run_ok(&sim, name, "systemctl", &["start", "corosync", "pacemaker"]);
    }
    sim.advance(Duration::from_secs(25));
    sim
}

/// Two simulated nodes with the CIB recorded from a real cluster, and its service started.
fn started() -> TestWorld {
    let sim = empty();
    push(
        &sim,
        "node01",
        &recorded_configuration(|text| {
            text.replace("\"target-role\" value=\"Stopped\"", "\"target-role\" value=\"Started\"")
        }),
    );
    sim.advance(Duration::from_secs(15));
    sim
}

fn run_ok(sim: &TestWorld, at: &str, program: &str, args: &[&str]) -> Output {
    let output = sim.by_hand(&node(at), program, args);
    assert!(output.success(), "{program} {args:?} on {at}: {output:?}");
    output
}

/// The `<configuration>` XML of a sample CIB from a real cluster, after `change` has edited its text.
fn recorded_configuration(change: impl Fn(&str) -> String) -> String {
    let cib = Element::parse(&change(&sample("75-configured/cibadmin-Q"))).unwrap();
    cib.child("configuration").unwrap().print()
}

fn cib_epochs(sim: &TestWorld, at: &str) -> (String, String) {
    let cib = Element::parse(&run_ok(sim, at, "cibadmin", &["-Q"]).stdout).unwrap();
    (cib.get("admin_epoch").unwrap().to_owned(), cib.get("epoch").unwrap().to_owned())
}

fn push(sim: &TestWorld, at: &str, configuration: &str) {
    let (admin_epoch, epoch) = cib_epochs(sim, at);
    let output = sim.by_hand_with(&node(at), "push-cib", &[&admin_epoch, &epoch], configuration);
    assert!(output.success(), "{output:?}");
}

fn change(sim: &TestWorld, at: &str, from: &str, to: &str) {
    let cib = run_ok(sim, at, "cibadmin", &["-Q"]).stdout;
    assert!(cib.contains(from), "{from} is not in {cib}");
    let cib = Element::parse(&cib.replace(from, to)).unwrap();
    push(sim, at, &cib.child("configuration").unwrap().print());
}

/// The role and node of each resource of the test service, according to `crm_mon` on `at`.
fn group_places(sim: &TestWorld, at: &str) -> Vec<String> {
    let state = Element::parse(&run_ok(sim, at, "crm_mon", &["-1", "--output-as=xml"]).stdout).unwrap();
    let mut found = Vec::new();
    state.child("resources").unwrap_or(&Element::new("resources")).walk(&mut |element| {
        if element.name == "resource" && GROUP.contains(&element.id()) {
            let nodes: Vec<&str> = element.children_named("node").filter_map(|node| node.get("name")).collect();
            found.push(format!("{} {}", element.get("role").unwrap(), nodes.join(" ")));
        }
    });
    found
}

fn on(name: &str) -> Vec<String> {
    vec![format!("Started {name}"); 3]
}

/// The resources of the test service that actually run on each node, whatever Pacemaker reports.
fn started_members(sim: &TestWorld) -> Vec<Vec<String>> {
    let is_member = |resource: &String| GROUP.contains(&resource.as_str());
    sim.world()
        .nodes
        .values()
        .map(|node| node.resources.keys().filter(|resource| is_member(resource)).cloned().collect())
        .collect()
}

/// Replaces the values that differ from run to run: times, durations, and numbers of calls and clients.
fn without_changing_values(text: &str) -> String {
    const CHANGING: [&str; 14] = [
        "time",
        "last_updated",
        "cib-last-written",
        "last-rc-change",
        "exec-time",
        "call",
        "exec",
        "completed",
        "client",
        "last-failure",
        "request",
        "queue-time",
        "epoch",
        "num_updates",
    ];
    fn hide_changing_values(element: &mut Element) {
        for (name, value) in &mut element.attributes {
            if CHANGING.contains(&name.as_ref()) && !value.is_empty() {
                "...".clone_into(value);
            }
        }
        element.children.iter_mut().for_each(hide_changing_values);
        // It is random which of two nodes becomes DC if they start together.
        if element.name == "current_dc" {
            element.attributes.retain(|(name, _)| !matches!(name.as_ref(), "name" | "id"));
        }
        element.attributes.retain(|(name, _)| name != "is_dc");
        // On a real node, the order of the history depends on when each resource was added.
        if matches!(element.name.as_ref(), "node") {
            element.children.sort_by(|a, b| a.id().cmp(b.id()));
        }
        element.children.retain(|child| child.name != "node_history");
    }
    let mut root = Element::parse(text).unwrap_or_else(|error| panic!("{error}: {text}"));
    hide_changing_values(&mut root);
    root.print()
}

fn assert_as_recorded(sim: &TestWorld, at: &str, program: &str, args: &[&str], name: &str) {
    let fake = sim.by_hand(&node(at), program, args);
    assert_eq!(without_changing_values(&fake.stdout), without_changing_values(&sample(name)), "{name}");
}

const MON: &[&str] = &["-1", "--output-as=xml"];

#[test]
fn a_stopped_cluster_reports_the_recorded_errors() {
    let sim = prepared();
    let run = |program: &str, args: &[&str]| sim.by_hand(&node("node01"), program, args);
    assert_as_recorded(&sim, "node01", "crm_mon", MON, "71-configured-off/crm_mon");
    assert_eq!((run("crm_mon", MON).status, run("cibadmin", &["-Q"]).status), (102, 102));
    let off = run("corosync-cmapctl", &[]);
    assert_eq!((off.status, off.stderr.as_str()), (1, "Failed to initialize the cmap API. Error CS_ERR_LIBRARY\n"));
    assert_as_recorded(
        &sim,
        "node01",
        "stonith_admin",
        &["--history", "*", "--output-as=xml"],
        "71-configured-off/stonith_admin-history",
    );
    sim.world().node_mut(&node("node01")).files.remove("/etc/corosync/authkey");
    let failed = run("systemctl", &["start", "corosync.service"]);
    assert_eq!(failed.status, 1);
    assert!(failed.stderr.starts_with("Job for corosync.service failed because the control process"), "{failed:?}");
    assert_eq!(run("systemctl", &["is-active", "corosync"]).stdout, "failed\n");
}

#[test]
fn two_nodes_wait_for_each_other_and_then_elect_a_dc() {
    let sim = prepared();
    run_ok(&sim, "node01", "systemctl", &["start", "corosync", "pacemaker"]);
    sim.advance(Duration::from_secs(3));
    assert_as_recorded(&sim, "node01", "crm_mon", MON, "72-waiting-for-all/crm_mon");
    assert_as_recorded(&sim, "node01", "cibadmin", &["-Q"], "72-waiting-for-all/cibadmin-Q");
    let alone = sim.by_hand(&node("node01"), "corosync-quorumtool", &["-s", "-p"]);
    assert_eq!(alone.status, 2);
    assert!(alone.stdout.contains("Quorum:           1 Activity blocked\n"), "{}", alone.stdout);
    sim.by_hand(&node("node01"), "systemctl", &["stop", "corosync"]);
    for name in NODES {
        run_ok(&sim, name, "systemctl", &["start", "corosync", "pacemaker"]);
    }
    sim.advance(Duration::from_secs(3));
    let both = run_ok(&sim, "node02", "corosync-quorumtool", &["-s", "-p"]).stdout;
    let shape = |text: &str| {
        let changing = |line: &&str| !line.starts_with("Date:") && !line.starts_with("Ring ID:");
        text.lines().filter(changing).fold(String::new(), |text, line| text + line + "\n")
    };
    assert_eq!(shape(&both), shape(&sample("73-no-dc-yet/node02.corosync-quorumtool")));
    sim.advance(Duration::from_secs(25));
    assert_as_recorded(&sim, "node01", "crm_mon", MON, "74-empty/crm_mon");
    assert_as_recorded(&sim, "node02", "crm_mon", MON, "74-empty/node02.crm_mon");
}

#[test]
fn the_corosync_map_has_the_recorded_keys() {
    let sim = empty();
    let printed = run_ok(&sim, "node01", "corosync-cmapctl", &[]).stdout;
    let real = sample("74-empty/corosync-cmapctl");
    for prefix in ["nodelist.", "quorum.", "totem.", "runtime.members.", "logging.", "internal_configuration."] {
        let lines_with_prefix =
            |text: &str| text.lines().filter(|l| l.starts_with(prefix)).map(str::to_owned).collect::<Vec<_>>();
        assert_eq!(lines_with_prefix(&printed), lines_with_prefix(&real));
    }
    // The numbers of messages differ from run to run.
    let line_of = |line: &str| match line.split_once(" = ") {
        Some((key, _)) if key.contains(".rx ") || key.contains(".tx ") => key.to_owned(),
        _ => line.to_owned(),
    };
    for line in printed.lines().filter(|line| line.starts_with("runtime.")).map(line_of) {
        assert!(real.lines().any(|known| line_of(known) == line), "{line}");
    }
}

#[test]
fn a_seeded_dc_deadtime_shortens_the_first_election_to_six_seconds() {
    let sim = prepared();
    for name in NODES {
        assert_eq!(run_ok(&sim, name, "query-cib-folder", &[]).stdout, "empty\n");
        run_ok(&sim, name, "seed-cib", &["2"]);
        assert_eq!(run_ok(&sim, name, "query-cib-folder", &[]).stdout, "used\n");
        run_ok(&sim, name, "systemctl", &["enable", "--now", "corosync", "pacemaker"]);
    }
    let has_dc = || run_ok(&sim, "node01", "crm_mon", MON).stdout.contains("current_dc present=\"true\"");
    sim.advance(Duration::from_secs(5));
    assert!(!has_dc());
    sim.advance(Duration::from_secs(2));
    assert!(has_dc());
    assert!(run_ok(&sim, "node02", "cibadmin", &["-Q"]).stdout.contains("name=\"dc-deadtime\" value=\"2s\""));
}

#[test]
fn a_configuration_is_tested_and_applied_only_at_the_planned_epoch() {
    let sim = empty();
    let (admin_epoch, epoch) = cib_epochs(&sim, "node02");
    let configuration = recorded_configuration(str::to_owned);
    let tried = sim.by_hand_with(&node("node02"), "check-cib", &[], &configuration).stdout;
    assert!(tried.starts_with(&format!("0\t{epoch}\t0\t0\n--\n<pacemaker-result")), "{tried}");
    let xml = |text: &str| {
        let root = Element::parse(&text[text.find("<pacemaker-result").unwrap()..]).unwrap();
        ["cluster_status", "actions", "revised_cluster_status"]
            .map(|part| without_changing_values(&root.child(part).unwrap().print()))
            .concat()
    };
    assert_eq!(xml(&tried), xml(&sample("75-configured/crm_simulate-good")));
    let late = sim.by_hand_with(&node("node02"), "push-cib", &[&admin_epoch, "1"], &configuration);
    assert_eq!((late.status, late.stderr), (75, format!("the CIB has changed: epoch 0.{epoch}, planned 0.1\n")));
    let again = sim.by_hand_with(&node("node01"), "push-cib", &[&admin_epoch, &epoch], &configuration);
    assert!(again.success());
    sim.advance(Duration::from_secs(5));
    assert_as_recorded(&sim, "node01", "crm_mon", MON, "75-configured/crm_mon");
    let verdict = |from: &str, to: &str| {
        let text = recorded_configuration(|text| text.replacen(from, to, 1));
        sim.by_hand_with(&node("node01"), "check-cib", &[], &text).stdout
    };
    let bad = verdict("rsc=\"service01\" node=\"node01\"", "rsc=\"nosuch\" node=\"node01\"");
    assert!(bad.contains("\t78\t0\n! :"), "{bad}");
    assert!(bad.contains("validity error : IDREF attribute rsc references an unknown ID \"nosuch\"\n"), "{bad}");
    assert!(bad.ends_with("! crm_verify: Errors found during check: config not valid\n--\n"), "{bad}");
    assert!(
        verdict("<group id=\"service01\"", "<group id=\"service01\" colour=\"red\"")
            .contains("Invalid attribute colour")
    );
    assert!(verdict("class=\"stonith\" ", "").contains("\t78\t0\n"));
    assert!(verdict("service01-on-node02", "service01-on-node01").contains("ID service01-on-node01 redefined"));
    assert!(verdict("value=\"true\"", "value=\"maybe\"").contains("because 'maybe' is invalid"));
}

#[test]
fn a_service_starts_moves_and_stops_as_recorded() {
    let sim = started();
    assert_as_recorded(&sim, "node01", "crm_mon", MON, "76-service-started/crm_mon");
    let actions = |change: &dyn Fn(&str) -> String| {
        let cib = run_ok(&sim, "node01", "cibadmin", &["-Q"]).stdout;
        let cib = Element::parse(&change(&cib)).unwrap();
        let text = cib.child("configuration").unwrap().print();
        let tried = sim.by_hand_with(&node("node01"), "check-cib", &[], &text).stdout;
        let root = Element::parse(tried.split_once("--\n").unwrap().1).unwrap_or_else(|e| panic!("{e}: {tried}"));
        root.child("actions").unwrap().print()
    };
    let real = |name: &str| {
        Element::parse(&sample(&format!("76-service-started/crm_simulate-{name}")))
            .unwrap()
            .child("actions")
            .unwrap()
            .print()
    };
    let swap = |from: &'static str, to: &'static str| move |text: &str| text.replace(from, to);
    assert_eq!(actions(&swap("\"node02\" score=\"1000\"", "\"node02\" score=\"INFINITY\"")), real("moves"));
    assert_eq!(actions(&swap("value=\"Started\"", "value=\"Stopped\"")), real("stops"));
    assert_eq!(
        actions(&swap("\"cidr_netmask\" value=\"24\"", "\"cidr_netmask\" value=\"25\"")),
        real("restarts-from-address")
    );
    assert_eq!(actions(&swap("value=\"/gldata00/pgsql\"", "value=\"/gldata00/other\"")), real("restarts-last-member"));
    assert_eq!(
        actions(&swap("interval=\"10s\" timeout=\"60s\"", "interval=\"15s\" timeout=\"60s\"")),
        real("monitor-interval")
    );
    change(&sim, "node02", "\"node02\" score=\"1000\"", "\"node02\" score=\"INFINITY\"");
    sim.advance(Duration::from_secs(15));
    assert_eq!(
        (group_places(&sim, "node01"), started_members(&sim)[0].len(), started_members(&sim)[1].len()),
        (on("node02"), 0, 3)
    );
    change(&sim, "node01", "\"target-role\" value=\"Started\"", "\"target-role\" value=\"Stopped\"");
    sim.advance(Duration::from_secs(5));
    assert_eq!(group_places(&sim, "node02"), ["Stopped "; 3]);
    assert!(started_members(&sim).concat().is_empty());
}

#[test]
fn a_failed_resource_restarts_and_one_that_cannot_start_is_tried_on_each_node() {
    let sim = started();
    crate::kill_resource(&mut sim.world(), &node("node01"), "service01-postgresql");
    sim.advance(Duration::from_secs(20));
    assert_eq!(group_places(&sim, "node01"), on("node01"));
    let seen = run_ok(&sim, "node01", "crm_mon", MON).stdout;
    assert!(seen.contains("op_key=\"service01-postgresql_monitor_10000\" node=\"node01\" exitstatus=\"not running\""));
    run_ok(&sim, "node01", "crm_resource", &["--cleanup", "--resource", "service01"]);
    assert!(!run_ok(&sim, "node01", "crm_mon", MON).stdout.contains("<failures>"));
    for name in NODES {
        let reason = "Can't start PostgreSQL.".to_owned();
        sim.world().node_mut(&node(name)).broken.insert("service01-postgresql".to_owned(), reason);
    }
    run_ok(&sim, "node01", "crm_resource", &["--restart", "--resource", "service01"]);
    sim.advance(Duration::from_secs(60));
    let real = Element::parse(&sample("84-resource-cannot-start/crm_mon")).unwrap();
    let fake = Element::parse(&run_ok(&sim, "node01", "crm_mon", MON).stdout).unwrap();
    let failures = |root: &Element| {
        let list = root.child("failures").unwrap().clone();
        let of = |failure: &Element| {
            ["op_key", "node", "exitstatus", "exitreason"].map(|n| failure.get(n).unwrap().to_owned())
        };
        list.children.iter().map(of).collect::<Vec<_>>()
    };
    assert_eq!(failures(&fake), failures(&real));
    assert_eq!(group_places(&sim, "node01"), ["Started node02", "Started node02", "Stopped "]);
    for name in NODES {
        sim.world().node_mut(&node(name)).broken.clear();
    }
    run_ok(&sim, "node01", "crm_resource", &["--cleanup", "--resource", "service01"]);
    sim.advance(Duration::from_secs(30));
    assert!(
        group_places(&sim, "node01").iter().all(|place| place.starts_with("Started")),
        "{:?}",
        group_places(&sim, "node01")
    );
}

#[test]
fn standby_moves_a_service_and_maintenance_freezes_it() {
    let sim = started();
    let bare = "<node id=\"1\" uname=\"node01\"/>";
    let with = |name: &str, value: &str| {
        format!(
            "<node id=\"1\" uname=\"node01\"><instance_attributes id=\"nodes-1\"><nvpair id=\"nodes-1-{name}\" \
             name=\"{name}\" value=\"{value}\"/></instance_attributes></node>"
        )
    };
    change(&sim, "node01", bare, &with("standby", "on"));
    sim.advance(Duration::from_secs(20));
    assert_as_recorded(&sim, "node02", "crm_mon", MON, "80-standby/crm_mon");
    change(
        &sim,
        "node01",
        "value=\"2000\"/>",
        "value=\"2000\"/><nvpair id=\"m\" name=\"maintenance\" value=\"true\"/>",
    );
    change(&sim, "node01", "\"target-role\" value=\"Started\"", "\"target-role\" value=\"Stopped\"");
    sim.advance(Duration::from_secs(20));
    assert_eq!(started_members(&sim)[1].len(), 3, "frozen");
}

#[test]
fn stopping_pacemaker_moves_the_service_without_fencing() {
    let sim = started();
    run_ok(&sim, "node01", "systemctl", &["stop", "pacemaker"]);
    assert!(started_members(&sim)[0].is_empty());
    sim.advance(Duration::from_secs(15));
    assert_eq!(group_places(&sim, "node02"), on("node02"));
    run_ok(&sim, "node01", "systemctl", &["stop", "corosync"]);
    sim.advance(Duration::from_secs(30));
    assert!(sim.world().fenced.is_empty());
    let members = run_ok(&sim, "node02", "corosync-cmapctl", &[]).stdout;
    assert!(members.contains("runtime.members.1.status (str) = left"), "{members}");
    run_ok(&sim, "node01", "systemctl", &["start", "corosync", "pacemaker"]);
    sim.advance(Duration::from_secs(10));
    assert_eq!(group_places(&sim, "node01"), on("node02"));
    let seen = run_ok(&sim, "node01", "crm_mon", MON).stdout;
    assert!(!seen.contains("unclean=\"true\"") && !seen.contains("online=\"false\""), "{seen}");
}

#[test]
fn a_new_database_is_on_every_brick() {
    let sim = prepared();
    let line = run_ok(&sim, "node02", "query-database", &["/glvol00/brick/pgsql"]).stdout;
    assert!(line.starts_with("/glvol00/brick/pgsql\tpresent\t15\t75"), "{line}");
    assert_eq!(run_ok(&sim, "node01", "query-database", &["/glvol00/brick/pgsql"]).stdout, line);
    assert!(
        run_ok(&sim, "node01", "query-database", &["/glvol00/brick/other"]).stdout.contains("\tabsent\t-\t-\tno\n")
    );
}

#[test]
fn a_reload_makes_every_node_read_its_own_file() {
    let sim = empty();
    let token = |at: &str| run_ok(&sim, at, "corosync-cmapctl", &["-g", "runtime.config.totem.token"]).stdout;
    let write = |at: &str, from: &str, to: &str| {
        let mut world = sim.world();
        let file = world.node_mut(&node(at)).files.get_mut("/etc/corosync/corosync.conf").unwrap();
        file.text = file.text.replace(from, to);
    };
    write("node01", "token: 3000", "token: 4000");
    write("node01", "cluster_name: cluster01", "cluster_name: renamed");
    let printed = run_ok(&sim, "node02", "corosync-cfgtool", &["-R"]).stdout;
    assert_eq!(printed, sample("89-reloaded/corosync-cfgtool-R"));
    assert_eq!(token("node01"), sample("89-reloaded/corosync-cmapctl-token"));
    assert!(token("node02").ends_with("= 3000\n"));
    let name = run_ok(&sim, "node01", "corosync-cmapctl", &["-g", "totem.cluster_name"]).stdout;
    assert_eq!(name, "totem.cluster_name (str) = cluster01\n");
    write("node01", "token: 4000", "token: banana");
    assert_eq!(sim.by_hand(&node("node01"), "corosync-cfgtool", &["-R"]).status, 7);
}

#[test]
fn the_newer_cib_wins_when_a_node_rejoins() {
    let sim = started();
    run_ok(&sim, "node02", "systemctl", &["stop", "corosync"]);
    change(&sim, "node01", "value=\"2000\"/>", "value=\"2001\"/>");
    run_ok(&sim, "node02", "systemctl", &["start", "corosync", "pacemaker"]);
    sim.advance(Duration::from_secs(10));
    let both = NODES.map(|name| run_ok(&sim, name, "cibadmin", &["-Q"]).stdout);
    assert!(both.iter().all(|cib| cib.contains("value=\"2001\"/>")), "{both:?}");
    assert_eq!(cib_epochs(&sim, "node01"), cib_epochs(&sim, "node02"));
}

#[test]
fn nodes_with_different_cluster_names_form_one_cluster() {
    let sim = empty();
    let path = "/etc/corosync/corosync.conf";
    let text = sim.world().nodes[&node("node01")].files[path].text.clone();
    sim.world().node_mut(&node("node01")).put(
        path,
        &text.replace("cluster_name: cluster01", "cluster_name: new"),
        "644",
    );
    run_ok(&sim, "node01", "systemctl", &["restart", "corosync", "pacemaker"]);
    sim.advance(Duration::from_secs(10));
    let members = run_ok(&sim, "node01", "corosync-cmapctl", &[]).stdout;
    assert!(members.contains("totem.cluster_name (str) = new\n"), "{members}");
    assert!(members.contains("runtime.members.2.status (str) = joined\n"), "{members}");
}
