//! A hold keeps a service stopped, from one of its resources on, until a change of its data or its volume is finished.
//!
//! It is in the CIB, so it survives a failover and an interrupted run, and `apply` leaves it in place.

use super::cib::{Cib, meta, resource};
use super::meta::{set_meta, with_meta};
use crate::model::Role;
use crate::tools::xml::Element;

/// The meta attribute of the first stopped resource. Its value is the reason and a detail: `restore nightly`.
pub const MARK: &str = "bricklayer-hold";

/// Release f8dbaf4b had a meta attribute for each reason, with the detail as its value.
const OLD_MARKS: [(&str, HoldReason); 3] = [
    ("bricklayer-restore", HoldReason::Restore),
    ("bricklayer-pause", HoldReason::VolumeChange),
    ("bricklayer-upgrade", HoldReason::Conversion),
];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum HoldReason {
    /// The detail is the name of the backup. The volume stays mounted.
    Restore,
    /// The same for a backup with `stop`. Its script on the nodes sets and releases this hold.
    Backup,
    /// The detail is the name of the volume.
    VolumeChange,
    /// The detail describes the conversion of a database. The volume stays mounted.
    Conversion,
    /// The detail is the whole value, which a later release has written.
    Unknown,
}

impl HoldReason {
    const ALL: [Self; 5] = [Self::Restore, Self::Backup, Self::VolumeChange, Self::Conversion, Self::Unknown];

    fn prefix(self) -> &'static str {
        match self {
            Self::Restore => "restore ",
            Self::Backup => "backup ",
            Self::VolumeChange => "volume ",
            Self::Conversion => "conversion ",
            Self::Unknown => "",
        }
    }

    /// The meta attributes that can have a hold with this reason.
    pub fn marks(self) -> impl Iterator<Item = &'static str> {
        [MARK].into_iter().chain(OLD_MARKS.into_iter().filter(move |(_, reason)| *reason == self).map(|(mark, _)| mark))
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Hold<'a> {
    /// Stopping one member of a group also stops all that follow it.
    pub member: &'a str,
    pub reason: HoldReason,
    pub detail: &'a str,
}

impl<'a> Hold<'a> {
    /// A service has at most one hold, unless release f8dbaf4b has begun a second.
    pub fn all(cib: &'a Cib, service: &str) -> impl Iterator<Item = Self> + use<'a> {
        cib.top_level(service).into_iter().flat_map(|group| group.each("primitive")).filter_map(Self::of)
    }

    #[must_use]
    pub fn find(cib: &'a Cib, service: &str, reason: HoldReason) -> Option<Self> {
        Self::all(cib, service).find(|hold| hold.reason == reason)
    }

    fn of(member: &'a Element) -> Option<Self> {
        let (reason, detail) = match meta(member, MARK) {
            Some(value) => {
                HoldReason::ALL.into_iter().find_map(|reason| Some((reason, value.strip_prefix(reason.prefix())?)))?
            }
            None => OLD_MARKS.into_iter().find_map(|(mark, reason)| Some((reason, meta(member, mark)?)))?,
        };
        Some(Self { member: member.id(), reason, detail })
    }

    /// The configuration with this hold.
    #[must_use]
    pub fn set(self, configuration: &Element) -> Element {
        self.write(configuration, Role::Stopped.word(), &[self.reason.prefix(), self.detail].concat())
    }

    /// The configuration without this hold. A hold with another reason stays.
    #[must_use]
    pub fn release(self, configuration: &Element) -> Element {
        let member = configuration.child("resources").and_then(|all| resource(all, self.member));
        let is_other = member.and_then(Hold::of).is_some_and(|now| now.reason != self.reason);
        if is_other { configuration.clone() } else { self.write(configuration, "", "") }
    }

    fn write(self, configuration: &Element, role: &str, value: &str) -> Element {
        let marks = self.reason.marks().map(|mark| (mark, if mark == MARK { value } else { "" }));
        with_meta(configuration, self.member, &[("target-role", role)].into_iter().chain(marks).collect::<Vec<_>>())
    }
}

/// Copies the hold of a resource to its new definition, in the form in which it is stored.
pub(super) fn keep(current: &Element, new: &mut Element) {
    for mark in [MARK].into_iter().chain(OLD_MARKS.map(|(mark, _)| mark)) {
        if let Some(value) = meta(current, mark) {
            set_meta(new, &format!("{}-meta", current.id()), &[("target-role", Role::Stopped.word()), (mark, value)]);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn configuration(meta: &[(&str, &str)]) -> Element {
        let group =
            Element::new("group").with("id", "db").with_children([Element::new("primitive").with("id", "server")]);
        let resources = Element::new("resources").with_children([group]);
        with_meta(&Element::new("configuration").with_children([resources]), "server", meta)
    }

    fn server(configuration: &Element) -> &Element {
        resource(configuration, "server").unwrap()
    }

    #[test]
    fn each_form_of_a_hold_is_read_kept_and_released() {
        for (mark, value, reason, detail) in [
            ("bricklayer-restore", "nightly", HoldReason::Restore, "nightly"),
            ("bricklayer-pause", "data", HoldReason::VolumeChange, "data"),
            ("bricklayer-upgrade", "n1 15 2.36 17 2.41", HoldReason::Conversion, "n1 15 2.36 17 2.41"),
            ("bricklayer-hold", "restore nightly", HoldReason::Restore, "nightly"),
            ("bricklayer-hold", "backup nightly", HoldReason::Backup, "nightly"),
            ("bricklayer-hold", "volume data", HoldReason::VolumeChange, "data"),
            ("bricklayer-hold", "conversion n1 15", HoldReason::Conversion, "n1 15"),
            ("bricklayer-hold", "resize data", HoldReason::Unknown, "resize data"),
        ] {
            let (free, stopped) = (configuration(&[]), configuration(&[("target-role", "Stopped"), (mark, value)]));
            let hold = Hold { member: "server", reason, detail };
            assert_eq!(Hold::of(server(&stopped)), Some(hold));
            assert_eq!(Hold::of(server(&hold.set(&free))), Some(hold));
            assert_eq!(hold.release(&stopped), free);
            let mut new = server(&free).clone();
            keep(server(&stopped), &mut new);
            assert_eq!(&new, server(&stopped));
        }
    }

    #[test]
    fn a_change_does_not_release_the_hold_of_another() {
        let hold = |reason| Hold { member: "server", reason, detail: "x" };
        let stopped = hold(HoldReason::Conversion).set(&configuration(&[]));
        assert_eq!(hold(HoldReason::Restore).release(&stopped), stopped);
    }
}
