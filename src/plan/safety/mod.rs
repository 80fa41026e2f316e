//! The safety rules: every reason to block a step as unsafe, or to delay it.
//!
//! A rule in `hazards` applies to any step that declares a hazard. The other rules belong to one planner or request,
//! which knows the situation and asks the rule whether it blocks. No other code blocks a step as unsafe, so the
//! mutation tests can remove each rule and expect harm.

mod consent;
mod hazards;
#[cfg(test)]
pub(crate) mod mutations;
mod rule;

pub(super) use consent::block_if_not_allowed;
pub(super) use hazards::guard;
pub(crate) use rule::Rule;
