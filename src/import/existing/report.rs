//! Builds the import report for a CIB: a result for each node, resource, constraint and property, and for each part of
//! them that the spec lacks.

use std::collections::BTreeSet;

use roxmltree::Node as XmlNode;

use super::file_report::{FileReport, NO_EQUIVALENT, OmissionReason, children};
use super::{SpecBuilder, node_id};
use crate::import::source::SourceFile;
use crate::tools::fencing::self_fencing;
use crate::tools::pacemaker::{MEASURED, OWNED, boolean, is_preference};
use crate::tools::xml::Element;

/// The properties that Pacemaker itself maintains.
const OF_PACEMAKER: [&str; 4] = ["dc-version", "cluster-infrastructure", "have-watchdog", "last-lrm-refresh"];

/// The attributes of the root element that Pacemaker itself maintains.
const BOOKKEEPING: [&str; 13] = [
    "admin_epoch",
    "cib-last-written",
    "crm_feature_set",
    "dc-uuid",
    "epoch",
    "execution-date",
    "have-quorum",
    "no-quorum-panic",
    "num_updates",
    "update-client",
    "update-origin",
    "update-user",
    "validate-with",
];

const SECTIONS: [&str; 10] = [
    "acls",
    "alerts",
    "constraints",
    "crm_config",
    "fencing-topology",
    "nodes",
    "op_defaults",
    "resources",
    "rsc_defaults",
    "tags",
];

const RESOURCES: [&str; 6] = ["primitive", "group", "clone", "master", "bundle", "template"];

impl SpecBuilder<'_> {
    pub(super) fn report_cib<'a>(&self, cib: &'a SourceFile<'a>) -> FileReport<'a> {
        let mut report = FileReport::new(cib);
        let root = cib.document.root_element();
        report.other_attributes(root, &BOOKKEEPING);
        // Import reads only the first element of each name.
        let mut seen = BTreeSet::new();
        for part in children(root).filter(|part| !part.has_tag_name("status")) {
            if !part.has_tag_name("configuration") || !seen.insert("configuration") {
                report.unknown(part);
                continue;
            }
            report.other_attributes(part, &[]);
            for section in children(part) {
                let name = section.tag_name().name();
                if SECTIONS.contains(&name) && seen.insert(name) {
                    report.other_attributes(section, &[]);
                    children(section).for_each(|object| self.report_object(name, object, &mut report));
                } else {
                    report.unknown(section);
                }
            }
        }
        report
    }

    fn report_object(&self, section: &str, object: XmlNode<'_, '_>, report: &mut FileReport<'_>) {
        let id = object.attribute("id").unwrap_or_default();
        match (section, object.tag_name().name()) {
            ("resources", _) => self.report_resource(object, report),
            ("constraints", _) if self.report_dependency(object, report) => {}
            ("constraints", _) => {
                if report.list(object, self.constraint_reason(object)) {
                    report.other_parts(object, &["id", "rsc", "node", "score"]);
                }
            }
            ("fencing-topology", "fencing-level") => {
                if report.list(object, self.level_reason(object)) {
                    report.other_parts(object, &["id", "target", "index", "devices"]);
                }
            }
            ("nodes", "node") => self.report_node(object, report),
            ("crm_config", _) if id == MEASURED => {}
            ("crm_config", "cluster_property_set") => self.report_properties(object, report),
            ("rsc_defaults" | "op_defaults", "meta_attributes") => {
                report.other_pairs(object, |_, _| Some("the spec has no such property".to_owned()));
            }
            ("tags", "tag") | ("alerts", "alert") if id.starts_with(OWNED) => {}
            _ => report.unknown(object),
        }
    }

    fn report_resource(&self, resource: XmlNode<'_, '_>, report: &mut FileReport<'_>) {
        let id = resource.attribute("id").unwrap_or_default();
        if let Some((name, service)) = self.spec.services.get_key_value(id).filter(|_| resource.has_tag_name("group")) {
            self.report_service(resource, name, service, report);
        } else if let Some(device) = self.spec.fence_devices.get(id).filter(|_| resource.has_tag_name("primitive")) {
            self.report_device(resource, device, report);
        } else if let Some((name, service)) = self.spec.services.get_key_value(self.top_level_id(id))
            && let Some(member) = service.resources.iter().find(|it| it.id().is_some_and(|it| it.as_str() == id))
        {
            self.report_member(resource, (name, service), member, report);
        } else {
            let reason = self.unmanaged.get(self.top_level_id(id)).map_or(NO_EQUIVALENT, String::as_str);
            report.list(resource, Some(reason.to_owned()));
            for nested in resource.descendants().skip(1).filter(|it| RESOURCES.contains(&it.tag_name().name())) {
                report.list(nested, Some(format!("{id} is not in the spec")));
            }
        }
    }

    fn report_node(&self, node: XmlNode<'_, '_>, report: &mut FileReport<'_>) {
        let name = node.attribute("uname").unwrap_or_default();
        let Some(imported) = self.spec.nodes.get(name) else {
            let reason = self.unmanaged.get(&node_id(name)).map_or(NO_EQUIVALENT, String::as_str);
            report.list(node, Some(reason.to_owned()));
            return;
        };
        match imported.id.map(|id| id.to_string()).filter(|id| node.attribute("id") != Some(id)) {
            Some(id) => report.changed(node, format!("the id of {name} is invalid or used twice; it is now {id}")),
            None => _ = report.list(node, None),
        }
        report.other_attributes(node, &["id", "uname", "type"]);
        for child in children(node) {
            if !child.has_tag_name("instance_attributes") {
                report.unknown(child);
                continue;
            }
            report.other_pairs(child, |name, value| {
                let is_default = ["standby", "maintenance"].contains(&name) && boolean(value) == Some(false);
                (!is_default).then(|| "the spec has no attributes of nodes".to_owned())
            });
        }
    }

    fn report_properties(&self, set: XmlNode<'_, '_>, report: &mut FileReport<'_>) {
        if children(set).any(|child| child.has_tag_name("rule")) {
            return report.other_pairs(set, |_, _| None);
        }
        report.other_attributes(set, &["id"]);
        for pair in children(set) {
            let Some(name) = pair.attribute("name").filter(|_| pair.has_tag_name("nvpair")) else {
                report.unknown(pair);
                continue;
            };
            let (value, cluster) = (pair.attribute("value"), self.spec.cluster.as_str());
            if name == "cluster-name" && value != Some(cluster) {
                report.changed(pair, format!("the name of the cluster is invalid in a spec; there it is {cluster}"));
            } else if !report.list(pair, self.property_reason(name, value)) {
                continue;
            }
            report.other_parts(pair, &["id", "name", "value"]);
        }
    }

    fn constraint_reason(&self, node: XmlNode<'_, '_>) -> OmissionReason {
        let constraint = Element::of(node);
        let service = constraint.get("rsc").and_then(|id| self.spec.services.get(self.top_level_id(id)));
        if is_preference(&constraint) && service.is_some_and(|service| service.failover_domain.is_some()) {
            return None;
        }
        let reason = match constraint.name.as_str() {
            _ if constraint.id().starts_with("cli-") => "`crm_resource --clear` removes it",
            "rsc_location" if constraint.child("rule").is_some() => "the spec has no rules",
            "rsc_location" if service.is_some() => "a failover domain cannot express the constraints of its service",
            "rsc_location" => "only services have a failover domain",
            "rsc_order" => "`after` is only for a mandatory order of two starts",
            "rsc_colocation" => "`with` is always mandatory, `apartFrom` never, and neither has roles or sets",
            _ => "the spec has no such constraints",
        };
        Some(reason.to_owned())
    }

    fn level_reason(&self, level: XmlNode<'_, '_>) -> OmissionReason {
        let own = self.unmanaged.get(level.attribute("id").unwrap_or_default()).cloned();
        let is_in_spec = level.attribute("devices") == Some(self_fencing::FENCE_DEVICE) && self.spec.watchdog.is_some();
        let has_levels = level.attribute("target").is_some_and(|node| self.spec.fence_levels.contains_key(node));
        own.or_else(|| (!is_in_spec && !has_levels).then(|| "the spec cannot have all levels of its node".to_owned()))
    }

    fn property_reason(&self, name: &str, value: Option<&str>) -> OmissionReason {
        let is_in_spec = match name {
            "stonith-enabled" | "fencing-enabled" => match value.and_then(boolean) {
                Some(true) => self.spec.has_fencing(),
                Some(false) => self.spec.fencing.is_some(),
                None => false,
            },
            "stonith-watchdog-timeout" | "fencing-watchdog-timeout" => self.spec.watchdog.is_some(),
            _ => name == "cluster-name" || OF_PACEMAKER.contains(&name),
        };
        (!is_in_spec).then(|| "the spec has no such property".to_owned())
    }
}
