//! Whether services work side by side. Each failover ends with them on fewer nodes, and at last on one.
//!
//! `validate` compares what the spec says. Unless a container is involved, it only warns, because a program can have other
//! settings. The plan of an application and the check of a failover add what the nodes show.

pub(super) mod applications;
mod claims;
mod logins;
mod memory;
mod port_rules;
pub(super) mod ports;
pub(super) mod role;
pub(super) mod sockets;
mod web_servers;

use crate::desired::Spec;
use crate::desired::roles::SpecRules;
use crate::model::Findings;
use crate::observed::failover::takeover::{Gaps, Takeover};
use crate::observed::roles::TakeoverCheck;

pub(super) struct Neighbours;

impl SpecRules for Neighbours {
    fn check(&self, spec: &Spec, findings: &mut Findings) {
        port_rules::check(spec, findings);
        logins::check(spec, findings);
    }
}

impl TakeoverCheck for Neighbours {
    fn check_takeover(&self, takeover: &Takeover<'_>, gaps: &mut Gaps) {
        ports::check_takeover(takeover, gaps);
        applications::check_takeover(takeover, gaps);
        memory::check_takeover(takeover, gaps);
        logins::check_takeover(takeover, gaps);
    }
}
