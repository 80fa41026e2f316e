//! The steps that unmount and stop the volumes, delete those with `state: absent`, and stop glusterd.

use std::collections::BTreeMap;

use super::state::Remains;
use super::steps::on_node;
use crate::desired::subjects;
use crate::model::{
    Command, Difference, Lane, NodeName, Place, Risk, Sentence, Step, Subject, SubjectKind, Verb, VolumeName,
};
use crate::plan::planner::POLL;
use crate::tools::{gluster, systemd};

impl Remains<'_> {
    /// Starts glusterd where it is off. Two peers that change a volume while they are disconnected reject each other.
    pub(super) fn connect_pool(&self) -> Vec<Step> {
        let changes_volumes = !(self.stop_volumes().is_empty() && self.delete_volumes().is_empty());
        if !changes_volumes && self.detach_peers().is_empty() {
            return Vec::new();
        }
        let mut steps = Vec::new();
        let in_pool = self.nodes.iter().filter(|(_, it)| !(it.traces.peers.is_empty() && it.traces.volumes.is_empty()));
        for (name, node) in in_pool {
            let pool = self.cx.query(name, &gluster::pool());
            let is_connected =
                pool.known().is_some_and(|pool| !changes_volumes || pool.peers.values().all(gluster::Peer::is_settled));
            if ["inactive", "failed"].contains(&node.unit(gluster::UNIT).active_state.as_str()) {
                let (summary, command) = (Sentence::new("start glusterd").on(name), systemd::start(&[gluster::UNIT]));
                let step =
                    Step::run(&subjects::node(name), Verb::Glusterd, summary, Place::On((*name).clone()), command);
                steps.push(step.because(Difference::state(gluster::UNIT, "inactive", "active")));
            } else if !is_connected {
                let summary = format!("glusterd on {name} to connect to its peers");
                steps.push(Step::wait(&subjects::peer(name), Verb::Connect, summary, POLL));
            }
        }
        steps
    }

    pub(super) fn unmount_volumes(&self) -> Vec<Step> {
        let mut steps = Vec::new();
        for (name, node) in &self.nodes {
            for path in node.volume_units(self.cx.spec) {
                let (summary, impact) = (format!("unmount {path}"), format!("programs lose access to {path}"));
                let subject = Subject::on(SubjectKind::Mount, &path, name);
                let step = on_node(&subject, Verb::Unmount, &summary, systemd::remove_mount(&path), &impact);
                steps.push(step.because(Difference::ended(path.as_str(), "mounted")));
            }
        }
        steps
    }

    /// A step for `volume` on a node that has it in the state `is_started`, or in any state.
    fn on_volume(&self, volume: &VolumeName, verb: Verb, command: Command) -> Option<Step> {
        let has_it = |started: &bool| *started || verb != Verb::Stop;
        let (node, _) = self.nodes.iter().find(|(_, it)| it.traces.volumes.get(volume.as_str()).is_some_and(has_it))?;
        let (summary, place) = (format!("{verb} volume {volume}"), Place::On((*node).clone()));
        Some(Step::run(&subjects::volume(volume), verb, summary, place, command).in_lane(Lane::Gluster))
    }

    pub(super) fn stop_volumes(&self) -> Vec<Step> {
        let stop = |name: &VolumeName| {
            let step = self.on_volume(name, Verb::Stop, gluster::stop(name.as_str()))?;
            let step = step.because(Difference::state("state", "started", "stopped"));
            Some(step.at_risk(Risk::Disruptive, format!("clients lose access to volume {name}; its files are kept")))
        };
        self.cx.spec.volumes.keys().filter_map(stop).collect()
    }

    pub(super) fn delete_volumes(&self) -> Vec<Step> {
        let delete = |name: &VolumeName| {
            let step = self.on_volume(name, Verb::Delete, gluster::delete(name.as_str()))?;
            let step = step.because(Difference::ended("volume", "defined"));
            Some(step.at_risk(Risk::Destructive, "the volume is deleted; the files in its bricks are kept"))
        };
        self.cx.spec.volumes.keys().filter(|name| self.is_deleted(name.as_str())).filter_map(delete).collect()
    }

    /// Two peers have the same step, whichever of them still lists the other.
    pub(super) fn detach_peers(&self) -> Vec<Step> {
        let mut steps: BTreeMap<&NodeName, Step> = BTreeMap::new();
        for (viewer, node) in self.nodes.iter().filter(|_| self.dissolves_pool()) {
            for (uuid, address) in &node.traces.peers {
                let Some(name) = self.node_with_uuid(uuid).map(|peer| peer.max(viewer)) else { continue };
                let summary = Sentence::new("detach").node(name).words("from the pool");
                let (place, command) = (Place::On((*viewer).clone()), gluster::detach(address, true));
                let step = Step::run(&subjects::peer(name), Verb::Remove, summary, place, command)
                    .because(Difference::ended("peer", "in the pool"))
                    .at_risk(Risk::Disruptive, "the pool ends with its last volume");
                steps.entry(name).or_insert(step.in_lane(Lane::Gluster));
            }
        }
        steps.into_values().collect()
    }

    /// A removal that has to start glusterd stops it again.
    pub(super) fn stop_glusterd(&self, is_started: impl Fn(&NodeName) -> bool) -> Vec<Step> {
        let nodes =
            self.nodes.iter().filter(|(name, node)| is_started(name) || !node.in_use(&[gluster::UNIT]).is_empty());
        let step = |name| {
            let (command, impact) = (systemd::disable_now(gluster::UNIT), "it no longer starts at boot");
            on_node(&Subject::on(SubjectKind::Unit, gluster::UNIT, name), Verb::Stop, "stop glusterd", command, impact)
                .because(Difference::ended(gluster::UNIT, "in use"))
        };
        nodes.filter(|_| self.stops_glusterd()).map(|(name, _)| step(name)).collect()
    }

    /// The devices of a volume that keeps running stay mounted.
    pub(super) fn unmount_bricks(&self) -> Vec<Step> {
        let volumes = self.volumes();
        let is_unused = |volume: &str| self.in_spec(volume).is_some() || !volumes.contains_key(volume);
        let mut steps = Vec::new();
        for (name, node) in &self.nodes {
            for (_, path) in node.units_of(self.cx.spec, "brick of volume", "in").iter().filter(|(it, _)| is_unused(it))
            {
                let (summary, impact) = (format!("unmount {path}"), "the files stay on the device");
                let subject = Subject::on(SubjectKind::Brick, path, name);
                let step = on_node(&subject, Verb::Unmount, &summary, systemd::remove_mount(path), impact);
                steps.push(step.because(Difference::ended(path.as_str(), "mounted")));
            }
        }
        steps
    }
}
