//! Plans mounts by systemd: a mount unit on each node, started now and at boot.

use crate::desired::{Mount, conditions, mount_unit};
use crate::model::{
    Cause, Condition, Difference, Hazard, MountName, NodeName, Observed, Place, Risk, Sentence, Step, Subject,
    SubjectKind, SubjectState, Verb,
};
use crate::observed::PlanContext;
use crate::observed::boot_mounts::{self, MountGap};
use crate::observed::pacemaker::PacemakerState;
use crate::observed::pool::TrustedPool;
use crate::observed::systemd_units::Units;
use crate::plan::planner::{Assessment, POLL};
use crate::tools::mount::MountPointState;
use crate::tools::pacemaker::ResourceState;
use crate::tools::systemd::{self, Unit};
use crate::tools::{MARK, mount, node};

/// Plans one mount on one node.
pub(super) struct MountPlanner<'a> {
    pub(super) cx: &'a PlanContext<'a>,
    pub(super) name: &'a MountName,
    pub(super) mount: &'a Mount,
    pub(super) node: &'a NodeName,
}

/// The observed state of a mount on one node.
pub(super) struct ObservedMount {
    /// The text of the systemd mount unit file, if it exists.
    text: Option<String>,
    unit: Unit,
    pub(super) mounted: bool,
}

impl ObservedMount {
    /// Whether bricklayer wrote the systemd mount unit file.
    pub(super) fn is_ours(&self) -> bool {
        self.text.as_ref().is_some_and(|text| text.starts_with(MARK))
    }
}

impl ObservedMount {
    /// Whether `/etc/fstab` has the mount: systemd then generates a unit, which is not in `/etc`.
    fn is_in_fstab(&self) -> bool {
        self.text.is_none() && self.mounted && self.unit.active() && self.unit.enabled
    }
}

impl MountPlanner<'_> {
    /// Checks that an `/etc/fstab` entry has the volume and options of the spec, and blocks if not. Never edits fstab.
    fn compare_with_fstab(&self, mounted: Condition, found: &mut Assessment) {
        let table = match self.cx.query(self.node, &node::text_of(mount::FSTAB)) {
            Observed::Known(table) => table,
            Observed::Unknown(why) => return found.unknown(mounted, &why),
            Observed::Pending(_) => return,
        };
        let all = mount::fstab((*table).as_deref().unwrap_or_default());
        let options = mount::client_options(&self.mount.options.join(","));
        let is_same =
            |mount: &mount::FstabMount| mount.volume == self.mount.volume.as_str() && mount.options == options;
        if all.iter().find(|mount| mount.path == self.mount.path.as_str()).is_none_or(is_same) {
            return found.met(mounted);
        }
        let summary = format!("mount {} at {} on {}", self.mount.volume, self.mount.path, self.node);
        let because = format!("{} on {} mounts it in another way", mount::FSTAB, self.node);
        let hint = "change the line there, or unmount it and remove the line: bricklayer then writes a mount unit";
        found.add_step(
            Step::blocked(&self.subject(), Verb::Foreign, summary, Cause::Refused, because, hint).provides(mounted),
        );
    }

    pub(super) fn subject(&self) -> Subject {
        Subject::on(SubjectKind::Mount, self.name, self.node)
    }

    fn unit_name(&self) -> String {
        systemd::mount_unit_name(&self.mount.path)
    }

    /// Queries the mount's unit file, unit state and whether it is mounted. `None` if any of these is unknown.
    pub(super) fn observe(&self, units: &Units, found: &mut Assessment) -> Option<ObservedMount> {
        let text = self.cx.query(self.node, &systemd::mount_unit(&self.mount.path));
        let mounted = self.cx.query(self.node, &mount::gluster_mounts());
        let (text, units, mounted) = match (text, units, mounted) {
            (Observed::Known(text), Observed::Known(units), Observed::Known(mounted)) => (text, units, mounted),
            (Observed::Unknown(why), ..) | (.., Observed::Unknown(why)) => {
                found.unknown(self.subject().is(SubjectState::Mounted), &why);
                return None;
            }
            (_, Observed::Unknown(why), _) => {
                found.unknown(self.subject().is(SubjectState::Mounted), why);
                return None;
            }
            _ => return None,
        };
        Some(ObservedMount {
            text: (*text).clone(),
            unit: units.get(&self.unit_name()).cloned().unwrap_or_default(),
            mounted: mounted.contains_key(self.mount.path.as_str()),
        })
    }

    pub(super) fn mount(&self, now: &ObservedMount, found: &mut Assessment) {
        let mounted = self.subject().is(SubjectState::Mounted);
        let text = mount_unit::text(self.name, self.mount, self.cx.spec);
        let as_written = now.text.as_deref() == Some(&text);
        if as_written && now.mounted && now.unit.active() && now.unit.enabled {
            return found.met(mounted);
        }
        if let Some(blocked) = self.foreign(now) {
            return found.add_step(blocked.provides(mounted));
        }
        let gap = now.mounted.then(|| boot_mounts::gap(self.cx, self.node, &self.mount.path)).flatten();
        if now.is_in_fstab() && gap != Some(MountGap::NoUnit) {
            return self.compare_with_fstab(mounted, found);
        }
        let was_of_service = now.text.is_none() && self.was_used_by_service(now);
        if was_of_service && self.is_being_stopped() {
            let summary = format!("Pacemaker to unmount {} on {}", self.mount.path, self.node);
            return found.add_step(Step::wait(&self.subject(), Verb::Release, summary, POLL).provides(mounted));
        }
        if was_of_service && let Some(resource) = self.mounted_by() {
            let summary = format!("mount {} at {} on {}", self.mount.volume, self.mount.path, self.node);
            let because =
                format!("resource {resource} of Pacemaker mounts it, and bricklayer does not manage that resource");
            let hint = "remove the mount from the spec";
            let step = Step::blocked(&self.subject(), Verb::Mount, summary, Cause::Refused, because, hint);
            return found.add_step(step.provides(mounted));
        }
        let (verb, command) = if as_written {
            (Verb::Mount, systemd::enable_now(&self.unit_name()))
        } else {
            (Verb::Replace, systemd::replace_mount(&self.mount.path, &text))
        };
        let summary = Sentence::new(format!("mount {} at {}", self.mount.volume, self.mount.path)).on(self.node);
        let mut step = Step::run(&self.subject(), verb, summary, Place::On(self.node.clone()), command)
            .requires(conditions::in_pool(self.node))
            .requires(conditions::volume_usable(&self.mount.volume))
            .provides(mounted);
        step.requires.extend(self.disconnected_brick_nodes());
        step.why = self.why(now, as_written);
        if now.mounted && !as_written {
            step = step.at_risk(Risk::Disruptive, format!("{} is briefly unmounted", self.mount.path));
            if self.cx.spec.needed_mounts().contains(self.name) {
                step = step.endangers(Hazard::Clients(self.mount.volume.clone()));
            }
        }
        if was_of_service {
            let impact = format!(
                "until now, a service mounted {} on its own node only; to leave it unmounted, set `state: absent` for \
                 mount {}",
                self.mount.path, self.name
            );
            step = step.at_risk(Risk::Disruptive, impact);
            // The service has to be removed first.
            if self.cx.spec.has_manager() {
                step = step.requires(conditions::pacemaker_configured(self.cx.spec));
            }
        }
        found.add_step(step);
    }

    /// The conditions that the disconnected nodes with bricks of the volume are in the pool again. Their bricks count
    /// as online, although the client may not reach them.
    fn disconnected_brick_nodes(&self) -> Vec<Condition> {
        let bricks = self.cx.spec.volumes.get(&self.mount.volume).map_or(&[][..], |volume| &volume.bricks);
        let has_brick = |node: &&NodeName| bricks.iter().any(|brick| brick.node == **node);
        TrustedPool::observed(self.cx).disconnected().filter(has_brick).map(conditions::in_pool).collect()
    }

    /// Whether a Pacemaker service used this mount before. Only such mounts get a write-protected mount point.
    fn was_used_by_service(&self, now: &ObservedMount) -> bool {
        let points = self.cx.query(self.node, &mount::mount_points([&self.mount.path]));
        let point = points.known().and_then(|points| points.get(self.mount.path.as_str()));
        point == Some(&MountPointState::Sealed) || (now.mounted && self.cx.spec.has_manager())
    }

    /// The ID of a Pacemaker resource that mounts this path and that bricklayer does not manage, if any.
    fn mounted_by(&self) -> Option<String> {
        let pacemaker = PacemakerState::observed(self.cx);
        pacemaker.known()?.cib.foreign_mount(self.mount.path.as_str()).map(str::to_owned)
    }

    /// Whether Pacemaker still stops a resource on the node that is no longer in its configuration.
    fn is_being_stopped(&self) -> bool {
        let pacemaker = PacemakerState::observed(self.cx);
        pacemaker.known().is_some_and(|PacemakerState { cib, state, .. }| {
            let here =
                |resource: &&ResourceState| resource.active && resource.on.iter().any(|on| on == self.node.as_str());
            state.resources.iter().filter(here).any(|resource| cib.resource(&resource.id).is_none())
        })
    }

    fn why(&self, now: &ObservedMount, as_written: bool) -> Vec<Difference> {
        let mut why = Vec::new();
        if !as_written {
            why.push(Difference::file(self.unit_name(), now.text.is_some()));
        }
        if !now.mounted {
            why.push(Difference::state(self.mount.path.as_str(), "not mounted", "mounted"));
        }
        if now.unit.loaded && !now.unit.enabled {
            why.push(Difference::state("at boot", "not mounted", "mounted"));
        }
        why
    }

    /// The blocked step if bricklayer did not write the existing mount unit file, which it never overwrites.
    fn foreign(&self, now: &ObservedMount) -> Option<Step> {
        let foreign = now.text.as_ref().is_some_and(|text| !text.starts_with(MARK));
        foreign.then(|| {
            Step::blocked(
                &self.subject(),
                Verb::Foreign,
                format!("mount {} at {} on {}", self.mount.volume, self.mount.path, self.node),
                Cause::Refused,
                format!(
                    "{} on {} was not written by bricklayer",
                    systemd::mount_unit_file(&self.mount.path),
                    self.node
                ),
                "remove the file, or use another path",
            )
        })
    }

    pub(super) fn unmount(&self, now: &ObservedMount, found: &mut Assessment) {
        if !now.is_ours() {
            return;
        }
        let place = || Place::On(self.node.clone());
        let gone = self.subject().is(SubjectState::Unmounted);
        if now.mounted || now.unit.enabled || now.unit.active() {
            let summary = Sentence::new(format!("unmount {}", self.mount.path)).on(self.node);
            let step =
                Step::run(&self.subject(), Verb::Unmount, summary, place(), systemd::disable_now(&self.unit_name()))
                    .because(Difference::ended(self.mount.path.as_str(), "mounted"))
                    .at_risk(Risk::Disruptive, format!("programs that use {} lose access to it", self.mount.path));
            let unmounted = conditions::unmounted(self.mount.path.as_str(), self.node);
            found.add_step(step.provides(gone.clone()).provides(unmounted));
        } else {
            found.met(gone.clone());
        }
        let summary = Sentence::new(format!("remove the mount unit for {}", self.mount.path)).on(self.node);
        let command = systemd::remove_mount_unit(&self.mount.path);
        let step = Step::run(&self.subject(), Verb::Remove, summary, place(), command);
        found.add_step(step.because(Difference::ended(self.unit_name(), "unit of bricklayer")).requires(gone));
    }
}
