//! Commands for the nodes, and their results.
//!
//! A command is data: a named program with arguments, never a line of shell. Only the transport runs commands. All
//! other code creates them or parses their output.

use std::cmp::Ordering;
use std::fmt;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::Serialize;

use super::{AbsPath, Concealed, NodeName, SecretError, SecretRef, SpecContent, SpecVersion};

/// A fixed `sh` script for what no single program on the node can do. Values are passed to it as positional arguments.
#[derive(Clone, Copy, Debug)]
pub struct Script {
    /// The name of the script in plans, in logs and in the simulated cluster.
    pub name: &'static str,
    pub text: &'static str,
}

/// Makes a [`Script`] from its name and the files with its text. Parts that several scripts share come first.
macro_rules! script {
    ($name:literal, $($file:literal),+ $(,)?) => {
        $crate::model::Script { name: $name, text: concat!($(include_str!($file)),+) }
    };
}
pub(crate) use script;

// Names are unique, so two scripts with the same name are the same script.
impl PartialEq for Script {
    fn eq(&self, other: &Self) -> bool {
        self.name == other.name
    }
}
impl Eq for Script {}
impl PartialOrd for Script {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}
impl Ord for Script {
    fn cmp(&self, other: &Self) -> Ordering {
        self.name.cmp(other.name)
    }
}
impl Serialize for Script {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.name)
    }
}
impl JsonSchema for Script {
    fn schema_name() -> std::borrow::Cow<'static, str> {
        "Script".into()
    }
    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({ "type": "string", "description": "The name of a script that bricklayer sends to the node." })
    }
}

/// The program that a command runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum Program {
    /// A program that is installed on the node, found through its `PATH`.
    Tool(&'static str),
    /// One of bricklayer's own scripts, which is sent to the node with the command.
    Script(Script),
}

impl Program {
    #[must_use]
    pub fn name(&self) -> &'static str {
        match self {
            Self::Tool(name) => name,
            Self::Script(script) => script.name,
        }
    }
}

/// The standard input of a command.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum Stdin {
    /// No input: `/dev/null`.
    Nothing,
    /// Literal text as standard input. Secret values in it are masked in all output and in saved plans.
    Text(
        #[serde(serialize_with = "super::secret_masking::serialize")]
        #[schemars(with = "String")]
        String,
    ),
    /// bricklayer's Python package for the nodes. A plan omits its text, which is large.
    Package,
    /// A secret. It is read only when the command is sent to the node.
    Secret(SecretRef),
    /// A text with secrets that bricklayer has put together, such as the settings of a Compose application.
    Concealed {
        /// It changes with the files that the text comes from, other than those with secrets.
        version: String,
        #[serde(skip)]
        text: Concealed<Arc<str>>,
        /// Further lines. Each has this beginning, and ends with a secret of one line as a string of JSON.
        #[serde(skip)]
        secrets: Vec<(String, SecretRef)>,
    },
    /// The SCRAM hash that PostgreSQL stores for a password. The node never receives the password itself.
    Verifier {
        /// The password.
        password: SecretRef,
        /// The iteration count and the salt of an existing hash, `4096:SALT`, to compare with it. If this is null, the
        /// hash gets a new salt.
        salt: Option<String>,
    },
    /// A file from another node, encoded as base64. It is copied when the command is sent, and stored nowhere in
    /// between.
    FileOf {
        /// The node from which the file is copied.
        node: NodeName,
        /// The path of the file on the source node.
        path: AbsPath,
    },
    /// The text of several files from another node.
    FilesOf {
        /// The node from which the files are copied.
        node: NodeName,
        /// Their paths on that node.
        paths: Vec<AbsPath>,
    },
    /// No input, but a file of any size from another node. It is at the same path when the command starts, and the
    /// command has to remove it.
    LargeFile {
        /// The node from which the file is copied.
        node: NodeName,
        /// The path of the file on both nodes.
        path: String,
        /// It creates the file on that node, which keeps it only for the copy.
        #[serde(skip)]
        writer: Arc<Command>,
    },
    /// A new version of the spec, with its secrets.
    Spec {
        #[serde(skip)]
        version: Arc<SpecVersion>,
        #[serde(skip)]
        content: Arc<SpecContent>,
    },
    /// The checksum of the spec and its secrets.
    SpecChecksum {
        #[serde(skip)]
        content: Arc<SpecContent>,
    },
    /// A build of bricklayer, encoded as base64.
    Binary {
        #[serde(skip)]
        path: PathBuf,
    },
    /// A build of the agent: a line with its checksum, and then the program, encoded as base64.
    Agent {
        /// `None` for the embedded one.
        #[serde(skip)]
        path: Option<PathBuf>,
    },
}

/// Whether a command can change the node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum Effect {
    /// The command only reads.
    Reads,
    /// The command can change the node. It runs only while bricklayer has the node's lease, and is written to the
    /// journal.
    Changes,
}

/// A program with its arguments and input, to run on one node.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Command {
    /// The program to run.
    pub program: Program,
    /// The arguments. Each one is passed as it is; no shell interprets it.
    pub args: Arc<[String]>,
    /// The standard input.
    pub stdin: Stdin,
    /// The time limit, in whole seconds. The node ends the command after this time.
    pub deadline: Duration,
    /// Whether the command can change the node.
    pub effect: Effect,
    /// The daemon that the program connects to, if the program would wait for a stopped daemon.
    #[serde(skip)]
    pub asks: Option<Daemon>,
}

/// A daemon that a program connects to through a socket.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Daemon {
    /// The usual path of the daemon's socket. A daemon that was built differently may use another path.
    pub socket: &'static str,
    /// The systemd unit of the daemon.
    pub unit: &'static str,
    /// What the program prints on standard output if the daemon is stopped.
    pub off: &'static str,
}

/// The default time limit of a command that only reads.
const READ_DEADLINE: Duration = Duration::from_secs(20);
/// The default time limit of a command that changes the node. It is longer than the 120 s after which the `gluster`
/// command line times out by itself.
const CHANGE_DEADLINE: Duration = Duration::from_secs(150);

impl Command {
    /// A command that only reads, with the default time limit.
    pub fn reads(program: Program, args: impl IntoIterator<Item = impl Into<String>>) -> Self {
        Self::with(program, args, READ_DEADLINE, Effect::Reads)
    }

    /// A command that can change the node, with the default time limit.
    pub fn changes(program: Program, args: impl IntoIterator<Item = impl Into<String>>) -> Self {
        Self::with(program, args, CHANGE_DEADLINE, Effect::Changes)
    }

    fn with(
        program: Program,
        args: impl IntoIterator<Item = impl Into<String>>,
        deadline: Duration,
        effect: Effect,
    ) -> Self {
        let args = args.into_iter().map(Into::into).collect();
        Self { program, args, stdin: Stdin::Nothing, deadline, effect, asks: None }
    }

    /// Declares that the program connects to `daemon`. While the daemon is stopped, the program does not run, and its
    /// answer is [`Daemon::off`].
    #[must_use]
    pub fn connecting_to(self, daemon: Daemon) -> Self {
        Self { asks: Some(daemon), ..self }
    }

    /// Sets the time limit.
    #[must_use]
    pub fn within(self, deadline: Duration) -> Self {
        Self { deadline, ..self }
    }

    /// Whether this command's time limit is longer than the default for read-only commands.
    #[must_use]
    pub fn is_slow_query(&self) -> bool {
        self.deadline > READ_DEADLINE
    }

    /// Passes `text` as standard input.
    #[must_use]
    pub fn with_input(self, text: impl Into<String>) -> Self {
        Self { stdin: Stdin::Text(text.into()), ..self }
    }

    /// Passes a secret as standard input.
    #[must_use]
    pub fn with_secret(self, secret: SecretRef) -> Self {
        Self { stdin: Stdin::Secret(secret), ..self }
    }

    /// Passes the hash that PostgreSQL stores for `password` as standard input.
    #[must_use]
    pub fn with_verifier(self, password: SecretRef, salt: Option<String>) -> Self {
        Self { stdin: Stdin::Verifier { password, salt }, ..self }
    }

    /// Passes the file `path` of `node` as standard input, encoded as base64.
    #[must_use]
    pub fn with_file_of(self, node: NodeName, path: AbsPath) -> Self {
        Self { stdin: Stdin::FileOf { node, path }, ..self }
    }
}

impl Stdin {
    /// The text of [`Self::Package`], which `build.rs` has joined.
    pub const PACKAGE: &str = include_str!(concat!(env!("OUT_DIR"), "/runtime.txt"));

    /// The text, unless the transport still has to read it.
    #[must_use]
    pub fn text(&self) -> Option<&str> {
        match self {
            Self::Nothing => Some(""),
            Self::Text(text) => Some(text),
            Self::Package => Some(Self::PACKAGE),
            Self::Concealed { text, secrets, .. } if secrets.is_empty() => Some(&text.0),
            _ => None,
        }
    }

    /// The whole text of [`Self::Concealed`].
    pub(crate) fn with_secret_lines<E>(
        text: &str,
        secrets: &[(String, SecretRef)],
        read: impl Fn(&SecretRef) -> Result<String, E>,
    ) -> Result<String, E> {
        secrets.iter().try_fold(text.to_owned(), |text, (start, secret)| {
            Ok(format!("{text}{start}{}\n", serde_json::Value::from(read(secret)?)))
        })
    }
}

impl fmt::Display for Stdin {
    /// Describes the input without its content: `75 lines`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Nothing => f.write_str("nothing"),
            Self::Text(text) => match text.lines().count() {
                1 => f.write_str("1 line"),
                lines => write!(f, "{lines} lines"),
            },
            Self::Package => f.write_str("the Python package"),
            Self::Secret(secret) => write!(f, "{secret}"),
            Self::Concealed { .. } => f.write_str("settings with secrets"),
            Self::Verifier { password, .. } => write!(f, "a hash of {password}"),
            Self::FileOf { node, path } => write!(f, "{path} of {node}"),
            Self::LargeFile { node, path, .. } => write!(f, "{path} of {node}"),
            Self::FilesOf { node, .. } => write!(f, "files of {node}"),
            Self::Spec { .. } => f.write_str("the spec and its secrets"),
            Self::SpecChecksum { .. } => f.write_str("a checksum of the spec and its secrets"),
            Self::Binary { .. } => f.write_str("bricklayer"),
            Self::Agent { .. } => f.write_str("the agent"),
        }
    }
}

impl Command {
    /// The program and its arguments as a user would type them in a shell. They are only for display and never run.
    pub fn shell_words(&self) -> impl Iterator<Item = String> {
        let needs_no_quotes = |b: u8| b.is_ascii_alphanumeric() || b"-_./:=,+@%".contains(&b);
        let args = self.args.iter().map(move |arg| {
            let is_plain = !arg.is_empty() && arg.bytes().all(needs_no_quotes);
            if is_plain { arg.clone() } else { single_quoted(arg) }
        });
        std::iter::once(self.program.name().to_owned()).chain(args)
    }
}

/// `word` in single quotes, inside which a POSIX shell treats only the closing quote as special.
pub(crate) fn single_quoted(word: &str) -> String {
    format!("'{}'", word.replace('\'', r"'\''"))
}

impl fmt::Display for Command {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.shell_words().collect::<Vec<_>>().join(" "))
    }
}

/// The result of a program that has ended.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Output {
    /// The exit status: 128 + N if signal N ended the program, 127 if it is not installed.
    pub status: i32,
    /// The standard output, with invalid UTF-8 replaced.
    pub stdout: String,
    /// The standard error, with invalid UTF-8 replaced.
    pub stderr: String,
}

impl Output {
    #[must_use]
    pub fn success(&self) -> bool {
        self.status == 0
    }
}

/// Why a command has no result.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, Serialize)]
#[serde(rename_all = "camelCase")]
pub enum Failure {
    /// There was no connection, so the command did not run.
    #[error("cannot be reached: {0}")]
    Unreachable(String),
    /// The host key is unknown or has changed, so the command did not run. Never retry this: a user has to check the
    /// node.
    #[error("its ssh host key cannot be trusted: {0}")]
    Untrusted(String),
    /// The command reached its time limit. It is unknown what it did until then.
    #[error("no answer within {0:?}")]
    TimedOut(Duration),
    /// The connection was lost, or the output could not be kept. It is unknown whether the command ran.
    #[error("the result of the command was lost: {0}")]
    Lost(String),
    /// Another run of bricklayer has the lease of the node, so the command did not run.
    #[error("the lease is held by {0}")]
    Leased(String),
    /// A secret for the command could not be read, so the command did not run.
    #[error(transparent)]
    Secret(#[from] SecretError),
}

pub type Outcome = Result<Output, Failure>;

/// The exclusive right to change a node. Each node stores it in `/run/bricklayer/lease`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Lease {
    /// The run that has the lease: host, process and a random part.
    pub owner: String,
    /// How long the lease is valid after it was taken or renewed, measured by the uptime of the node.
    pub ttl: Duration,
}

/// Why the output of a query has no usable value.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ReadError {
    #[error("{0} is not installed")]
    NotInstalled(&'static str),
    /// The daemon that the program needs is stopped.
    #[error("{0} is not running")]
    Off(&'static str),
    /// The program reported an error.
    #[error("{0}")]
    Refused(String),
    /// The output does not have the expected format.
    #[error("unexpected output: {0}")]
    Garbled(String),
}

/// A command that only reads, with the parser of its output.
pub struct Query<T> {
    pub command: Command,
    pub read: fn(&Output) -> Result<T, ReadError>,
}
