//! Imports each resource group of a CIB as a service.

use std::collections::{BTreeMap, BTreeSet};

use super::groups::{Locations, is_stopped};
use super::parameters::CibParameters;
use super::{SpecBuilder, chains};
use crate::desired::{
    Cidr, HealGate, Ip, Lsb, Mount, MountResource, Ocf, Recovery, Resource, Service, Systemd, Timeouts,
};
use crate::import::password_files::may_have_secret;
use crate::model::{AbsPath, AgentName, Interval, ResourceId, ServiceName, VolumeName};
use crate::tools::mount::{BACKUP_SERVERS, client_options};
use crate::tools::pacemaker::{is_fence_device, meta, pacemaker_duration, stops_after_failures, timeout};
use crate::tools::xml::Element;

impl SpecBuilder<'_> {
    pub(super) fn services(&mut self) {
        let locations = Locations::new(self);
        for resource in self.section("resources") {
            match resource.name.as_str() {
                "group" => self.service(resource, &locations),
                "primitive" if is_fence_device(resource) => {}
                "primitive" => {
                    let reason = chains::obstacle(resource)
                        .unwrap_or("it is not in a group, and no constraint joins it to a service");
                    self.leave(resource.id(), reason);
                }
                "clone" | "master" => self.leave(resource.id(), "the spec has no clones"),
                other => self.leave(resource.id(), format!("the spec has no {other}s")),
            }
        }
    }

    fn service(&mut self, group: &Element, locations: &Locations<'_>) {
        let name = match ServiceName::new(group.id()) {
            Ok(name) => name,
            Err(error) => return self.leave(group.id(), error.to_string()),
        };
        let obstacles = self.obstacles(group, locations);
        if !obstacles.is_empty() {
            return self.leave(group.id(), obstacles.join("; "));
        }
        let mut resources = Vec::new();
        for member in group.each("primitive") {
            match self.resource(member) {
                Ok(resource) => resources.push(resource),
                Err(reason) => {
                    for resource in resources {
                        if let Resource::Mount(mount) = resource {
                            self.spec.mounts.remove(&mount.name);
                        }
                    }
                    return self.leave(group.id(), reason);
                }
            }
        }
        let meta = |name: &str| meta(group, name);
        let threshold = meta("migration-threshold")
            .and_then(|value| value.parse::<u32>().ok())
            .filter(|value| (1..1_000_000).contains(value));
        let recovery = match threshold {
            _ if stops_after_failures(group) => Recovery::Disable,
            Some(1) => Recovery::Relocate,
            _ => Recovery::Restart,
        };
        let restarts = threshold.filter(|_| recovery == Recovery::Restart).map(|threshold| threshold - 1);
        let window =
            threshold.filter(|_| recovery != Recovery::Disable).and_then(|_| interval(meta("failure-timeout")?));
        let has_mount = resources.iter().any(|resource| matches!(resource, Resource::Mount(_)));
        let service = Service {
            storage: None,
            is_omitted: false,
            failover_domain: self.failover_domain(group, locations.of(group).cloned().collect()),
            autostart: !is_stopped(group),
            state: None,
            recovery,
            max_restarts: restarts,
            restart_window: window,
            heal_gate: if has_mount { HealGate::Off } else { HealGate::Strict },
            accept_data_loss: None,
            after: BTreeSet::new(),
            with: None,
            apart_from: BTreeSet::new(),
            needs_mounts: BTreeSet::new(),
            https: BTreeMap::new(),
            gateway: None,
            resources,
        };
        self.spec.services.insert(name, service);
    }

    fn resource(&mut self, member: &Element) -> Result<Resource, String> {
        let id = Some(ResourceId::new(member.id()).map_err(|error| error.to_string())?);
        let (class, kind) = (member.get("class").unwrap_or_default(), member.get("type").unwrap_or_default());
        let agent = |name: &str| AgentName::new(name).map_err(|error| error.to_string());
        let timeouts = self.timeouts(member);
        match class {
            "systemd" => Ok(Resource::Systemd(Systemd {
                unit: agent(kind)?,
                packages: Vec::new(),
                files: BTreeMap::new(),
                check: None,
                database: None,
                id,
                timeouts,
            })),
            "lsb" => Ok(Resource::Lsb(Lsb {
                script: agent(kind)?,
                packages: Vec::new(),
                files: BTreeMap::new(),
                check: None,
                database: None,
                id,
                timeouts,
            })),
            "ocf" => {
                let provider = member.get("provider").unwrap_or("heartbeat");
                let CibParameters { fixed: mut parameters, varying } = CibParameters::of(member);
                let special = match (provider, kind) {
                    _ if !varying.is_empty() => None,
                    ("heartbeat", "IPaddr2") => ip(&parameters, id.clone(), timeouts.clone()),
                    ("heartbeat", "Filesystem") => self.mount(&parameters, id.clone(), timeouts.clone()),
                    _ => None,
                };
                let agent = agent(&format!("{provider}:{kind}"))?;
                parameters.retain(|name, value| !value.is_empty() && !may_have_secret(name, value));
                Ok(special.unwrap_or(Resource::Ocf(Ocf {
                    agent,
                    parameters,
                    secrets: BTreeMap::new(),
                    packages: Vec::new(),
                    files: BTreeMap::new(),
                    check: None,
                    database: None,
                    id,
                    timeouts,
                })))
            }
            "" => Err(format!("its resource {} uses a template", member.id())),
            class => Err(format!("its resource {} has the class {class}", member.id())),
        }
    }

    fn timeouts(&self, member: &Element) -> Timeouts {
        let of = |operation: &str| {
            let timeout = timeout(self.configuration, member, operation)?;
            interval(&format!("{}ms", timeout.as_millis()))
        };
        Timeouts { start: of("start"), stop: of("stop"), monitor: of("monitor") }
    }

    /// Converts a `Filesystem` resource to a `mount`, and adds the mount to the spec. `None` if it mounts no imported
    /// volume, or has parameters that a mount cannot express.
    fn mount(
        &mut self,
        parameters: &BTreeMap<String, String>,
        id: Option<ResourceId>,
        timeouts: Timeouts,
    ) -> Option<Resource> {
        let known = ["device", "directory", "fstype", "options"];
        let get = |name: &str| parameters.get(name).map(String::as_str);
        if get("fstype") != Some("glusterfs") || parameters.keys().any(|name| !known.contains(&name.as_str())) {
            return None;
        }
        let volume = VolumeName::new(get("device")?.rsplit_once(':')?.1.trim_matches('/')).ok()?;
        // Adopting another spelling of the path would restart the resource.
        let path = AbsPath::new(get("directory")?).ok().filter(|path| get("directory") == Some(path.as_str()))?;
        let options = client_options(get("options").unwrap_or_default());
        let options = options.into_iter().filter(|option| !option.starts_with(BACKUP_SERVERS)).collect();
        self.spec.volumes.get(&volume)?;
        let name = self.add_mount(Mount::new(volume, path, options));
        Some(Resource::Mount(MountResource { name, id, timeouts }))
    }
}

/// Converts the parameters of `IPaddr2` to an `ip` resource. `None` if that type cannot express them.
fn ip(parameters: &BTreeMap<String, String>, id: Option<ResourceId>, timeouts: Timeouts) -> Option<Resource> {
    let known = ["ip", "cidr_netmask", "nic"];
    if parameters.keys().any(|name| !known.contains(&name.as_str())) {
        return None;
    }
    let address = match parameters.get("cidr_netmask") {
        Some(prefix) => format!("{}/{prefix}", parameters.get("ip")?),
        None => parameters.get("ip").filter(|ip| !ip.contains('/'))?.clone(),
    };
    // Adopting another spelling of the address would restart the resource.
    let address = Cidr::try_from(address.clone()).ok().filter(|parsed| String::from(*parsed) == address)?;
    let interface = match parameters.get("nic") {
        Some(nic) => Some(AgentName::new(nic.as_str()).ok()?),
        None => None,
    };
    Some(Resource::Ip(Ip { address, interface, monitor_link: false, id, timeouts }))
}

/// Parses a Pacemaker duration. `None` if it is invalid or a spec cannot express it.
fn interval(text: &str) -> Option<Interval> {
    Interval::try_from(format!("{}ms", pacemaker_duration(text)?.as_millis())).ok()
}
