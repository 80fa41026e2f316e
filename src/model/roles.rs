//! How the layers reach the features, without importing them.

/// A table of a layer, with the features that play its roles. `src/features/mod.rs` fills each one.
pub(crate) trait Roles: 'static {
    const FILLED: &'static Self;
}
