//! Checks that nothing is stopped or removed because it is missing from the spec. Removal requires `state: absent`.

use std::time::Duration;

use super::{cluster_gen, harness, node};
use crate::desired::Spec;
use crate::model::{Allow, Cause, Facts, Intent, Plan, Request, Risk, Status, Verdict, Work};
use crate::observed::PlanContext;
use crate::report;
use crate::run::observe::observe;
use crate::tools::pacemaker::MEASURED;
use crate::transport::simulated::Simulated;

const CLUSTER: &str = "\
apiVersion: bricklayer/v1
cluster: test
transport: simulated
nodes: {node01: {id: 1}, node02: {id: 2}}
fenceDevices:
  hypervisor:
    agent: fence_virsh
    options: {ip: 192.168.8.1, username: root}
    plugs: {node01: vm1, node02: vm2}
";
const DATA: &str = "\
volumes:
  data: {replica: 2, bricks: [node01:/bricks/data/brick, node02:/bricks/data/brick]}
mounts:
  data: {volume: data, path: /data}
failoverDomains:
  homes: {ordered: true, nodes: {node01: 1, node02: 2}}
";
const SERVICES: &str = "\
services:
  web: {resources: [{ip: {address: 192.168.7.98/24}}]}
";
const DB: &str = "  db: {failoverDomain: homes, resources: [{ip: {address: 192.168.7.99/24}}, {mount: data}]}\n";

fn parse(parts: &[&str]) -> Spec {
    crate::spec::from_bytes("test.yaml", parts.concat().into()).spec.expect("the spec is valid")
}

/// The nodes that run resources of a service.
fn nodes_running(sim: &Simulated, service: &str) -> Vec<String> {
    let world = sim.world();
    let belongs = |id: &String| id.strip_prefix(service).is_some_and(|rest| rest.starts_with('-'));
    let on = world.nodes.iter().filter(|(_, node)| node.is_on() && node.resources.keys().any(belongs));
    on.map(|(name, _)| name.to_string()).collect()
}

/// A new simulated cluster that runs the services `web` and `db`.
fn create_cluster() -> Simulated {
    let spec = parse(&[CLUSTER, DATA, SERVICES, DB]);
    let sim = Simulated::new(cluster_gen::blank([&spec]));
    assert_eq!(apply(&sim, &spec), Some(Verdict::UpToDate));
    assert_eq!(nodes_running(&sim, "db"), ["node01"]);
    sim
}

fn apply(sim: &Simulated, spec: &Spec) -> Option<Verdict> {
    harness::run(sim, spec, None).map(|report| report.verdict)
}

fn plan(sim: &Simulated, spec: &Spec) -> Plan {
    let intent = Intent { allow: Allow::all(), ..Intent::default() };
    harness::with_paused_clock(observe(spec, &intent, sim, &harness::WorldClock(sim), &mut Facts::default()))
}

#[test]
#[ignore = "a sweep; `tests/soak/simulation` runs it"]
fn an_omitted_service_keeps_running_and_fails_over_until_it_is_set_to_absent() {
    for parts in [vec![CLUSTER, DATA, SERVICES], vec![CLUSTER, SERVICES], vec![CLUSTER]] {
        let spec = parse(&parts);
        let sim = create_cluster();
        let first = plan(&sim, &spec);
        assert!(first.steps.is_empty(), "{:#?}", first.steps);
        assert!(first.findings.iter().any(|finding| finding.code == "omitted"));
        assert_eq!(apply(&sim, &spec), Some(Verdict::UpToDate));
        assert_eq!(nodes_running(&sim, "db"), ["node01"]);
        sim.world().cut_power(&node("node01"), None);
        sim.advance(Duration::from_secs(60));
        assert_eq!(nodes_running(&sim, "db"), ["node02"]);
    }
    let sim = create_cluster();
    // Without its service, the mount would be on both nodes, and without lockstep.
    let data = DATA.replace("path: /data", "path: /data, state: absent");
    let removed = parse(&[CLUSTER, &data, SERVICES, "  db: {state: absent}\n"]);
    assert_eq!(apply(&sim, &removed), Some(Verdict::UpToDate));
    assert!(nodes_running(&sim, "db").is_empty());
    assert_eq!(nodes_running(&sim, "web").len(), 1);
}

#[test]
fn an_omitted_resource_blocks_the_cib_change_if_its_definition_was_never_saved() {
    let unfenced = CLUSTER.split("fenceDevices:").next().unwrap().to_owned() + "fencing: {none: a test}\n";
    let without_lockstep = DATA.replace("replica: 2", "replica: 2, lockstep: false");
    let cases = [
        (unfenced.as_str(), vec![without_lockstep.as_str(), SERVICES, DB], "fence device hypervisor"),
        (CLUSTER, vec![SERVICES], "service db"),
    ];
    for (cluster, rest, resource) in cases {
        let sim = create_cluster();
        // The definitions are saved in this property set. Clusters from earlier versions do not have it.
        for node in sim.world().nodes.values_mut() {
            let cib = node.pacemaker.cib.as_mut().unwrap();
            let mut configuration = (*cib.configuration).clone();
            configuration.child_mut("crm_config").children.retain(|set| set.id() != MEASURED);
            cib.configuration = configuration.into();
        }
        let spec = parse(&[&[cluster], &rest[..]].concat());
        let steps = plan(&sim, &spec).steps;
        let step = steps.iter().find(|step| step.id.0 == "cib/test/configure").unwrap();
        assert!(matches!(&step.work, Work::Blocked(blocked) if blocked.because.starts_with(resource)), "{step:#?}");
        assert_eq!(apply(&sim, &spec), Some(Verdict::Blocked));
    }
}

#[test]
fn a_renamed_service_does_not_take_the_address_of_the_running_one() {
    let sim = create_cluster();
    let renamed = parse(&[CLUSTER, DATA, SERVICES, &DB.replace("db:", "database:")]);
    let plan = plan(&sim, &renamed);
    let [step] = &plan.steps[..] else { panic!("{:#?}", plan.steps) };
    assert!(matches!(&step.work, Work::Blocked(blocked) if blocked.cause == Cause::Unsafe), "{step:#?}");
    assert_eq!(apply(&sim, &renamed), Some(Verdict::Blocked));
    assert_eq!(nodes_running(&sim, "db"), ["node01"]);
    // With two services omitted, the message names the one that conflicts.
    let renamed = parse(&[CLUSTER, DATA, &SERVICES.replace("web:", "site:")]);
    let steps = self::plan(&sim, &renamed).steps;
    assert_eq!(steps.iter().map(|step| step.id.0.as_str()).collect::<Vec<_>>(), ["service/web/keep"]);
}

#[test]
fn a_volume_stays_sharded_when_its_profile_is_removed() {
    let spec_with = |profile: &str| {
        parse(&[CLUSTER, &DATA.replace("{replica: 2,", &format!("{{{profile} replica: 2, lockstep: false,"))])
    };
    let sim = Simulated::new(cluster_gen::blank([&spec_with("")]));
    assert_eq!(apply(&sim, &spec_with("profile: virt,")), Some(Verdict::UpToDate));
    let removed = plan(&sim, &spec_with(""));
    assert!(removed.findings.iter().any(|finding| finding.code == "sharding-stays"), "{:#?}", removed.findings);
    let risky = removed.steps.iter().find(|step| step.id.0.ends_with("reset-cluster.quorum-type")).unwrap();
    assert!(matches!(&risky.work, Work::Run(run) if run.risk == Risk::Disruptive), "{risky:#?}");

    assert_eq!(apply(&sim, &spec_with("")), Some(Verdict::UpToDate));
    let option = |name: &str| {
        let options = sim.world().volume("data").unwrap().options.clone();
        options.into_iter().find(|(option, _)| option == name).map(|(_, value)| value)
    };
    assert_eq!(option("features.shard").as_deref(), Some("on"));
    assert_eq!(option("cluster.quorum-type"), None);
}

/// The highest risk of all steps, with the impact of that step.
fn risk(plan: &Plan) -> (Risk, Vec<String>) {
    let runs = plan.steps.iter().filter_map(|step| match &step.work {
        Work::Run(run) => Some((run.risk, run.impact.iter().map(ToString::to_string).collect())),
        Work::Wait(_) | Work::Blocked(_) => None,
    });
    runs.max().unwrap_or((Risk::Safe, Vec::new()))
}

#[test]
fn removing_a_resource_from_a_service_is_disruptive() {
    let web = |resources: &str| parse(&[CLUSTER, &format!("services: {{web: {{resources: [{resources}]}}}}\n")]);
    let ip = |last: u8| format!("{{ip: {{address: 192.168.7.{last}/24}}}}");
    let all = web(&[ip(97), ip(98), ip(99)].join(", "));
    let sim = Simulated::new(cluster_gen::blank([&all]));
    assert_eq!(apply(&sim, &all), Some(Verdict::UpToDate));
    for remaining in [[97, 98], [97, 99], [98, 99]] {
        let plan = plan(&sim, &web(&remaining.map(ip).join(", ")));
        assert_eq!(risk(&plan).0, Risk::Disruptive, "{:#?}", plan.steps);
    }
    let removed = parse(&[CLUSTER, "services: {web: {state: absent}}\n"]);
    assert_eq!(risk(&plan(&sim, &removed)), (Risk::Disruptive, vec!["service web stops on node01".to_owned()]));
    // Removing a resource of a disabled service stops nothing now, but the service will start without it.
    let disable = Some(Request::Disable(crate::model::ServiceName::new("web").unwrap()));
    assert_eq!(harness::run(&sim, &all, disable).map(|report| report.verdict), Some(Verdict::UpToDate));
    assert_eq!(risk(&plan(&sim, &web(&ip(97)))).0, Risk::Disruptive);
}

/// Every section for Pacemaker that a spec may omit, with two fence devices that are tried in order.
const FENCING: &str = "\
quorumDevice: {host: qd1, tls: off}
fenceDevices:
  hypervisor: {agent: fence_virsh, options: {ip: 192.168.8.1, username: root}, plugs: {node01: vm1, node02: vm2}}
  rack: {agent: fence_apc, options: {ip: 192.168.8.2, username: root}, plugs: {node01: one, node02: two}}
fenceLevels: {node01: [[hypervisor], [rack]]}
";
const NODES: &str = "\
apiVersion: bricklayer/v1
cluster: test
transport: simulated
nodes: {node01: {id: 1}, node02: {id: 2}}
";

fn status(sim: &Simulated, spec: &Spec) -> Status {
    let (intent, mut facts) = (Intent::default(), Facts::default());
    harness::with_paused_clock(observe(spec, &intent, sim, &harness::WorldClock(sim), &mut facts));
    let mut status = report::status(&PlanContext::new(spec, &facts, &intent));
    status.omitted.sort();
    status
}

/// The names of the omitted resources that the plan reports.
fn omitted(plan: &Plan) -> Vec<&str> {
    let omitted = plan.findings.iter().filter(|finding| finding.code == "omitted");
    omitted.map(|finding| finding.message.split(" is no longer").next().unwrap()).collect()
}

#[test]
fn omitted_fence_devices_quorum_devices_and_domains_stay_until_they_are_set_to_absent() {
    let all = parse(&[NODES, FENCING, DATA, SERVICES, DB]);
    let sim = Simulated::new(cluster_gen::blank([&all]));
    assert_eq!(apply(&sim, &all), Some(Verdict::UpToDate));
    let (devices, rest) = FENCING.split_once("  rack").unwrap();
    let one_device = devices.replace("quorumDevice: {host: qd1, tls: off}\n", "");
    let mount = "data: {volume: data, path: /data}\n";
    let no_domain = DATA.split("failoverDomains").next().unwrap();
    let db = DB.replace("failoverDomain: homes, ", "");
    assert!(rest.contains("fenceLevels") && no_domain.contains(mount));
    let cases: [(&[&str], &[&str]); 3] = [
        (
            &[NODES, &one_device, DATA, SERVICES, DB],
            &["fence device rack", "quorum device qd1", "section fenceLevels.node01"],
        ),
        (&[NODES, FENCING, no_domain, SERVICES, &db], &["failover domain homes"]),
        (
            &[NODES, DATA.split("mounts").next().unwrap()],
            &[
                "fence device hypervisor",
                "fence device rack",
                "quorum device qd1",
                "section fenceLevels.node01",
                "service db",
                "service web",
            ],
        ),
    ];
    for (remaining, expected) in cases {
        let remaining = parse(remaining);
        let plan = plan(&sim, &remaining);
        assert!(plan.steps.is_empty(), "{:#?}", plan.steps);
        assert_eq!(omitted(&plan), expected);
        assert_eq!(status(&sim, &remaining).omitted, plan.findings);
        assert_eq!(apply(&sim, &remaining), Some(Verdict::UpToDate));
    }

    let absent =
        one_device + "  rack: {state: absent}\nfenceLevels: {node01: {state: absent}}\nquorumDevice: {state: absent}\n";
    let no_domain = format!("{no_domain}failoverDomains: {{homes: {{state: absent}}}}\n");
    let changes = parse(&[NODES, &absent, &no_domain, SERVICES, &db]);
    assert_eq!(omitted(&plan(&sim, &changes)), [""; 0]);
    assert_eq!(apply(&sim, &changes), Some(Verdict::UpToDate));
    let cib = sim.by_hand(&node("node01"), "cibadmin", &["-Q"]).stdout;
    let cib = cib.split("<status>").next().unwrap();
    assert!(cib.contains("fence_virsh"));
    for removed in ["fence_apc", "fencing-level", "db-on-node01"] {
        assert!(
            !cib.contains(&format!("\"{removed}")) && !cib.contains(&format!("<{removed}")),
            "{removed} is still there: {cib}"
        );
    }
    let conf = sim.by_hand(&node("node01"), "cat", &["/etc/corosync/corosync.conf"]).stdout;
    assert!(!conf.contains("qd1"), "{conf}");
}

#[test]
fn an_omitted_node_stays_a_member() {
    let third = NODES.replace("node02: {id: 2}", "node02: {id: 2}, node03: {id: 3}");
    let device = |plugs: &str| {
        format!(
            "fenceDevices: {{hypervisor: {{agent: fence_virsh, options: {{ip: 192.168.8.1}}, plugs: {{{plugs}}}}}}}\n"
        )
    };
    let all = parse(&[&third, &device("node01: vm1, node02: vm2, node03: vm3"), DATA, SERVICES, DB]);
    let sim = Simulated::new(cluster_gen::blank([&all]));
    assert_eq!(apply(&sim, &all), Some(Verdict::UpToDate));
    let two_plugs = device("node01: vm1, node02: vm2");
    let remaining = parse(&[NODES, &two_plugs, DATA, SERVICES, DB]);
    let [step] = &plan(&sim, &remaining).steps[..] else { panic!("there are other steps") };
    assert_eq!(step.id.0, "node/node03/keep");
    assert_eq!(apply(&sim, &remaining), Some(Verdict::Blocked));
    let removed = NODES.replace("node02: {id: 2}", "node02: {id: 2}, node03: {state: absent}");
    let removed = plan(&sim, &parse(&[&removed, &two_plugs, DATA, SERVICES, DB]));
    assert!(removed.steps.iter().any(|step| step.id.0.starts_with("cib/")), "{:#?}", removed.steps);
}

#[test]
fn omitted_volumes_and_mounts_stay_until_they_are_set_to_absent() {
    const POOL: &str =
        "apiVersion: bricklayer/v1\ncluster: test\ntransport: simulated\nnodes: {node01: {}, node02: {}}\n";
    let volume = "volumes: {data: {replica: 3, arbiter: 1, profile: db-workload, \
                  bricks: [node01:/b/1/b, node02:/b/2/b, node03:/b/3/b]}}\n";
    let pool = POOL.replace("node02: {}", "node02: {}, node03: {}");
    let all = parse(&[&pool, volume, "mounts: {gl: {volume: data, path: /gl, nodes: [node01, node02]}}\n"]);
    let sim = Simulated::new(cluster_gen::blank([&all]));
    assert_eq!(apply(&sim, &all), Some(Verdict::UpToDate));
    let mounted = |sim: &Simulated| sim.world().nodes.values().filter(|node| node.mounts.contains_key("/gl")).count();
    for (remaining, expected) in [(vec![volume], vec!["mount gl"]), (vec![], vec!["mount gl", "volume data"])] {
        let remaining = parse(&[&[pool.as_str()], &remaining[..]].concat());
        let plan = plan(&sim, &remaining);
        assert!(plan.steps.is_empty(), "{:#?}", plan.steps);
        assert_eq!(omitted(&plan), expected);
        assert_eq!(apply(&sim, &remaining), Some(Verdict::UpToDate));
        assert_eq!((mounted(&sim), sim.world().volume("data").is_some()), (2, true));
    }
    let absent = parse(&[&pool, "mounts: {gl: {state: absent}}\nvolumes: {data: {state: absent}}\n"]);
    assert_eq!(risk(&plan(&sim, &absent)).0, Risk::Destructive);
    assert_eq!(apply(&sim, &absent), Some(Verdict::UpToDate));
    assert_eq!((mounted(&sim), sim.world().volume("data").is_some()), (0, false));
    assert!(plan(&sim, &absent).is_empty());
}

#[test]
fn a_hosts_entry_stays_while_a_peer_or_a_brick_uses_its_name() {
    let node_at = |n: u8| format!("node0{n}: {{addresses: {{storage: {{name: node0{n}m, ip: 192.168.9.1{n}}}}}}}");
    let spec_with = |nodes: &[u8], rest: &str| {
        let nodes: Vec<String> = nodes.iter().map(|n| node_at(*n)).collect();
        let head = "apiVersion: bricklayer/v1\ncluster: test\ntransport: simulated\nhosts: managed\n";
        parse(&[head, &format!("nodes: {{{}}}\n", nodes.join(", ")), rest])
    };
    let data = "volumes: {data: {replica: 2, lockstep: false, bricks: [node01:/b/1/b, node02:/b/1/b]}}\n";
    let more = "  more: {options: {performance.cache-size: 64MB}, bricks: [node03:/b/1/b]}\n";
    let all = spec_with(&[1, 2, 3], &format!("{}\n{more}", data.replace("{data:", "\n  data:").replace("]}}", "]}")));
    let sim = Simulated::new(cluster_gen::blank([&all]));
    assert_eq!(apply(&sim, &all), Some(Verdict::UpToDate));
    let remaining = spec_with(&[1, 2], data);
    let has_entry = || {
        assert_eq!(apply(&sim, &remaining), Some(Verdict::UpToDate));
        let hosts = sim.by_hand(&node("node01"), "cat", &["/etc/hosts"]).stdout;
        assert!(hosts.contains("node02m"), "{hosts}");
        hosts.contains("node03m")
    };
    assert!(has_entry());
    assert_eq!(omitted(&plan(&sim, &remaining)), ["peer node03m", "volume more"]);
    for command in [&["volume", "stop", "more"][..], &["volume", "delete", "more"], &["peer", "detach", "node03m"]] {
        assert!(has_entry(), "before {command:?}");
        let args = [&["--mode=script", "--xml"], command].concat();
        assert!(sim.by_hand(&node("node01"), "gluster", &args).stdout.contains("<opRet>0</opRet>"), "{command:?}");
    }
    assert!(!has_entry());
}

#[test]
fn a_forgotten_service_keeps_running_and_is_no_longer_managed() {
    let forget = |name: &str| Some(Request::Forget(crate::model::ServiceName::new(name).unwrap()));
    let managed = |sim: &Simulated| {
        let cib = sim.by_hand(&node("node01"), "cibadmin", &["-Q"]).stdout;
        let (_, tags) = cib.split_once("<tags>").unwrap();
        let ids = tags.split("obj_ref id=\"").skip(1).map(|rest| rest.split('"').next().unwrap().to_owned());
        (ids.collect::<Vec<_>>(), cib.contains("<group id=\"db\""))
    };
    let sim = create_cluster();
    let all = parse(&[CLUSTER, DATA, SERVICES, DB]);
    let report = harness::run(&sim, &all, forget("db")).unwrap();
    assert_eq!(report.verdict, Verdict::Blocked, "the service is still in the spec");
    let remaining = parse(&[CLUSTER, SERVICES]);
    assert_eq!(
        harness::run(&sim, &remaining, forget("dbs")).unwrap().verdict,
        Verdict::Blocked,
        "there is no such service"
    );

    assert_eq!(harness::run(&sim, &remaining, forget("db")).unwrap().verdict, Verdict::UpToDate);
    let others = ["hypervisor", "link-eth0-all", "web", "web-ethmonitor-eth0"];
    assert_eq!(managed(&sim), (others.map(String::from).to_vec(), true));
    assert_eq!(omitted(&plan(&sim, &remaining)), ["volume data"]);
    assert_eq!(apply(&sim, &remaining), Some(Verdict::UpToDate));
    assert_eq!(nodes_running(&sim, "db"), ["node01"]);
    sim.world().cut_power(&node("node01"), None);
    sim.advance(Duration::from_secs(60));
    assert_eq!(nodes_running(&sim, "db"), ["node02"]);
}

#[test]
fn mounting_the_volume_of_a_removed_service_on_all_nodes_is_disruptive() {
    let sim = create_cluster();
    let shared = DATA.replace("replica: 2", "replica: 2, lockstep: false");
    let removed = parse(&[CLUSTER, &shared, SERVICES, "  db: {state: absent}\n"]);
    let is_mount = |step: &&crate::model::PlannedStep| step.id.0.starts_with("mount/data/");
    let first = plan(&sim, &removed);
    let mounts: Vec<_> = first.steps.iter().filter(is_mount).collect();
    assert_eq!(mounts.len(), 2, "{:#?}", first.steps);
    for step in mounts {
        let Work::Run(run) = &step.work else { panic!("{step:#?}") };
        assert_eq!(run.risk, Risk::Disruptive);
        assert!(run.impact.iter().any(|impact| impact.contains("until now, a service mounted /data")), "{step:#?}");
        assert!(matches!(step.state, crate::model::StepState::After(_)), "{step:#?}");
    }
    let mounted = || sim.world().nodes.values().filter(|node| node.mounts.contains_key("/data")).count();
    assert_eq!(apply(&sim, &removed), Some(Verdict::UpToDate));
    assert_eq!((nodes_running(&sim, "db").len(), mounted()), (0, 2));

    let sim = create_cluster();
    let unmounted = with_absent_mount(DATA);
    assert_eq!(
        apply(&sim, &parse(&[CLUSTER, &unmounted, SERVICES, "  db: {state: absent}\n"])),
        Some(Verdict::UpToDate)
    );
    assert!(sim.world().nodes.values().all(|node| !node.mounts.contains_key("/data")));
}

fn with_absent_mount(data: &str) -> String {
    data.replace("{volume: data, path: /data}", "{state: absent}")
}
