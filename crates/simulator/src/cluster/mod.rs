//! Simulates the cluster stack: Corosync 3.1, Pacemaker 2.1, their fence and resource agents, and `PostgreSQL`.
//!
//! The scheduler covers only the features of Pacemaker that bricklayer uses. What the programs print was recorded from
//! real nodes (`tests/samples`, states 70 to 94), and delays were measured there.

mod cib_config;
mod cib_config_cache;
mod corosync_conf;
mod corosync_membership;
mod corosync_tools;
mod crm_mon;
mod crm_simulate;
mod crm_verify;
mod fence_devices;
mod fencing;
mod format_timestamps;
mod hand_over;
mod heal_gate;
mod heal_gate_lost_replica;
mod ip_command;
mod join_after_heal;
pub(crate) mod lockstep;
mod pacemaker_daemons;
mod pacemaker_tools;
mod permanent_node_attributes;
mod postgresql_catalog;
mod postgresql_data_dir;
mod qdevice;
mod render_cib;
mod resource_agents;
mod resource_operations;
mod scheduler;
mod setup_scripts;
mod state;
mod state_from_cib_status;
#[cfg(test)]
mod tests;
pub(crate) mod watchdog;
mod xml_element;

pub use corosync_membership::{UNIT as COROSYNC, has_votes, kill_corosync, would_lose_quorum};
pub(crate) use corosync_membership::{end_corosync, start_corosync};
pub use fencing::has_pending_fencing;
pub use heal_gate::{GateEvent, GateRule, run_gate_agent};
pub use join_after_heal::UNIT as JOIN;
pub(crate) use join_after_heal::start_joining;
pub use pacemaker_daemons::{UNIT as PACEMAKER, dc_of, pacemaker_peers, runs_pacemaker};
pub(crate) use pacemaker_daemons::{start_corosync_for, start_pacemaker, stop_pacemaker};
pub use pacemaker_tools::would_disturb;
pub use qdevice::UNIT as QDEVICE;
pub(crate) use qdevice::{end_qdevice, start_qdevice};
pub use resource_operations::kill_resource;
pub(crate) use resource_operations::run_cluster;
pub use state::{CibCopy, CibNodeState, CorosyncDaemon, DataDirectory, FenceMode, NodePacemaker, StartedResource};
pub use xml_element::Element;

use super::call_and_output::Fake;

const FENCE_VIRSH: &str = include_str!("fence_virsh.metadata.xml");

/// The fake program called `name`, and the package that installs it. bricklayer's own scripts and the programs of the
/// base system have no package.
pub fn program(name: &str) -> Option<(Fake, Option<&'static str>)> {
    let package = Some("pacemaker");
    Some(match name {
        "corosync-cmapctl" => (corosync_tools::cmapctl, Some("corosync")),
        "corosync-cfgtool" => (corosync_tools::cfgtool, Some("corosync")),
        "corosync-quorumtool" => (corosync_tools::quorumtool, Some("corosync")),
        "corosync-qdevice-tool" => (qdevice::tool, Some("corosync-qdevice")),
        "certutil" => (qdevice::certutil, Some("corosync-qdevice")),
        "cibadmin" => (pacemaker_tools::cibadmin, package),
        "crm_mon" => (crm_mon::crm_mon, package),
        "crm_attribute" => (permanent_node_attributes::crm_attribute, package),
        "crm_resource" => (pacemaker_tools::crm_resource, package),
        "stonith_admin" => (pacemaker_tools::stonith_admin, package),
        "crm_node" => (pacemaker_tools::crm_node, package),
        "check-fence-device" => (fence_devices::check_fence_device, None),
        "sbd" => (watchdog::script, None),
        "check-cib" => (pacemaker_tools::check_cib, None),
        "push-cib" => (pacemaker_tools::push_cib, None),
        "hand-over" => (hand_over::hand_over, None),
        // Simulated nodes have a recent kernel.
        "query-lockstep-support" => (|_, _, _| crate::call_and_output::silent(), None),
        "query-lockstep-clients" => (hand_over::query_clients, None),
        "query-agent" => (pacemaker_tools::query_agent, None),
        "query-authkey" => (setup_scripts::query_authkey, None),
        "make-authkey" => (setup_scripts::make_authkey, None),
        "query-cib-folder" => (setup_scripts::query_cib_folder, None),
        "seed-cib" => (setup_scripts::seed_cib, None),
        "write-secret" | "write-cib-secret" => (setup_scripts::write_secret, None),
        "check-secret" => (setup_scripts::check_secret, None),
        "query-database" => (postgresql_data_dir::query_database, None),
        "query-control" => (postgresql_data_dir::query_control, None),
        "make-database" => (postgresql_data_dir::make_database, None),
        "query-server" => (postgresql_data_dir::query_server, None),
        "query-catalog" => (postgresql_catalog::query_catalog, None),
        "check-settings" => (postgresql_catalog::check_settings, None),
        "check-password" => (postgresql_catalog::check_password, None),
        "set-role-password" => (postgresql_catalog::set_role_password, None),
        "set-database-owner" => (postgresql_catalog::set_database_owner, None),
        "runuser" => (postgresql_data_dir::runuser, None),
        "ip" => (ip_command::ip, None),
        _ => return None,
    })
}

/// A hash of `text` with 16 hexadecimal digits.
fn digest(text: &str) -> String {
    let fold = |hash: u64, byte: u8| (hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3);
    format!("{:016x}", crate::world::mix(text.bytes().fold(0xcbf2_9ce4_8422_2325, fold)))
}
