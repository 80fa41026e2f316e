//! Runs commands on nodes through the system's OpenSSH, with one connection per node that opens when it is first
//! needed.
//!
//! The user's ssh configuration applies, such as aliases, jump hosts, the agent and keys. Only settings that an
//! unattended run needs are fixed: host keys are always checked, ssh never asks a question, nothing is forwarded, and a
//! connection that does not answer is closed. The `openssh` crate keeps each connection open in an ssh master process.
//! The client processes that use it are started here, because they need their own process group (see [`exchange`]).

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fs::Permissions;
use std::io;
use std::num::NonZeroUsize;
use std::os::unix::fs::PermissionsExt;
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use futures::future::{BoxFuture, FutureExt, join_all};
use openssh::{ControlPersist, KnownHosts, Session, SessionBuilder};
use tempfile::TempDir;
use tokio::process::Command as Process;
use tokio::sync::{Mutex, Semaphore};

use super::batch::{Batch, TimedOutcome};
use super::local::run_attached;
use super::overload::repeat_late;
use super::shell_process::{Reply, exchange};
use super::{Transport, logged, quoted};
use crate::model::{Command, Failure, Lease, NodeName, Outcome, shell_word, single_quoted};

/// How long a node may take to accept a connection.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
/// How long connecting and logging in may take together.
const LOGIN_TIMEOUT: Duration = Duration::from_secs(30);
/// How often ssh checks a silent connection. It closes the connection after three checks without an answer.
const ALIVE_INTERVAL: Duration = Duration::from_secs(5);
/// How long an unused connection stays open. If bricklayer is killed, its connections close after this time.
const IDLE_SECONDS: NonZeroUsize = NonZeroUsize::new(120).expect("it is not zero");
/// How many batches may use one connection at the same time. The default limit of sshd is 10.
const MAX_SESSIONS: usize = 8;

/// The settings that the user's configuration cannot change. ssh uses the first value that it finds for each setting.
const CONFIG: &str = "\
LogLevel ERROR
ConnectionAttempts 1
ServerAliveCountMax 3
ForwardAgent no
ForwardX11 no
ClearAllForwardings yes
PermitLocalCommand no
Include ~/.ssh/config
Include /etc/ssh/ssh_config
";

/// How to log in. If a field is `None`, the user's ssh configuration applies. Paths must be absolute.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Login {
    pub user: Option<String>,
    pub port: Option<u16>,
    /// The private key. No other key is tried.
    pub identity_file: Option<PathBuf>,
    pub known_hosts: Option<PathBuf>,
    /// Whether to run commands with `sudo -n`.
    pub sudo: bool,
}

/// Runs commands on nodes over ssh.
///
/// Dropping this value closes the connections. A process that exits without dropping it must call [`Transport::close`].
pub struct Ssh {
    nodes: BTreeMap<NodeName, NodeConnection>,
    /// Set if this machine is a node.
    node_key: Option<NodeKey>,
    // The directory of the connections' sockets. It must be dropped after the connections, so it comes after `nodes`.
    control: TempDir,
}

/// The key with which a node logs in to the others.
struct NodeKey {
    file: String,
    /// The end of its line in `authorized_keys`.
    comment: String,
}

struct NodeConnection {
    address: String,
    login: Login,
    session: Mutex<Option<Arc<Session>>>,
    slots: Semaphore,
}

impl Ssh {
    /// Prepares a connection to each of `addresses`, without connecting yet.
    ///
    /// # Errors
    /// If the directory for the connections' sockets cannot be created.
    #[expect(clippy::needless_pass_by_value, reason = "callers have no further use for the login")]
    pub fn new(login: Login, addresses: BTreeMap<NodeName, String>) -> io::Result<Self> {
        // The path of a socket has a maximum length, so the directory needs a short path. Only its owner can open it.
        let runtime_dir = std::env::var_os("XDG_RUNTIME_DIR").map(PathBuf::from).filter(|dir| dir.is_dir());
        let control = tempfile::Builder::new()
            .prefix("bricklayer-")
            .permissions(Permissions::from_mode(0o700))
            .tempdir_in(runtime_dir.unwrap_or_else(|| PathBuf::from("/tmp")))?;
        std::fs::write(control.path().join("config"), CONFIG)?;
        let ssh = Self { nodes: BTreeMap::new(), node_key: None, control };
        Ok(addresses.into_iter().fold(ssh, |ssh, (name, address)| ssh.with_host(name, address, login.clone())))
    }

    /// Adds a machine with its own login.
    #[must_use]
    pub fn with_host(mut self, name: NodeName, address: String, login: Login) -> Self {
        let (session, slots) = (Mutex::default(), Semaphore::new(MAX_SESSIONS));
        self.nodes.insert(name, NodeConnection { address, login, session, slots });
        self
    }

    /// Adds a key and a file with host keys to those of the user. A new machine can then still be reached with these.
    /// The line of that key in `authorized_keys` ends with `comment`.
    ///
    /// # Errors
    /// If the settings cannot be written.
    pub fn also_using(self, key: &str, comment: &str, known_hosts: &str) -> io::Result<Self> {
        // The first such line ends the use of the default keys.
        let keys =
            [key, "~/.ssh/id_ed25519", "~/.ssh/id_ecdsa", "~/.ssh/id_rsa"].map(|it| format!("IdentityFile {it}\n"));
        let hosts = format!("GlobalKnownHostsFile {known_hosts} /etc/ssh/ssh_known_hosts\n");
        std::fs::write(self.control.path().join("config"), [&keys.concat(), &hosts, CONFIG].concat())?;
        Ok(Self { node_key: Some(NodeKey { file: key.to_owned(), comment: comment.to_owned() }), ..self })
    }

    async fn run_batch(&self, name: &NodeName, batch: &Batch<'_>) -> Vec<TimedOutcome> {
        let all_failed = |failure: Failure| batch.outcomes(&[], |_| failure.clone());
        let Some(node) = self.nodes.get(name) else {
            return all_failed(Failure::Unreachable(format!("{name} has no address")));
        };
        // This never fails, because the semaphore is never closed.
        let _slot = node.slots.acquire().await;
        let mut reply = match self.exchange(node, batch).await {
            Ok(reply) => reply,
            Err(failure) => return all_failed(failure),
        };
        if was_never_sent(batch, &reply) {
            node.forget_session().await;
            reply = match self.exchange(node, batch).await {
                Ok(reply) => reply,
                Err(failure) => return all_failed(failure),
            };
        }
        batch.outcomes(&reply.stdout, |command| missing_outcome(command, batch, &reply))
    }

    async fn exchange(&self, node: &NodeConnection, batch: &Batch<'_>) -> Result<Reply, Failure> {
        let session = self.session(node).await?;
        let client = node.client(&session, false, "sh");
        exchange(client, batch).await.map_err(|e| Failure::Unreachable(format!("ssh cannot be started: {e}")))
    }

    /// Returns the open connection to the node, or opens a new one.
    async fn session(&self, node: &NodeConnection) -> Result<Arc<Session>, Failure> {
        let mut current = node.session.lock().await;
        if let Some(session) = current.as_ref().filter(|session| has_master(session)) {
            return Ok(Arc::clone(session));
        }
        *current = None;
        let session = Arc::new(self.connect(node).await?);
        *current = Some(Arc::clone(&session));
        Ok(session)
    }

    async fn connect(&self, NodeConnection { address, login, .. }: &NodeConnection) -> Result<Session, Failure> {
        // ssh gets the address as an argument, and must not read it as an option, a user or a URL.
        if address.is_empty() || address.starts_with('-') || address.contains(['@', '/']) {
            return Err(Failure::Unreachable(format!("`{address}` is not a valid address")));
        }
        let builder = self.builder(login)?;
        match tokio::time::timeout(LOGIN_TIMEOUT, builder.connect(address)).await {
            Ok(Ok(session)) => Ok(session),
            Ok(Err(openssh::Error::Connect(error) | openssh::Error::Master(error))) => {
                Err(self.connect_failure(address, login, &error.to_string()).await)
            }
            Ok(Err(error)) => Err(Failure::Unreachable(error.to_string())),
            Err(_) => Err(Failure::Unreachable(format!("the login took more than {} s", LOGIN_TIMEOUT.as_secs()))),
        }
    }

    /// Finds the reason for a failed connection in the error output of ssh.
    async fn connect_failure(&self, address: &str, login: &Login, stderr: &str) -> Failure {
        let last_line = stderr.lines().rev().map(str::trim).find(|line| !line.is_empty());
        let last_line = last_line.unwrap_or("ssh printed no error message");
        let reason = last_line.strip_prefix("ssh: ").unwrap_or(last_line);
        let accept = format!(
            "`{}`, and accept the key if `ssh-keygen -lf /etc/ssh/ssh_host_ed25519_key.pub` on its console shows the same \
             fingerprint",
            self.manual_login(address, login)
        );
        if stderr.contains("REMOTE HOST IDENTIFICATION HAS CHANGED") {
            let (host, file) = changed_entry(stderr).unwrap_or((address, "known_hosts"));
            let [host, path] = [host, file].map(|it| shell_word(Path::new(it)));
            Failure::Untrusted(format!(
                "the key of {address} is not the one in {file}, so another machine may be using this address. If the node \
                 was reinstalled, run `ssh-keygen -R {host} -f {path}` and {accept}{}",
                self.admission(address, login).await
            ))
        } else if stderr.contains("Host key verification failed") {
            let admission = self.admission(address, login).await;
            Failure::Untrusted(format!("no key of {address} is in known_hosts; run {accept}{admission}"))
        } else if reason.contains("Permission denied (") && self.node_key.is_some() {
            Failure::Unreachable(format!("{}{}", reason.trim_end_matches('.'), self.admission(address, login).await))
        } else {
            Failure::Unreachable(reason.to_owned())
        }
    }

    /// A further sentence on how a new machine admits this node. Empty on another computer.
    ///
    /// Root needs no key of its own for that. The line is the one that bricklayer writes, so a rotation replaces it.
    async fn admission(&self, address: &str, login: &Login) -> String {
        let Some(NodeKey { file, comment }) = &self.node_key else { return String::new() };
        #[allow(clippy::disallowed_methods)] // only this module may run programs
        let output = Process::new("ssh-keygen").args(["-y", "-P", "", "-f", file]).kill_on_drop(true).output().await;
        let Some(key) = output.ok().filter(|it| it.status.success()) else { return String::new() };
        let line = single_quoted(&format!("restrict {}{comment}", String::from_utf8_lossy(&key.stdout).trim()));
        format!(
            ". A new machine also has to admit this node: as {} on {address}, run \
             `mkdir -p -m 700 ~/.ssh && echo {line} >>~/.ssh/authorized_keys`",
            login.user.as_deref().unwrap_or("root")
        )
    }

    /// The command with which a user logs in and accepts the key of a node. Unlike ssh-keyscan, it follows the user's ssh
    /// configuration, with its aliases, ports and jump hosts.
    fn manual_login(&self, address: &str, login: &Login) -> String {
        let known_hosts = login.known_hosts.as_ref().and_then(|file| as_option_value(file).ok()?.into_string().ok());
        let known_hosts = known_hosts.and_then(|file| quoted(&format!("UserKnownHostsFile={file}")));
        let options = [
            known_hosts.map(|option| format!("-o {option} ")),
            self.node_key.as_ref().map(|key| format!("-i {} ", shell_word(Path::new(&key.file)))),
            login.port.map(|port| format!("-p {port} ")),
            login.user.as_ref().map(|user| format!("-l {user} ")),
        ];
        format!("ssh -o StrictHostKeyChecking=ask {}{address} true", options.into_iter().flatten().collect::<String>())
    }

    fn builder(&self, login: &Login) -> Result<SessionBuilder, Failure> {
        let Login { user, port, identity_file, known_hosts, sudo: _ } = login;
        let mut builder = SessionBuilder::default();
        builder
            .known_hosts_check(KnownHosts::Strict)
            .connect_timeout(CONNECT_TIMEOUT)
            .server_alive_interval(ALIVE_INTERVAL)
            .control_persist(ControlPersist::IdleFor(IDLE_SECONDS))
            .control_directory(self.control.path())
            .config_file(self.control.path().join("config"));
        if let Some(user) = user {
            builder.user(user.clone());
        }
        if let Some(port) = port {
            builder.port(*port);
        }
        if let Some(key) = identity_file {
            builder.keyfile(key);
        }
        if let Some(file) = known_hosts {
            builder.user_known_hosts_file(as_option_value(file)?);
        }
        Ok(builder)
    }
}

impl NodeConnection {
    /// Builds the `ssh` command that runs `line` on the node over the open master connection.
    fn client(&self, session: &Session, has_terminal: bool, line: &str) -> Process {
        #[allow(clippy::disallowed_methods)] // only this module may run programs
        let mut client = Process::new("ssh");
        // An open connection needs no configuration file. Without an open connection, these options prevent the client
        // from opening one itself.
        client.args(["-F", "none", "-o", "BatchMode=yes", "-o", "ProxyCommand=false"]);
        client.args(if has_terminal { &["-t", "-q"][..] } else { &["-T"] });
        client.arg("-S").arg(session.control_socket()).args(["--", "node"]);
        client.args(if self.login.sudo { &["sudo", "-n"][..] } else { &[] }).arg(line);
        client.kill_on_drop(true);
        client
    }

    async fn forget_session(&self) {
        *self.session.lock().await = None;
    }
}

impl Transport for Ssh {
    fn run<'a>(
        &'a self,
        node: &'a NodeName,
        commands: &'a [Command],
        lease: Option<&'a Lease>,
    ) -> BoxFuture<'a, Vec<Outcome>> {
        async move {
            if commands.is_empty() {
                return Vec::new();
            }
            let repeat = |late: Vec<_>| async move { self.run_batch(node, &Batch::new(&late, None)).await }.boxed();
            let first = async { self.run_batch(node, &Batch::new(commands, lease)).await };
            logged(node, commands, first.then(|outcomes| repeat_late(commands, outcomes, repeat))).await
        }
        .boxed()
    }

    fn attach<'a>(
        &'a self,
        node: &'a NodeName,
        command: &'a Command,
        has_terminal: bool,
    ) -> BoxFuture<'a, Result<u8, Failure>> {
        async move {
            let unknown = || Failure::Unreachable(format!("{node} has no address"));
            let node = self.nodes.get(node).ok_or_else(unknown)?;
            let session = self.session(node).await?;
            let words = std::iter::once(command.program.name()).chain(command.args.iter().map(String::as_str));
            let words: Vec<String> = words.map(single_quoted).collect();
            run_attached(node.client(&session, has_terminal, &words.join(" "))).await
        }
        .boxed()
    }

    fn close(&self) -> BoxFuture<'_, ()> {
        let close = async |node: &NodeConnection| {
            let session = node.session.lock().await.take().and_then(Arc::into_inner);
            if let Some(session) = session {
                // This fails if the connection is closed already.
                let _ = session.close().await;
            }
        };
        async move {
            join_all(self.nodes.values().map(close)).await;
        }
        .boxed()
    }
}

/// Whether the master process of the connection is still running.
fn has_master(session: &Session) -> bool {
    UnixStream::connect(session.control_socket()).is_ok()
}

/// Whether ssh failed before it passed the commands to its master connection, so that none of them can have run.
fn was_never_sent(batch: &Batch<'_>, reply: &Reply) -> bool {
    let stderr = String::from_utf8_lossy(&reply.stderr);
    let errors = ["Control socket connect", "session request failed", "mux_client_hello_exchange"];
    !batch.has_started(&reply.stdout) && is_ssh_error(reply) && errors.iter().any(|error| stderr.contains(error))
}

/// Whether ssh itself failed. It then exits with 255, and otherwise with the status of the remote shell.
fn is_ssh_error(reply: &Reply) -> bool {
    reply.status.is_some_and(|status| status.code().is_none_or(|code| code == 255))
}

/// Why the ssh output has no result for `command`: a timeout, an unreachable node or a lost connection.
fn missing_outcome(command: &Command, batch: &Batch<'_>, reply: &Reply) -> Failure {
    if reply.status.is_none() {
        Failure::TimedOut(command.deadline)
    } else if was_never_sent(batch, reply) || (!batch.has_started(&reply.stdout) && !is_ssh_error(reply)) {
        // In the second case, the shell did not start: the user has no login shell, or sudo needs a password.
        Failure::Unreachable(reply.error_message())
    } else {
        Failure::Lost(reply.error_message())
    }
}

/// The host and the file of the entry in `known_hosts` that ssh has reported as changed.
fn changed_entry(stderr: &str) -> Option<(&str, &str)> {
    let after = |start: &str| stderr.lines().filter_map(move |line| line.trim().strip_prefix(start)).next_back();
    let (host, _) = after("Host key for ")?.split_once(" has changed")?;
    let (file, _) = after("Offending ")?.split_once(" key in ")?.1.rsplit_once(':')?;
    Some((host, file))
}

/// Quotes a path for the value of an ssh option, in which spaces separate values and `%` starts a token.
fn as_option_value(path: &Path) -> Result<OsString, Failure> {
    let invalid = || Failure::Unreachable(format!("ssh does not accept the path {}", path.display()));
    let text = path.to_str().filter(|text| !text.contains(['"', '\\', '\n', '\0'])).ok_or_else(invalid)?;
    Ok(format!("\"{}\"", text.replace('%', "%%")).into())
}
