//! Makes the compiler reject a section of the spec that has no planner. `apply` would silently ignore such a section.

use std::collections::BTreeMap;

use crate::desired::{Spec, for_each_section};

/// Marks the type of a section of the spec as planned. Implement it next to the planner that reads the section.
#[diagnostic::on_unimplemented(
    message = "no planner handles the section `{Self}` of the spec",
    note = "plan it in the file of its topic in src/plan/, and add `impl HasPlanner for {Self} {{}}` there"
)]
pub(super) trait HasPlanner {}

impl<Section: HasPlanner> HasPlanner for Option<Section> {}
impl<Name, Object: HasPlanner> HasPlanner for BTreeMap<Name, Object> {}

const _: fn(&Spec) = |spec| {
    fn require_planner(_: &impl HasPlanner) {}
    for_each_section!(spec, require_planner);
};
