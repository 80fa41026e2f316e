//! Converts the parsed YAML tree to a [`Spec`], entry by entry, so that one mistake does not hide the others.
//!
//! An entry is a node, a volume, a mount and so on, or a top-level key. If a node or a volume is invalid, a placeholder
//! takes its place, so that its name is known and everything else can be checked.

use std::collections::{BTreeMap, BTreeSet};

use serde::de::DeserializeOwned;

use super::yaml_deserializer::{self, ValueError};
use super::yaml_tree::{YamlEntry, YamlMap, YamlNode, YamlValue};
use crate::desired::Spec;
use crate::desired::format::reader::SectionReader;
use crate::model::{Finding, InvalidName, Located, Position, Severity, SpecPath, did_you_mean, nearest};

/// Sections that a future version may support.
const FUTURE_SECTIONS: &[&str] = &["manager"];

/// A spec converted from its YAML tree, with the problems found in it.
pub(super) struct ParsedSpec {
    /// The spec, with placeholders for invalid nodes and volumes.
    pub spec: Spec,
    /// The paths of the invalid parts of the spec, such as a node or a volume.
    pub invalid: BTreeSet<SpecPath>,
    pub findings: Vec<Located>,
}

/// Converts the YAML tree to a spec and its findings. Fails only if the root is not a map, or the format is newer.
pub(super) fn read(root: &YamlNode) -> Result<ParsedSpec, Box<Located>> {
    let YamlValue::Map(map) = &root.value else {
        let message = "a spec must be a map of keys".to_owned();
        let hint = Some("`bricklayer init NEW_FILE` creates a spec to start from".to_owned());
        return Err(Box::new(located(root.at.clone(), SpecPath::default(), "wrong-type", message, hint)));
    };
    refuse_newer_format(map)?;
    let start = root.locate(&SpecPath::default());
    let mut reader = Reader { map, start, keys: Vec::new(), invalid: BTreeSet::new(), findings: Vec::new() };
    if map.get("nodes").is_none() {
        reader.report_missing("nodes", "add `nodes:` with the name of each node: `nodes: {node01: {}}`");
    }
    let spec = Spec::read(&mut reader);
    reader.report_unknown_keys();
    Ok(ParsedSpec { spec, invalid: reader.invalid, findings: reader.findings })
}

/// The other findings for a newer format would be wrong, and would suggest to delete its new keys.
fn refuse_newer_format(map: &YamlMap) -> Result<(), Box<Located>> {
    let Some(entry) = map.get("apiVersion") else { return Ok(()) };
    let version = yaml_deserializer::read::<String>(entry).unwrap_or_default();
    let number = version.strip_prefix("bricklayer/v").and_then(|rest| rest.split(char::is_alphabetic).next());
    if number.and_then(|number| number.parse::<u32>().ok()).is_none_or(|number| number <= 1) {
        return Ok(());
    }
    let message = format!("the spec has the format `{version}`, and this bricklayer reads only `bricklayer/v1`");
    let hint = Some("upgrade bricklayer; if this is a typo, write `bricklayer/v1`".to_owned());
    Err(Box::new(located(entry.value.at.clone(), SpecPath::of(["apiVersion"]), "bad-value", message, hint)))
}

/// The sections in which `state: absent` needs no other key. Volumes and services have a `state` of their own.
const REMOVABLE: &[&str] = &[
    "nodes",
    "mounts",
    "quorumDevice",
    "fenceDevices",
    "fenceLevels",
    "watchdog",
    "witness",
    "failoverDomains",
    "backups",
    "notify",
];

/// Whether a spec entry only removes an object with `state: absent`. A mount with a `path` is read as a normal entry.
fn is_absent(section: &str, entry: &YamlEntry) -> bool {
    let YamlValue::Map(map) = &entry.value.value else { return false };
    let is_absent = map.get("state").is_some_and(|state| state.value.is_text("absent"));
    is_absent && REMOVABLE.contains(&section) && (section != "mounts" || map.get("path").is_none())
}

const VERSION_HINT: &str = "write `bricklayer/v1`";

fn located(at: Position, path: SpecPath, code: &'static str, message: String, hint: Option<String>) -> Located {
    Located { at, finding: Finding { path, severity: Severity::Error, code, message, hint } }
}

struct Reader<'a> {
    map: &'a YamlMap,
    start: Position,
    /// The top-level keys looked up so far. Once the spec is read, any other key is reported as unknown.
    keys: Vec<&'static str>,
    invalid: BTreeSet<SpecPath>,
    findings: Vec<Located>,
}

impl<'a> Reader<'a> {
    fn report_unknown_keys(&mut self) {
        for entry in self.map.entries() {
            let key = entry.key.as_str();
            if self.keys.contains(&key) || key == "<<" || key.is_empty() {
                continue;
            }
            let (at, path) = (entry.at.clone(), SpecPath::of([key]));
            self.findings.push(if FUTURE_SECTIONS.contains(&key) {
                let message = format!("this version of bricklayer does not support `{key}` yet");
                let hint = "remove the section; bricklayer then leaves Corosync and Pacemaker as they are".to_owned();
                located(at, path, "not-managed-yet", message, Some(hint))
            } else {
                // The section that was meant is unreadable, not absent.
                let meant = nearest(key, self.keys.iter().copied()).filter(|meant| self.map.get(meant).is_none());
                self.invalid.extend(meant.map(|meant| SpecPath::of([meant])));
                let all = format!("valid keys are `{}`", self.keys.join("`, `"));
                let hint = did_you_mean(key, self.keys.iter().copied(), all);
                located(at, path, "unknown-key", format!("unknown key `{key}`"), Some(hint))
            });
        }
    }

    /// The YAML entries of a top-level spec section, such as `volumes`. An invalid section has none.
    fn entries(&mut self, key: &'static str) -> &'a [YamlEntry] {
        let Some(entry) = self.map.get(key) else { return &[] };
        match &entry.value.value {
            YamlValue::Map(map) => map.entries(),
            YamlValue::Nothing => &[],
            YamlValue::Scalar { .. } | YamlValue::List(_) | YamlValue::Refused => {
                if let Err(error) = yaml_deserializer::read::<BTreeMap<String, String>>(entry) {
                    self.report_invalid(SpecPath::of([key]), error);
                }
                &[]
            }
        }
    }

    fn report_missing(&mut self, key: &'static str, hint: &str) {
        let path = SpecPath::of([key]);
        self.invalid.insert(path.clone());
        let message = format!("`{key}` is missing");
        self.findings.push(located(self.start.clone(), path, "missing-key", message, Some(hint.to_owned())));
    }

    fn report_invalid_name(&mut self, path: SpecPath, entry: &YamlEntry, error: &InvalidName) {
        self.invalid.insert(path.clone());
        let message = format!("`{}` is not a valid {}", error.value, error.what);
        let hint = Some(format!("use {}", error.rule));
        self.findings.push(located(entry.at.clone(), path, "bad-name", message, hint));
    }

    fn report_invalid(&mut self, path: SpecPath, error: ValueError) {
        let ValueError { at, code, message, hint, is_reported } = error;
        self.invalid.insert(path.clone());
        if !is_reported {
            let hint = (!hint.is_empty()).then_some(hint);
            self.findings.push(located(at.unwrap_or_else(|| self.start.clone()), path, code, message, hint));
        }
    }
}

impl SectionReader for Reader<'_> {
    fn required<T: DeserializeOwned>(&mut self, key: &'static str, hint: &str) -> Option<T> {
        if self.map.get(key).is_none() {
            self.report_missing(key, hint);
        }
        self.optional(key)
    }

    fn optional<T: DeserializeOwned>(&mut self, key: &'static str) -> Option<T> {
        self.keys.push(key);
        let entry = self.map.get(key).filter(|entry| !is_absent(key, entry))?;
        let read = yaml_deserializer::read(entry).map_err(|error| match key {
            "apiVersion" => ValueError { hint: VERSION_HINT.to_owned(), ..error },
            _ => error,
        });
        read.map_err(|error| self.report_invalid(SpecPath::of([key]), error)).ok()
    }

    fn objects<N, T>(&mut self, key: &'static str, placeholder: Option<fn() -> T>) -> BTreeMap<N, T>
    where
        N: Ord + TryFrom<String, Error = InvalidName>,
        T: DeserializeOwned,
    {
        self.keys.push(key);
        let mut read = BTreeMap::new();
        for entry in self.entries(key).iter().filter(|entry| !is_absent(key, entry)) {
            let path = SpecPath::of([key, &entry.key]);
            let name =
                N::try_from(entry.key.clone()).map_err(|error| self.report_invalid_name(path.clone(), entry, &error));
            let value = yaml_deserializer::read(entry).map_err(|error| self.report_invalid(path, error)).ok();
            if let (Ok(name), Some(value)) = (name, value.or_else(|| placeholder.map(|make| make()))) {
                read.insert(name, value);
            }
        }
        read
    }

    fn absent_objects<N>(&mut self, key: &'static str) -> BTreeSet<N>
    where
        N: Ord + TryFrom<String, Error = InvalidName>,
    {
        let mut names = BTreeSet::new();
        for entry in self.entries(key).iter().filter(|entry| is_absent(key, entry)) {
            match N::try_from(entry.key.clone()) {
                Ok(name) => _ = names.insert(name),
                Err(error) => self.report_invalid_name(SpecPath::of([key, &entry.key]), entry, &error),
            }
        }
        names
    }

    fn absent_entries<N, T>(&mut self, key: &'static str) -> BTreeMap<N, T>
    where
        N: Ord + TryFrom<String, Error = InvalidName>,
        T: DeserializeOwned,
    {
        let Some(YamlValue::Map(map)) = self.map.get(key).map(|entry| &entry.value.value) else {
            return BTreeMap::new();
        };
        let read = |entry: &YamlEntry| N::try_from(entry.key.clone()).ok().zip(yaml_deserializer::read(entry).ok());
        map.entries().iter().filter(|entry| is_absent(key, entry)).filter_map(read).collect()
    }

    fn is_absent(&self, key: &'static str) -> bool {
        self.map.get(key).is_some_and(|entry| is_absent(key, entry))
    }
}
