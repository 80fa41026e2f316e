//! What features add to a spec.

use super::Spec;
use crate::model::Roles;
use crate::model::{Findings, NodeName};
use crate::tools::node::NodeFacts;

pub(crate) struct SpecRoles {
    /// Derives what follows from other keys, before the rules run.
    pub(crate) derive: fn(&mut Spec, &mut Findings),
    pub(crate) rules: &'static [&'static dyn SpecRules],
    /// Gives the volumes of a valid spec the lockstep and the profile that suit them.
    pub(crate) set_defaults: fn(&mut Spec),
    pub(crate) packages: &'static [&'static dyn Packages],
    pub(crate) daemons: &'static [&'static dyn Daemons],
}

// These features have roles that no other feature plays, so the layers call them directly. Their folders in
// `src/features/` implement the traits.
pub(crate) struct Lockstep;
pub(crate) struct Dependencies;
pub(crate) struct VolumeAccess;
pub(crate) struct Watchdogs;

impl SpecRoles {
    pub(crate) fn get() -> &'static Self {
        Self::FILLED
    }
}

pub(crate) trait SpecRules: Sync {
    /// Finds mistakes in the spec.
    fn check(&self, spec: &Spec, findings: &mut Findings);
}

pub(crate) trait Packages: Sync {
    /// The packages whose versions it reads. Each node is asked for all packages in one query.
    fn package_candidates(&self, spec: &Spec) -> Vec<&'static str>;

    /// The packages that it needs on `node`.
    fn packages(&self, spec: &Spec, node: &NodeName, facts: &NodeFacts) -> Vec<&'static str>;
}

pub(crate) trait Daemons: Sync {
    /// The systemd units whose state it reads. Each node is asked for all units in one query.
    fn units(&self, spec: &Spec) -> &'static [&'static str];
}
