//! What a backup of the spec protects, and which nodes run it.

use std::path::Path;

use super::role::DatabaseBackup;
use crate::desired::other_databases::databases_on;
use crate::desired::rules::services::ServiceResource;
use crate::desired::sections::backups::{Backup, BackupRepository};
use crate::desired::{Mount, MountState, Resource, Service, Spec, pacemaker_ids};
use crate::model::{BackupName, MountName, NodeName, ServiceName, Subject, SubjectKind};
use crate::tools::node::helpers::{self, Helper};

/// A backup with the objects that it refers to.
pub(crate) struct Job<'a> {
    pub(crate) spec: &'a Spec,
    pub(crate) name: &'a BackupName,
    pub(crate) desired: &'a Backup,
    /// The service that mounts the volume, if there is one.
    pub(crate) service: Option<(&'a ServiceName, &'a Service)>,
    /// `None` for a backup of files.
    pub(crate) database: Option<&'a (dyn DatabaseBackup + 'static)>,
    pub(crate) mount_name: &'a MountName,
    pub(crate) mount: &'a Mount,
    pub(crate) nodes: Vec<&'a NodeName>,
}

fn has_shares(entry: &ServiceResource<'_>) -> bool {
    !entry.resource.settings().shared_directories(&entry.path).is_empty()
}

impl<'a> Job<'a> {
    /// The backups whose references are valid.
    pub(crate) fn all(spec: &'a Spec) -> impl Iterator<Item = Self> {
        spec.backups.keys().filter_map(|name| Self::named(spec, name))
    }

    pub(crate) fn named(spec: &'a Spec, name: &BackupName) -> Option<Self> {
        let (name, desired) = spec.backups.get_key_value(name)?;
        let named = spec.present_services().find(|(name, _)| desired.service.as_ref() == Some(name));
        let database = named.and_then(|(service, _)| spec.database::<dyn DatabaseBackup>(service));
        let mut mounts = spec.mounts.iter().filter(|(_, mount)| mount.state == MountState::Mounted);
        let (mount_name, mount) = match (named, database) {
            (_, Some(database)) => {
                let (holder, _) = spec.data_mount(database.data_dir())?;
                mounts.find(|(_, mount)| mount.path == holder.path)?
            }
            (Some((_, service)), None) => {
                let mut own = service.mounts(&spec.mounts);
                own.next().filter(|_| own.next().is_none())?
            }
            // A mount of a service comes first, because a restore has to stop that service.
            (None, None) => mounts
                .filter(|(_, mount)| desired.volume.as_ref() == Some(&mount.volume))
                .min_by_key(|(name, _)| !spec.is_managed(name))?,
        };
        let uses_mount = |(_, service): &(_, &Service)| service.mounts(&spec.mounts).any(|(it, _)| it == mount_name);
        let service = named.or_else(|| spec.present_services().find(uses_mount));
        let nodes = service.map_or_else(|| mount.on(spec), |(_, service)| spec.eligible_nodes(service));
        Some(Self { spec, name, desired, service, database, mount_name, mount, nodes })
    }

    pub(super) fn helpers(&self) -> Vec<Helper> {
        let mut all = match self.database {
            Some(database) => vec![database.tool()],
            None => vec![helpers::RESTIC],
        };
        match self.desired.repository {
            BackupRepository::Directory(_) => {}
            BackupRepository::Ssh(_) => all.push(helpers::SSHFS),
            BackupRepository::S3(_) => all.push(helpers::CERTIFICATES),
        }
        all
    }

    /// A backup whose repository is among the files of this backup.
    pub(super) fn enclosed_backup(&self) -> Option<Self> {
        let mounts = || self.spec.mounts.values().filter(|mount| mount.volume == self.mount.volume);
        let is_enclosed = |other: &Self| mounts().any(|it| Path::new(&other.location()).starts_with(it.path.as_str()));
        Self::all(self.spec).find(|other| self.database.is_none() && is_enclosed(other))
    }

    /// The databases that a backup of files leaves out, each with its data directory relative to the volume.
    pub(crate) fn left_out(&self) -> impl Iterator<Item = (&'a ServiceName, &'a dyn DatabaseBackup, &'a str)> {
        let (spec, volume, is_of_files) = (self.spec, &self.mount.volume, self.database.is_none());
        spec.databases::<dyn DatabaseBackup>().filter_map(move |(service, database)| {
            let (mount, below) = spec.data_mount(database.data_dir())?;
            (is_of_files && mount.volume == *volume).then_some((service, database as &dyn DatabaseBackup, below))
        })
    }

    /// The backups of the other data on the volume: of its files for a database, and the reverse.
    pub(crate) fn neighbours(&self) -> impl Iterator<Item = Self> {
        let is_other_kind = |other: &Self| other.database.is_some() != self.database.is_some();
        Self::all(self.spec).filter(move |other| other.mount.volume == self.mount.volume && is_other_kind(other))
    }

    /// The folder on the volume in which a restore works.
    pub(super) fn staging(&self) -> String {
        let suffix = if self.left_out().next().is_some() { "-files" } else { "" };
        format!("{}/.bricklayer-restore{suffix}", self.mount.path)
    }

    /// Whether the files include those of a database that is not of a type with its own backups.
    pub(crate) fn has_database_files(&self) -> bool {
        self.database.is_none() && databases_on(self.spec, &self.mount.volume).next().is_some()
    }

    /// The further services that use the files. `stop` does not stop them.
    pub(super) fn other_services(&self) -> impl Iterator<Item = &'a ServiceName> {
        let (spec, volume) = (self.spec, &self.mount.volume);
        let mounting = spec.present_services().filter(move |(_, it)| it.volumes(spec).any(|(name, _)| name == volume));
        let all = mounting.map(|(name, _)| name).chain(databases_on(spec, volume).map(|entry| entry.service_name));
        all.chain(self.mount_users()).filter(|name| self.is_other_user(name))
    }

    /// The further services that have a mount of the files in `needsMounts`. A restore stops them.
    pub(crate) fn mount_users(&self) -> impl Iterator<Item = &'a ServiceName> {
        let has_files = |name: &MountName| self.spec.mounts.get(name).is_some_and(|it| it.volume == self.mount.volume);
        let users = self.spec.present_services().filter(move |(_, it)| it.needs_mounts.iter().any(has_files));
        users.map(|(name, _)| name).filter(|name| self.is_other_user(name))
    }

    fn is_other_user(&self, name: &ServiceName) -> bool {
        self.database.is_none() && self.service.is_none_or(|(own, _)| own != name)
    }

    /// How to get a backup from which the database on the volume can be restored.
    pub(crate) fn advice_for_database(&self) -> &'static str {
        if self.can_stop() {
            "remove `stop: false` from the backup, or rely only on a dump that its `before` writes"
        } else {
            "rely only on a dump that `before` of the backup writes"
        }
    }

    pub(crate) fn copies_live_database(&self) -> bool {
        self.has_database_files() && !self.stops() && !self.mount.has_snapshots()
    }

    /// Whether each backup stops the programs of the service.
    pub(crate) fn stops(&self) -> bool {
        self.desired.stop.unwrap_or_else(|| !self.mount.has_snapshots() && self.stops_without_snapshot())
    }

    /// Whether a backup that cannot read a snapshot stops them by default.
    pub(crate) fn stops_without_snapshot(&self) -> bool {
        self.desired.stop.is_none() && (self.has_compose() || (self.should_stop() && self.can_stop()))
    }

    pub(super) fn can_stop(&self) -> bool {
        self.first_program().is_some() && self.other_services().next().is_none()
    }

    /// Whether neither a snapshot nor a stop makes the files consistent, and the spec does not accept that.
    pub(super) fn is_inconsistent(&self) -> bool {
        !self.mount.has_snapshots() && self.should_stop() && !self.can_stop()
    }

    pub(super) fn has_compose(&self) -> bool {
        let is_compose = |it: &Resource| matches!(it, Resource::Compose(it) if it.short_form.is_none());
        self.database.is_none() && self.service.is_some_and(|(_, service)| service.resources.iter().any(is_compose))
    }

    /// Whether a copy of the files in use may not restore, and the spec makes no choice. Any container can have a database.
    pub(super) fn should_stop(&self) -> bool {
        let mounts = || self.spec.mounts.values().filter(|mount| mount.volume == self.mount.volume);
        let writes = |resource: &Resource| {
            let Some(container) = resource.short_form() else { return false };
            let is_writable = |entry: &&String| !entry.split([':', ',']).skip(2).any(|option| option == "ro");
            let sources = container.volumes.iter().filter(is_writable).filter_map(|it| it.split(':').next());
            let mut places = sources.chain(container.options.iter().flat_map(|it| it.split([':', '=', ','])));
            places.any(|place| mounts().any(|mount| Path::new(place).starts_with(mount.path.as_str())))
        };
        let has_container = || self.spec.present_services().any(|(_, service)| service.resources.iter().any(writes));
        let is_open = self.database.is_none() && self.desired.stop.is_none() && self.desired.before.is_none();
        is_open && (self.has_database_files() || has_container())
    }

    /// The id of the first resource behind the mount. To stop it stops all programs that can use the files.
    pub(super) fn first_program(&self) -> Option<String> {
        self.service.and_then(|(name, service)| pacemaker_ids::after_mount(name, service, self.mount_name))
    }

    /// The resource that a backup stops, with all behind it. A share keeps running, unless the spec has `stop: true`.
    pub(super) fn first_stopped(&self) -> Option<String> {
        let first = self.first_program()?;
        let (name, service) = self.service?;
        let behind: Vec<_> = ServiceResource::all(name, service).skip_while(|it| it.id() != first).collect();
        let is_spared = |it: &&ServiceResource<'_>| matches!(it.resource, Resource::Ip(_)) || has_shares(it);
        let spares = self.desired.stop.is_none() && behind.iter().take_while(is_spared).any(has_shares);
        Some(behind.iter().find(|it| spares && !is_spared(it)).map_or(first, ServiceResource::id))
    }

    /// A server of shares that each backup stops only because of its place in the list.
    pub(super) fn interrupted_share(&self) -> Option<ServiceResource<'a>> {
        let first = self.first_stopped().filter(|_| self.desired.stop.is_none() && self.stops())?;
        let (name, service) = self.service?;
        ServiceResource::all(name, service).skip_while(|it| it.id() != first).find(has_shares)
    }

    pub(crate) fn subject(&self) -> Subject {
        Subject::new(SubjectKind::Backup, self.name)
    }

    /// `the database of service db`, or `volume shared`.
    pub(crate) fn source(&self) -> String {
        match self.service.filter(|_| self.database.is_some()) {
            Some((name, _)) => format!("the database of service {name}"),
            None if self.left_out().next().is_some() => format!("volume {} without its database", self.mount.volume),
            None => format!("volume {}", self.mount.volume),
        }
    }

    /// The folder of this backup below the path of its repository.
    pub(super) fn below(&self) -> String {
        format!("/{}/{}", self.spec.cluster, self.name)
    }

    /// Where the backups are, for people.
    pub(crate) fn location(&self) -> String {
        let place = match &self.desired.repository {
            BackupRepository::Directory(path) => path.to_string(),
            BackupRepository::Ssh(ssh) => format!("{}@{}:{}", ssh.user, ssh.host, ssh.path),
            BackupRepository::S3(s3) => {
                format!("s3://{}{}", s3.bucket, s3.folder())
            }
        };
        [place.trim_end_matches('/'), &self.below()].concat()
    }
}
