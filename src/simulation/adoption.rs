//! Checks that a cluster which bricklayer did not build is adopted without any change to it.

use std::time::Duration;

use super::{cluster_gen, harness, node};
use crate::desired::Spec;
use crate::model::{Allow, Facts, Intent, Plan, Request, ServiceName, Verdict, Work};
use crate::run::observe::observe;
use crate::transport::simulated::{Element, File, Simulated};

/// A spec as `bricklayer import` writes it: every setting has the value of the existing cluster.
const EXISTING: &str = "\
apiVersion: bricklayer/v1
cluster: test
transport: simulated
tls: false
nodes: {node01: {id: 1}, node02: {id: 2}}
volumes:
  data:
    replica: 2
    clients: ['*']
    verify: never
    lockstep: false
    bricks: [node01:/bricks/data/brick, node02:/bricks/data/brick]
    options: {network.ping-timeout: 42, client.tcp-user-timeout: 0, performance.cache-size: 64MB}
mounts:
  data: {volume: data, path: /data}
  shared: {volume: data, path: /srv/shared, options: [log-level=WARNING]}
fenceDevices:
  st_kvm: {agent: fence_virsh, options: {ip: 192.168.8.1, username: root}, plugs: {node01: vm1, node02: vm2}}
services:
  g_db:
    healGate: off
    resources:
      - ip: {id: vip, address: 192.168.7.99/24, monitorLink: false, timeouts: {start: 20s, stop: 20s, monitor: 20s}}
      - mount: {name: data, id: fs.data, timeouts: {start: 20s, stop: 20s, monitor: 40s}}
exceptions: {operation-timeout: as in the existing cluster}
";

fn parse(text: &str) -> Spec {
    let loaded = crate::spec::from_bytes("test.yaml", text.as_bytes().to_vec());
    loaded.spec.unwrap_or_else(|| panic!("{:?}", loaded.findings))
}

fn plan(sim: &Simulated, spec: &Spec) -> Plan {
    let intent = Intent { allow: Allow::all(), ..Intent::default() };
    harness::with_paused_clock(observe(spec, &intent, sim, &harness::WorldClock(sim), &mut Facts::default()))
}

/// A cluster as people build it with `gluster`, `pcs` and an editor. Nothing in it is from bricklayer.
fn built_by_hand() -> Simulated {
    built_by_hand_like(EXISTING)
}

fn built_by_hand_like(spec: &str) -> Simulated {
    let spec = parse(spec);
    let sim = Simulated::new(cluster_gen::blank([&spec]));
    sim.world().packages.insert("nginx".to_owned(), ["nginx.service".to_owned()].into());
    assert_eq!(harness::run(&sim, &spec, None).map(|report| report.verdict), Some(Verdict::UpToDate));
    let fstab = "node01:/data /srv/shared glusterfs defaults,_netdev,log-level=WARNING 0 0\n";
    for machine in sim.world().nodes.values_mut() {
        machine.files.retain(|path, _| !path.contains(".mount") && !path.contains("bricklayer"));
        machine.files.insert("/etc/fstab".to_owned(), File::new(fstab, "644"));
        let conf = machine.files.get_mut("/etc/corosync/corosync.conf").unwrap();
        conf.text = conf.text.replace("# bricklayer: cluster test\n", "").replace("token: 3000", "token: 1000");
        machine.sealed.clear();
        for volume in &mut machine.glusterd.volumes {
            volume.options.retain(|(name, _)| name == "performance.cache-size");
        }
        let cib = machine.pacemaker.cib.as_mut().unwrap();
        let text = cib.configuration.print();
        let (before, rest) = text.split_once("<tags>").unwrap();
        let (_, after) = rest.split_once("</tags>").unwrap();
        let text = format!("{before}{after}")
            .replace("timeout=\"20s\"", "timeout=\"20\"")
            .replace("localhost:/data", "node01:/data")
            .replace("st_kvm-options-", "options_")
            .replace("resource-stickiness", "description");
        let mut configuration = Element::parse(&text).unwrap();
        configuration.child_mut("crm_config").children.retain(|set| !set.id().starts_with("bricklayer"));
        cib.configuration = configuration.into();
    }
    // Pacemaker restarts what has other parameters now.
    sim.advance(Duration::from_secs(60));
    sim
}

/// Changes Pacemaker's configuration as an administrator does.
fn edit_cib(sim: &Simulated, edit: impl Fn(&str) -> String) {
    for machine in sim.world().nodes.values_mut() {
        let cib = machine.pacemaker.cib.as_mut().unwrap();
        cib.configuration = Element::parse(&edit(&cib.configuration.print())).unwrap().into();
    }
}

fn cib(sim: &Simulated) -> String {
    sim.by_hand(&node("node01"), "cibadmin", &["-Q"]).stdout
}

fn apply(sim: &Simulated, spec: &Spec) {
    let report = harness::run(sim, spec, None).unwrap();
    assert_eq!(report.verdict, Verdict::UpToDate, "{:#?}", report.left);
    assert!(plan(sim, spec).is_empty(), "{:#?}", plan(sim, spec).steps);
}

/// The changes that a plan shows, as `field: old → new`.
fn differences(plan: &Plan) -> Vec<String> {
    let all = plan.steps.iter().flat_map(|step| &step.why);
    let value = |value: &Option<String>| value.clone().unwrap_or_default();
    all.map(|change| format!("{}: {} → {}", change.field, value(&change.from), value(&change.to))).collect()
}

#[test]
fn adopting_a_cluster_changes_nothing_but_the_record_of_what_bricklayer_manages() {
    let (sim, spec) = (built_by_hand(), parse(EXISTING));
    let first = plan(&sim, &spec);
    assert!(first.is_up_to_date() && !first.is_empty(), "{:#?}", first.steps);
    assert_eq!(first.adopts().collect::<Vec<_>>(), ["volume data", "g_db", "st_kvm"]);
    let resources = |sim: &Simulated| {
        let world = sim.world();
        let cib = world.nodes[&node("node01")].pacemaker.cib.clone().unwrap();
        let running: Vec<_> = world.nodes.values().map(|machine| machine.resources.clone()).collect();
        let sections = ["resources", "constraints"].map(|section| cib.configuration.child(section).cloned());
        (running, sections, world.nodes[&node("node01")].files.clone())
    };
    let before = resources(&sim);
    let report = harness::run(&sim, &spec, None).unwrap();
    assert_eq!(report.verdict, Verdict::UpToDate);
    assert_eq!(report.done.iter().map(|step| step.adopted).sum::<Option<usize>>(), Some(3));
    let after = resources(&sim);
    assert_eq!((before.0, before.1), (after.0, after.1));
    assert_eq!(before.2.keys().collect::<Vec<_>>(), after.2.keys().collect::<Vec<_>>());
    assert!(plan(&sim, &spec).is_empty());
}

#[test]
fn an_adopted_cluster_keeps_the_timeout_of_its_watchdog() {
    let with = |watchdog| format!("{}watchdog: {watchdog}\n", EXISTING.replace("{id: 2}", "{id: 2}, node03: {id: 3}"));
    let sim = built_by_hand_like(&with("{timeout: 15s}"));
    let first = plan(&sim, &parse(&with("{}")));
    assert_eq!(differences(&first), [""; 0]);
    assert!(first.is_up_to_date(), "{:#?}", first.steps);
}

#[test]
fn an_adopted_unit_keeps_its_suffix() {
    let unit = "      - systemd: {id: web, unit: nginx.service, packages: [nginx]}\nexceptions:";
    let text = EXISTING.replace("exceptions:", unit);
    let sim = built_by_hand_like(&text);
    edit_cib(&sim, |cib| cib.replace(r#"type="nginx""#, r#"type="nginx.service""#));
    sim.advance(Duration::from_secs(60));
    assert_eq!(differences(&plan(&sim, &parse(&text))), [""; 0]);
    apply(&sim, &parse(&text));
    assert!(cib(&sim).contains(r#"type="nginx.service""#));
}

#[test]
fn an_adopted_service_on_ipv6_keeps_its_parameters_and_their_spelling() {
    let address = |id| format!("{{id: {id}, addresses: {{storage: 'fd00:9::1{id}'}}}}");
    let text = EXISTING.replace("{id: 1}", &address(1)).replace("{id: 2}", &address(2));
    let text = text.replace("192.168.7.99/24", "'fd00:9::99/64'");
    let sim = built_by_hand_like(&text);
    edit_cib(&sim, |cib| cib.replace("fd00:9::99", "FD00:9:0::99").replace("preferred_lft", "arp_interval"));
    for machine in sim.world().nodes.values_mut() {
        let conf = machine.files.get_mut("/etc/corosync/corosync.conf").unwrap();
        conf.text = conf.text.replace("fd00:9::", "FD00:9:0::");
        for volume in &mut machine.glusterd.volumes {
            volume.options.push(("transport.address-family".to_owned(), "inet6".to_owned()));
        }
    }
    sim.advance(Duration::from_secs(60));
    let first = plan(&sim, &parse(&text));
    assert!(first.is_up_to_date(), "{:#?}", first.steps);
}

#[test]
fn an_edit_of_an_adopted_cluster_changes_only_that_setting() {
    let edited =
        parse(&EXISTING.replace("cache-size: 64MB", "cache-size: 128MB").replace("monitor: 40s", "monitor: 90s"));
    let expected = ["performance.cache-size: 64MB → 128MB", "g_db monitor timeout: 40s → 90s"];
    let sim = built_by_hand();
    for adopts_first in [false, true] {
        if adopts_first {
            assert_eq!(
                harness::run(&sim, &parse(EXISTING), None).map(|report| report.verdict),
                Some(Verdict::UpToDate)
            );
        }
        let changes = differences(&plan(&sim, &edited));
        assert_eq!(changes.len(), 2, "{changes:?}");
        assert_eq!(changes[0], expected[0]);
        assert!(changes[1].ends_with("40s → 90s"), "{changes:?}");
    }
    assert_eq!(harness::run(&sim, &edited, None).map(|report| report.verdict), Some(Verdict::UpToDate));
    assert!(plan(&sim, &edited).is_empty());
}

/// The node that has the floating address.
fn owner(sim: &Simulated) -> String {
    let world = sim.world();
    let on = world.nodes.iter().find(|(_, machine)| machine.resources.contains_key("vip"));
    on.map(|(name, _)| name.to_string()).unwrap()
}

#[test]
fn a_service_that_was_forgotten_and_added_again_stays_on_its_node_when_it_restarts() {
    let domains = "failoverDomains: {db: {nodes: {node01: 1, node02: 2}, ordered: true}}\nservices:";
    let spec = EXISTING.replace("services:", domains).replace("healGate: off", "healGate: off\n    failoverDomain: db");
    let (without, _) = spec.split_once("services:").unwrap();
    let (spec, without) = (parse(&spec), parse(without));
    let sim = Simulated::new(cluster_gen::blank([&spec]));
    let name = ServiceName::new("g_db").unwrap();
    let (forget, restart) = (Request::Forget(name.clone()), Request::Restart(name));
    for (spec, request) in [(&spec, None), (&without, Some(forget)), (&spec, None), (&spec, Some(restart))] {
        let report = harness::run(&sim, spec, request).unwrap();
        assert_eq!(report.verdict, Verdict::UpToDate, "{:#?}", report.left);
    }
    sim.advance(Duration::from_secs(60));
    assert_eq!(owner(&sim), "node01");
}

#[test]
fn an_adopted_service_fails_back_only_if_the_spec_says_so() {
    let sim = built_by_hand();
    edit_cib(&sim, |text| {
        let sticky = "<meta_attributes id=\"own\"><nvpair id=\"own-1\" name=\"resource-stickiness\" value=\"100\"/></meta_attributes>";
        let place = "<rsc_location id=\"likes\" rsc=\"g_db\" node=\"node01\" score=\"50\"/>";
        let text = text.replace("<group id=\"g_db\">", &format!("<group id=\"g_db\">{sticky}"));
        let text = text.replace("<constraints/>", "<constraints></constraints>");
        text.replace("</constraints>", &format!("{place}</constraints>"))
    });
    let spec = |ranks: [u8; 2], failback: bool| {
        let [one, two] = ranks;
        let domain = format!("{{ordered: true, failback: {failback}, nodes: {{node01: {one}, node02: {two}}}}}");
        let text = EXISTING.replace("services:", &format!("failoverDomains: {{db: {domain}}}\nservices:"));
        let text = text.replace("exceptions: {", "exceptions: {failback-before-heal: a test, ");
        parse(&text.replace("healGate: off", "healGate: off\n    failoverDomain: db"))
    };
    assert_eq!(differences(&plan(&sim, &spec([1, 2], false))), [""; 0], "it is like this already");
    // The scores of the new order are higher than the stickiness.
    for (ranks, failback) in [([2, 1], false), ([2, 1], true), ([1, 2], false)] {
        let spec = spec(ranks, failback);
        apply(&sim, &spec);
        let best = if ranks[0] == 1 { "node01" } else { "node02" };
        let other = if best == "node01" { "node02" } else { "node01" };
        for host in [best, other] {
            let request = Request::Relocate(ServiceName::new("g_db").unwrap(), node(host));
            harness::run(&sim, &spec, Some(request));
        }
        sim.advance(Duration::from_secs(60));
        assert_eq!(owner(&sim), if failback { best } else { other }, "{ranks:?} {failback}");
    }
}

#[test]
fn the_recovery_of_an_adopted_service_can_be_changed_and_changed_back() {
    let sim = built_by_hand();
    apply(&sim, &parse(EXISTING));
    let before = cib(&sim).matches("on-fail").count();
    apply(&sim, &parse(&EXISTING.replace("healGate: off", "healGate: off\n    recovery: disable")));
    assert_eq!(cib(&sim).matches("on-fail=\"stop\"").count(), before + 4, "{}", cib(&sim));
    apply(&sim, &parse(EXISTING));
    assert_eq!(cib(&sim).matches("on-fail").count(), before, "{}", cib(&sim));
}

#[test]
fn fencing_that_was_turned_on_after_the_import_stays_on() {
    let fencing = "fencing: {none: it is off in the existing cluster}\nservices:";
    let spec: Vec<&str> =
        EXISTING.lines().filter(|line| !line.contains("fenceDevices") && !line.contains("st_kvm")).collect();
    let spec = parse(&spec.join("\n").replace("services:", fencing));
    assert!(!differences(&plan(&built_by_hand(), &spec)).iter().any(|change| change.contains("stonith-enabled")));
}

#[test]
fn an_adopted_service_can_be_relocated_and_stays_there() {
    let (sim, spec) = (built_by_hand(), parse(EXISTING));
    let other = if owner(&sim) == "node01" { "node02" } else { "node01" };
    let request = Request::Relocate(ServiceName::new("g_db").unwrap(), node(other));
    let report = harness::run(&sim, &spec, Some(request)).unwrap();
    assert_eq!(report.verdict, Verdict::UpToDate, "{:#?}", report.left);
    sim.advance(Duration::from_secs(60));
    assert_eq!(owner(&sim), other);
    let constraints = sim.by_hand(&node("node01"), "cibadmin", &["-Q"]).stdout;
    assert!(!constraints.contains("score=\"INFINITY\""), "{constraints}");
}

#[test]
fn a_spec_that_lacks_a_resource_of_an_existing_group_removes_nothing() {
    let without_mount = EXISTING.lines().filter(|line| !line.contains("id: fs.data")).collect::<Vec<_>>().join("\n");
    let steps = plan(&built_by_hand(), &parse(&without_mount)).steps;
    let blocked = steps.iter().find(|step| step.id.0 == "cib/test/configure").unwrap();
    assert!(matches!(&blocked.work, Work::Blocked(why) if why.because.contains("fs.data")), "{blocked:#?}");
}

fn set_meta_of_service(sim: &Simulated, name: &str, value: &str) {
    let group = "<group id=\"g_db\">";
    let pair = format!("<nvpair id=\"own-1\" name=\"{name}\" value=\"{value}\"/>");
    edit_cib(sim, |text| text.replace(group, &format!("{group}<meta_attributes id=\"own\">{pair}</meta_attributes>")));
}

#[test]
fn without_failback_an_adopted_service_stays_on_a_node_that_gets_the_worst_of_three_priorities() {
    let three = EXISTING.replace("{id: 2}", "{id: 2}, node03: {id: 3}").replace("vm2", "vm2, node03: vm3");
    let sim = built_by_hand_like(&three);
    // Enough against the next priority, but not against the one after that.
    set_meta_of_service(&sim, "resource-stickiness", "600");
    let before = owner(&sim);
    let others: Vec<&str> = ["node01", "node02", "node03"].into_iter().filter(|name| *name != before).collect();
    let domain = format!("{{ordered: true, nodes: {{{}: 1, {}: 2, {before}: 3}}}}", others[0], others[1]);
    let text = three.replace("services:", &format!("failoverDomains: {{db: {domain}}}\nservices:"));
    apply(&sim, &parse(&text.replace("healGate: off", "healGate: off\n    failoverDomain: db")));
    sim.advance(Duration::from_secs(60));
    assert_eq!(owner(&sim), before);
}

#[test]
fn a_target_role_in_lower_case_is_no_change() {
    let sim = built_by_hand();
    set_meta_of_service(&sim, "target-role", "started");
    let plan = plan(&sim, &parse(EXISTING));
    assert!(plan.is_up_to_date(), "{:#?}", plan.steps);
}
