//! What the device of each fence agent is. That decides which failures it covers, and how long it may take.

use std::time::Duration;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DeviceKind {
    /// The management controller of a server. It loses power together with the server.
    Controller,
    /// A power switch, or the chassis of blade servers.
    PowerSwitch,
    Hypervisor,
    Cloud,
    /// The node resets itself with the `sbd` daemon.
    Sbd,
    /// `fence_kdump`, which succeeds only if the node runs its crash kernel.
    CrashKernel,
    /// An agent that can succeed while the node still runs: it blocks shared disks or a switch port, or only guesses.
    Harmless,
    /// An agent that is not part of the distributions. It counts as a power switch.
    Unknown,
}

/// The names of the agents without `fence_`, from the sources of fence-agents 4.16.
const AGENTS: [(DeviceKind, &str); 7] = [
    (
        DeviceKind::Controller,
        "alom amt drac drac5 idrac ilo ilo2 ilo3 ilo3_ssh ilo4 ilo4_ssh ilo5 ilo5_ssh ilo_mp ilo_ssh imm ipmilan \
         ipmilanplus ironic rcd_serial redfish rsa rsb",
    ),
    (
        DeviceKind::PowerSwitch,
        "apc apc_snmp bladecenter bricklayer_plug cdu cisco_ucs cyberpower_ssh eaton_snmp eaton_ssh emerson eps epsr2 \
         hds_cb hpblade ibmblade ilo_moonshot intelmodular ipdu lindypdu netio powerman raritan raritan_px3 \
         tripplite_snmp wti",
    ),
    (
        DeviceKind::Hypervisor,
        "docker ibmz kubevirt ldom lpar nutanix_ahv ovm pve rhevm skalar vbox virsh virt vmware vmware_rest \
         vmware_soap vmware_vcloud xenapi xvm zvmip",
    ),
    (DeviceKind::Cloud, "aliyun aws azure_arm ecloud gce ibm_powervs ibm_vpc openstack ovh"),
    (DeviceKind::Sbd, "sbd watchdog"),
    (DeviceKind::CrashKernel, "kdump"),
    (
        DeviceKind::Harmless,
        "ack_manual brocade cisco_mds compute crosslink dummy evacuate heuristics_ping ifmib mpath sanbox2 scsi",
    ),
];

/// The agents that put the plug into a command line, with the characters that they can pass on besides letters,
/// digits and `_ . , / @ + - : =`. Only the first three put the plug in quotes.
const SHELL_AGENTS: [(&str, &str); 2] = [
    ("ldom vbox vmware", " ()[]#"),
    (
        "alom amt apc bladecenter brocade cdu cyberpower_ssh drac5 eaton_ssh hds_cb hpblade ilo_moonshot ironic lpar \
         mpath netio powerman raritan raritan_px3 sanbox2 sbd scsi virsh wti zvmip",
        "",
    ),
];

/// The agents that stop without a password or a key: those with `passwd`, but not `no_password`, in their source.
const AGENTS_WITH_LOGIN: &str = "alom amt apc bladecenter brocade cdu cisco_ucs cyberpower_ssh drac drac5 eaton_ssh hds_cb \
    hpblade ibmz ilo ilo2 ilo3_ssh ilo4_ssh ilo5_ssh ilo_moonshot ilo_mp ilo_ssh ironic ldom lpar netio nutanix_ahv ovh \
    pve raritan raritan_px3 redfish rhevm rsa rsb sanbox2 skalar vbox virsh vmware vmware_rest vmware_soap \
    vmware_vcloud zvmip";

#[must_use]
pub fn needs_login(agent: &str) -> bool {
    AGENTS_WITH_LOGIN.split(' ').any(|known| agent.strip_prefix("fence_") == Some(known))
}

/// The first character of `plug` that a shell would interpret after `agent` has put it into a command line.
#[must_use]
pub fn unsafe_character(agent: &str, plug: &str) -> Option<char> {
    let name = agent.strip_prefix("fence_")?;
    let (_, more) = SHELL_AGENTS.iter().find(|(agents, _)| agents.split(' ').any(|known| known == name))?;
    plug.chars().find(|c| c.is_ascii() && !c.is_alphanumeric() && !"_.,/@+-:=".contains(*c) && !more.contains(*c))
}

/// The default times of a kind of device.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DeviceTiming {
    /// How long fencing takes, until `fence test` has measured it.
    pub fencing: Duration,
    /// How long a node can still run after the device has accepted the command to switch it off.
    pub head_start: Duration,
    /// How long a reboot may take.
    pub reboot_timeout: Duration,
    /// How long a status request may take.
    pub status_timeout: Duration,
}

impl DeviceKind {
    #[must_use]
    pub fn of(agent: &str) -> Self {
        let name = agent.strip_prefix("fence_").unwrap_or(agent);
        let known = AGENTS.iter().find(|(_, names)| names.split(' ').any(|known| known == name));
        known.map_or(Self::Unknown, |(kind, _)| *kind)
    }

    /// Whether the device can stop a node that still runs.
    #[must_use]
    pub fn switches_off(self) -> bool {
        !matches!(self, Self::CrashKernel | Self::Harmless)
    }

    /// Whether the device can succeed for a node that has no power.
    #[must_use]
    pub fn works_without_power(self) -> bool {
        !matches!(self, Self::Controller | Self::CrashKernel)
    }

    /// The head starts are those of Red Hat for servers and of Google for its cloud. The reboot timeout of clouds is
    /// that of Azure, the longest that a provider recommends.
    #[must_use]
    pub fn timing(self) -> DeviceTiming {
        let [fencing, head_start, reboot_timeout, status_timeout] = match self {
            Self::Hypervisor | Self::CrashKernel | Self::Harmless => [4, 2, 150, 20],
            Self::Controller | Self::PowerSwitch | Self::Sbd | Self::Unknown => [10, 15, 150, 25],
            Self::Cloud => [60, 30, 900, 60],
        }
        .map(Duration::from_secs);
        DeviceTiming { fencing, head_start, reboot_timeout, status_timeout }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_agent_of_the_catalog_has_a_kind() {
        let unknown = super::super::catalog::names().filter(|agent| DeviceKind::of(agent) == DeviceKind::Unknown);
        assert_eq!(unknown.collect::<Vec<_>>(), [""; 0]);
    }
}
