//! How the sections of a spec are read. `spec/reader.rs` implements this for YAML and reports every mistake.

use std::collections::{BTreeMap, BTreeSet};

use serde::de::DeserializeOwned;

use crate::model::InvalidName;

/// Reads the top-level keys of a spec. What is missing or invalid is reported, not returned as an error, so that one
/// mistake does not hide the others.
pub(crate) trait SectionReader {
    /// Reads a required key. Returns `None` if it is missing or invalid. `hint` says how to add it.
    fn required<T: DeserializeOwned>(&mut self, key: &'static str, hint: &str) -> Option<T>;

    /// Reads an optional key. Returns `None` if it is missing or invalid.
    fn optional<T: DeserializeOwned>(&mut self, key: &'static str) -> Option<T>;

    /// Reads a map of objects by name. An invalid object is replaced by a `placeholder`, or left out if there is none.
    fn objects<N, T>(&mut self, key: &'static str, placeholder: Option<fn() -> T>) -> BTreeMap<N, T>
    where
        N: Ord + TryFrom<String, Error = InvalidName>,
        T: DeserializeOwned;

    /// The names of the objects in section `key` that have `state: absent`. Mounts with a `path` are not included.
    fn absent_objects<N>(&mut self, key: &'static str) -> BTreeSet<N>
    where
        N: Ord + TryFrom<String, Error = InvalidName>;

    /// The entries with `state: absent` that can be read as `T`. The others are no mistake, because no key is needed.
    fn absent_entries<N, T>(&mut self, key: &'static str) -> BTreeMap<N, T>
    where
        N: Ord + TryFrom<String, Error = InvalidName>,
        T: DeserializeOwned;

    /// Whether a section has `state: absent`.
    fn is_absent(&self, key: &'static str) -> bool;
}
