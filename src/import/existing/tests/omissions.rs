//! Tests that the report names each setting of a CIB or a volume that the spec lacks.

use super::import;
use crate::desired::{Exception, Resource, check_all};
use crate::import::Draft;
use crate::model::ImportResult;

const CIB: &str = include_str!("../../fixtures/cib.xml");
const VOLUMES: &str = include_str!("../../fixtures/volumes.xml");

/// Imports the fixtures, with `addition` before the first `place` in the CIB.
fn with(additions: &[(&str, &str)]) -> Draft {
    let cib = additions.iter().fold(CIB.to_owned(), |cib, (addition, place)| {
        assert!(cib.contains(place), "{place}");
        cib.replacen(place, &format!("{addition}{place}"), 1)
    });
    import(&[("cib.xml", &cib), ("volumes.xml", VOLUMES)])
}

fn pair(name: &str, value: &str) -> String {
    format!(r#"<nvpair id="new-{name}" name="{name}" value="{value}"/>"#)
}

fn omitted(draft: &Draft) -> Vec<String> {
    let omitted = draft.elements.iter().filter(|element| element.result != ImportResult::Imported);
    omitted.map(|it| format!("{} ({})", it.element, it.reason.as_deref().unwrap())).collect()
}

#[test]
fn a_cluster_that_the_spec_can_express_has_no_omissions() {
    let draft = with(&[]);
    assert_eq!(omitted(&draft), [""; 0]);
    let missing = check_all(&draft.spec).0.into_iter().filter(|finding| finding.code == "missing-fence-option");
    let missing: Vec<_> = missing.filter(|finding| !finding.message.contains("a password")).collect();
    assert_eq!(missing, [], "`ipaddr` and `login` are `ip` and `username`");
}

#[test]
fn each_setting_that_stays_in_the_cib_is_reported() {
    let in_device = r#"<nvpair id="kvm-1""#;
    for (addition, place, expected) in [
        (&*pair("action", "off"), in_device, "nvpair action (it is deprecated; the option `pcmk_reboot_action`"),
        (&pair("pcmk_host_check", "none"), in_device, "nvpair pcmk_host_check (the spec has no equivalent)"),
        (&pair("ssh_options", ""), in_device, "nvpair ssh_options (it is empty)"),
        (&pair("delay", "soon"), in_device, "nvpair delay (bricklayer does not accept it"),
        ("far:guest3;", "mx1:guest1", "nvpair pcmk_host_map (it also lists far,"),
        (&pair("priority", "5"), r#"<nvpair id="imap-1""#, "nvpair priority"),
        (&pair("is-managed", "false"), r#"<nvpair id="dovecot-2""#, "nvpair is-managed"),
        (&pair("rack", "3"), r#"<nvpair id="mx1-1""#, "nvpair rack (the spec has no attributes of nodes)"),
        (r#"on-fail="block" "#, r#"id="vip-monitor""#, "attribute on-fail of op monitor"),
        (r#"timeout="90s" "#, r#"id="kvm-monitor""#, "attribute timeout of op monitor"),
        (r#"description="the address" "#, r#"id="vip""#, "attribute description of primitive vip"),
        (r#"<op id="o" name="reload" interval="0"/>"#, r#"<op id="spool-stop""#, "op reload"),
        (r#"<utilization id="load"/>"#, r#"<instance_attributes id="vip-a""#, "utilization load"),
    ] {
        let draft = with(&[(addition, place)]);
        let omitted = omitted(&draft);
        assert!(omitted.len() == 1 && omitted[0].starts_with(expected), "{expected}: {omitted:?}");
        assert_eq!(draft.spec, with(&[]).spec, "{expected}");
    }
}

#[test]
fn another_monitor_interval_is_mentioned_and_leaves_the_import_complete() {
    let draft = with(&[("2", r#"10s" timeout"#)]);
    assert_eq!(omitted(&draft), [""; 0]);
    assert!(draft.suggestions[0].text.starts_with("check the monitor interval of vip: it stays 210"), "{draft:?}");
}

#[test]
fn a_group_that_a_service_would_describe_wrongly_is_unmanaged() {
    let ban =
        |rsc: &str, node: &str| format!(r#"<rsc_location id="{node}" rsc="{rsc}" node="{node}" score="-INFINITY"/>"#);
    let rule = r##"<rsc_location id="l" rsc="imap"><rule id="r" score="-INFINITY">
        <expression id="e" attribute="#kind" operation="ne" value="container"/></rule></rsc_location>"##;
    let remote = r#"<primitive id="far" class="ocf" provider="pacemaker" type="remote"/>"#;
    let prefers = r#"<rsc_location id="l" rsc="imap" node="far" score="INFINITY"/>"#;
    let (meta, constraints) = (r#"<nvpair id="imap-1""#, "</constraints>");
    let (unordered, stopped) = (pair("ordered", "false"), pair("target-role", "stopped"));
    let nowhere = "its constraints keep it off all nodes of the spec";
    for (additions, expected) in [
        (
            &[(&*unordered, meta), (&stopped, r#"<nvpair id="dovecot-2""#)][..],
            "with `ordered=false`, its resources can start in any order; its resource dovecot has `target-role=Stopped`",
        ),
        (&[(&pair("collocated", "no"), meta)], "with `collocated=false`, its resources can run on different nodes"),
        (&[(&ban("imap", "mx1"), constraints), (&ban("vip", "mx2"), constraints)], nowhere),
        (&[(rule, constraints)], nowhere),
        (
            &[(&pair("symmetric-cluster", "false"), "</cluster_property_set>"), (&ban("imap", "mx1"), constraints)],
            nowhere,
        ),
        (&[(remote, "</resources>"), (prefers, constraints)], "it prefers far, and the spec has no remote nodes"),
    ] {
        let draft = with(additions);
        assert!(omitted(&draft).contains(&format!("group imap ({expected})")), "{:#?}", omitted(&draft));
        assert!(draft.spec.services.is_empty() && draft.spec.mounts.is_empty(), "{expected}");
    }
}

#[test]
fn a_stopped_group_does_not_start_in_a_new_cluster() {
    let draft = with(&[(&pair("target-role", "Stopped"), r#"<nvpair id="imap-1""#)]);
    assert!(!draft.spec.services["imap"].autostart && omitted(&draft).is_empty());
}

#[test]
fn constraints_that_a_failover_domain_would_replace_stay_unmanaged() {
    for node in ["far", "mx1"] {
        let other = format!(r#"<rsc_location id="l" rsc="imap" node="{node}" score="-20"/>"#);
        let draft = with(&[(&other, "</constraints>")]);
        assert_eq!((draft.spec.services["imap"].failover_domain.as_ref(), omitted(&draft).len()), (None, 2));
    }
}

#[test]
fn a_parameter_that_adoption_would_overwrite_is_left_out_or_keeps_its_spelling() {
    let by_rule = format!(
        r#"<instance_attributes id="s"><rule id="r" score="1"/>{}</instance_attributes>"#,
        pair("cidr_netmask", "25")
    );
    let parameters = |draft: &Draft| match &draft.spec.services["imap"].resources[0] {
        Resource::Ocf(ocf) => ocf.parameters.values().cloned().collect::<Vec<_>>(),
        other => panic!("{other:?}"),
    };
    let draft = with(&[(&by_rule, r#"<instance_attributes id="vip-a""#)]);
    assert_eq!(parameters(&draft), ["10.4.1.25"]);
    assert!(omitted(&draft).contains(&"nvpair cidr_netmask (it has several values)".to_owned()));
    assert_eq!(parameters(&import(&[("cib.xml", &CIB.replace("10.4.1.25", "2001:DB8::25"))])), ["24", "2001:DB8::25"]);
}

#[test]
fn with_unmanaged_fence_devices_no_warning_says_that_services_do_not_start() {
    let disabled = format!(r#"<meta_attributes id="m">{}</meta_attributes>"#, pair("target-role", "Stopped"));
    let draft = with(&[("external/", "fence_virsh"), (&disabled, r#"<instance_attributes id="pdu-a""#)]);
    assert!(omitted(&draft).contains(&"primitive pdu (it is disabled)".to_owned()));
    let mut spec = draft.spec;
    assert!(spec.exceptions.contains_key(&Exception::NoFencing));
    spec.services.values_mut().for_each(|service| service.resources.truncate(1));
    let warning = check_all(&spec).0.into_iter().find(|finding| finding.code == "no-fencing").unwrap();
    assert!(warning.message.contains("depends on the fencing that the cluster has"), "{warning:?}");
}

#[test]
fn a_count_that_does_not_belong_to_the_type_of_a_volume_is_ignored() {
    let expected = import(&[("volumes.xml", VOLUMES)]).spec;
    for (field, stale) in [
        ("<disperseCount>0", "<disperseCount>6"),
        ("<redundancyCount>0", "<redundancyCount>2"),
        ("<arbiterCount>0", "<arbiterCount>1"),
        ("<typeStr>", "<stripeCount>2</stripeCount><typeStr>"),
        ("<status>1</status>", "<statusStr>Started</statusStr>"),
    ] {
        assert_eq!(import(&[("volumes.xml", &VOLUMES.replace(field, stale))]).spec, expected, "{stale}");
    }
}

#[test]
fn an_unusual_field_is_reported_and_its_volume_is_imported() {
    for (field, unusual, expected) in [
        ("<transport>0", "<transport>2", "volume spool transport (the spec has only volumes over TCP)"),
        ("<snapshotCount>0", "<snapshotCount>4", "volume spool snapshotCount (the spec has no snapshots)"),
        ("64MB", "", "volume spool option performance.cache-size (it is empty)"),
        ("<name>index", "<name>spool", "volume spool (another volume has the same name)"),
    ] {
        let draft = import(&[("volumes.xml", &VOLUMES.replacen(field, unusual, 1))]);
        assert_eq!(omitted(&draft), [expected]);
        assert_eq!(draft.spec.volumes["spool"].bricks[0].path.as_str(), "/bricks/spool/data");
    }
}
