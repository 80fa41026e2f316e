//! One row for each service: its address, its node, its free space, and the age of its last backup and snapshot.

use maud::{Markup, html};

use super::last_known::{LastKnown, Sighting, VolumeSpace};
use super::state::Tone;
use super::widgets::{self, age, badge, service_label};
use crate::model::{
    BackupName, Endpoint, ServiceName, ServiceOutline, ServicePhase, ServiceStatus, Status, StorageOutline, human_size,
};

const MAX_ENDPOINTS: usize = 4;
const COLUMNS: [&str; 6] = ["Service", "Address", "Runs on", "Free space", "Last backup", "Last snapshot"];

pub struct ServiceTable<'a> {
    /// `None` if the last check has no result.
    pub status: Option<&'a Status>,
    pub known: &'a LastKnown,
}

impl ServiceTable<'_> {
    /// `None` if there is no service.
    pub fn render(&self) -> Option<Markup> {
        let outlines = &self.known.overview.services;
        // A service of rgmanager has no outline. One that is being removed has no experience either.
        let is_used =
            |name: &&ServiceName| self.status.is_some_and(|it| it.situation.experiences.contains_key(name.as_str()));
        let others = self.states().map(|it| &it.name).filter(is_used);
        let names: Vec<&ServiceName> = outlines.keys().chain(others.filter(|it| !outlines.contains_key(*it))).collect();
        (!names.is_empty()).then(|| {
            html! {
                table .services {
                    thead { tr { @for title in COLUMNS { th scope="col" { (title) } } } }
                    tbody { @for name in names { (self.row(name, outlines.get(name))) } }
                }
            }
        })
    }

    fn states(&self) -> impl Iterator<Item = &ServiceStatus> {
        self.status.into_iter().flat_map(widgets::services)
    }

    fn row(&self, name: &ServiceName, outline: Option<&ServiceOutline>) -> Markup {
        let service = self.states().find(|it| it.name == *name);
        let of_outline = |cell: &dyn Fn(&ServiceOutline) -> Markup| outline.map_or_else(unknown, cell);
        let cells = [
            of_outline(&|it| endpoints(&it.endpoints)),
            self.node(name, service),
            of_outline(&|it| lines(&it.storage, |it| it.volume.as_str(), |it| self.space(it), "no storage")),
            of_outline(&|it| lines(&it.backups, BackupName::as_str, |it| self.backup(it), "not set up")),
            of_outline(&|it| {
                let images: Vec<_> = it.storage.iter().filter(|it| it.has_snapshots).collect();
                lines(&images, |it| it.volume.as_str(), |it| self.snapshot(it), "not set up")
            }),
        ];
        html! {
            tr id={ "service-" (name) } {
                th scope="row" { (name) " " (badge(service_label(self.status, name))) }
                @for (title, cell) in COLUMNS[1..].iter().zip(cells) { td data-title=(title) { div { (cell) } } }
            }
        }
    }

    fn node(&self, name: &ServiceName, service: Option<&ServiceStatus>) -> Markup {
        let state = service.and_then(|it| it.state);
        let runs = matches!(state, Some(ServicePhase::Started | ServicePhase::Frozen | ServicePhase::Stopping));
        if let Some(node) = service.and_then(|it| it.owner.as_ref()).filter(|_| runs) {
            return html! { (node) };
        }
        html! {
            @if state.is_some() { span .muted { "no server" } } @else { (unknown()) }
            @if let Some(Sighting { value, at }) = self.known.nodes.get(name) { small { (value) ", " (age(*at)) } }
        }
    }

    fn space(&self, storage: &StorageOutline) -> Markup {
        let text = |VolumeSpace { free, size }| {
            let place = if storage.has_image { "" } else { " on the fullest disk" };
            format!("{} of {}{place}", human_size(free), human_size(size))
        };
        match (self.status.and_then(|it| VolumeSpace::of(it, &storage.volume)), self.known.space.get(&storage.volume)) {
            (Some(space), _) => html! { (text(space)) (widgets::usage(space)) },
            (None, Some(Sighting { value, at })) => html! { (unknown()) small { (text(*value)) ", " (age(*at)) } },
            (None, None) => unknown(),
        }
    }

    fn backup(&self, name: &BackupName) -> Markup {
        let backup = self.status.and_then(|status| status.backups.iter().find(|it| it.name == *name));
        let is_current = backup.is_some_and(|it| it.last_backup.is_some());
        html! {
            @match self.known.backup(name) {
                _ if self.status.zip(backup).is_some_and(|(status, it)| widgets::awaits_first(status, it)) => "none yet",
                Some(at) if is_current => (age(at)),
                earlier => (unknown_since(earlier)),
            }
            @if backup.is_some_and(|it| it.ok == Some(false)) { " " (badge((Tone::Bad, "problem"))) }
        }
    }

    fn snapshot(&self, storage: &StorageOutline) -> Markup {
        let volume = self.status.and_then(|status| status.volumes.iter().find(|it| it.name == storage.volume));
        match (volume.and_then(|it| it.image.as_ref()?.snapshots.as_ref()), self.known.snapshot(&storage.volume)) {
            (Some(snapshots), _) if snapshots.last.is_none() => html! { "none yet" },
            (Some(_), Some(at)) => age(at),
            (_, earlier) => unknown_since(earlier),
        }
    }
}

fn unknown() -> Markup {
    html! { span .muted { "unknown" } }
}

fn unknown_since(earlier: Option<jiff::Timestamp>) -> Markup {
    html! { (unknown()) @if let Some(at) = earlier { small { "last known: " (age(at)) } } }
}

/// One line for each item. If there are several, each has its name.
fn lines<T>(items: &[T], name: fn(&T) -> &str, value: impl Fn(&T) -> Markup, none: &str) -> Markup {
    html! {
        @if items.is_empty() { span .muted { (none) } }
        @for item in items { div { @if items.len() > 1 { span .muted { (name(item)) ": " } } (value(item)) } }
    }
}

fn endpoints(all: &[Endpoint]) -> Markup {
    html! {
        @if all.is_empty() { span .muted { "none" } }
        @for endpoint in all.iter().take(MAX_ENDPOINTS) {
            @match endpoint {
                Endpoint::Link(url) => div { a href=(url) rel="noreferrer" { (url) } },
                Endpoint::Text(text) => div .address { (text) },
            }
        }
        @if all.len() > MAX_ENDPOINTS { small { "and " (all.len() - MAX_ENDPOINTS) " more" } }
    }
}
