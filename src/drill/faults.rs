//! Decides from the observed state how the failure of a scenario is caused, or why it cannot be.

use std::time::Duration;

use super::client::{self, NodeClient};
use crate::desired::{Recovery, timing};
use crate::model::{Command, DrillScenario, NodeName, Request, ServiceName, Status};
use crate::observed::PlanContext;
use crate::observed::pacemaker::PacemakerState;
use crate::tools::fencing::{self, ConfiguredDevice, DeviceKind};
use crate::tools::pacemaker;

/// For how long the storage link stays cut after the service should have given up the brick.
const CUT_FOR: Duration = Duration::from_secs(20);

/// The node that runs a service, and one that can take it over.
#[derive(Clone, PartialEq, Eq)]
pub(super) struct NodeRoles {
    pub(super) active: NodeName,
    pub(super) standby: NodeName,
}

impl NodeRoles {
    /// Fails with the reasons unless the cluster is healthy and the service can fail over.
    pub(super) fn of(status: &Status, service: &ServiceName) -> Result<Self, Vec<String>> {
        if !status.because.is_empty() {
            return Err(status.because.clone());
        }
        let active = owner(status, service).ok_or_else(|| vec![format!("service {service} is not running")])?;
        let takeovers = status.manager.iter().flat_map(|manager| &manager.failover);
        let ready = takeovers.filter(|it| it.service == *service && it.ready == Some(true));
        let standby = ready.min_by_key(|it| status.bricks.iter().all(|brick| brick.node != it.node));
        let standby = standby.ok_or_else(|| vec![format!("no other node can take over service {service}")])?;
        Ok(Self { active, standby: standby.node.clone() })
    }

    /// The node that fails, and one that does not.
    pub(super) fn victim_and_witness(&self, scenario: DrillScenario) -> (&NodeName, &NodeName) {
        if scenario.hits_standby() { (&self.standby, &self.active) } else { (&self.active, &self.standby) }
    }
}

pub(super) fn owner(status: &Status, service: &ServiceName) -> Option<NodeName> {
    let service = status.manager.as_ref()?.services.iter().find(|it| it.name == *service)?;
    status.nodes.iter().map(|node| &node.name).find(|node| service.owner.as_deref() == Some(node.as_str())).cloned()
}

pub(super) enum FaultCause {
    Request(Request),
    Command(NodeName, Command),
}

pub(super) struct PlannedFault {
    pub(super) summary: String,
    pub(super) cause: FaultCause,
    /// For how long the failure lasts after its command.
    pub(super) lasts: Duration,
    /// The request that restores the cluster.
    pub(super) repair: Request,
}

impl PlannedFault {
    /// A service that would fail back at once can only be moved by a drain.
    pub(super) fn drain(node: &NodeName) -> Self {
        Self::on(node, format!("drain {node}"), FaultCause::Request(Request::Drain(node.clone())))
    }

    fn on(victim: &NodeName, summary: String, cause: FaultCause) -> Self {
        Self { summary, cause, lasts: Duration::ZERO, repair: Request::Resume(victim.clone()) }
    }

    pub(super) fn of(
        cx: &PlanContext<'_>,
        service: &ServiceName,
        scenario: DrillScenario,
        roles: &NodeRoles,
    ) -> Result<Self, String> {
        let (victim, witness) = roles.victim_and_witness(scenario);
        let seen = PacemakerState::observed(cx);
        let client = NodeClient::of(cx, service, victim)?;
        let pacemaker = seen.known().ok_or("the state of Pacemaker is unknown")?;
        let devices = fencing::devices(&pacemaker.cib);
        let levels = fencing::levels(&pacemaker.cib, &devices, victim.as_str());
        if scenario.fences() && stays_off(pacemaker, &levels.concat()) {
            return Err(format!("fencing would not switch {victim} on again"));
        }
        let on_victim = |summary, command| Self::on(victim, summary, FaultCause::Command(victim.clone(), command));
        match scenario {
            DrillScenario::Move => {
                let cause = FaultCause::Request(Request::Relocate(service.clone(), witness.clone()));
                // This removes the constraint of an interrupted move, and does not repeat one that has failed.
                let repair = Request::Enable(service.clone());
                Ok(Self { repair, ..Self::on(victim, format!("move {service} from {victim} to {witness}"), cause) })
            }
            DrillScenario::KillProcess if !client.program.can_crash => {
                Err("the service has neither a database nor a systemd service".into())
            }
            DrillScenario::KillProcess if cx.spec.services[service].recovery == Recovery::Disable => {
                Err("with `recovery: disable`, the service would stay down".into())
            }
            DrillScenario::KillProcess => Ok(Self {
                repair: Request::Enable(service.clone()),
                ..on_victim(format!("kill the processes of {service} on {victim}"), client.command("crash"))
            }),
            DrillScenario::CutStorage => {
                let lasts = cut_time(cx, pacemaker, &client, victim)?;
                let summary = format!("cut the storage link of {victim} for {} s", lasts.as_secs());
                Ok(Self { lasts, ..on_victim(summary, client::cut_storage(lasts)) })
            }
            DrillScenario::KillCorosync => Ok(on_victim(format!("kill Corosync on {victim}"), client::kill_corosync())),
            DrillScenario::PowerOffActive | DrillScenario::PowerOffStandby => {
                let (summary, command) = power_off(cx, &levels, victim);
                Ok(Self::on(victim, summary, FaultCause::Command(witness.clone(), command)))
            }
        }
    }
}

fn cut_time(
    cx: &PlanContext<'_>,
    pacemaker: &PacemakerState,
    client: &NodeClient,
    victim: &NodeName,
) -> Result<Duration, String> {
    let name = &client.program.mount.volume;
    let volume = cx.spec.volumes.get(name).filter(|volume| volume.bricks.iter().any(|brick| brick.node == *victim));
    let volume = volume.ok_or_else(|| format!("{victim} has no brick of volume {name}"))?;
    if cx.query(victim, &client::log()).known().is_some_and(|log| !log.has_nft) {
        return Err(format!("{victim} lacks the package nftables"));
    }
    let waits = (!volume.uses_lockstep()).then(|| timing::ping_timeout(cx.spec, volume, &pacemaker.fence_times()));
    Ok(CUT_FOR + waits.unwrap_or_default())
}

fn stays_off(pacemaker: &PacemakerState, devices: &[&ConfiguredDevice<'_>]) -> bool {
    let switches = devices.iter().filter(|device| device.kind().switches_off());
    let actions = switches.filter_map(|device| device.parameters.get("pcmk_reboot_action").map(String::as_str));
    actions.chain(pacemaker.cib.property("stonith-action")).any(|action| action != "reboot")
}

/// If the agent runs without Pacemaker, the cluster has to detect the loss, and its fencing switches the node on again.
/// That needs one device whose reboot also starts a machine that is off.
fn power_off(cx: &PlanContext<'_>, levels: &[Vec<&ConfiguredDevice<'_>>], victim: &NodeName) -> (String, Command) {
    let starts_again = |device: &ConfiguredDevice<'_>| {
        !matches!(device.kind(), DeviceKind::Sbd | DeviceKind::Unknown)
            && !["fence_virt", "fence_xvm", "fence_rcd_serial"].contains(&device.agent)
            && device.parameters.get("method").is_none_or(|method| method == "onoff")
    };
    match levels.iter().find(|level| level.iter().any(|device| device.kind().switches_off())).map(Vec::as_slice) {
        Some([device]) if starts_again(device) => {
            (format!("switch {victim} off with {}", device.id), fencing::switch_off(device, victim.as_str()))
        }
        _ => {
            let times = levels.iter().flatten().map(|device| device.kind().timing().reboot_timeout);
            let within = times.chain(cx.spec.watchdog_wait()).sum();
            (
                format!("let Pacemaker fence {victim}, which skips the detection"),
                pacemaker::fence(victim.as_str(), within),
            )
        }
    }
}
