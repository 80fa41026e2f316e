//! Runs programs on simulated machines: maps the name of each program to its fake, and adds its run time.

use crate::corosync::{self, authkey, qdevice, witness};
use crate::fencing::{devices, sbd_script, smart_plugs, stonith_admin};
use crate::gluster::cli::{self, peers};
use crate::gluster::{self, brick_queries, brick_setup};
use crate::host::{self, files, findmnt, ip, lease, lifecycle, logs, packages, queries, secrets, traces};
use crate::lockstep::{self, other_clients};
use crate::pacemaker::tools::{cibadmin, crm_attribute, crm_mon, crm_node, crm_resource, first_cib};
use crate::postgresql::{catalog, data_directory, upgrade};
use crate::program::{self, Call};
use crate::systemd::systemctl;
use crate::tls::scripts as tls;
use crate::{NodeName, Output, World, backups, controls, drill, image, notify, programs, rehearsal, rgmanager, verify};

/// A fake program. It changes the simulated cluster and prints the same as the real program.
type Fake = fn(&mut World, &NodeName, &Call<'_>) -> Output;

impl World {
    /// Runs a simulated program on a node. Also returns how many milliseconds it hangs beyond its usual run time.
    ///
    /// The clock advances by its usual time only at [`Self::catch_up`], so that parallel programs see the same state.
    pub fn run(&mut self, node: &NodeName, program: &str, args: &[&str], stdin: &str) -> (Output, u64) {
        self.owed_ms += run_time_ms(program);
        if !self.nodes.contains_key(node) {
            return (program::failed(255, format!("no such node: {node}\n")), 0);
        }
        let output = match fake(self, node, program) {
            Some(fake) => fake(self, node, &Call { args, stdin }),
            None => program::not_found(program),
        };
        (output, std::mem::take(&mut self.hang_ms))
    }
}

/// The fake for a program, if the package that contains the program is installed on the node.
fn fake(world: &World, node: &NodeName, name: &str) -> Option<Fake> {
    let has = |package: &str| world.nodes[node].packages.contains_key(package);
    if has(rgmanager::state::PACKAGE) {
        return rhel6_fake(name);
    }
    if let Some(fake) = installed_fake(name) {
        return world.nodes[node].files.contains_key(name).then_some(fake);
    }
    Some(match name {
        "gluster" if has("glusterfs-cli") => cli::command::gluster,
        "heal-now" if has("glusterfs-cli") => cli::command::heal_now,
        "systemctl" => systemctl::systemctl,
        "findmnt" => findmnt::findmnt,
        "cat" => files::cat,
        "grep" => files::grep,
        "test" => files::test,
        "query-node" => queries::query_node,
        "query-host" => host::setup::query_host,
        "query-bricks" => brick_queries::query_bricks,
        "query-contents" => brick_queries::query_contents,
        "query-hung-bricks" => brick_queries::query_hung_bricks,
        "getfattr" if has("attr") => brick_queries::getfattr,
        "query-devices" => queries::query_devices,
        "query-filesystems" => queries::query_filesystems,
        "query-durability" => queries::query_durability,
        "query-uuids" => queries::query_uuids,
        "query-names" => queries::query_names,
        "query-ports" => queries::query_ports,
        "query-logs" => logs::query_logs,
        "make-logs" => logs::make_logs,
        "query-history" => logs::query_history,
        "query-fencings" => logs::query_fencings,
        "query-open-logs" => logs::query_open_logs,
        "write-file" => files::write_file,
        "query-node-agent" => host::runtime::query_agent,
        "install-node-agent" => host::runtime::install_agent,
        "query-runtime" => host::runtime::query,
        "install-runtime" => host::runtime::install,
        "remove-file" => files::remove_file,
        "write-hosts" => files::write_hosts,
        "install-packages" => packages::install,
        "apt-cache" => packages::apt_cache,
        "modprobe" => crate::fencing::sbd_script::modprobe,
        "release-hold" => packages::release_hold,
        "hold-daemons" => host::maintenance::hold_daemons,
        "run-update" => host::maintenance::run_update,
        "reboot-node" => host::maintenance::reboot_node,
        "query-update" => host::maintenance::query_update,
        "stop-gluster" => gluster::service::stop_gluster,
        "raise-op-version" => cli::pool_options::raise_op_version,
        "query-op-version" => gluster::versions::query_op_version,
        "drop-nfs-option" => gluster::versions::drop_nfs_option,
        "query-store" => gluster::store::query,
        "rewrite-store" => gluster::store::rewrite,
        "query-family" => gluster::address_family::query,
        "listen-on-ipv6" => gluster::service::listen_on_ipv6,
        "make-brick" => brick_setup::make_brick,
        "release-brick" => brick_setup::release_brick,
        "adopt-peer" => peers::adopt_peer,
        "format-device" => brick_setup::format_device,
        "replace-mount" => files::replace_mount,
        "remove-mount" => lifecycle::remove_mount,
        "retire-backups" => lifecycle::retire_backups,
        "retire-node" => lifecycle::retire_node,
        "query-traces" => traces::query_traces,
        "remove-traces" => traces::remove_traces,
        "query-removed" => host::leftovers::query_removed,
        "query-usage" => host::leftovers::query_usage,
        "delete-brick" => host::leftovers::delete_brick,
        "query-leftovers" => host::leftovers::query,
        "remove-leftovers" => host::leftovers::remove,
        "base64" => files::base64,
        "write-config" => files::write_config,
        "set-key" => files::set_key,
        "query-mount-points" => files::query_mount_points,
        "query-clients" => gluster::client::query_clients,
        "make-mount-point" => files::make_mount_point,
        "start-glusterd" => gluster::service::start_glusterd,
        "go-on-alone" => |world, node, _| gluster::service::go_on_alone(world, node),
        "query-image" => image::scripts::query,
        "sync-shards" if has("e2fsprogs") => image::scripts::sync_shards,
        "unsync-shards" if has("e2fsprogs") => image::scripts::unsync_shards,
        "query-expiry" => backups::query_expiry,
        "query-directory" => backups::query_directory,
        "query-verify" => verify::query,
        "remove-verify" => verify::remove,
        "lease" => lease::lease,
        "drill" => drill::scripts::drill,
        "query-drill" => drill::scripts::query,
        "drill-rows" | "drill-mariadb" | "drill-files" => drill::scripts::client,
        "switch-off" => drill::scripts::switch_off,
        _ => {
            let (fake, package) =
                cluster_fake(name).or_else(|| Some((program_fake(name).or_else(|| controls_fake(name))?, None)))?;
            return package.is_none_or(has).then_some(fake);
        }
    })
}

/// The fakes for the programs that bricklayer installs, by their paths.
fn installed_fake(path: &str) -> Option<Fake> {
    Some(match path {
        lockstep::unit::PROGRAM => lockstep::commands::run_command,
        backups::PROGRAM => backups::script,
        verify::PROGRAM => verify::program,
        image::PROGRAM => image::jobs::start,
        image::history::PROGRAM => image::history::run,
        smart_plugs::PROGRAM => smart_plugs::prepare,
        notify::PROGRAM => notify::test,
        rehearsal::PROGRAM => rehearsal::run,
        _ => return None,
    })
}

/// The fakes for what any program of a service needs.
fn program_fake(name: &str) -> Option<Fake> {
    Some(match name {
        "query-programs" => programs::sockets::query,
        "query-accounts" => programs::accounts::query,
        "make-account" => programs::accounts::make,
        "usermod" => programs::accounts::usermod,
        "query-secret-files" => programs::files::query_secrets,
        "check-program-file" => programs::files::check,
        "change-program-file" => programs::files::change,
        "query-changes" => programs::files::query_changes,
        "check-samba-settings" => programs::checks::samba_settings,
        "check-proxy-certificate" => programs::proxy::check_certificate,
        programs::proxy::PROGRAM => programs::proxy::probe,
        "query-container-image" => programs::containers::query,
        "list-container-images" => programs::containers::list,
        "pull-container-image" => programs::containers::pull,
        "query-application" => programs::containers::query_application,
        "query-container-files" => programs::containers::query_files,
        "query-node-path" => files::query_node_path,
        "query-forwarding" => programs::containers::query_forwarding,
        programs::containers::PROGRAM => programs::containers::update,
        "query-mariadb-data" => programs::mariadb::query_data,
        "make-mariadb" => programs::mariadb::make,
        "check-mariadb-settings" => programs::mariadb::check_settings,
        "control-mariadb" => programs::mariadb::control,
        "restart-program" => programs::files::restart,
        "reload-program" => programs::files::reload,
        "/usr/bin/python3" => programs::checks::probe,
        // Simulated programs log nothing, and their agents pass their messages on.
        "query-failure" => |_, _, _| program::silent(),
        _ => return None,
    })
}

fn controls_fake(name: &str) -> Option<Fake> {
    Some(match name {
        "query-controls" => controls::query,
        "check-spec" => controls::check_spec,
        "cut" => controls::cut,
        "store-spec" => controls::store_spec,
        "install-binary" => controls::install_binary,
        "link-command" => controls::link_command,
        "make-login" => controls::make_login,
        "use-next-key" => controls::use_next_key,
        "trust-nodes" => controls::trust_nodes,
        "make-password" => controls::make_password,
        "remove-controls" => controls::remove,
        _ => return None,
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

/// The simulation of the program `name` on a RHEL 6 node. `None` if such a node lacks the program.
fn rhel6_fake(name: &str) -> Option<Fake> {
    Some(match name {
        "cat" => files::cat,
        "query-node" => queries::query_node,
        "query-names" => queries::query_names,
        "lease" => lease::lease,
        "clustat" => rgmanager::tools::clustat,
        "clusvcadm" => rgmanager::tools::clusvcadm,
        _ => return None,
    })
}

/// The fake program called `name`, and the package that installs it. bricklayer's own scripts and the programs of the
/// base system have no package.
fn cluster_fake(name: &str) -> Option<(Fake, Option<&'static str>)> {
    let package = Some("pacemaker");
    Some(match name {
        "corosync-cmapctl" => (corosync::tools::cmapctl, Some("corosync")),
        "corosync-cfgtool" => (corosync::tools::cfgtool, Some("corosync")),
        "corosync-quorumtool" => (corosync::tools::quorumtool, Some("corosync")),
        "corosync-qdevice-tool" => (qdevice::tool, Some("corosync-qdevice")),
        "certutil" => (qdevice::certutil, Some("corosync-qdevice")),
        "witness-client" => (witness::client, None),
        "witness-server" => (witness::server, None),
        "remove-witness" => (witness::remove, None),
        "cibadmin" => (cibadmin::cibadmin, package),
        "crm_mon" => (crm_mon::crm_mon, package),
        "crm_attribute" => (crm_attribute::crm_attribute, package),
        "crm_resource" => (crm_resource::crm_resource, package),
        "stonith_admin" => (stonith_admin::stonith_admin, package),
        "crm_node" => (crm_node::crm_node, package),
        "check-fence-device" => (devices::check_fence_device, None),
        "sbd" => (sbd_script::script, None),
        "check-cib" => (cibadmin::check_cib, None),
        "push-cib" => (cibadmin::push_cib, None),
        // Simulated nodes have a recent kernel.
        "query-lockstep-support" => (|_, _, _| program::silent(), None),
        "query-lockstep-daemon" => (lockstep::progress::query_daemon, None),
        "query-lockstep-start" => (lockstep::commands::query_start, None),
        "query-lockstep-clients" => (other_clients::query_clients, None),
        "query-agent" => (devices::query_agent, None),
        "query-authkey" => (authkey::query_authkey, None),
        "make-authkey" => (authkey::make_authkey, None),
        "rotate-authkey" => (authkey::rotate_authkey, None),
        "query-notify" => (notify::query, None),
        "remove-notify" => (notify::remove, None),
        "query-tls" => (tls::query_tls, None),
        "check-authority" => (tls::check_authority, Some("openssl")),
        "make-authority" => (tls::make_authority, Some("openssl")),
        "add-authority" => (tls::add_authority, Some("openssl")),
        "keep-authorities" => (tls::keep_authorities, None),
        "make-certificate" => (tls::make_certificate, Some("openssl")),
        "sign-client" => (tls::sign_client, Some("openssl")),
        "switch-tls" => (tls::switch_tls, None),
        "remove-tls" => (tls::remove_tls, None),
        "query-cib-folder" => (first_cib::query_cib_folder, None),
        "seed-cib" => (first_cib::seed_cib, None),
        "write-secret" | "write-cib-secret" => (secrets::write_secret, None),
        "check-secret" => (secrets::check_secret, None),
        "query-database" => (data_directory::query_database, None),
        "query-control" => (data_directory::query_control, None),
        "make-database" => (data_directory::make_database, None),
        "query-server" => (data_directory::query_server, None),
        "query-catalog" => (catalog::query_catalog, None),
        "check-settings" => (catalog::check_settings, None),
        "check-password" => (catalog::check_password, None),
        "mark-roles" => (catalog::mark_roles, None),
        "lock-role" => (catalog::lock_role, None),
        "set-role-password" => (catalog::set_role_password, None),
        "set-database-owner" => (catalog::set_database_owner, None),
        "query-extensions" => (catalog::query_extensions, None),
        "make-extension" => (catalog::make_extension, None),
        "query-grants" => (catalog::query_grants, None),
        "set-readers" => (catalog::set_readers, None),
        "query-upgrade" => (upgrade::query, None),
        "record-libc" => (upgrade::record_libc, None),
        "check-contents" => (upgrade::check_contents, None),
        "check-space" => (upgrade::check_space, None),
        "convert-database" => (upgrade::start, None),
        "runuser" => (data_directory::runuser, None),
        "ip" => (ip::ip, None),
        _ => return None,
    })
}
