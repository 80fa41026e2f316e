//! Tests how lost nodes are fenced, and what happens to their service. Recordings of a real cluster are the reference.

use super::*;

#[test]
fn a_node_without_corosync_is_fenced_and_its_service_moves() {
    let sim = started();
    crate::kill_corosync(&mut sim.world(), &node("node01"));
    sim.advance(Duration::from_secs(1));
    assert_as_recorded(&sim, "node01", "crm_mon", MON, "85-node-lost/crm_mon-at-once");
    assert_eq!(started_members(&sim)[0].len(), 3, "the service keeps running without Pacemaker");
    sim.advance(Duration::from_millis(6500));
    let seen = run_ok(&sim, "node02", "crm_mon", MON).stdout;
    assert!(seen.contains("unclean=\"true\"") && seen.contains("status=\"pending\" extended-status=\"1\""), "{seen}");
    assert_eq!(started_members(&sim)[1].len(), 0, "nothing starts before fencing is confirmed");
    for _ in 0..20 {
        sim.advance(Duration::from_millis(500));
        assert!(
            started_members(&sim).iter().filter(|started_members| !started_members.is_empty()).count() <= 1,
            "{:?}",
            started_members(&sim)
        );
    }
    assert_eq!(group_places(&sim, "node02"), on("node02"));
    let seen = run_ok(&sim, "node02", "crm_mon", MON).stdout;
    assert!(seen.contains("target=\"node01\"") && seen.contains("status=\"success\" delegate=\"node02\""), "{seen}");
    sim.advance(Duration::from_secs(20));
    assert!(sim.world().nodes[&node("node01")].is_on(), "node01 boots again");
    assert_eq!(sim.world().fenced[&node("node01")], 1);
    run_ok(&sim, "node01", "systemctl", &["start", "corosync", "pacemaker"]);
    sim.advance(Duration::from_secs(30));
    // Two members with a stickiness of 2000 each outweigh the other node's preference of 1000.
    assert_eq!(group_places(&sim, "node01"), on("node02"), "stickiness keeps the service there");
    let history = |text: &str| {
        let root = Element::parse(text).unwrap();
        let is_compared = |name: &str| !matches!(name, "pacemakerd" | "summary" | "fence_history");
        root.children
            .iter()
            .filter(|c| is_compared(&c.name))
            .map(|c| without_changing_values(&c.print()))
            .collect::<String>()
    };
    let printed = run_ok(&sim, "node01", "crm_mon", MON).stdout;
    assert_eq!(history(&printed), history(&sample("87-returned/crm_mon")));
    assert_eq!(sim.world().fenced[&node("node01")], 1);
}

#[test]
fn a_fence_agent_that_does_not_exist_neither_starts_nor_fences() {
    let sim = empty();
    push(&sim, "node01", &recorded_configuration(|text| text.replace("\"fence_virsh\"", "\"fence_nosuch\"")));
    sim.advance(Duration::from_secs(15));
    let refused = sim.by_hand(&node("node01"), "stonith_admin", &["--reboot", "node02", "--timeout", "60"]);
    let recording = recorded("96-unknown-fence-agent/stonith_admin-reboot").replace("node01", "node02");
    assert!(refused.status == 105 && recording.contains(&refused.stderr), "{refused:?}");
    assert!(sim.world().fenced.is_empty());
    let reported = |crm_mon: &str| {
        let root = Element::parse(crm_mon).unwrap();
        let reason = |list: &str, element: &str, reason: &str| {
            let entry = root.child(list).unwrap().child(element).unwrap();
            [reason, "status", "exitstatus", "exitcode"].map(|name| entry.get(name).map(str::to_owned))
        };
        [reason("failures", "failure", "exitreason"), reason("fence_history", "fence_event", "exit-reason")]
    };
    let printed = run_ok(&sim, "node01", "crm_mon", MON).stdout;
    assert_eq!(reported(&printed), reported(&sample("96-unknown-fence-agent/crm_mon")));
}

#[test]
fn a_service_moves_only_after_fencing_has_succeeded() {
    for mode in [FenceMode::Fails, FenceMode::Hangs] {
        let sim = started();
        sim.world().fence_modes.insert("kvmhost01".to_owned(), mode);
        crate::kill_corosync(&mut sim.world(), &node("node01"));
        sim.advance(Duration::from_secs(90));
        assert_eq!((started_members(&sim)[0].len(), started_members(&sim)[1].len()), (3, 0));
        sim.world().fence_modes.clear();
        sim.advance(Duration::from_secs(80));
        assert_eq!((started_members(&sim)[0].len(), group_places(&sim, "node02")), (0, on("node02")));
    }
}

#[test]
fn a_node_stays_off_if_its_device_only_turns_it_off() {
    let sim = started();
    sim.world().fence_modes.insert("kvmhost01".to_owned(), FenceMode::OnlyOff);
    sim.world().cut_power(&node("node01"), None);
    sim.advance(Duration::from_secs(40));
    assert_eq!(group_places(&sim, "node02"), on("node02"));
    assert!(!sim.world().nodes[&node("node01")].is_on());
}

#[test]
fn one_of_two_nodes_is_fenced_if_they_lose_all_networks() {
    let sim = started();
    sim.world().cut_link(&node("node01"), &node("node02"), Some(60_000));
    sim.advance(Duration::from_secs(40));
    let fenced = sim.world().fenced.clone();
    assert_eq!(fenced.values().sum::<u64>(), 1, "{fenced:?}");
    // Nodes stay members as long as one network connects them.
    let sim = started();
    sim.world().cut_network(&node("node01"), &node("node02"), 2, None);
    sim.advance(Duration::from_secs(40));
    assert!(sim.world().fenced.is_empty());
}

#[test]
fn a_node_is_fenced_if_a_resource_does_not_stop() {
    let sim = started();
    sim.world().node_mut(&node("node01")).unstoppable.insert("service01-mount".to_owned(), "busy".to_owned());
    change(&sim, "node01", "\"target-role\" value=\"Started\"", "\"target-role\" value=\"Stopped\"");
    sim.advance(Duration::from_secs(20));
    assert_eq!(sim.world().fenced.get(&node("node01")), Some(&1));
}

#[test]
fn confirming_that_a_node_is_off_starts_its_service_elsewhere() {
    let sim = started();
    sim.world().fence_modes.insert("kvmhost01".to_owned(), FenceMode::Fails);
    for name in ["node01", "node02"] {
        sim.world().cut_power(&node(name), None);
    }
    sim.world().boot(&node("node01"));
    run_ok(&sim, "node01", "systemctl", &["start", "corosync", "pacemaker"]);
    sim.advance(Duration::from_secs(30));
    assert_eq!(started_members(&sim)[0].len(), 0, "node01 waits for node02");
    run_ok(&sim, "node01", "corosync-cmapctl", &["-s", "quorum.cancel_wait_for_all", "u8", "1"]);
    sim.advance(Duration::from_secs(30));
    assert_eq!(started_members(&sim)[0].len(), 0, "node02 cannot be fenced");
    run_ok(&sim, "node01", "stonith_admin", &["--confirm", "node02"]);
    sim.advance(Duration::from_secs(30));
    assert_eq!(group_places(&sim, "node01"), on("node01"));
}
