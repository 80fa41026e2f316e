//! Adds objects that the spec no longer has but the cluster still uses, so that deleting lines from a spec does not
//! stop a database.
//!
//! Each apply saves the definitions of these objects in the CIB. If a later spec omits an object, it is planned from
//! the saved definition, until the spec sets it to `state: absent`.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;
use std::sync::Arc;

use super::pacemaker::PacemakerState;
use super::roles::StateRoles;
use super::{PlanContext, resource_ids};
use crate::desired::roles::Lockstep;
use crate::desired::saved_spec::{self, FORMAT_VERSION, SavedSpec};
use crate::desired::{FailoverDomain, Mount, MountState, Spec, check_all, mount_unit, pacemaker_ids};
use crate::model::{
    AbsPath, Address, ClusterName, DomainName, FenceDeviceName, Finding, Findings, MountName, Next, NodeName, Observed,
    ServiceName, Severity, SpecPath, Subject, SubjectKind, UnknownReason, VolumeName,
};
use crate::observed::roles::LockstepState;
use crate::tools::gluster;
use crate::tools::pacemaker::{self, Cib};
use crate::tools::systemd::{self, OwnMount};

/// A managed service or fence device that is in neither the spec nor its copy saved in the CIB, with its spec section.
pub(crate) fn object_without_definition<'a>(spec: &'a Spec, cib: &'a Cib) -> Option<(Subject, &'static str)> {
    let is_service = |id: &str| spec.services.keys().any(|name| name.as_str() == id);
    if let Some(id) = cib.services().find(|id| !is_service(id)) {
        return Some((Subject::new(SubjectKind::Service, id), "services"));
    }
    // A device may have a resource of its own for each node.
    let nodes = || spec.nodes.keys().chain(&spec.absent.nodes);
    let is_of = |id: &str, name: &FenceDeviceName| {
        id == name.as_str() || nodes().any(|node| id == pacemaker_ids::fencer(name, node))
    };
    let devices = || spec.fence_devices.keys().chain(&spec.absent.fence_devices);
    let id = cib.fencers().find(|id| !devices().any(|name| is_of(id, name)))?;
    Some((Subject::new(SubjectKind::FenceDevice, id), "fenceDevices"))
}

/// What the spec omits although the cluster still has it.
pub(crate) struct OmittedObjects<'a> {
    /// A warning for each cluster object that the spec omits, with the ways to remove or keep it.
    pub(crate) findings: Findings,
    /// The spec with omitted cluster objects restored from their definitions in the CIB, or why that is impossible.
    pub(crate) spec: Result<Cow<'a, Spec>, OmissionConflict>,
    /// The cluster that the nodes belong to, if the spec is that of another one.
    pub(crate) other_cluster: Option<ClusterName>,
}

impl<'a> OmittedObjects<'a> {
    pub(crate) fn observed(cx: &PlanContext<'a>) -> Self {
        let mut completion = CompletedSpec { spec: Cow::Borrowed(cx.spec), findings: Findings::default() };
        let cib = cib(cx);
        let text = cib.as_ref().and_then(|cib| cib.saved_services()).map(str::to_owned);
        if let Some(version) = text.as_deref().and_then(saved_spec::newer_version) {
            let spec = Err(OmissionConflict::newer_format(cx.spec, version));
            return Self { findings: completion.findings, spec, other_cluster: None };
        }
        let saved = cx.memo().call(|text: &Option<String>| SavedSpec::read(text.as_deref()?), text);
        // A spec without a cluster manager may share its nodes with one that has it.
        let saved = Option::as_ref(&saved)
            .filter(|saved| cx.spec.has_manager() || saved.cluster.as_ref() == Some(&cx.spec.cluster));
        let other_cluster = saved.and_then(|saved| saved.cluster.clone()).filter(|name| *name != cx.spec.cluster);
        let conflict = cib.as_ref().zip(saved).and_then(|(cib, saved)| completion.add(cx, saved, cib).err());
        if let Some(cib) = &cib {
            resource_ids::keep_deployed(cib, &mut completion.spec);
        }
        Lockstep.choose(cx, cib.as_deref(), &mut completion.spec);
        completion.mounts(cx);
        StateRoles::get().stages.iter().for_each(|stage| stage(cx, &mut completion.spec));
        completion.volumes(cx);
        completion.peers(cx);
        let CompletedSpec { spec, findings } = completion;
        Self { findings, spec: conflict.map_or(Ok(spec), Err), other_cluster }
    }
}

/// A cluster object that the spec omits, and that can be neither kept nor removed until the user decides.
pub(crate) struct OmissionConflict {
    pub(crate) subject: Subject,
    pub(crate) because: String,
    pub(crate) hint: String,
}

impl OmissionConflict {
    /// A saved spec that cannot be read may contain any omitted object, and an apply would overwrite it.
    fn newer_format(spec: &Spec, version: u64) -> Self {
        let because = format!(
            "the spec that is saved in the CIB has format version {version}, and this bricklayer reads up to version \
             {FORMAT_VERSION}"
        );
        Self { subject: Subject::new(SubjectKind::Cib, &spec.cluster), because, hint: "upgrade bricklayer".to_owned() }
    }

    /// Warns in `status` that the spec omits a cluster object that can be neither kept nor removed.
    pub(crate) fn warn(self, findings: &mut Findings) {
        let message = format!("{}: {}", self.subject, self.because);
        findings.warn(SpecPath::default(), "omitted", message, self.hint);
    }
}

/// Queries the CIB, even if the spec has no Pacemaker sections: the user may have deleted them by mistake.
fn cib(cx: &PlanContext<'_>) -> Option<Arc<Cib>> {
    if cx.spec.has_manager() {
        return PacemakerState::observed(cx).known().map(|pacemaker| Arc::clone(&pacemaker.cib));
    }
    let query = pacemaker::cib();
    let answers: Vec<_> = cx.spec.nodes.keys().map(|node| cx.query(node, &query)).collect();
    answers.into_iter().find_map(|answer| if let Observed::Known(cib) = answer { Some(cib) } else { None })
}

/// The volumes, from the first node that can list them.
pub(crate) fn existing_volumes(cx: &PlanContext<'_>) -> Observed<BTreeMap<String, gluster::VolumeInfo>> {
    let query = gluster::volumes();
    let answer = cx.spec.nodes.keys().map(|node| cx.query(node, &query)).find(|answer| !answer.is_absent());
    answer.unwrap_or(Observed::Unknown(UnknownReason::NotAsked))
}

struct CompletedSpec<'a> {
    spec: Cow<'a, Spec>,
    findings: Findings,
}

impl CompletedSpec<'_> {
    /// Adds saved objects that the spec omits back into it, each after the objects that it refers to.
    fn add(&mut self, cx: &PlanContext<'_>, saved: &SavedSpec, cib: &Cib) -> Result<(), OmissionConflict> {
        self.nodes(saved)?;
        if let Some(corosync) = saved.corosync.as_ref().filter(|_| self.spec.corosync.is_none()) {
            let hint = "write `corosync: {}` for the default times";
            self.put((SubjectKind::Section, &"corosync"), hint, |spec| spec.corosync = Some(corosync.clone()))?;
        }
        if let Some(device) = saved.quorum_device.as_ref().filter(|_| self.spec.quorum_device.is_none())
            && !self.spec.absent.quorum_device
        {
            let hint = "to remove it, write `quorumDevice: {state: absent}`";
            self.put((SubjectKind::QuorumDevice, &device.host), hint, |spec| {
                spec.quorum_device = Some(device.clone());
            })?;
        }
        self.fencing(saved)?;
        for (name, domain) in &saved.failover_domains {
            self.domain(saved, name, domain)?;
        }
        self.services(cx, saved, cib)
    }

    fn services(&mut self, cx: &PlanContext<'_>, saved: &SavedSpec, cib: &Cib) -> Result<(), OmissionConflict> {
        let there: BTreeSet<&str> = cib.services().collect();
        let mut omitted: Vec<_> = saved.services.iter().collect();
        omitted.retain(|(name, _)| there.contains(name.as_str()) && !self.spec.services.contains_key(*name));
        // These can refer to each other, so the spec is valid only with all of them.
        let has_relations = omitted.iter().any(|(_, service)| service.relations().next().is_some());
        for (name, service) in omitted.iter().filter(|_| has_relations) {
            saved.add_service(name, service, self.spec.to_mut());
        }
        // A conflict is reported for the first service.
        omitted.sort_by_key(|(_, service)| service.relations().next().is_none());
        for (name, service) in omitted {
            let hint = format!(
                "to remove it, write `{name}: {{state: absent}}` below `services`; to keep it without \
                 bricklayer, run {}",
                cx.suggest(Next::Forget(name))
            );
            self.put((SubjectKind::Service, name), &hint, |spec| saved.add_service(name, service, spec))?;
        }
        Ok(())
    }

    /// Fails if the spec lacks a member of the cluster. bricklayer never connects to a machine outside the spec. All
    /// times and votes of the cluster depend on the number of its nodes, so nothing changes until the user decides.
    fn nodes(&self, saved: &SavedSpec) -> Result<(), OmissionConflict> {
        let Spec { nodes, absent, .. } = &*self.spec;
        let omitted = saved.nodes.iter().find(|name| !nodes.contains_key(*name) && !absent.nodes.contains(*name));
        let Some(name) = omitted else { return Ok(()) };
        let because = "it is no longer in the spec and still a member of the cluster";
        let hint = format!(
            "to remove it, write `{name}: {{state: absent}}` below `nodes`; to keep it, add it to the spec again"
        );
        Err(OmissionConflict { subject: Subject::new(SubjectKind::Node, name), because: because.to_owned(), hint })
    }

    fn fencing(&mut self, saved: &SavedSpec) -> Result<(), OmissionConflict> {
        if saved.watchdog.is_some() && self.spec.watchdog.is_none() && !self.spec.absent.watchdog {
            let hint = "to remove it, write `watchdog: {state: absent}`";
            self.put((SubjectKind::Section, &"watchdog"), hint, |spec| spec.watchdog.clone_from(&saved.watchdog))?;
        }
        let unfenced = self.spec.fencing.is_none() && !self.spec.has_fencing();
        if let Some(fencing) = saved.fencing.as_ref().filter(|_| unfenced && saved.fence_devices.is_empty()) {
            self.spec.to_mut().fencing = Some(fencing.clone());
        }
        for (name, device) in &saved.fence_devices {
            if !self.spec.fence_devices.contains_key(name) && !self.spec.absent.fence_devices.contains(name) {
                let hint = format!("to remove it, write `{name}: {{state: absent}}` below `fenceDevices`");
                let add = |spec: &mut Spec| _ = spec.fence_devices.insert(name.clone(), device.clone());
                self.put((SubjectKind::FenceDevice, name), &hint, add)?;
            }
        }
        for (node, levels) in &saved.fence_levels {
            let there = |device| self.spec.fence_devices.contains_key(device);
            let usable = levels.iter().flatten().all(there);
            let is_removed = self.spec.absent.fence_levels.contains(node) || self.spec.absent.nodes.contains(node);
            if usable && !self.spec.fence_levels.contains_key(node) && !is_removed {
                let hint = format!("to remove them, write `{node}: {{state: absent}}` below `fenceLevels`");
                let add = |spec: &mut Spec| _ = spec.fence_levels.insert(node.clone(), levels.clone());
                self.put((SubjectKind::Section, &format!("fenceLevels.{node}")), &hint, add)?;
            }
        }
        Ok(())
    }

    /// Restores a failover domain that the spec omits, for the services that used it and name no other domain.
    fn domain(
        &mut self,
        saved: &SavedSpec,
        name: &DomainName,
        domain: &FailoverDomain,
    ) -> Result<(), OmissionConflict> {
        let had = |service: &ServiceName| {
            saved.services.get(service).is_some_and(|s| s.failover_domain.as_ref() == Some(name))
        };
        let without = self.spec.present_services().filter(|(_, service)| service.failover_domain.is_none());
        let users: Vec<ServiceName> = without.map(|(service, _)| service.clone()).filter(had).collect();
        let omitted =
            !self.spec.failover_domains.contains_key(name) && !self.spec.absent.failover_domains.contains(name);
        if users.is_empty() || !omitted {
            return Ok(());
        }
        let hint = format!("to remove it, write `{name}: {{state: absent}}` below `failoverDomains`");
        self.put((SubjectKind::FailoverDomain, name), &hint, |spec| {
            spec.failover_domains.insert(name.clone(), domain.clone());
            for user in &users {
                spec.services.entry(user.clone()).and_modify(|service| service.failover_domain = Some(name.clone()));
            }
        })
    }

    /// Handles systemd mounts that the spec omits, which stay mounted. A mount with `state: absent` is added with its
    /// path, so that it can be removed.
    fn mounts(&mut self, cx: &PlanContext<'_>) {
        let mut there: BTreeMap<OwnMount, BTreeSet<NodeName>> = BTreeMap::new();
        for node in cx.spec.nodes.keys() {
            for mount in cx.query(node, &systemd::own_mounts()).known().into_iter().flatten() {
                there.entry(mount.clone()).or_default().insert(node.clone());
            }
        }
        for (OwnMount { owner, what, path }, nodes) in there {
            let name = owner.strip_prefix("mount ").and_then(|rest| rest.split(' ').next());
            let name = name
                .and_then(|name| MountName::new(name).ok())
                .filter(|name| mount_unit::owner(name, cx.spec) == owner);
            let volume = what.rsplit_once('/').and_then(|(_, volume)| VolumeName::new(volume).ok());
            let (Some(name), Some(volume), Ok(path)) = (name, volume, AbsPath::new(&path)) else { continue };
            if cx.spec.absent.mounts.contains(&name) {
                let mount =
                    Mount { nodes: Some(nodes), state: MountState::Absent, ..Mount::new(volume, path, Vec::new()) };
                self.spec.to_mut().mounts.entry(name).or_insert(mount);
            } else if !self.spec.mounts.contains_key(&name) {
                let unit = systemd::mount_unit_file(&path);
                let hint = format!(
                    "to unmount it, write `{name}: {{state: absent}}` below `mounts`; to keep it without bricklayer, \
                     delete the first line of {unit}"
                );
                self.warn(&format!("mount {name}"), &hint);
            }
        }
    }

    /// Warns about volumes that the spec omits. They keep running, so they need not be added.
    fn volumes(&mut self, cx: &PlanContext<'_>) {
        for (name, volume) in existing_volumes(cx).known().into_iter().flatten() {
            let is_managed =
                volume.options.get(gluster::OWNED_OPTIONS).is_some_and(|owned| owned != gluster::NOTHING_OWNED);
            let Some(name) = VolumeName::new(name.as_str()).ok().filter(|_| is_managed) else { continue };
            if !self.spec.volumes.contains_key(&name) && !self.spec.absent.storage.contains(&name) {
                let hint = format!(
                    "to delete it, write `{name}: {{state: absent}}` below `volumes`; to keep it without bricklayer, \
                     run `gluster volume set {name} {} {}` on a node",
                    gluster::OWNED_OPTIONS,
                    gluster::NOTHING_OWNED
                );
                self.warn(&format!("volume {name}"), &hint);
            }
        }
    }

    /// Warns about peers that the spec omits. They can only be identified once all nodes of the spec report their UUID.
    fn peers(&mut self, cx: &PlanContext<'_>) {
        if cx.spec.volumes.is_empty() {
            return;
        }
        let answers: Vec<_> = cx.spec.nodes.keys().map(|node| cx.query(node, &gluster::pool())).collect();
        let Some(pools) = answers.iter().map(Observed::known).collect::<Option<Vec<_>>>() else { return };
        let own: BTreeSet<&str> = pools.iter().map(|pool| pool.own.as_str()).collect();
        let others = pools.iter().flat_map(|pool| &pool.peers).filter(|(uuid, _)| !own.contains(uuid.as_str()));
        let absent = &cx.spec.absent;
        let retired: BTreeSet<String> = absent.nodes.iter().flat_map(|name| absent.node(name).names(name)).collect();
        let others = others.filter(|(_, peer)| !peer.hostnames.iter().any(|host| retired.contains(host)));
        // A node that was installed anew has another UUID, and `node replace` needs its old entry.
        let is_node = |host: &String| cx.spec.nodes.keys().any(|node| cx.spec.is_called(node, host));
        let others = others.filter(|(_, peer)| !peer.hostnames.iter().any(is_node));
        // The name becomes part of a command that people paste.
        let name = |peer: &gluster::Peer| Address::new(peer.hostnames.first()?.as_str()).ok();
        let names: BTreeMap<&str, Address> =
            others.filter_map(|(uuid, peer)| Some((uuid.as_str(), name(peer)?))).collect();
        for name in names.into_values() {
            let hint = format!("to remove it, run `gluster peer detach {name}` on a node");
            self.warn(&format!("peer {name}"), &hint);
        }
    }

    fn warn(&mut self, what: &str, hint: &str) {
        let message = format!("{what} is no longer in the spec and stays as it was last applied");
        self.findings.warn(SpecPath::default(), "omitted", message, hint);
    }

    /// Adds an omitted object back into the spec with a warning. Fails if the resulting spec is invalid.
    fn put(
        &mut self,
        (kind, name): (SubjectKind, &dyn Display),
        hint: &str,
        add: impl FnOnce(&mut Spec),
    ) -> Result<(), OmissionConflict> {
        add(self.spec.to_mut());
        self.spec.to_mut().drop_absent_nodes();
        let is_error = |finding: &Finding| finding.severity == Severity::Error;
        if let Some(error) = check_all(&self.spec).0.into_iter().find(is_error) {
            let because =
                format!("it is no longer in the spec but still in use, and conflicts with the spec: {}", error.message);
            return Err(OmissionConflict {
                subject: Subject::new(kind, name),
                because,
                hint: format!("{hint}; or add it to the spec again"),
            });
        }
        self.warn(&format!("{kind} {name}"), hint);
        Ok(())
    }
}
