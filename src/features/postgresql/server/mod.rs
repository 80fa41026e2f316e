//! Finds, creates and configures `PostgreSQL` databases whose data directory is on a volume.

mod catalog;
pub mod replica_age;
pub mod settings;
mod tuning;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write;
use std::time::Duration;

use crate::desired::Mount;
pub use crate::desired::resources::postgresql::{CONTROL_FILE, SOCKETS, USER, program_for};
use crate::model::secret_masking::{MASK, is_secret};
use crate::model::{AbsPath, Command, Difference, Output, Program, Query, ReadError, Script, script};
use crate::tools::node::installation::{Installation, OwnFile};
use crate::tools::node::{Family, NodeFacts};
use crate::tools::{field, rows, succeeded};

pub use catalog::{
    Catalog, catalog, database_setup, lock_role, make_extension, mark_roles, missing_grants, password, reader_group,
    set_database_owner, set_readers, set_role_password,
};
pub use tuning::{PRELOAD_LIBRARIES, TunedSetting, Tuning};

/// Writes a file that root and one group can read.
const WRITE_CONFIG: Script = script!("write-config", "../../../tools/node/put.sh", "../scripts/write-config.sh");
/// Sets one key in a configuration file that bricklayer does not manage.
const SET_KEY: Script = script!("set-key", "../../../tools/node/put.sh", "../scripts/set-key.sh");
/// Reports the state of `PostgreSQL` data directories, read directly from the bricks.
const QUERY_DATABASE: Script = script!("query-database", "../scripts/query-database.sh");
const MAKE_DATABASE: Script = script!("make-database", "../scripts/make-database.sh");
/// Reports whether the database server runs and has read its configuration files.
const QUERY_SERVER: Script = script!("query-server", "../scripts/query-server.sh");
/// Reports why `PostgreSQL` would not start with a new `postgresql.conf`.
const CHECK_SETTINGS: Script =
    script!("check-settings", "../scripts/settings-error.sh", "../scripts/check-settings.sh");
/// Replaces `pg_ctl` for a database on a volume. It is installed on the nodes.
const PG_CTL: Script = script!("pg-ctl", "../scripts/crash-sync.sh", "../scripts/pg-ctl.sh");

/// The file that configures whether Debian's packages create and start a database by themselves.
pub const CREATECLUSTER: &str = "/etc/postgresql-common/createcluster.conf";
/// The setting in `createcluster.conf` that makes the packages create a database when they are installed.
const MAIN_CLUSTER: &str = "create_main_cluster";
/// The server package of the Red Hat family.
pub const SERVER_PACKAGE: &str = "postgresql-server";
/// How long the creation of a database may take. It creates and syncs about a thousand files on every brick.
const MAKE_DEADLINE: Duration = Duration::from_secs(600);

/// The server packages of the Debian family, by major version.
const PACKAGES: &[(u32, &str)] = &[
    (10, "postgresql-10"),
    (11, "postgresql-11"),
    (12, "postgresql-12"),
    (13, "postgresql-13"),
    (14, "postgresql-14"),
    (15, "postgresql-15"),
    (16, "postgresql-16"),
    (17, "postgresql-17"),
    (18, "postgresql-18"),
];
/// The major version in each release of the Debian family.
const DISTRIBUTIONS: &[(&str, u32)] =
    &[("debian 11", 13), ("debian 12", 15), ("debian 13", 17), ("ubuntu 22.04", 14), ("ubuntu 24.04", 16)];
/// The packages that determine how text is sorted. If their versions differ between nodes, text indexes can be corrupt
/// after a failover. Each node has only some of these packages.
pub const ORDERING_PACKAGES: &[&str] =
    &["glibc", "libc6", "libicu", "libicu67", "libicu70", "libicu72", "libicu74", "libicu76"];

/// The `PostgreSQL` programs of a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ServerPrograms {
    /// The server package.
    pub package: &'static str,
    /// The directory of `initdb`, `pg_ctl` and `psql`.
    pub bin: String,
    /// The major version. In the Red Hat family, it is unknown until the package is installed.
    pub version: Option<u32>,
    /// A directory in which the server can create log files.
    pub log_folder: &'static str,
}

impl ServerPrograms {
    /// The programs of `node`. `configured` is the major version in the spec, if there is one. The result is `None` if
    /// bricklayer does not know the package for this version or distribution.
    #[must_use]
    pub fn of(node: &NodeFacts, configured: Option<u32>) -> Option<Self> {
        match node.family {
            Family::Debian => {
                let default = || DISTRIBUTIONS.iter().find(|(os, _)| *os == node.os).map(|(_, version)| *version);
                let version = configured.or_else(default)?;
                let bin = format!("/usr/lib/postgresql/{version}/bin");
                Some(Self {
                    package: package(version)?,
                    bin,
                    version: Some(version),
                    log_folder: "/var/log/postgresql",
                })
            }
            Family::RedHat => Some(Self {
                package: SERVER_PACKAGE,
                bin: "/usr/bin".to_owned(),
                version: node.packages.get(SERVER_PACKAGE).and_then(|version| major_version(version)),
                log_folder: "/var/lib/pgsql",
            }),
            Family::Other => None,
        }
    }

    /// The programs of this major version, if `node` has them.
    #[must_use]
    pub fn installed(node: &NodeFacts, version: u32) -> Option<Self> {
        Self::of(node, Some(version)).filter(|it| it.version == Some(version) && node.packages.contains_key(it.package))
    }

    #[must_use]
    pub fn log_file(&self, service: &str) -> String {
        format!("{}/{service}.log", self.log_folder)
    }

    /// The programs of the newest version that `node` has.
    #[must_use]
    pub fn newest(node: &NodeFacts) -> Option<Self> {
        PACKAGES.iter().rev().find_map(|(version, _)| Self::installed(node, *version))
    }

    /// Whether the server package contains `pg_prewarm` with its automatic mode. The Red Hat family has it in another
    /// package, and a server does not start on a node that lacks one of its libraries.
    #[must_use]
    pub fn has_prewarm(&self) -> bool {
        self.package != SERVER_PACKAGE && self.version.is_some_and(|version| version >= 11)
    }
}

/// The server package of the Debian family.
fn package(version: u32) -> Option<&'static str> {
    PACKAGES.iter().find(|(number, _)| *number == version).map(|(_, package)| *package)
}

/// The server packages of all versions and distributions. A database can have another version than its spec.
pub fn packages() -> impl Iterator<Item = &'static str> {
    PACKAGES.iter().map(|(_, package)| *package).chain([SERVER_PACKAGE])
}

/// The major version in a package version such as `13.14-1.el9`, without the epoch.
fn major_version(version: &str) -> Option<u32> {
    let version = version.split_once(':').map_or(version, |(_, version)| version);
    version.split(|c: char| !c.is_ascii_digit()).next()?.parse().ok()
}

/// The state of a data directory on one brick.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DataDir {
    pub content: DataDirContent,
    /// The major version, from the file `PG_VERSION`.
    pub version: Option<String>,
    /// The database system identifier. `initdb` generates it.
    pub identifier: Option<String>,
    /// Whether a partly created database exists next to the data directory.
    pub unfinished: bool,
    /// Whether this node is creating a database now.
    pub busy: bool,
}

/// The content of a data directory.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DataDirContent {
    Database,
    /// The directory is empty or does not exist.
    Nothing,
    /// The directory contains files, but no PostgreSQL database.
    Other,
}

/// Reads the state of each data directory, directly from the bricks.
pub fn databases(paths: impl IntoIterator<Item = String>) -> Query<BTreeMap<String, DataDir>> {
    Query { command: Command::reads(Program::Script(QUERY_DATABASE), paths), read: read_databases }
}

fn read_databases(output: &Output) -> Result<BTreeMap<String, DataDir>, ReadError> {
    succeeded(output, "sh")?;
    let parse_row = |[path, state, version, identifier, unfinished]: [&str; 5]| {
        let content = match state {
            "present" => DataDirContent::Database,
            "absent" => DataDirContent::Nothing,
            "foreign" => DataDirContent::Other,
            other => return Err(ReadError::Garbled(format!("unknown state `{other}` of {path}"))),
        };
        let (version, identifier) = (field(version)?, field(identifier)?);
        let (unfinished, busy) = (unfinished != "no", unfinished == "busy");
        Ok((path.to_owned(), DataDir { content, version, identifier, unfinished, busy }))
    };
    rows(&output.stdout)?.into_iter().map(parse_row).collect()
}

/// Creates a database in a volume. `below` is its directory, relative to the root of the volume.
///
/// `settings` go into the `postgresql.conf` of the data directory. There they stay as they are when nodes or other
/// databases are added, so they never cause a restart.
#[must_use]
pub fn make(mount: &Mount, below: &str, programs: &ServerPrograms, settings: &[TunedSetting]) -> Command {
    let lines: Vec<String> =
        settings.iter().map(|setting| format!("{} = {}\n", setting.name, quoted(&setting.value))).collect();
    let args =
        [mount.volume.as_str(), below, &programs.bin, USER].into_iter().chain(mount.uses_image().then_some("image"));
    Command::changes(Program::Script(MAKE_DATABASE), args).with_input(lines.concat()).within(MAKE_DEADLINE)
}

/// The state of the database server on a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ServerState {
    /// The IDs of the system user [`USER`], as `UID:GID`. `None` if the user does not exist yet.
    pub user: Option<String>,
    pub runs: PortOwner,
    /// Whether the server has read its configuration files since they were last written. `None` if this is unknown.
    pub has_read: Option<bool>,
}

/// Which PostgreSQL server, if any, listens on a service's port on a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PortOwner {
    /// The server of the expected data directory.
    Ours,
    /// The port is taken by a `PostgreSQL` server with a different data directory.
    Other,
    /// No PostgreSQL server runs on the port.
    Unavailable,
}

/// Checks the server of the data directory `data` on `port`, and whether it has read the current configuration `files`.
#[must_use]
pub fn server(programs: &ServerPrograms, port: u16, data: &AbsPath, files: &[String]) -> Query<ServerState> {
    let head = [USER, &programs.bin, &port.to_string(), data.as_str()].map(str::to_owned);
    let args = head.into_iter().chain(files.iter().cloned());
    Query { command: Command::reads(Program::Script(QUERY_SERVER), args), read: read_server }
}

fn read_server(output: &Output) -> Result<ServerState, ReadError> {
    succeeded(output, "sh")?;
    let values: BTreeMap<&str, &str> = output.stdout.lines().filter_map(|line| line.split_once('\t')).collect();
    let get = |key: &str| values.get(key).copied().ok_or_else(|| ReadError::Garbled(format!("`{key}` is missing")));
    let runs = match get("server")? {
        "ours" => PortOwner::Ours,
        "other" => PortOwner::Other,
        "off" => PortOwner::Unavailable,
        other => return Err(ReadError::Garbled(format!("unknown server state `{other}`"))),
    };
    let has_read = match get("reload")? {
        "no" => Some(true),
        "needed" => Some(false),
        _ => None,
    };
    Ok(ServerState { user: field(get("user")?)?, runs, has_read })
}

/// Makes the server of the data directory `data` read its configuration files again.
#[must_use]
pub fn reload(programs: &ServerPrograms, data: &AbsPath) -> Command {
    let program = format!("{}/pg_ctl", programs.bin);
    Command::changes(Program::Tool("runuser"), ["-u", USER, "--", &program, "reload", "-D", data.as_str()])
}

/// Checks whether the server can start with `text` as its `postgresql.conf`. If not, the result is the reason.
#[must_use]
pub fn settings_error(programs: &ServerPrograms, text: &str, replica: Option<&str>) -> Query<Option<String>> {
    let args = [USER, &programs.bin, replica.unwrap_or("-")];
    let command = Command::reads(Program::Script(CHECK_SETTINGS), args).with_input(text);
    let read = |output: &Output| {
        succeeded(output, "sh")?;
        Ok(output.stdout.lines().next().map(str::to_owned))
    };
    Query { command, read }
}

/// Why the server with this log file did not start the last time, if it did not.
#[must_use]
pub fn start_error(log_file: &str) -> Query<Option<String>> {
    crate::tools::node::text_of(&format!("{log_file}.error"))
}

/// Writes a configuration file that only root and `postgres` can read.
#[must_use]
pub fn write(path: &str, text: &str) -> Command {
    Command::changes(Program::Script(WRITE_CONFIG), [path, "0640", USER]).with_input(text)
}

pub(crate) const INSTALLATION: Installation = Installation {
    purpose: "start PostgreSQL after syncing the database to disk; its settings, and the state of an upgrade",
    files: &[OwnFile::program(CONTROL_FILE, PG_CTL.text)],
    state: &["/etc/bricklayer/postgresql", "/var/lib/bricklayer/upgrade"],
    ..Installation::NOTHING
};

/// Whether `text`, the content of [`CREATECLUSTER`], prevents packages from creating a database by themselves.
#[must_use]
pub fn prevents_package_database(text: &str) -> bool {
    let value = |line: &str| {
        let (key, value) = line.split_once('=')?;
        let value = value.split('#').next().unwrap_or_default().trim().trim_matches('\'');
        (key.trim() == MAIN_CLUSTER).then(|| ["false", "off", "no", "0"].contains(&value))
    };
    text.lines().filter_map(value).next_back() == Some(true)
}

/// Prevents packages from creating a database by themselves.
#[must_use]
pub fn prevent_package_database() -> Command {
    Command::changes(Program::Script(SET_KEY), [CREATECLUSTER, MAIN_CLUSTER, "false"])
}

/// The server settings of a service. They override the `postgresql.conf` in the data directory.
pub struct ServerSettings<'a> {
    /// The object named in the file's `# bricklayer:` header comment, such as `service service01 of cluster cluster01`.
    pub owner: &'a str,
    pub data: &'a AbsPath,
    /// The addresses to listen on.
    pub listen: &'a str,
    pub port: u16,
    /// The path of the service's `pg_hba.conf`.
    pub access_file: &'a str,
    /// The `postgresql.conf` settings from the spec.
    pub others: &'a BTreeMap<String, String>,
}

impl ServerSettings<'_> {
    /// The text of `postgresql.conf`. `PostgreSQL` uses the last value of a setting, so the required settings are at
    /// the end.
    #[must_use]
    pub fn text(&self) -> String {
        let mut text = format!("{} {}\n", crate::tools::MARK, self.owner);
        let mut line = |key: &str, separator: &str, value: &str| {
            let _ = writeln!(text, "{key}{separator}{}", quoted(value));
        };
        line("include_if_exists", " ", &format!("{}/postgresql.conf", self.data));
        for (key, value) in self.others {
            line(key, " = ", value);
        }
        line("listen_addresses", " = ", self.listen);
        line("port", " = ", &self.port.to_string());
        line("hba_file", " = ", self.access_file);
        line("unix_socket_directories", " = ", SOCKETS);
        text
    }
}

/// Quotes and escapes a value for `postgresql.conf`. `GUC_scanstr` in `PostgreSQL` parses it.
fn quoted(value: &str) -> String {
    format!("'{}'", value.replace('\\', r"\\").replace('\'', "''").replace('\n', r"\n"))
}

/// The settings that differ between two generated `postgresql.conf` files, with secret values masked.
#[must_use]
pub fn setting_changes(old: &str, new: &str) -> Vec<Difference> {
    let (old, new) = (parse_settings(old), parse_settings(new));
    let names: BTreeSet<&str> = old.keys().chain(new.keys()).copied().collect();
    let shown = |name: &str, value: Option<&String>| {
        value.map(|value| if is_secret(name) { MASK.to_owned() } else { value.clone() })
    };
    let changed = names.into_iter().filter(|name| old.get(name) != new.get(name));
    let change = |name: &str| Difference::between(name, shown(name, old.get(name)), shown(name, new.get(name)));
    changed.map(change).collect()
}

/// Parses the settings of a `postgresql.conf` that [`ServerSettings::text`] generated.
fn parse_settings(text: &str) -> BTreeMap<&str, String> {
    let setting = |line| {
        let (name, value) = str::split_once(line, " = ")?;
        let value = value.strip_prefix('\'')?.strip_suffix('\'')?;
        Some((name, value.replace("''", "'").replace(r"\\", r"\")))
    };
    text.lines().filter_map(setting).collect()
}

/// Lets system users connect locally under their own name, which the resource agent needs.
pub const FIRST_ACCESS_RULE: &str = "local all all peer";

/// The text of `pg_hba.conf`: [`FIRST_ACCESS_RULE`], and the `lines` from the spec.
#[must_use]
pub fn access(owner: &str, lines: &[String]) -> String {
    let mut text = format!("{} {owner}\n{FIRST_ACCESS_RULE}\n", crate::tools::MARK);
    for line in lines {
        text.push_str(line);
        text.push('\n');
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    fn node(os: &str, family: Family, packages: &[(&str, &str)]) -> NodeFacts {
        NodeFacts {
            unprivileged_user: None,
            os: os.to_owned(),
            family,
            hostname: "node01".to_owned(),
            clock: 0.0,
            uptime: 0.0,
            memory_kib: 0,
            hold: false,
            rgmanager: false,
            packages: packages.iter().map(|(name, version)| ((*name).to_owned(), (*version).to_owned())).collect(),
        }
    }

    fn output(stdout: &str) -> Output {
        Output { stdout: stdout.to_owned(), ..Output::default() }
    }

    #[test]
    fn finds_the_programs_of_known_distributions_only() {
        let debian = ServerPrograms::of(&node("debian 12", Family::Debian, &[]), None).unwrap();
        assert_eq!((debian.package, debian.bin.as_str()), ("postgresql-15", "/usr/lib/postgresql/15/bin"));
        let configured = ServerPrograms::of(&node("debian 99", Family::Debian, &[]), Some(16)).unwrap();
        assert_eq!((configured.package, configured.version), ("postgresql-16", Some(16)));
        assert_eq!(ServerPrograms::of(&node("debian 99", Family::Debian, &[]), None), None);
        assert_eq!(ServerPrograms::of(&node("arch -", Family::Other, &[]), Some(16)), None);
        let not_installed = ServerPrograms::of(&node("rocky 9.4", Family::RedHat, &[]), None).unwrap();
        assert_eq!(
            (not_installed.package, not_installed.bin.as_str(), not_installed.version),
            (SERVER_PACKAGE, "/usr/bin", None)
        );
        let packages = [(SERVER_PACKAGE, "13.14-1.el9_3")];
        assert_eq!(ServerPrograms::of(&node("rocky 9.4", Family::RedHat, &packages), None).unwrap().version, Some(13));
        assert_eq!(major_version("1:16.2-1"), Some(16));
    }

    #[test]
    fn parses_data_directories_that_are_present_absent_or_foreign() {
        let text = "/b1/pgsql\tpresent\t15\t7711868116490944626\tno\n/b2/pgsql\tpresent\t-\t-\tno\n\
                    /b3/pgsql\tabsent\t-\t-\tyes\n/b4/pgsql\tforeign\t-\t-\tbusy\n";
        let dirs = read_databases(&output(text)).unwrap();
        let database = DataDir {
            content: DataDirContent::Database,
            version: Some("15".to_owned()),
            identifier: Some("7711868116490944626".to_owned()),
            unfinished: false,
            busy: false,
        };
        assert_eq!(dirs["/b1/pgsql"], database);
        assert_eq!(dirs["/b2/pgsql"].identifier, None);
        assert_eq!((dirs["/b3/pgsql"].content, dirs["/b3/pgsql"].unfinished), (DataDirContent::Nothing, true));
        assert_eq!((dirs["/b4/pgsql"].content, dirs["/b4/pgsql"].busy), (DataDirContent::Other, true));
        assert!(read_databases(&output("/b1\tmaybe\t-\t-\tno\n")).is_err());
        assert!(read_databases(&Output { status: 1, ..output("/b1\tabsent\t-\t-\tno\n") }).is_err());
    }

    #[test]
    fn parses_the_state_of_a_running_and_a_stopped_server() {
        let text = "user\t104:113\nserver\tours\nreload\tneeded\n";
        let server = read_server(&output(text)).unwrap();
        assert_eq!((server.runs, server.has_read), (PortOwner::Ours, Some(false)));
        let off = read_server(&output("user\t-\nserver\toff\nreload\t-\n")).unwrap();
        assert_eq!(off, ServerState { user: None, runs: PortOwner::Unavailable, has_read: None });
    }

    #[test]
    fn required_settings_override_all_others_and_values_are_quoted() {
        let others = [("log_line_prefix", r"it's \ %m"), ("port", "1")];
        let others = others.map(|(key, value)| (key.to_owned(), value.to_owned())).into();
        let settings = ServerSettings {
            owner: "service s1 of cluster c1",
            data: &AbsPath::new("/gl/pgsql").unwrap(),
            listen: "*",
            port: 5432,
            access_file: "/etc/x/pg_hba.conf",
            others: &others,
        };
        let expected = r"# bricklayer: service s1 of cluster c1
include_if_exists '/gl/pgsql/postgresql.conf'
log_line_prefix = 'it''s \\ %m'
port = '1'
listen_addresses = '*'
port = '5432'
hba_file = '/etc/x/pg_hba.conf'
unix_socket_directories = '/var/run/postgresql'
";
        assert_eq!(settings.text(), expected);
        let edited = settings.text().replace("it''s", "it is").replace("'*'", "'localhost'");
        let changes = [
            Difference::changed("listen_addresses", "*", "localhost"),
            Difference::changed("log_line_prefix", r"it's \ %m", r"it is \ %m"),
        ];
        assert_eq!(setting_changes(&settings.text(), &edited), changes);
        let lines = ["host all all 192.168.7.0/24 trust".to_owned()];
        let expected = "# bricklayer: o\nlocal all all peer\nhost all all 192.168.7.0/24 trust\n";
        assert_eq!(access("o", &lines), expected);
    }

    #[test]
    fn the_last_value_decides_whether_packages_create_a_database() {
        assert!(prevents_package_database("create_main_cluster = false\n"));
        assert!(prevents_package_database("create_main_cluster = true\n create_main_cluster='off' # ours\n"));
        assert!(!prevents_package_database("#create_main_cluster = false\n"));
        assert!(!prevents_package_database("create_main_cluster = false\ncreate_main_cluster = true\n"));
        assert!(!prevents_package_database(""));
    }
}
