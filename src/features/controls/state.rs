//! The controls of all nodes, and the versions of the spec that they have together.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::program::{self, PROPERTY};
pub(crate) use super::report::{NodeControls, Site};
use crate::desired::sections::controls::ControlsSpec;
use crate::desired::{self, Spec};
use crate::model::Concealed;
use crate::model::{
    NodeName, Observed, SpecContent, SpecVersion, SpecVersions, StoredFiles, UnknownReason, VersionName,
};
use crate::observed::PlanContext;
use crate::observed::pacemaker::PacemakerState;

pub(crate) struct ClusterControls<'a> {
    pub(super) cx: &'a PlanContext<'a>,
    /// The nodes that answer, also the drained ones.
    pub(super) nodes: BTreeMap<&'a NodeName, Arc<NodeControls>>,
    pub(super) unknown: BTreeMap<&'a NodeName, UnknownReason>,
    /// The latest version according to the CIB.
    pub(super) recorded: Option<VersionName>,
    /// Whether a node has controls, and so may have an edit of its own.
    pub(super) is_installed: bool,
}

impl<'a> ClusterControls<'a> {
    /// `None` if the nodes are to store the spec of another cluster, or none.
    pub(crate) fn observed(cx: &'a PlanContext<'a>) -> Option<Self> {
        let has_spec = |node| cx.query_even_if_drained(node, &program::has_spec()).known() == Some(&true);
        let is_wanted = cx.spec.controls_settings().is_some();
        if !is_wanted && !cx.intent.copy.is_written && cx.spec.nodes.keys().filter(|it| has_spec(it)).count() == 0 {
            return None;
        }
        let (nodes, unknown) = (BTreeMap::new(), BTreeMap::new());
        let mut controls = Self { cx, nodes, unknown, recorded: recorded(cx), is_installed: false };
        for name in cx.spec.nodes.keys() {
            match cx.query_even_if_drained(name, &program::state()) {
                Observed::Known(node) => _ = controls.nodes.insert(name, node),
                Observed::Unknown(why) => _ = controls.unknown.insert(name, why),
                Observed::Pending(it) => {
                    controls.unknown.insert(name, UnknownReason::Unavailable(format!("it needs {}", it.subject)));
                }
            }
        }
        controls.is_installed = controls.nodes.values().any(|node| node.has_controls())
            || (controls.recorded.is_some() && !controls.unknown.is_empty());
        controls.recorded.take_if(|_| !controls.is_installed && !is_wanted);
        // A spec with volumes alone can share its nodes with another cluster.
        let is_guest = !is_wanted && !cx.spec.has_manager() && controls.other_cluster().is_some();
        (!is_guest).then_some(controls)
    }

    pub(super) fn is_removed(&self) -> bool {
        self.cx.spec.controls == Some(ControlsSpec::Off)
    }

    /// Whether the nodes are to run bricklayer, and not only store the spec. That stays if the spec omits the key.
    pub(super) fn runs_on_nodes(&self) -> bool {
        self.cx.spec.controls_settings().is_some() || (self.is_installed && !self.is_removed())
    }

    pub(crate) fn is_on_all_nodes(&self) -> bool {
        self.unknown.is_empty() && self.nodes.values().all(|node| node.key.is_some())
    }

    /// The nodes that may be changed.
    pub(super) fn in_service(&self) -> impl Iterator<Item = (&'a NodeName, &NodeControls)> {
        self.nodes.iter().filter(|(name, _)| self.cx.answers(name)).map(|(name, node)| (*name, &**node))
    }

    pub(super) fn versions(&self) -> BTreeMap<&VersionName, &SpecVersion> {
        self.nodes.values().flat_map(|node| &node.versions).collect()
    }

    pub(super) fn other_cluster(&self) -> Option<&SpecVersion> {
        self.versions().into_values().next_back().filter(|it| it.cluster != self.cx.spec.cluster)
    }

    /// The versions that no other has replaced. The one in the CIB may be on no node that answers.
    pub(super) fn latest(&self) -> Vec<VersionName> {
        latest(self.nodes.values().flat_map(|node| node.versions.values()), self.recorded.as_ref())
    }

    pub(super) fn holder(&self, version: &VersionName) -> Option<&'a NodeName> {
        self.nodes.iter().find(|(_, node)| node.versions.contains_key(version)).map(|(name, _)| *name)
    }

    /// The files of a version, from the first node with an intact copy.
    pub(crate) fn files(&self, version: &VersionName, with_secrets: bool) -> Option<StoredFiles> {
        let query = program::files(version, with_secrets);
        let mut holders = self.nodes.iter().filter(|(_, node)| node.versions.contains_key(version));
        holders.find_map(|(name, _)| self.cx.query_even_if_drained(name, &query).known().cloned())
    }

    /// Why the versions of some nodes are unknown.
    pub(crate) fn silent(&self) -> Vec<String> {
        self.unknown.values().map(ToString::to_string).collect()
    }

    pub(crate) fn list(&self) -> SpecVersions {
        let versions = self.versions().into_values().rev().cloned().collect();
        SpecVersions { cluster: self.cx.spec.cluster.clone(), versions, latest: self.latest() }
    }

    /// The latest versions that equal the spec of this run, with its secrets.
    pub(super) fn same_as_copy(&self) -> Result<BTreeSet<VersionName>, UnknownReason> {
        let (query, mut same) = (program::same_versions(content(self.cx.spec)), BTreeSet::new());
        for version in self.latest() {
            let Some(node) = self.holder(&version) else { continue };
            match self.cx.query_even_if_drained(node, &query) {
                Observed::Known(names) => same.extend(names.contains(&version).then_some(version)),
                Observed::Pending(it) => return Err(UnknownReason::Unavailable(format!("it needs {}", it.subject))),
                Observed::Unknown(why) => return Err(why),
            }
        }
        Ok(same)
    }

    /// The version that later edits of this copy are based on, if the copy is known to equal one.
    pub(crate) fn base(&self) -> Option<VersionName> {
        self.same_as_copy().ok()?.pop_last()
    }
}

fn recorded(cx: &PlanContext<'_>) -> Option<VersionName> {
    let pacemaker = cx.spec.has_manager().then(|| PacemakerState::observed(cx))?;
    pacemaker.known()?.cib.own_property(PROPERTY)?.parse().ok()
}

/// The names among `versions` and `recorded` that no version has replaced, oldest first.
pub(crate) fn latest<'v>(
    versions: impl Iterator<Item = &'v SpecVersion> + Clone,
    recorded: Option<&'v VersionName>,
) -> Vec<VersionName> {
    let replaced: BTreeSet<&VersionName> = versions.clone().flat_map(|it| &it.replaces).collect();
    let names: BTreeSet<&VersionName> = versions.map(|it| &it.name).chain(recorded).collect();
    names.difference(&replaced).map(|it| (*it).clone()).collect()
}

pub(super) fn content(spec: &Spec) -> Arc<SpecContent> {
    let secrets = desired::secrets(spec).into_iter().map(|it| it.reference.clone()).collect();
    Arc::new(SpecContent { text: Arc::clone(&spec.written.0), secrets, files: Concealed(spec.source_files()) })
}
