//! The packages that the program for images needs on every node.

use crate::desired::Spec;
use crate::desired::sections::snapshots::ImageFilesystem;
use crate::tools::node::NodeFacts;
use crate::tools::node::helpers::{self, Helper};

fn helpers_used(spec: &Spec) -> impl Iterator<Item = Helper> + use<> {
    let is_used = spec.mounts.values().any(|mount| mount.image.is_some() || mount.uses_image());
    [helpers::CHATTR, helpers::RSYNC, helpers::XFS, helpers::BTRFS].into_iter().filter(move |_| is_used)
}

pub(super) fn needed(spec: &Spec, facts: &NodeFacts) -> Vec<&'static str> {
    let has_btrfs = spec
        .mounts
        .values()
        .any(|mount| [mount.filesystem, mount.desired_filesystem()].contains(&ImageFilesystem::Btrfs));
    helpers_used(spec)
        .filter(|it| has_btrfs || *it != helpers::BTRFS)
        .filter_map(|helper| helper.package(facts))
        .collect()
}

pub(super) fn candidates(spec: &Spec) -> Vec<&'static str> {
    helpers_used(spec).flat_map(Helper::candidates).collect()
}
