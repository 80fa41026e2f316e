//! Tests of importing `cluster.conf` files with commonly used features.

use std::collections::BTreeMap;

use crate::desired::{Lsb, Ocf, Resource};
use crate::import::{Draft, SecretFiles, from_files};
use crate::model::{ImportReport, ImportResult, Source};
use crate::spec;
use crate::view::{TextStyle, import_report::text};

const INIT_SCRIPTS: &str = include_str!("fixtures/init-scripts.conf");
const POWER_SWITCHES: &str = include_str!("fixtures/power-switches.conf");
const MISTAKES: &str = include_str!("fixtures/mistakes.conf");

/// Imports a file, and checks that the written spec is valid and complete.
#[track_caller]
fn import(conf: &str) -> (Draft, String) {
    let source = Source { name: "cluster.conf".to_owned(), text: conf.to_owned() };
    let draft = from_files(&[source], SecretFiles::new("new.secrets")).unwrap();
    let written = spec::write(&draft.spec, &draft.comments);
    let loaded = spec::from_bytes("new.yaml", written.clone().into_bytes());
    assert_eq!(loaded.spec.as_ref(), Some(&draft.spec), "{written}\n{:#?}", loaded.findings);
    (draft, written)
}

fn report(draft: &Draft) -> String {
    let Draft { elements, suggestions, .. } = draft.clone();
    let report = ImportReport { spec: "new.yaml".to_owned(), secrets: Vec::new(), elements, suggestions };
    text(&report, TextStyle { width: 200, ..TextStyle::plain() })
}

#[test]
fn a_cluster_with_init_scripts_is_imported_completely() {
    let (draft, written) = import(INIT_SCRIPTS);
    insta::assert_snapshot!("init_scripts", written);
    assert_eq!(
        report(&draft),
        "cluster.conf:32: changed: if service01 fails to stop, Pacemaker fences the node\n\
         cluster.conf:34: suggested: replace these init scripts with mount and postgresql\n\
         wrote new.yaml: 22 elements imported, 1 changed, 0 dropped\n"
    );
}

#[test]
fn fence_levels_shared_scripts_and_passwords_are_imported() {
    let (draft, written) = import(POWER_SWITCHES);
    insta::assert_snapshot!("power_switches", format!("{written}\n{}", report(&draft)));
    let secrets: Vec<_> = draft.secrets.values().iter().map(|(file, value)| (file.as_str(), value.as_str())).collect();
    assert_eq!(secrets, [("bmc1.password", "first & secret"), ("bmc2.password", "second-secret")]);
    assert!(!written.contains("secret\"") && !report(&draft).contains("second-secret"));
}

#[test]
fn undefined_and_invalid_names_are_reported_and_everything_else_is_imported() {
    let (draft, written) = import(MISTAKES);
    insta::assert_snapshot!("mistakes", format!("{written}\n{}", report(&draft)));
}

#[test]
fn resources_start_as_in_rgmanager() {
    let (draft, _) = import(MISTAKES);
    let service = draft.spec.services.values().next().unwrap();
    let names = service.resources.iter().map(|resource| match resource {
        Resource::Ocf(Ocf { agent, .. }) => agent.as_str(),
        Resource::Lsb(Lsb { script, .. }) => script.as_str(),
        _ => "ip",
    });
    assert_eq!(names.collect::<Vec<_>>(), ["heartbeat:Filesystem", "heartbeat:exportfs", "ip", "late"]);
}

#[test]
fn the_report_has_every_element_once() {
    for conf in [INIT_SCRIPTS, POWER_SWITCHES, MISTAKES] {
        // A second, much simpler parser: every `<` before a letter starts an element.
        let mut expected = BTreeMap::new();
        for (line, text) in (1..).zip(conf.lines()) {
            for tag in text.split('<').skip(1).filter(|tag| tag.starts_with(|c: char| c.is_ascii_alphabetic())) {
                let name: String = tag.chars().take_while(|c| c.is_ascii_alphanumeric() || "-_".contains(*c)).collect();
                *expected.entry((line, name)).or_insert(0) += 1;
            }
        }
        let mut reported = BTreeMap::new();
        for element in import(conf).0.elements {
            let name = element.element.split(' ').next().unwrap().to_owned();
            *reported.entry((element.line.unwrap(), name)).or_insert(0) += 1;
            assert_eq!(element.reason.is_none(), element.result == ImportResult::Imported, "{element:?}");
        }
        assert_eq!(reported, expected);
    }
}

#[test]
fn passwords_in_unusual_places_stay_out_of_the_spec() {
    let (draft, written) = import(
        r#"<cluster name="c"><clusternodes><clusternode name="a" nodeid="1">
          <fence><method name="1"><device name="bmc" passwd="hunter2"/></method></fence>
        </clusternode></clusternodes>
        <fencedevices><fencedevice name="bmc" agent="fence_ipmilan" passwd_script="echo hunter3"/></fencedevices>
        <rm><service name="s">
          <netfs host="nas" export="x" fstype="cifs" mountpoint="/x" options="user=a,password=hunter4"/>
        </service></rm></cluster>"#,
    );
    assert!(!written.contains("hunter") && !report(&draft).contains("hunter"), "{written}");
    assert_eq!(draft.secrets.values()["bmc.password"], "hunter2");
    assert!(report(&draft).contains("`options` was left out"));
}

#[test]
fn names_with_a_meaning_in_yaml_give_a_valid_spec() {
    let (draft, _) = import(&INIT_SCRIPTS.replace("service01", "null").replace("node02h", "a&#13;b: c"));
    assert!(draft.spec.services.contains_key("null") && draft.spec.nodes.contains_key("a-b--c"));
}

#[test]
fn fence_levels_that_cannot_be_imported_are_reported() {
    let text = POWER_SWITCHES.replace("shop1.example.com", "1st.example.com");
    assert_eq!(import(&text).0.spec.fence_levels.len(), 2);
    let eight = |element: &str| (1..=8).map(|n| element.replace('#', &n.to_string())).collect::<String>();
    let methods = eight("<method name='m#'><device name='spare#' port='1'/></method>") + "</fence>";
    let devices = eight("<fencedevice name='spare#' agent='fence_apc' ipaddr='10.0.9.#'/>") + "</fencedevices>";
    let (draft, written) = import(&text.replacen("</fence>", &methods, 1).replace("</fencedevices>", &devices));
    assert_eq!(draft.spec.fence_levels.len(), 1, "{written}");
    assert!(report(&draft).contains("until you add `fenceLevels` for 1st"), "{}", report(&draft));
    assert!(written.contains("`fenceLevels`"), "{written}");
}

#[test]
fn each_attribute_that_is_left_out_is_reported() {
    insta::assert_snapshot!("attributes", report(&import(include_str!("../fixtures/cluster.conf")).0));
}

#[test]
fn the_number_of_an_export_does_not_depend_on_its_position() {
    let services = |conf: &str| import(conf).0.spec.services;
    assert_eq!(services(&MISTAKES.replace("<clusternodes>", "<logging/><clusternodes>")), services(MISTAKES));
}

#[test]
fn a_node_that_loses_its_fence_device_is_reported() {
    let (draft, _) = import(&INIT_SCRIPTS.replace("vm02", "vm01"));
    let expected = "cluster.conf:15: dropped: device kvmhost01 (in the spec, kvmhost01 cannot fence node02h)";
    assert!(report(&draft).contains(expected), "{}", report(&draft));
}

#[test]
fn a_node_name_in_upper_case_is_the_same_node() {
    let conf = INIT_SCRIPTS.replace(r#"domainnode name="node01h"#, r#"domainnode name="NODE01H"#);
    let conf = conf.replace("</clusternodes>", r#"<clusternode name="Node02h"/></clusternodes>"#);
    assert_eq!(import(&conf).0.spec, import(INIT_SCRIPTS).0.spec);
}
