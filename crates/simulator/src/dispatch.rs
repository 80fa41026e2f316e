//! Runs programs on simulated machines: maps the name of each program to its fake, and adds its run time.

use super::call_and_output::{self, Call, Fake};
use super::world::World;
use super::{
    brick_preparation_scripts, cluster, files, findmnt_and_volume_access, gluster, glusterd_start_guard, host_setup,
    lease, outage_logs, package_installation, query_scripts, rgmanager, systemd,
};
use crate::{NodeName, Output};

impl World {
    /// Runs a simulated program on a node. Also returns how many milliseconds it hangs beyond its usual run time.
    ///
    /// The clock advances by its usual time only at [`Self::catch_up`], so that parallel programs see the same state.
    pub fn run(&mut self, node: &NodeName, program: &str, args: &[&str], stdin: &str) -> (Output, u64) {
        self.owed_ms += run_time_ms(program);
        if !self.nodes.contains_key(node) {
            return (call_and_output::failed(255, format!("no such node: {node}\n")), 0);
        }
        let output = match fake(self, node, program) {
            Some(fake) => fake(self, node, &Call { args, stdin }),
            None => call_and_output::not_found(program),
        };
        (output, std::mem::take(&mut self.hang_ms))
    }
}

/// The fake for a program, if the package that contains the program is installed on the node.
fn fake(world: &World, node: &NodeName, name: &str) -> Option<Fake> {
    let has = |package: &str| world.nodes[node].packages.contains_key(package);
    if has(rgmanager::PACKAGE) {
        return rgmanager::fake(name);
    }
    Some(match name {
        "gluster" if has("glusterfs-cli") => gluster::gluster,
        "heal-now" if has("glusterfs-cli") => gluster::heal_now,
        "systemctl" => systemd::systemctl,
        "findmnt" => findmnt_and_volume_access::findmnt,
        "cat" => files::cat,
        "grep" => files::grep,
        "query-node" => query_scripts::query_node,
        "query-host" => host_setup::query_host,
        "query-bricks" => query_scripts::query_bricks,
        "ss" => query_scripts::ss,
        "getfattr" if has("attr") => query_scripts::getfattr,
        "query-devices" => query_scripts::query_devices,
        "query-names" => query_scripts::query_names,
        "query-ports" => query_scripts::query_ports,
        "query-history" => outage_logs::query_history,
        "write-file" => files::write_file,
        "remove-file" => files::remove_file,
        "write-hosts" => files::write_hosts,
        "install-packages" => package_installation::install,
        "release-hold" => package_installation::release_hold,
        "stop-gluster" => systemd::stop_gluster,
        "make-brick" => brick_preparation_scripts::make_brick,
        "release-brick" => brick_preparation_scripts::release_brick,
        "adopt-peer" => gluster::adopt_peer,
        "format-device" => brick_preparation_scripts::format_device,
        "replace-mount" => files::replace_mount,
        "base64" => files::base64,
        "write-config" => files::write_config,
        "set-key" => files::set_key,
        "query-mount-points" => files::query_mount_points,
        "query-clients" => findmnt_and_volume_access::query_clients,
        "make-mount-point" => files::make_mount_point,
        "start-glusterd" => glusterd_start_guard::start_glusterd,
        "go-on-alone" => |world, node, _| glusterd_start_guard::go_on_alone(world, node),
        cluster::lockstep::PROGRAM if world.nodes[node].files.contains_key(name) => cluster::lockstep::run_command,
        "lease" => lease::lease,
        _ => {
            let (fake, package) = cluster::program(name)?;
            return package.is_none_or(has).then_some(fake);
        }
    })
}

/// How long a program usually takes. Measured: `gluster` 50 to 100 ms, an installation some seconds.
fn run_time_ms(program: &str) -> u64 {
    match program {
        "gluster" | "heal-now" | "cibadmin" | "crm_mon" => 60,
        "check-cib" | "push-cib" => 200,
        "install-packages" => 8000,
        _ => 10,
    }
}
