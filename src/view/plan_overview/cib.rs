//! The lines for a change of Pacemaker's configuration. One step can change the objects of several services.

use std::collections::BTreeMap;

use super::super::plan_symbols;
use super::line::OverviewLine;
use super::sections::OverviewSection;
use crate::model::{CibField, CibPart, Difference, FieldKind};

type CibChange<'a> = (&'a CibField, &'a Difference);

pub(super) fn lines(differences: &[Difference]) -> Vec<OverviewLine> {
    let mut sections: BTreeMap<OverviewSection, Vec<CibChange<'_>>> = BTreeMap::new();
    for difference in differences {
        let FieldKind::Cib(field) = &difference.kind else { continue };
        let service = field.service.as_ref().map(|service| OverviewSection::Service(service.to_string()));
        sections.entry(service.unwrap_or(OverviewSection::Cluster)).or_default().push((field, difference));
    }
    sections.iter().flat_map(|(section, changes)| of_section(section, changes)).collect()
}

fn of_section(section: &OverviewSection, changes: &[CibChange<'_>]) -> Vec<OverviewLine> {
    let whole = changes.iter().filter(|(field, _)| field.part == CibPart::Whole);
    let (added, removed): (Vec<_>, Vec<_>) = whole.partition(|(_, change)| change.to.is_some());
    let line = |symbol, text: String| OverviewLine::new(section.clone(), symbol, &text.into(), None);
    let mut lines = Vec::new();
    if !added.is_empty() {
        lines.push(line(plan_symbols::ADDED, format!("add {} to Pacemaker", objects(&added))));
    }
    if !removed.is_empty() {
        lines.push(line(plan_symbols::REMOVED, format!("remove {} from Pacemaker", objects(&removed))));
    }
    for is_operation in [false, true] {
        for setting in settings(changes, is_operation) {
            let mut line = OverviewLine::of_setting(section, &setting);
            line.is_operation = is_operation;
            lines.push(line);
        }
    }
    lines
}

/// The changed parameters or nested settings. The same change of several objects is merged into one, such as
/// `db-mount, db-postgresql timeout`.
fn settings(changes: &[CibChange<'_>], nested: bool) -> Vec<Difference> {
    let mut merged: Vec<(Vec<&str>, &str, &Difference)> = Vec::new();
    for (CibField { object, part, .. }, change) in changes {
        let ((CibPart::Parameter(name), false) | (CibPart::Nested(name), true)) = (part, nested) else { continue };
        let is_same = |(_, other, first): &&mut (_, &str, &Difference)| {
            (*other, &first.from, &first.to) == (name, &change.from, &change.to)
        };
        match merged.iter_mut().find(is_same) {
            Some((objects, ..)) if objects.contains(&object.as_str()) => {}
            Some((objects, ..)) => objects.push(object),
            None => merged.push((vec![object], name, change)),
        }
    }
    let setting = |(objects, name, change): (Vec<&str>, &str, &Difference)| {
        Difference::between(format!("{} {name}", objects.join(", ")), change.from.clone(), change.to.clone())
    };
    merged.into_iter().map(setting).collect()
}

/// Lists objects of Pacemaker. For a whole service, these are its resources, without the constraints that come with it.
fn objects(changes: &[&CibChange<'_>]) -> String {
    let service =
        changes.iter().find(|(field, _)| field.service.as_ref().is_some_and(|it| it.as_str() == field.object));
    let resources = service.and_then(|(_, change)| change.to.as_ref().or(change.from.as_ref()));
    resources.cloned().unwrap_or_else(|| changes.iter().map(|(field, _)| &*field.object).collect::<Vec<_>>().join(", "))
}
