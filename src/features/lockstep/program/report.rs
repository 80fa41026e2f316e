//! Parses the report that each lockstep daemon publishes as a node attribute:
//! `RUN,ECHO,EPOCH,CURRENT,SINCE,BRICK,STEP,SEALED,UNCLEAN,ASKS,DETACHED,INHERITED,DOUBTS,REJECTS,BEHIND,INDEXED,UNTOUCHED`.

use jiff::Timestamp;

/// The replicas that have every acknowledged write.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CurrentReplicas {
    /// The node has no record yet.
    Unrecorded,
    Both,
    /// Only one replica. A node gets a new one if its bricks are replaced, or put back to a snapshot.
    Only {
        node: String,
        replica: String,
    },
}

/// The fields of a report that bricklayer uses. The others are for the peer.
#[derive(Clone, Debug, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "they are fields of the attribute")]
pub struct DaemonReport {
    /// The id of this node's replica.
    pub replica: String,
    /// The number of the record. Of two reports, the one with the higher number is right.
    pub epoch: u64,
    pub current: CurrentReplicas,
    /// When `current` last changed.
    pub since: Option<Timestamp>,
    /// Whether the node's brick is `up`, `full`, `failing` or `down`.
    pub brick: String,
    /// Whether its replica may differ in writes that were never acknowledged.
    pub is_unclean: bool,
    /// Whether the daemon of release 0.3.0 controls a client that has mounted the volume before it moved to lockstep.
    pub has_inherited_client: bool,
    /// Whether Pacemaker shows the other node as down, but has neither fenced it nor seen it shut down.
    pub doubts_peer_is_off: bool,
    /// Whether the other node's replica has gone back in time.
    pub rejects_peer: bool,
}

impl DaemonReport {
    /// `None` if `value` is not a report. A newer daemon may add fields at the end.
    #[must_use]
    pub fn parse(value: &str) -> Option<Self> {
        let fields: Vec<&str> = value.split(',').collect();
        let [run, _, epoch, current, since, brick, _, _, unclean, _, _, inherited, doubts, rejects, ..] = fields[..]
        else {
            return None;
        };
        let current = match current {
            "both" => CurrentReplicas::Both,
            "none" => CurrentReplicas::Unrecorded,
            one => {
                let (node, replica) = one.split_once('@')?;
                CurrentReplicas::Only { node: node.to_owned(), replica: replica.to_owned() }
            }
        };
        let since = since.parse().ok().filter(|seconds| *seconds > 0);
        let since = since.and_then(|seconds| Timestamp::from_second(seconds).ok());
        Some(Self {
            replica: run.split('.').next()?.to_owned(),
            epoch: epoch.parse().ok()?,
            current,
            since,
            brick: brick.to_owned(),
            is_unclean: unclean == "true",
            has_inherited_client: inherited == "true",
            doubts_peer_is_off: doubts == "true",
            rejects_peer: rejects != "-",
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_report_may_have_more_fields_but_not_fewer() {
        let text = "a1,b2,4,node02@9f3c,1700000000,full,naming,false,false,true,false,false,false,-";
        let report = DaemonReport {
            replica: "a1".to_owned(),
            epoch: 4,
            current: CurrentReplicas::Only { node: "node02".to_owned(), replica: "9f3c".to_owned() },
            since: Timestamp::from_second(1_700_000_000).ok(),
            brick: "full".to_owned(),
            is_unclean: false,
            has_inherited_client: false,
            doubts_peer_is_off: false,
            rejects_peer: false,
        };
        assert_eq!(DaemonReport::parse(text), Some(report.clone()));
        let inherited = DaemonReport { has_inherited_client: true, doubts_peer_is_off: true, ..report };
        assert_eq!(DaemonReport::parse(&text.replace("false,false,-", "true,true,-,more")), Some(inherited));
        for broken in ["", "a1,b2,4,both", &text.replace(",4,", ",x,"), &text.replace("@9f3c", "")] {
            assert_eq!(DaemonReport::parse(broken), None, "{broken}");
        }
    }
}
