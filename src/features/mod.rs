//! The features, and the roles that each of them plays.
//!
//! A feature uses the layers, and no layer imports a feature. A layer defines roles, which are traits without default
//! methods, and a table for them. This file fills these tables.
//!
//! Every method is called for every spec, so it first looks up whether the spec uses the feature. A list is in the order
//! in which a plan or a report shows its results.

pub mod access;
mod accounts;
pub(crate) mod addresses;
pub mod backups;
pub(crate) mod containers;
pub(crate) mod controls;
pub(crate) mod database_storage;
mod dependencies;
mod directories;
mod fence_agents;
pub(crate) mod file_history;
pub mod images;
pub(crate) mod installations;
pub mod ipv6;
pub(crate) mod key_rotation;
pub(crate) mod lockstep;
mod mariadb;
pub mod migration;
mod neighbours;
mod nfs;
pub(crate) mod notify;
mod ocf_parameters;
mod old_programs;
mod other_databases;
mod overview;
mod package_scratch;
mod pool_upgrade;
pub mod postgresql;
pub(crate) mod power;
mod program_files;
mod proxy;
pub(crate) mod rehearsal;
pub(crate) mod removal;
mod removed_services;
pub(crate) mod retire;
pub mod rgmanager;
mod samba;
pub(crate) mod snapshots;
pub(crate) mod supervisor;
pub mod tls;
pub mod verify;
pub mod watchdog;
mod witness;

use crate::bench::role::DatabaseBench;
use crate::desired::Resource;
use crate::desired::database::{DatabaseFiles, DatabasePart};
use crate::desired::generated_files::FileGenerators;
use crate::desired::resources::mariadb::Mariadb;
use crate::desired::resources::postgresql::Postgresql;
use crate::desired::roles::{Dependencies, Lockstep, SpecRoles, VolumeAccess, Watchdogs};
use crate::drill::role::DatabaseDrill;
use crate::model::Roles;
use crate::observed::database::{self, DatabaseState};
use crate::observed::roles::StateRoles;
use crate::plan::requests::RequestRoles;
use crate::plan::roles::PlanRoles;
use crate::plan::volumes::FollowsShapes;
use crate::report::roles::ReportRoles;
use accounts::Accounts;
use addresses::StorageAddresses;
use backups::Backups;
use backups::role::DatabaseBackup;
use containers::Containers;
use controls::Controls;
use database_storage::DatabaseStorage;
use directories::Directories;
use fence_agents::{OwnAgents, PlugAgent};
use file_history::FileHistories;
use images::Images;
use ipv6::Ipv6;
use mariadb::MariadbServers;
use migration::Migrations;
use neighbours::Neighbours;
use neighbours::role::DatabaseNeighbour;
use nfs::NfsServers;
use notify::Notifications;
use ocf_parameters::OcfAgents;
use old_programs::OldPrograms;
use other_databases::OtherDatabases;
use pool_upgrade::PoolUpgrade;
use program_files::FilesOfPrograms;
use proxy::Proxies;
use rehearsal::Rehearsals;
use removed_services::RemovedServices;
use samba::SambaServers;
use snapshots::Snapshots;
use supervisor::Supervisor;
use supervisor::checks::HealthChecks;
use tls::Encryption;
use tls::database::DatabaseTls;
use verify::Verifications;
use witness::WitnessVotes;

macro_rules! database_parts {
    ($($part:ident),*) => {$(
        impl DatabasePart for dyn $part {
            fn of(resource: &Resource) -> Option<&Self> {
                Some(database(resource)?)
            }
        }
    )*};
}

database_parts!(
    DatabaseFiles,
    DatabaseState,
    DatabaseBackup,
    DatabaseTls,
    DatabaseBench,
    DatabaseDrill,
    DatabaseNeighbour
);

/// All that a database must implement, so that no command can treat it as plain files.
trait DatabaseRole:
    DatabaseFiles + DatabaseState + DatabaseBackup + DatabaseTls + DatabaseBench + DatabaseDrill + DatabaseNeighbour
{
}

impl DatabaseRole for Postgresql {}
impl DatabaseRole for Mariadb {}

fn database(resource: &Resource) -> Option<&(dyn DatabaseRole + 'static)> {
    match resource {
        Resource::Postgresql(server) => Some(server),
        Resource::Mariadb(server) => Some(server),
        Resource::Ip(_)
        | Resource::Mount(_)
        | Resource::Directory(_)
        | Resource::Samba(_)
        | Resource::Nfs(_)
        | Resource::Compose(_)
        | Resource::Proxy(_)
        | Resource::Systemd(_)
        | Resource::Lsb(_)
        | Resource::Ocf(_) => None,
    }
}

impl Roles for SpecRoles {
    const FILLED: &Self = &Self {
        derive: proxy::backends::connect,
        rules: &[
            &postgresql::Servers,
            &MariadbServers,
            &OtherDatabases,
            &DatabaseStorage,
            &Ipv6,
            &Dependencies,
            &VolumeAccess,
            &Encryption,
            &OwnAgents,
            &PlugAgent,
            &Watchdogs,
            &WitnessVotes,
            &Backups,
            &Verifications,
            &Migrations,
            &Lockstep,
            &Images,
            &Snapshots,
            &Accounts,
            &Directories,
            &FilesOfPrograms,
            &HealthChecks,
            &SambaServers,
            &NfsServers,
            &Containers,
            &Proxies,
            &Neighbours,
            &Notifications,
        ],
        set_defaults: |spec| {
            lockstep::defaults::set_defaults(spec);
            database_storage::set_defaults(spec);
            snapshots::choice::set_defaults(spec);
        },
        packages: &[&Encryption, &Backups, &Images, &Dependencies, &Containers, &Notifications, &Controls],
        daemons: &[&postgresql::Servers, &Supervisor],
    };
}

impl Roles for FileGenerators {
    const FILLED: &Self = &Self(&[&MariadbServers, &SambaServers, &NfsServers, &Containers, &Proxies]);
}

impl Roles for StateRoles {
    const FILLED: &Self = &Self {
        takeover_checks: &[
            &postgresql::Servers,
            &VolumeAccess,
            &Encryption,
            &Images,
            &Accounts,
            &FilesOfPrograms,
            &Containers,
            &Neighbours,
            &HealthChecks,
            &Dependencies,
            &Rehearsals,
            &PlugAgent,
        ],
        node_obstacles: &[
            database::misfit,
            program_files::state::unusable,
            accounts::conflicts::other_owner,
            containers::images::state::other_image,
            neighbours::ports::taken,
        ],
        stages: &[
            removed_services::stage,
            migration::stage::apply,
            images::state::stage,
            snapshots::choice::stage,
            database_storage::stage,
            tls::default::stage,
            containers::old_unit::stage,
            containers::mariadb::deployed::stage,
        ],
    };
}

impl Roles for PlanRoles {
    const FILLED: &Self = &Self {
        before_storage: &[&Accounts, &package_scratch::assess, &tls::certificates::Certificates],
        before_manager: &[
            &DatabaseStorage,
            &Images,
            &postgresql::Servers,
            &Directories,
            &SambaServers,
            &Containers,
            &FilesOfPrograms,
            &samba::assess_programs,
            &containers::assess_program,
            &Proxies,
            &NfsServers,
            &MariadbServers,
            &OcfAgents,
            &OwnAgents,
            &PlugAgent,
            &Ipv6,
            &Encryption,
            &Watchdogs,
            &WitnessVotes,
            &Supervisor,
            &Rehearsals,
            &Dependencies,
            &Backups,
            &FileHistories,
            &PoolUpgrade,
            &StorageAddresses,
        ],
        after_manager: &[
            &FollowsShapes(Lockstep),
            &verify::planner::VerifyTimers,
            &program_files::activation::assess,
            &program_files::former_secrets::assess,
            &containers::compose::update::assess,
            &containers::leftovers::assess,
            &containers::old_unit::await_stop,
            &removed_services::assess,
            &HealthChecks,
            &Notifications,
        ],
        transitions: &[&migration::planner::assess, &retire::assess, &tls::switch::assess, &access::announce_default],
        controls: &controls::assess,
        removal: &removal::assess,
        other_manager: rgmanager::replace_steps,
        cluster_checks: &[
            &postgresql::Servers,
            &OcfAgents,
            &Ipv6,
            &Encryption,
            &Watchdogs,
            &WitnessVotes,
            &StorageAddresses,
            &Backups,
            &Images,
            &Accounts,
            &FilesOfPrograms,
            &Containers,
            &Proxies,
        ],
        node_checks: &[&postgresql::Servers, &Ipv6],
        install_order: &[&postgresql::Servers],
        service_requirements: &[
            &OcfAgents,
            &Lockstep,
            &Images,
            &Accounts,
            &Directories,
            &FilesOfPrograms,
            &Dependencies,
        ],
        fence_requirements: fence_agents::requirements,
        glusterd_awaits_restart: ipv6::planner::awaits_restart,
        is_own_file: installations::is_own_file,
        leftovers: &[postgresql::leftovers],
    };
}

impl Roles for RequestRoles {
    const FILLED: &Self = &Self {
        backup: |request| Box::new(backups::request::UseBackup(request)),
        restart_container: |service, name| Box::new(containers::compose::restart::RestartContainer(service, name)),
        snapshot: |request| Box::new(snapshots::request::UseSnapshots(request)),
        put_back: |request| Box::new(file_history::request::PutFileBack(request)),
        rotate: |keys| Box::new(key_rotation::RotateKeys(keys)),
        stop_cluster: |degraded| Box::new(power::StopCluster { degraded }),
        start_cluster: |degraded| Box::new(power::StartCluster { degraded }),
        readdress: || Box::new(power::Readdress),
    };
}

impl Roles for ReportRoles {
    const FILLED: &Self = &Self {
        problems: &[
            &DatabaseStorage,
            &postgresql::Servers,
            &MariadbServers,
            &Ipv6,
            &Watchdogs,
            &WitnessVotes,
            &Migrations,
            &FilesOfPrograms,
            &Containers,
            &HealthChecks,
            &Proxies,
            &Dependencies,
            &Rehearsals,
        ],
        reminders: &[&postgresql::Servers, &OtherDatabases, &VolumeAccess],
        notices: &[&Supervisor, &Migrations, &HealthChecks, &Proxies, &OldPrograms, &Dependencies, &RemovedServices],
        parts: &[
            &Encryption,
            &Backups,
            &Verifications,
            &PoolUpgrade,
            &Images,
            &Snapshots,
            &Notifications,
            &Controls,
            &overview::Overviews,
        ],
        removal: removal::add_status,
        other_manager: &rgmanager::RgmanagerStatus,
        chapters: &[&VolumeAccess, &Encryption, &Watchdogs, &Backups, &Images, &Dependencies],
    };
}
