//! Tests that one machine becomes one node, whatever its names are.

use super::import;
use crate::import::Draft;
use crate::model::{ImportResult, NodeName};

const CIB: &str = include_str!("../../fixtures/cib.xml");
const VOLUMES: &str = include_str!("../../fixtures/volumes.xml");

/// The volumes, with another name of mx1 in the first one.
fn with_name(name: &str) -> String {
    VOLUMES.replace("mx1:/bricks/spool", &format!("{name}:/bricks/spool"))
}

fn nodes(draft: &Draft) -> Vec<&str> {
    draft.spec.nodes.keys().map(NodeName::as_str).collect()
}

#[test]
fn bricks_with_one_uuid_are_on_one_node() {
    for name in ["10.4.0.11", "store-a.example.com", "fd00::11"] {
        let volumes = with_name(name);
        for files in [&[("volumes.xml", &*volumes)][..], &[("volumes.xml", &volumes), ("cib.xml", CIB)]] {
            let draft = import(files);
            assert_eq!(
                (nodes(&draft), draft.spec.volumes["spool"].bricks[0].node.as_str()),
                (vec!["mx1", "mx2"], "mx1")
            );
            let expected = format!("check the `addresses` of node mx1: GlusterFS also calls it {name}");
            assert!(draft.suggestions.iter().any(|it| it.text == expected), "{:?}", draft.suggestions);
        }
    }
}

#[test]
fn without_uuids_the_spellings_of_a_name_are_one_node() {
    for name in ["MX1", "mx1.", "mx1.example.com"] {
        let volumes = with_name(name).replace("aaaa-1", "0000-0").replace("bbbb-2", "0000-0");
        assert_eq!(nodes(&import(&[("volumes.xml", &volumes)])).len(), 2, "{name}");
    }
}

#[test]
fn machines_with_similar_names_and_different_uuids_are_different_nodes() {
    let volumes = VOLUMES.replace("mx2", "mx1.example.org");
    assert_eq!(nodes(&import(&[("volumes.xml", &volumes)])), ["mx1", "mx1.example.org"]);
    assert!(import(&[("volumes.xml", &volumes), ("cib.xml", CIB)]).spec.volumes.is_empty());
}

#[test]
fn a_brick_host_with_an_invalid_name_gets_a_similar_one() {
    let draft = import(&[("volumes.xml", &VOLUMES.replace("mx1", "mx+1").replace("mx2", "mx-1"))]);
    assert_eq!((nodes(&draft), draft.spec.volumes.len()), (vec!["mx-1", "node-mx-1"], 2));
    let changed = draft.elements.iter().find(|element| element.result == ImportResult::Changed).unwrap();
    assert!(
        changed.reason.as_ref().unwrap().starts_with("`mx+1` is not a valid host name; its node is called node-mx-1")
    );
    assert_eq!(import(&[("volumes.xml", &VOLUMES.replace("mx", "mx_"))]).spec.volumes.len(), 2);
}

#[test]
fn a_stale_name_of_a_member_is_not_another_node() {
    for stale in [r#"<node id="1" uname="mx1.example.com"/>"#, r#"<node id="7" uname="MX1"/>"#] {
        let draft = import(&[("cib.xml", &CIB.replace("</nodes>", &format!("{stale}</nodes>")))]);
        assert_eq!(nodes(&draft), ["mx1", "mx2"]);
        assert!(draft.elements.iter().any(|it| it.reason.as_deref() == Some("it is another name of node mx1")));
    }
}
