//! Tests the parsers with recorded output of Pacemaker's programs, and the configurations that bricklayer creates.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::*;
use crate::model::{
    Agent, CibField, CibPart, DesiredGroup, Difference, Fencer, FieldKind, Gate, GateStrength, NodeName, Operation,
    PacemakerConfig, Primitive, Role, Score, ServiceName,
};
use crate::tools::recorded_output;
use crate::tools::xml::Element;

fn recorded_state(name: &str) -> PartitionState {
    (state().read)(&recorded_output::read(name)).unwrap()
}

fn recorded_cib(name: &str) -> Cib {
    (cib().read)(&recorded_output::read(name)).unwrap()
}

fn node(name: &str) -> NodeName {
    NodeName::new(name).unwrap()
}

/// A service with one IP address, preferred on node01.
fn config() -> PacemakerConfig {
    let operation = |name, interval| Operation { name, interval, timeout: Duration::from_secs(20), on_fail: None };
    let ip = Primitive {
        id: "service01-ip".into(),
        agent: Agent::Ocf("heartbeat".into(), "IPaddr2".into()),
        parameters: [("ip".to_owned(), "192.168.7.99".to_owned())].into(),
        meta: BTreeMap::new(),
        operations: vec![operation("start", None), operation("monitor", Some(Duration::from_secs(10)))],
    };
    let service = DesiredGroup {
        relations: [].into(),
        avoidance: 1000,
        moves_leader: false,
        adopted_gateway_rule: None,
        id: ServiceName::new("service01").unwrap(),
        adopted: false,
        meta: [("resource-stickiness", "2000".to_owned())].into(),
        initial_role: Role::Stopped,
        role: None,
        members: vec![ip],
        node_scores: [(node("node01"), Score::Points(101_000)), (node("node02"), Score::Points(100_000))].into(),
        gates: BTreeMap::new(),
        requested: BTreeMap::new(),
    };
    let fencer = Fencer {
        id: "kvmhost01".into(),
        adopted: false,
        agent: "fence_virsh".into(),
        parameters: [("ip".to_owned(), "192.168.8.1".to_owned())].into(),
        meta: [("resource-stickiness", "1".to_owned())].into(),
        operations: Vec::new(),
    };
    PacemakerConfig {
        properties: [("stonith-enabled", "true".to_owned()), ("dc-deadtime", String::new())].into(),
        fencers: vec![fencer],
        levels: [(node("node01"), vec![vec!["kvmhost01".to_owned()]])].into(),
        watchers: Vec::new(),
        services: vec![service],
        frozen: BTreeSet::new(),
        saved_services: None,
    }
}

#[test]
fn parses_the_members_the_quorum_and_the_node_of_a_service() {
    let state = recorded_state("76-service-started/crm_mon.txt");
    assert!(state.dc.is_some() && state.quorate && !state.maintenance);
    let online: Vec<_> =
        state.members.iter().filter(|member| member.online).map(|member| member.name.as_str()).collect();
    assert_eq!(online, ["node01", "node02"]);
    assert_eq!(state.owner("service01"), Some("node01"));
    assert!(!state.is_group_stopped("service01"));
    let state = recorded_state("77-service-stopped/crm_mon.txt");
    assert!(state.is_group_stopped("service01") && state.owner("service01").is_none());
}

#[test]
fn a_stopped_pacemaker_is_an_error_and_not_an_empty_cluster() {
    for name in ["70-cluster-off/crm_mon.txt", "70-cluster-off/cibadmin-Q.txt"] {
        let output = recorded_output::read(name);
        assert_eq!((state().read)(&output).unwrap_err(), ReadError::Off(DAEMON), "{name}");
        assert_eq!((cib().read)(&output).unwrap_err(), ReadError::Off(DAEMON), "{name}");
    }
    let without_dc = recorded_state("73-no-dc-yet/crm_mon.txt");
    assert!(without_dc.dc.is_none() && !without_dc.quorate);
}

#[test]
fn a_lost_node_is_unclean_until_it_is_fenced() {
    let lost = recorded_state("85-node-lost/node02.crm_mon.txt");
    assert!(lost.member("node01").is_some_and(|member| member.unclean), "{lost:#?}");
    let fenced = recorded_state("86-fenced/node02.crm_mon.txt");
    assert!(fenced.member("node01").is_some_and(|member| !member.unclean && !member.online));
    let event = fenced.fenced.iter().find(|event| event.status == "success").unwrap();
    assert_eq!((event.target.as_str(), event.action.as_str()), ("node01", "reboot"));
    assert!(event.completed.is_some());
}

#[test]
fn parses_the_operation_and_the_reason_of_a_failure() {
    let state = recorded_state("84-resource-cannot-start/crm_mon.txt");
    let start = state.failures.iter().find(|failure| failure.task == "start").unwrap();
    assert_eq!((start.resource.as_str(), start.status.as_str()), ("service01-postgresql", "error"));
    assert_eq!(start.reason, "Can't start PostgreSQL.");
}

#[test]
fn recognises_maintenance_mode_and_constraints_from_manual_moves() {
    assert!(recorded_state("81-maintenance/crm_mon.txt").maintenance);
    let moved = recorded_cib("78-moved/cibadmin-Q.txt");
    assert!(
        moved.leftover_constraints().iter().any(|stray| stray.get("rsc") == Some("service01")),
        "{:?}",
        moved.leftover_constraints()
    );
    let before = recorded_cib("76-service-started/cibadmin-Q.txt");
    assert!(before.leftover_constraints().is_empty() && before.quorate);
}

#[test]
fn applying_a_document_twice_changes_nothing_and_foreign_resources_stay() {
    let before = recorded_cib("76-service-started/cibadmin-Q.txt").configuration;
    let applied = candidate(&before, &config());
    assert!(!changes(&before, &applied).is_empty());
    // The recorded cluster has a fence device and a service with the same IDs. They are replaced.
    assert_eq!(candidate(&applied, &config()), applied);
    assert_eq!(changes(&applied, &candidate(&applied, &config())), []);
    let foreign = Element::new("primitive").with("id", "foreign").with("class", "ocf").with("type", "Dummy");
    let mut with_foreign = applied.clone();
    with_foreign.child_mut("resources").children.insert(0, foreign.clone());
    let applied_again = candidate(&with_foreign, &config());
    assert!(applied_again.child("resources").unwrap().children.contains(&foreign));
    // Managed objects that are no longer desired are removed, with their constraints and fencing levels.
    let empty = candidate(&with_foreign, &PacemakerConfig::default());
    let remaining: Vec<&str> = empty.child("resources").unwrap().children.iter().map(Element::id).collect();
    assert_eq!(remaining, ["foreign"]);
    let constraints = &empty.child("constraints").unwrap().children;
    assert!(constraints.iter().all(|constraint| !constraint.id().starts_with("service01")));
    assert!(empty.child("fencing-topology").is_none());
}

#[test]
fn a_frozen_service_keeps_its_resources_and_constraints() {
    let gate = Gate { watcher: Some("healgate-data00".to_owned()), force: GateStrength::Strict };
    let mut gated = config();
    gated.services[0].gates.insert("healgate-data00".to_owned(), gate);
    let before = candidate(&Element::new("configuration"), &gated);
    let mut changed = config();
    changed.services[0].meta.insert("resource-stickiness", "1".to_owned());
    changed.services[0].node_scores.clear();
    assert!(!changes(&before, &candidate(&before, &changed)).is_empty());
    let frozen = BTreeSet::from([changed.services[0].id.clone()]);
    let changed = PacemakerConfig { frozen: frozen.clone(), ..changed };
    assert_eq!(changes(&before, &candidate(&before, &changed)), []);
    let removed = PacemakerConfig { services: Vec::new(), ..changed };
    assert_eq!(changes(&before, &candidate(&before, &removed)), []);
}

#[test]
fn a_resource_is_not_managed_because_its_id_starts_like_a_managed_one() {
    let mut configuration = candidate(&Element::new("configuration"), &config());
    let foreign = Element::new("primitive").with("id", "kvmhost01-2").with("class", "ocf").with("type", "Dummy");
    configuration.child_mut("resources").children.push(foreign);
    let owned = owned_resources(&configuration);
    assert!(owned.contains("kvmhost01") && owned.contains("service01-ip") && !owned.contains("kvmhost01-2"));
}

#[test]
fn a_new_service_gets_its_initial_role_and_keeps_later_changes() {
    let empty = Element::new("configuration");
    let first = candidate(&empty, &config());
    let role = |configuration: &Element| {
        let cib = Cib {
            feature_set: Vec::new(),
            not_installed: Vec::new(),
            admin_epoch: 0,
            epoch: 1,
            leaving: super::Leaving::default(),
            quorate: true,
            configuration: configuration.clone().into(),
            attributes: BTreeMap::new(),
        };
        cib.meta("service01", "target-role").map(str::to_owned)
    };
    assert_eq!(role(&first).as_deref(), Some("Stopped"));
    let enabled = with_request(&first, &DesiredGroup { role: Some(Role::Started), ..config().services.remove(0) });
    assert_eq!(role(&enabled).as_deref(), Some("Started"));
    assert_eq!(changes(&enabled, &candidate(&enabled, &config())), []);
}

#[test]
fn a_request_changes_only_what_it_needs_and_leaves_no_constraint_behind() {
    let before = candidate(&Element::new("configuration"), &config());
    let mut group = config().services.remove(0);
    group.node_scores.insert(node("node02"), Score::Always);
    let moving = with_request(&before, &group);
    let changed = changes(&before, &moving);
    let field =
        CibField { object: "service01-on-node02".into(), service: None, part: CibPart::Parameter("score".into()) };
    let score = Difference::changed("score", "100000", "INFINITY").of_kind(FieldKind::Cib(field.into()));
    assert_eq!(
        changed.iter().map(|change| (change.object.as_str(), &change.fields[..])).collect::<Vec<_>>(),
        [("service01-on-node02", &[score][..])]
    );
    assert_eq!(with_request(&moving, &config().services[0]), before);
    let frozen = with_request(
        &before,
        &DesiredGroup { requested: [("maintenance", "true")].into(), ..config().services.remove(0) },
    );
    let thawed = with_request(
        &frozen,
        &DesiredGroup { requested: [("maintenance", "false")].into(), ..config().services.remove(0) },
    );
    assert_ne!(frozen, before);
    assert_eq!(changes(&before, &thawed), []);
}

#[test]
fn parses_the_parameters_of_a_fence_agent() {
    let metadata =
        (metadata("fence_virsh").read)(&recorded_output::read("70-cluster-off/fence_virsh-metadata.txt")).unwrap();
    assert!(metadata.parameters.contains_key("identity_file") && metadata.parameters.contains_key("password_script"));
    assert_eq!(metadata.parameters.get("ip"), Some(&true));
    assert_eq!(metadata.parameters.get("ipaddr"), Some(&false), "deprecated names are not required");
}

/// The test's CIB configuration after a user has replaced the `target-role` of its service with `attribute`.
fn edited_by_hand(attribute: Option<(&str, &str)>) -> Element {
    let mut configuration = candidate(&Element::new("configuration"), &config());
    let pairs = &mut configuration.child_mut("resources").child_mut("group").child_mut("meta_attributes").children;
    pairs.retain(|pair| pair.get("name") != Some("target-role"));
    pairs.extend(attribute.map(|(name, value)| meta::pair("by-hand", name, value)));
    configuration
}

#[test]
fn a_service_keeps_running_after_pcs_has_enabled_it_by_deleting_its_role() {
    let enabled = edited_by_hand(None);
    assert_eq!(changes(&enabled, &candidate(&enabled, &config())), []);
}

#[test]
fn a_service_is_frozen_by_any_spelling_of_a_boolean() {
    let mut cib = recorded_cib("82-frozen/cibadmin-Q.txt");
    for (name, value, is_frozen) in
        [("maintenance", "on", true), ("is-managed", "No", true), ("maintenance", "0", false)]
    {
        cib.configuration = edited_by_hand(Some((name, value))).into();
        assert_eq!(cib.is_frozen("service01"), is_frozen, "{name}={value}");
    }
}
