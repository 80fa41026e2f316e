//! Tests of importing resources that constraints join.

use super::import;
use crate::import::Draft;

fn joined(from: &str, to: &str) -> Draft {
    let nodes = r#"<nodes><node id="1" uname="node01"/><node id="2" uname="node02"/></nodes><resources>"#;
    let configuration = include_str!("../../fixtures/joined.xml").replace("<resources>", nodes).replace(from, to);
    import(&[("cib.xml", &format!("<cib>{configuration}</cib>"))])
}

fn unmanaged(draft: &Draft) -> Vec<&str> {
    let left = draft.elements.iter().filter(|it| it.reason.is_some() && !it.element.contains("ping"));
    left.map(|it| it.element.as_str()).collect()
}

#[test]
fn a_chain_is_one_service_unless_another_resource_depends_on_its_middle() {
    for (first, services) in [("program", 2), ("files", 3)] {
        let draft = joined(r#"first="program""#, &format!(r#"first="{first}""#));
        assert_eq!((draft.spec.services.len(), unmanaged(&draft)), (services, vec![]));
    }
}

#[test]
fn a_constraint_with_another_effect_than_its_key_stays_unmanaged() {
    for (from, to, constraint) in [
        ("Mandatory", "Optional", "rsc_order report-last"),
        ("-5000", "-INFINITY", "rsc_colocation elsewhere"),
        ("192.168.7.1", "192.168.7.1 192.168.7.2", "rsc_location connected"),
        ("</constraints>", r#"<rsc_order id="circle" first="report" then="files"/></constraints>"#, "rsc_order circle"),
    ] {
        assert_eq!(unmanaged(&joined(from, to)), [constraint]);
    }
}
