//! One backup on one node: its files there, and what it sees of its data and its repository.

use std::collections::BTreeMap;

use super::state::RemoteRepository;
use crate::gluster::state::Volume;
use crate::postgresql::data_directory;
use crate::postgresql::state::DataDirectory;
use crate::world::hash::digest;
use crate::{NodeName, World};

pub(crate) const PROGRAM: &str = "/usr/local/lib/bricklayer/backup";
pub(super) const FOLDERS: &str = "/etc/bricklayer/backups/";

pub(super) struct Installation<'a> {
    pub(super) world: &'a mut World,
    pub(super) at: &'a NodeName,
    pub(super) name: &'a str,
    settings: BTreeMap<String, String>,
}

impl<'a> Installation<'a> {
    pub(super) fn find(world: &'a mut World, at: &'a NodeName, name: &'a str) -> Option<Self> {
        let file = world.nodes[at].files.get(&format!("{FOLDERS}{name}/backup.settings"))?;
        let pairs = file.text.lines().filter_map(|line| line.split_once('='));
        let settings = pairs.map(|(key, value)| (key.to_owned(), value.to_owned())).collect();
        Some(Self { world, at, name, settings })
    }

    pub(super) fn setting(&self, key: &str) -> &str {
        self.settings.get(key).map_or("", String::as_str)
    }

    pub(super) fn is_database(&self) -> bool {
        self.setting("kind") != "files"
    }

    pub(super) fn now(&self) -> u64 {
        World::since_1970(self.world.clock_ms) / 1000
    }

    fn state_file(&self, name: &str) -> String {
        format!("/var/lib/bricklayer/backups/{}/{name}", self.name)
    }

    pub(super) fn recorded(&self, name: &str) -> Option<&str> {
        self.world.nodes[self.at].files.get(&self.state_file(name)).map(|file| file.text.as_str())
    }

    /// Writes a file of the node's state, or removes it.
    pub(super) fn record(&mut self, name: &str, text: Option<&str>) {
        let path = self.state_file(name);
        match text {
            Some(text) => self.world.node_mut(self.at).put(&path, text, "644"),
            None => _ = self.world.node_mut(self.at).files.remove(&path),
        }
    }

    pub(super) fn timer_file(&self) -> String {
        format!("/etc/systemd/system/bricklayer-backup-{}.timer", self.name)
    }

    /// A digest of the script, the settings, the secrets and the timer.
    pub(super) fn checksums(&self) -> String {
        let (folder, timer) = (format!("{FOLDERS}{}/", self.name), self.timer_file());
        let files = self.world.nodes[self.at].files.iter();
        let own = files.filter(|(path, _)| path.starts_with(&folder) || [PROGRAM, &timer].contains(&path.as_str()));
        digest(&own.flat_map(|(path, file)| [path.as_str(), &file.text]).collect::<String>())
    }

    pub(super) fn new_password(&self) -> String {
        let file = self.world.nodes[self.at].files.get(&format!("{FOLDERS}{}/secrets/password", self.name));
        digest(file.map_or("", |file| file.text.trim()))
    }

    pub(super) fn location(&self) -> String {
        ["host", "bucket", "base", "below"].map(|key| self.setting(key)).concat()
    }

    /// The repository, if it exists, opened with `password`.
    pub(super) fn open_with(&self, password: &str) -> Result<Option<&RemoteRepository>, String> {
        if self.world.backups.are_unreachable {
            return Err("the repository does not answer".to_owned());
        }
        if self.is_local() && !self.setting("remote").is_empty() {
            return Err(format!("{} is on a disk of this node: mount the share there", self.setting("base")));
        }
        match self.world.backups.repositories.get(&self.location()) {
            Some(found) if found.password != password => Err("the password does not open the repository".to_owned()),
            found => Ok(found),
        }
    }

    pub(super) fn is_local(&self) -> bool {
        self.setting("type") == "directory" && self.world.backups.unmounted.contains(self.at)
    }

    pub(super) fn open(&self) -> Result<Option<&RemoteRepository>, String> {
        self.open_with(self.recorded("password").unwrap_or_default())
    }

    pub(super) fn repository_mut(&mut self) -> Result<&mut RemoteRepository, String> {
        self.open()?;
        let location = self.location();
        self.world.backups.repositories.get_mut(&location).ok_or_else(|| "the repository does not exist".to_owned())
    }

    pub(super) fn mounted_volume(&self) -> Option<&Volume> {
        let is_mounted = self.world.nodes[self.at].mounts.contains_key(self.setting("root"));
        self.world.volume(self.setting("volume")).filter(|_| is_mounted)
    }

    /// The key of a restore. The files of a volume and a database on it each have their own.
    pub(super) fn staging(&self, volume: &str) -> String {
        [volume, if self.setting("databases").is_empty() { "" } else { "-files" }].concat()
    }

    pub(super) fn database(&self) -> Option<&DataDirectory> {
        data_directory::database_at(self.world, self.at, self.setting("data")).filter(|_| self.is_database())
    }

    /// Whether the server has started with `archive_mode`. `None` if it does not run on this node.
    pub(super) fn archives(&self) -> Option<bool> {
        let mut resources = self.world.nodes[self.at].resources.values();
        if self.setting("kind") == "mariadb" {
            let unit = format!("bricklayer-mariadb-{}", self.setting("server"));
            return resources.any(|it| it.agent == unit).then_some(true);
        }
        let server =
            resources.find(|it| it.parameters.get("pgdata").is_some_and(|data| data == self.setting("data")))?;
        Some(server.config.contains("archive_mode = 'on'"))
    }

    /// The identifier of the running database, or of the mounted volume.
    pub(super) fn source(&self) -> Option<String> {
        if self.is_database() {
            self.archives().and(self.database()).map(|database| database.identifier.clone())
        } else {
            self.mounted_volume().map(|volume| volume.id.clone())
        }
    }
}
