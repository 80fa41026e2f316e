//! What the daemon reads in the CIB.

use lockstep::{Holder, Report};
use roxmltree::{Document, Node};

use super::fencing;
use crate::daemon::setup::Setup;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Membership {
    #[default]
    Unknown,
    Member,
    /// It is a member that shuts down.
    Leaving,
    /// Pacemaker takes it for fenced or shut down.
    Down,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "they are independent facts")]
pub struct View {
    pub peer: Membership,
    /// Corosync reaches the peer, whose Pacemaker may not run yet.
    pub is_peer_connected: bool,
    pub has_quorum: bool,
    pub peer_report: Option<Report>,
    /// This node's attributes, as Pacemaker has them.
    pub report: Option<String>,
    pub gate: Option<String>,
    /// Whether a start of any resource has failed on this node.
    pub has_failed_start: bool,
    pub dc: Option<String>,
    /// Whether Pacemaker fences a lost node.
    pub fences: bool,
    /// Whether Pacemaker can take a node for fenced because its watchdog must have expired.
    pub relies_on_watchdogs: bool,
    /// Whether each volume of this node has two current replicas.
    pub has_two_replicas_of_all: bool,
}

fn membership(state: Node<'_, '_>) -> Membership {
    let runs = !matches!(state.attribute("crmd"), None | Some("" | "offline" | "0"));
    match (runs, state.attribute("join"), state.attribute("expected")) {
        (true, Some("member"), Some("member")) => Membership::Member,
        (true, Some("member"), _) => Membership::Leaving,
        (false, _, Some("down")) => Membership::Down,
        _ => Membership::Unknown,
    }
}

fn pairs<'a>(state: Option<Node<'a, '_>>) -> impl Iterator<Item = (&'a str, &'a str)> {
    let all = state.into_iter().flat_map(|it| it.descendants()).filter(|it| it.has_tag_name("nvpair"));
    all.filter_map(|it| it.attribute("name").zip(it.attribute("value")))
}

impl View {
    pub fn parse(text: &str, setup: &Setup) -> Option<Self> {
        let document = Document::parse(text).ok()?;
        let status = document.root_element().children().find(|it| it.has_tag_name("status"))?;
        let state_with =
            |key, value| status.children().find(|it| it.has_tag_name("node_state") && it.attribute(key) == Some(value));
        let (own, peer) = (state_with("uname", &setup.node), state_with("uname", &setup.peer));
        let value = |state, kind: &str| {
            pairs(state).find(|it| it.0 == format!("{kind}-{}", setup.volume)).map(|it| it.1.to_owned())
        };
        let dc = document.root_element().attribute("dc-uuid").and_then(|id| state_with("id", id)?.attribute("uname"));
        let settings = document.descendants().find(|it| it.has_tag_name("crm_config"));
        let property = |name: &str| pairs(settings).find(|it| it.0 == name).map_or("unset", |it| it.1).to_lowercase();
        let mut reports = pairs(own).filter(|it| it.0.starts_with("lockstep-")).flat_map(|it| it.1.parse::<Report>());
        Some(Self {
            peer: peer.map(membership).unwrap_or_default(),
            is_peer_connected: !matches!(peer.and_then(|it| it.attribute("in_ccm")), None | Some("false" | "0")),
            has_quorum: document.root_element().attribute("have-quorum") == Some("1"),
            peer_report: value(peer, "lockstep").and_then(|it| it.parse().ok()),
            report: value(own, "lockstep"),
            gate: value(own, "healgate"),
            has_failed_start: pairs(own).any(|(name, _)| name.starts_with("fail-count-") && name.ends_with("#start_0")),
            dc: dc.map(str::to_owned),
            fences: matches!(fencing::method(|name| Ok(property(name))), Ok(Some(_))),
            relies_on_watchdogs: ["stonith-watchdog-timeout", "fencing-watchdog-timeout"]
                .into_iter()
                .any(|name| property(name).contains(|it: char| ('1'..='9').contains(&it))),
            has_two_replicas_of_all: reports.all(|it| it.record.holder == Holder::Both),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lost_node_is_down_only_after_its_fencing() {
        let setup = Setup { node: "node02".to_owned(), peer: "node01".to_owned(), ..Setup::default() };
        for (recording, membership) in [
            (include_str!("../../../../../tests/samples/76-service-started/cibadmin-Q.txt"), Membership::Member),
            (include_str!("../../../../../tests/samples/85-node-lost/node02.cibadmin-Q.txt"), Membership::Unknown),
            (include_str!("../../../../../tests/samples/86-fenced/node02.cibadmin-Q.txt"), Membership::Down),
        ] {
            let text = &recording[recording.find("<cib ").unwrap()..recording.find("</cib>").unwrap() + "</cib>".len()];
            let view = View::parse(text, &setup).unwrap();
            assert_eq!((view.peer, view.dc.is_some(), view.peer_report), (membership, true, None));
        }
    }
}
