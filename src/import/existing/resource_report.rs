//! Reports the settings of imported services and fence devices that the spec lacks, by comparing them with the spec.
//! Adopting a resource leaves these settings in the CIB.

use std::collections::BTreeSet;
use std::time::Duration;

use roxmltree::Node as XmlNode;

use super::SpecBuilder;
use super::fencing::option_id;
use super::file_report::{FileReport, NO_EQUIVALENT, OmissionReason, children};
use super::parameters::CibParameters;
use crate::desired::timing::{FENCE_MONITOR_INTERVAL, Seconds};
use crate::desired::{FenceDevice, Recovery, Resource, Service, Timeouts};
use crate::import::password_files::may_have_secret;
use crate::model::{Interval, ServiceName};
use crate::tools::pacemaker::{boolean, pacemaker_duration, parse_plugs};
use crate::tools::xml::Element;

/// What the spec says about the operations of a resource.
struct ImportedOperations<'a> {
    timeouts: &'a Timeouts,
    /// The monitor interval that bricklayer gives to a new resource.
    interval: Duration,
    /// The `on-fail` of starts and monitors.
    on_fail: &'static str,
}

impl SpecBuilder<'_> {
    pub(super) fn report_service(
        &self,
        group: XmlNode<'_, '_>,
        name: &ServiceName,
        service: &Service,
        report: &mut FileReport<'_>,
    ) {
        report.list(group, None);
        report.other_attributes(group, &["id"]);
        let mut resources = service.resources.iter();
        for child in children(group) {
            if child.has_tag_name("meta_attributes") {
                report.other_pairs(child, |name, value| no_equivalent_unless(self.has_meta(service, name, value)));
            } else if child.has_tag_name("instance_attributes") {
                report.other_pairs(child, |_, _| no_equivalent_unless(false));
            } else if let Some(resource) = child.has_tag_name("primitive").then(|| resources.next()).flatten() {
                self.report_member(child, (name, service), resource, report);
            } else {
                report.unknown(child);
            }
        }
    }

    /// Whether the spec has the effect of a meta attribute of a service's group.
    fn has_meta(&self, service: &Service, name: &str, value: &str) -> bool {
        let threshold = match service.recovery {
            Recovery::Relocate => Some(1),
            Recovery::Restart | Recovery::Disable => service.max_restarts.map(|restarts| restarts + 1),
        };
        match (name, threshold) {
            ("target-role", _) if !service.autostart => value.eq_ignore_ascii_case("Stopped"),
            ("migration-threshold", Some(threshold)) => value.parse() == Ok(threshold),
            ("failure-timeout", _) => is_duration(value, service.restart_window),
            // It has become `failback`.
            ("resource-stickiness", _) => self.spec.domain_of(service).is_some_and(|domain| domain.ordered),
            _ => is_default_meta(name, value),
        }
    }

    pub(super) fn report_member(
        &self,
        member: XmlNode<'_, '_>,
        (name, service): (&ServiceName, &Service),
        resource: &Resource,
        report: &mut FileReport<'_>,
    ) {
        let (_, imported) = resource.settings().agent(self.spec.storage(), name);
        // The spec has the volume and the options of a mount. Any server of the volume has the same effect.
        let is_mount = matches!(resource, Resource::Mount(_));
        let varying = CibParameters::of(&Element::of(member)).varying;
        let operations = ImportedOperations {
            timeouts: resource.timeouts(),
            interval: resource.settings().default_operations().interval,
            on_fail: if service.recovery == Recovery::Disable { "stop" } else { "restart" },
        };
        report_primitive(member, &operations, report, |name, value| {
            (!is_mount && !imported.contains_key(name)).then(|| why_omitted(name, value, &varying))
        });
    }

    pub(super) fn report_device(&self, element: XmlNode<'_, '_>, device: &FenceDevice, report: &mut FileReport<'_>) {
        let varying = CibParameters::of(&Element::of(element)).varying;
        let id = element.attribute("id").unwrap_or_default();
        let operations =
            ImportedOperations { timeouts: &Timeouts::default(), interval: FENCE_MONITOR_INTERVAL, on_fail: "restart" };
        report_primitive(element, &operations, report, |name, value| match name {
            _ if device.options.contains_key(name) || device.secrets.contains_key(name) => None,
            "pcmk_host_map" | "pcmk_host_list" => {
                let foreign = parse_plugs(value).into_keys().find(|node| !device.plugs.contains_key(node.as_str()));
                foreign.map(|node| format!("it also lists {node}, which is not a node of the spec"))
            }
            "pcmk_host_check" if value == "static-list" => None,
            "port" | "plug" if device.plugs.values().all(|plug| plug == value) => None,
            "action" => Some("it is deprecated; the option `pcmk_reboot_action` replaces it".to_owned()),
            _ => {
                let rejected = self.unmanaged.get(&option_id(id, name)).cloned();
                rejected.or_else(|| Some(why_omitted(name, value, &varying)))
            }
        });
    }
}

/// Lists an imported resource, and its parts that the spec lacks. `parameter` gets the name and the value of each one.
fn report_primitive(
    resource: XmlNode<'_, '_>,
    operations: &ImportedOperations<'_>,
    report: &mut FileReport<'_>,
    parameter: impl Fn(&str, &str) -> OmissionReason,
) {
    report.list(resource, None);
    let known = ["id", "class", "type", "provider"];
    report.other_attributes(resource, if resource.attribute("class") == Some("ocf") { &known } else { &known[..3] });
    let mut seen = BTreeSet::new();
    for child in children(resource) {
        match child.tag_name().name() {
            "instance_attributes" => report.other_pairs(child, &parameter),
            "meta_attributes" => {
                report.other_pairs(child, |name, value| no_equivalent_unless(is_default_meta(name, value)));
            }
            "operations" => {
                report.other_attributes(child, &["id"]);
                for operation in children(child) {
                    // The spec has only the first operation of each name.
                    match operation.attribute("name").filter(|name| operation.has_tag_name("op") && seen.insert(*name))
                    {
                        Some(name) => report_operation(resource, (name, operation), operations, report),
                        None => report.unknown(operation),
                    }
                }
            }
            _ => report.unknown(child),
        }
    }
}

fn report_operation(
    resource: XmlNode<'_, '_>,
    (name, operation): (&str, XmlNode<'_, '_>),
    imported: &ImportedOperations<'_>,
    report: &mut FileReport<'_>,
) {
    let (timeout, on_fail) = match name {
        "start" => (imported.timeouts.start, imported.on_fail),
        "monitor" => (imported.timeouts.monitor, imported.on_fail),
        "stop" => (imported.timeouts.stop, "fence"),
        _ => return report.unknown(operation),
    };
    let mut known = vec!["id", "name"];
    known.extend(operation.attribute("timeout").filter(|it| is_duration(it, timeout)).map(|_| "timeout"));
    known.extend(operation.attribute("on-fail").filter(|it| *it == on_fail).map(|_| "on-fail"));
    let interval = operation.attribute("interval").and_then(pacemaker_duration);
    if let Some(interval) = interval.filter(|interval| interval.is_zero() != (name == "monitor")) {
        known.push("interval");
        // Nearly every cluster has intervals of its own, so they alone do not make an import incomplete.
        if name == "monitor" && interval != imported.interval {
            let (id, now, new) =
                (resource.attribute("id").unwrap_or_default(), Seconds(interval), Seconds(imported.interval));
            let text = format!("check the monitor interval of {id}: it stays {now}, but a new cluster would use {new}");
            report.suggest(operation, text);
        }
    }
    report.other_attributes(operation, &known);
    for child in children(operation) {
        match child.tag_name().name() {
            "instance_attributes" | "meta_attributes" => report.other_pairs(child, |_, _| no_equivalent_unless(false)),
            _ => report.unknown(child),
        }
    }
}

fn why_omitted(name: &str, value: &str, varying: &BTreeSet<String>) -> String {
    match value {
        _ if varying.contains(name) => "it has several values",
        "" => "it is empty",
        _ if may_have_secret(name, value) => "it may be a secret, and stays in the CIB",
        _ => NO_EQUIVALENT,
    }
    .to_owned()
}

fn no_equivalent_unless(is_imported: bool) -> OmissionReason {
    (!is_imported).then(|| NO_EQUIVALENT.to_owned())
}

fn is_duration(text: &str, imported: Option<Interval>) -> bool {
    imported.is_some_and(|it| pacemaker_duration(text) == Some(Duration::from_millis(it.milliseconds())))
}

/// Whether a meta attribute has the value that it also has without being set.
fn is_default_meta(name: &str, value: &str) -> bool {
    match name {
        "target-role" => value.eq_ignore_ascii_case("Started"),
        "is-managed" | "ordered" | "collocated" => boolean(value) == Some(true),
        "maintenance" => boolean(value) == Some(false),
        "migration-threshold" => ["INFINITY", "1000000", "0"].contains(&value),
        _ => false,
    }
}
