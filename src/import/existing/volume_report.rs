//! Builds the import report for `gluster volume info --xml`: a result for each volume and option, and for each part of
//! them that the spec lacks.

use std::collections::BTreeSet;

use roxmltree::Node as XmlNode;

use super::file_report::{FileReport, children};
use super::machines::ListedBrick;
use super::volumes::{listed_volumes, option_id, volume_id};
use super::{SpecBuilder, text};
use crate::import::source::SourceFile;
use crate::model::Address;

/// The fields of a volume that the spec has, or that follow from those.
const FIELDS: [&str; 14] = [
    "arbiterCount",
    "brickCount",
    "disperseCount",
    "distCount",
    "id",
    "name",
    "optCount",
    "redundancyCount",
    "replicaCount",
    "status",
    "statusStr",
    "stripeCount",
    "type",
    "typeStr",
];

impl SpecBuilder<'_> {
    pub(super) fn report_volumes<'a>(&self, file: &'a SourceFile<'a>) -> FileReport<'a> {
        let mut report = FileReport::new(file);
        let (mut names, mut hosts) = (BTreeSet::new(), BTreeSet::new());
        for (name, volume) in listed_volumes(file) {
            let repeated = (!names.insert(name)).then(|| "another volume has the same name".to_owned());
            let left = repeated.or_else(|| self.unmanaged.get(&volume_id(name)).cloned());
            let is_imported = report.list_as(volume, volume_id(name), left);
            for brick in ListedBrick::all(volume) {
                if brick.host_and_path().is_some_and(|(host, _)| hosts.insert(host)) {
                    self.report_host(&brick, &mut report);
                }
            }
            for option in volume.descendants().filter(|node| node.has_tag_name("option")) {
                let id = option_id(name, text(option, "name").unwrap_or_default());
                let is_empty = ["name", "value"].iter().any(|field| text(option, field).is_none());
                let reason = (!is_imported).then(|| format!("{} is not in the spec", volume_id(name)));
                let reason = reason.or_else(|| self.unmanaged.get(&id).cloned());
                report.list_as(option, id, reason.or_else(|| is_empty.then(|| "it is empty".to_owned())));
            }
            if is_imported {
                report_fields(name, volume, &mut report);
            }
        }
        report
    }

    /// Reports the host name of a brick if the spec does not have it.
    fn report_host(&self, brick: &ListedBrick<'_>, report: &mut FileReport<'_>) {
        let (Some(node), Some((host, _))) = (self.brick_nodes.get(&brick.element.id()), brick.host_and_path()) else {
            return;
        };
        if Address::new(host).is_err() {
            let host = host.escape_debug();
            let reason =
                format!("`{host}` is not a valid host name; its node is called {node}, so check its `addresses`");
            report.changed(brick.element, reason);
        } else if !self.spec.is_called(node, host) {
            report.suggest(
                brick.element,
                format!("check the `addresses` of node {node}: GlusterFS also calls it {host}"),
            );
        }
    }
}

fn report_fields(name: &str, volume: XmlNode<'_, '_>, report: &mut FileReport<'_>) {
    report.other_attributes(volume, &[]);
    for field in children(volume) {
        let (tag, is_zero) = (field.tag_name().name(), field.text().map(str::trim) == Some("0"));
        let reason = match tag {
            "transport" if !is_zero => "the spec has only volumes over TCP",
            "snapshotCount" if !is_zero => "the spec has no snapshots",
            _ => {
                report_other_parts(field, report);
                continue;
            }
        };
        report.list_as(field, format!("{} {tag}", volume_id(name)), Some(reason.to_owned()));
    }
}

/// Lists the elements and attributes inside a volume that import does not read.
fn report_other_parts(element: XmlNode<'_, '_>, report: &mut FileReport<'_>) {
    let parent = element.parent().map(|parent| parent.tag_name().name()).unwrap_or_default();
    match (parent, element.tag_name().name()) {
        ("bricks", "brick") => report.other_attributes(element, &["uuid"]),
        ("volume", "bricks" | "options" | "snapshotCount" | "transport")
        | ("options", "option")
        | ("option", "name" | "value")
        | ("brick", "name" | "hostUuid" | "isArbiter") => report.other_attributes(element, &[]),
        ("volume", field) if FIELDS.contains(&field) => report.other_attributes(element, &[]),
        // Some versions list this even if it is empty.
        ("volume", "xlators") if children(element).next().is_none() => {}
        _ => return report.unknown(element),
    }
    children(element).for_each(|child| report_other_parts(child, report));
}
