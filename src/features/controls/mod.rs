//! The spec on each node, and with the key `controls` also bricklayer and `watch`. `README.md` has the design.

mod binary;
mod guard;
mod logins;
mod planner;
pub(crate) mod program;
mod report;
pub(crate) mod state;
mod status;
mod versions;

pub(super) use planner::{assess, removal, stop_watch};

use crate::desired::Spec;
use crate::desired::roles::Packages;
use crate::model::NodeName;
use crate::tools::node::NodeFacts;
use crate::tools::node::helpers::{Helper, OPENSSL, SSH_TOOLS};

const HELPERS: [Helper; 2] = [SSH_TOOLS, OPENSSL];

pub(super) struct Controls;

impl Packages for Controls {
    fn package_candidates(&self, spec: &Spec) -> Vec<&'static str> {
        HELPERS.into_iter().flat_map(Helper::candidates).filter(|_| spec.controls_settings().is_some()).collect()
    }

    fn packages(&self, spec: &Spec, _: &NodeName, facts: &NodeFacts) -> Vec<&'static str> {
        HELPERS.into_iter().filter_map(|it| it.package(facts)).filter(|_| spec.controls_settings().is_some()).collect()
    }
}
