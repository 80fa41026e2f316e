//! Builds the import report: a result for each resource, constraint and property of a CIB, and each volume and option.

use roxmltree::Node as XmlNode;

use super::volumes::{option_id, volume_id};
use super::{SpecBuilder, text};
use crate::import::source::SourceFile;
use crate::model::{ImportResult, ImportedElement};
use crate::tools::pacemaker::{MEASURED, OWNED, is_preference};
use crate::tools::xml::Element;

/// The properties that Pacemaker itself maintains.
const OF_PACEMAKER: [&str; 5] =
    ["dc-version", "cluster-infrastructure", "have-watchdog", "last-lrm-refresh", "cluster-name"];

/// Why an element was left out of the spec. `None` if it was imported.
type OmissionReason = Option<String>;

impl SpecBuilder<'_> {
    pub(super) fn report(&self) -> Vec<ImportedElement> {
        let mut elements = Vec::new();
        if let Some(cib) = self.cib {
            let reasons = &self.unmanaged;
            let parts = cib.document.root_element().children();
            let all = parts.filter(|part| part.has_tag_name("configuration")).flat_map(|part| part.descendants());
            for node in all.filter(XmlNode::is_element) {
                let id = node.attribute("id").unwrap_or_default();
                let of_part = || reasons.get(id).cloned().filter(|_| node.has_tag_name("nvpair")).map(Some);
                if let Some(reason) = self.reason(node).or_else(of_part) {
                    let mut element = element(cib, node, format!("{} {}", node.tag_name().name(), label(node)), reason);
                    if let Some(change) = self.change(node) {
                        (element.result, element.reason) = (ImportResult::Changed, Some(change));
                    }
                    elements.push(element);
                }
            }
        }
        if let Some(volumes) = self.volumes {
            self.report_volumes(volumes, &mut elements);
        }
        elements
    }

    /// The message for a node id or cluster name that import had to change. `None` for any other CIB element.
    fn change(&self, node: XmlNode<'_, '_>) -> Option<String> {
        if node.attribute("name") == Some("cluster-name") {
            let name = self.spec.cluster.as_str();
            let is_new = node.attribute("value") != Some(name);
            return is_new.then(|| format!("the name of the cluster is invalid in a spec; there it is {name}"));
        }
        let name = node.attribute("uname")?;
        let id = self.spec.nodes.get(name)?.id?.to_string();
        let is_new = node.attribute("id") != Some(id.as_str());
        is_new.then(|| format!("the id of {name} is invalid or used twice; it is now {id}"))
    }

    /// Why a CIB element is not in the spec. `Some(None)` if it was imported; `None` if the report does not list it.
    fn reason(&self, node: XmlNode<'_, '_>) -> Option<OmissionReason> {
        let id = node.attribute("id").unwrap_or_default();
        let section =
            node.ancestors().find(|above| above.parent().is_some_and(|parent| parent.has_tag_name("configuration")))?;
        let own = || self.unmanaged.get(id).cloned();
        let is_in_spec = |id: &str| self.spec.services.contains_key(id) || self.spec.fence_devices.contains_key(id);
        let depth = node.ancestors().count() - section.ancestors().count();
        match (section.tag_name().name(), node.tag_name().name()) {
            ("resources", "primitive" | "group" | "clone" | "master" | "bundle" | "template") => {
                let outer = node.ancestors().take(depth).filter_map(|above| above.attribute("id")).last()?;
                let reason = || format!("{outer} is not in the spec");
                Some(own().or_else(|| (!is_in_spec(outer)).then(reason)))
            }
            ("constraints", _) if depth == 1 => Some(own().or_else(|| self.constraint(node))),
            ("fencing-topology", _) if depth == 1 => Some(own()),
            ("nodes", "node") => Some(own()),
            ("crm_config", _) if node.ancestors().any(|above| above.attribute("id") == Some(MEASURED)) => None,
            ("crm_config" | "rsc_defaults" | "op_defaults", "nvpair") => Some(self.property_reason(node)),
            ("tags", "tag") if id.starts_with(OWNED) => None,
            ("tags" | "acls" | "alerts", _) if depth == 1 => Some(Some("the spec has no equivalent".to_owned())),
            _ => None,
        }
    }

    fn constraint(&self, node: XmlNode<'_, '_>) -> OmissionReason {
        let constraint = Element::of(node);
        let service = constraint.get("rsc").and_then(|id| self.spec.services.get(id));
        if is_preference(&constraint) && service.is_some_and(|service| service.failover_domain.is_some()) {
            return None;
        }
        Some(match constraint.name.as_str() {
            _ if constraint.id().starts_with("cli-") => "`crm_resource --clear` removes it".to_owned(),
            "rsc_location" if constraint.child("rule").is_some() => "the spec has no rules".to_owned(),
            "rsc_location" => "only services have a failover domain".to_owned(),
            "rsc_order" => "the spec orders only the resources of a service".to_owned(),
            _ => "the spec has no such constraints".to_owned(),
        })
    }

    fn property_reason(&self, node: XmlNode<'_, '_>) -> OmissionReason {
        let name = node.attribute("name").unwrap_or_default();
        let is_fencing = ["stonith-enabled", "fencing-enabled"].contains(&name);
        match name {
            _ if is_fencing && (self.spec.fencing.is_some() || self.spec.has_fencing()) => None,
            "stonith-watchdog-timeout" | "fencing-watchdog-timeout" if self.spec.watchdog.is_some() => None,
            _ if OF_PACEMAKER.contains(&name) => None,
            _ => Some("the spec has no such property".to_owned()),
        }
    }

    fn report_volumes(&self, file: &SourceFile<'_>, elements: &mut Vec<ImportedElement>) {
        let all = file.document.descendants().filter(|node| node.has_tag_name("volume"));
        for (volume, name) in all.filter_map(|volume| Some((volume, text(volume, "name")?))) {
            let left = self.unmanaged.get(&volume_id(name));
            elements.push(element(file, volume, volume_id(name), left.cloned()));
            for option in volume.descendants().filter(|node| node.has_tag_name("option")) {
                let Some(option_name) = text(option, "name") else { continue };
                let id = option_id(name, option_name);
                let reason = left.map(|_| format!("{} is not in the spec", volume_id(name)));
                let reason = reason.or_else(|| self.unmanaged.get(&id).cloned());
                elements.push(element(file, option, id, reason));
            }
        }
    }
}

fn element(file: &SourceFile<'_>, node: XmlNode<'_, '_>, element: String, reason: OmissionReason) -> ImportedElement {
    let result = if reason.is_some() { ImportResult::Unmanaged } else { ImportResult::Imported };
    ImportedElement { file: Some(file.name.to_owned()), line: Some(file.line(node)), element, result, reason }
}

/// The label of a CIB element in the report: its `name`, `uname` or `id`.
fn label<'a>(node: XmlNode<'a, '_>) -> &'a str {
    node.attribute("name").or_else(|| node.attribute("uname")).or_else(|| node.attribute("id")).unwrap_or_default()
}
