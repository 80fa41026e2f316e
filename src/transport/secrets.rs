//! Reads secrets, and files of other nodes, right before a command that needs them is sent to its node.
//!
//! Everywhere else, a secret is only a reference: in plans, in the journal, in the log and in error messages. Its value
//! is only ever passed to the standard input of a program, never as an argument.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::fs::{self, File};
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use futures::future::{BoxFuture, FutureExt};
use jiff::Timestamp;
use rustix::fs::{Mode, OFlags};
use tokio::time::Instant;

use super::Transport;
use super::relay::Relay;
use crate::input::{self, InputKind};
use crate::model::{
    AbsPath, Command, EMBEDDED_AGENT, Failure, Lease, NodeName, Outcome, Output, Program, SecretError, SecretForm,
    SecretRef, SpecVersion, Stdin, hash,
};
use crate::transport::scram;

/// Adds secrets and files of other nodes to the standard input of commands, then runs them with another transport.
pub struct WithSecrets {
    inner: Box<dyn Transport>,
    folder: PathBuf,
}

/// The files that were read from other nodes for one batch of commands.
type RemoteFiles = BTreeMap<Stdin, Result<String, SecretError>>;

impl WithSecrets {
    /// Wraps the transport `inner`. The paths of secret files are relative to `folder`.
    #[must_use]
    pub fn new(inner: Box<dyn Transport>, folder: impl Into<PathBuf>) -> Self {
        Self { inner, folder: folder.into() }
    }

    async fn run_all(&self, node: &NodeName, commands: &[Command], lease: Option<&Lease>) -> Vec<Outcome> {
        if commands.iter().all(|command| command.stdin.text().is_some()) {
            return self.inner.run(node, commands, lease).await;
        }
        if !commands.iter().any(|command| matches!(command.stdin, Stdin::LargeFile { .. })) {
            return self.run_with_input(node, commands, lease).await;
        }
        let mut outcomes = Vec::new();
        for command in commands {
            match &command.stdin {
                Stdin::LargeFile { node: from, path, writer } => {
                    let relay = Relay { transport: &*self.inner, from, to: node, path, lease };
                    outcomes.push(relay.run(writer, command).await);
                }
                _ => outcomes.extend(self.run_with_input(node, std::slice::from_ref(command), lease).await),
            }
        }
        outcomes
    }

    async fn run_with_input(&self, node: &NodeName, commands: &[Command], lease: Option<&Lease>) -> Vec<Outcome> {
        let files = self.read_remote_files(commands).await;
        let (mut complete, mut errors) = (Vec::new(), BTreeMap::new());
        for (index, command) in commands.iter().enumerate() {
            match self.stdin(&command.stdin, &files) {
                Ok(stdin) => complete.push(Command { stdin, ..command.clone() }),
                Err(error) => {
                    errors.insert(index, error);
                }
            }
        }
        let mut outcomes = self.inner.run(node, &complete, lease).await.into_iter();
        let outcome = |index| match errors.remove(&index) {
            Some(error) => Err(Failure::Secret(error)),
            None => outcomes.next().unwrap_or_else(|| Err(Failure::Lost("no result".to_owned()))),
        };
        (0..commands.len()).map(outcome).collect()
    }

    /// Reads the files of other nodes that `commands` need, each of them once.
    async fn read_remote_files(&self, commands: &[Command]) -> RemoteFiles {
        let mut files = RemoteFiles::new();
        for stdin in commands.iter().map(|command| &command.stdin) {
            let (node, paths, program, option) = match stdin {
                Stdin::FileOf { node, path } => (node, std::slice::from_ref(path), "base64", Some("-w0")),
                Stdin::FilesOf { node, paths } => (node, &paths[..], "cat", None),
                _ => continue,
            };
            if let (Entry::Vacant(entry), Some(first)) = (files.entry(stdin.clone()), paths.first()) {
                let args = option.into_iter().chain(["--"]).chain(paths.iter().map(AbsPath::as_str));
                let text = self.read_remote(node, Command::reads(Program::Tool(program), args)).await;
                entry.insert(text.map_err(|why| SecretError::NoFile(node.clone(), first.clone(), why)));
            }
        }
        files
    }

    async fn read_remote(&self, node: &NodeName, read: Command) -> Result<String, String> {
        match self.inner.run(node, std::slice::from_ref(&read), None).await.pop() {
            Some(Ok(Output { status: 0, stdout, .. })) if !stdout.trim().is_empty() => Ok(stdout),
            Some(Ok(Output { status: 0, .. })) => Err("it is empty".to_owned()),
            Some(Ok(Output { status, stderr, .. })) => {
                let last_line = stderr.lines().last().map(str::to_owned);
                Err(last_line.unwrap_or_else(|| format!("{} exited with {status}", read.program.name())))
            }
            Some(Err(failure)) => Err(failure.to_string()),
            None => Err("no result".to_owned()),
        }
    }

    /// Resolves a command's standard input to text.
    fn stdin(&self, stdin: &Stdin, files: &RemoteFiles) -> Result<Stdin, SecretError> {
        let read = |secret: &SecretRef| read_secret(secret, &self.folder);
        let remote = || files.get(stdin).cloned().unwrap_or_else(|| Ok(String::new()));
        let program =
            |path: &PathBuf| fs::read(path).map_err(|error| SecretError::Unreadable(path.clone(), reason(&error)));
        Ok(Stdin::Text(match stdin {
            Stdin::Concealed { text, secrets, .. } if !secrets.is_empty() => {
                Stdin::with_secret_lines(&text.0, secrets, |it| read_line(it, &self.folder))?
            }
            Stdin::Nothing | Stdin::Text(_) | Stdin::Package | Stdin::Concealed { .. } => return Ok(stdin.clone()),
            Stdin::LargeFile { .. } => return Ok(Stdin::Nothing),
            Stdin::Secret(secret) => read(secret)?,
            Stdin::Verifier { password, salt } => scram::hash(&read_line(password, &self.folder)?, salt.as_deref()),
            Stdin::FileOf { .. } => remote()?.trim().to_owned(),
            Stdin::FilesOf { .. } => remote()?,
            Stdin::Spec { version, content } => content
                .line(&SpecVersion { at: Timestamp::now(), by: author(), ..SpecVersion::clone(version) }, &read)?,
            Stdin::SpecChecksum { content } => content.checksum(&read)?,
            Stdin::Binary { path } => BASE64.encode(program(path)?),
            Stdin::Agent { path: Some(path) } => with_checksum(&program(path)?),
            Stdin::Agent { path: None } => with_checksum(EMBEDDED_AGENT),
        }))
    }
}

/// A program that has lost its end may still start, so the node needs a checksum.
fn with_checksum(program: &[u8]) -> String {
    format!("{}\n{}", hash(program), BASE64.encode(program))
}

/// The user and the name of this computer.
fn author() -> String {
    let user = ["SUDO_USER", "USER", "LOGNAME"].into_iter().find_map(|name| std::env::var(name).ok());
    let unnamed = if rustix::process::geteuid().is_root() { "root" } else { "somebody" };
    let system = rustix::system::uname();
    let mut author = format!("{}@{}", user.as_deref().unwrap_or(unnamed), system.nodename().to_string_lossy());
    author.retain(|it| !it.is_control());
    author
}

impl Transport for WithSecrets {
    fn run<'a>(
        &'a self,
        node: &'a NodeName,
        commands: &'a [Command],
        lease: Option<&'a Lease>,
    ) -> BoxFuture<'a, Vec<Outcome>> {
        self.run_all(node, commands, lease).boxed()
    }

    fn attach<'a>(
        &'a self,
        node: &'a NodeName,
        command: &'a Command,
        has_terminal: bool,
    ) -> BoxFuture<'a, Result<u8, Failure>> {
        self.inner.attach(node, command, has_terminal)
    }

    fn close(&self) -> BoxFuture<'_, ()> {
        self.inner.close()
    }

    fn now(&self) -> Instant {
        self.inner.now()
    }

    fn lease_time(&self) -> Instant {
        self.inner.lease_time()
    }

    fn wait(&self, pause: Duration) -> BoxFuture<'_, ()> {
        self.inner.wait(pause)
    }

    fn label(&self) -> Option<&'static str> {
        self.inner.label()
    }
}

/// Checks that a secret can be read, and that a password has a valid form. The paths of secret files are relative to
/// `folder`.
pub(crate) fn check_secret(secret: &SecretRef, form: SecretForm, folder: &Path) -> Result<(), SecretError> {
    let read = match form {
        SecretForm::Text => read_secret,
        SecretForm::Line => read_line,
        SecretForm::AsciiLine => read_password,
    };
    read(secret, folder).map(drop)
}

/// Reads a password, without the line break at the end of its file.
fn read_line(secret: &SecretRef, folder: &Path) -> Result<String, SecretError> {
    let text = read_secret(secret, folder)?;
    let line = text.strip_suffix('\n').unwrap_or(&text);
    let line = line.strip_suffix('\r').unwrap_or(line);
    if line.contains(char::is_control) { Err(SecretError::NotALine(secret.clone())) } else { Ok(line.to_owned()) }
}

/// Only printable ASCII characters are valid, because others have no fixed encoding in SMTP and HTTP.
fn read_password(secret: &SecretRef, folder: &Path) -> Result<String, SecretError> {
    match read_line(secret, folder) {
        Ok(password) if password.is_ascii() => Ok(password),
        Ok(_) | Err(SecretError::NotALine(_)) => Err(SecretError::NotAPassword(secret.clone())),
        Err(error) => Err(error),
    }
}

/// Reads a secret, without a byte order mark. A line break at its end stays: a private key is invalid without it
/// (`ssh-keygen` in OpenSSH 9), and fence agents remove it from a password themselves.
///
/// # Errors
/// If the secret does not exist, is not text, or can be read by others.
pub fn read_secret(secret: &SecretRef, folder: &Path) -> Result<String, SecretError> {
    read_original(&stand_in(secret, folder).map_or_else(|| secret.clone(), SecretRef::File), folder)
}

/// The copy of a secret that came with a stored spec. It takes precedence, or a node could choose what this machine
/// sends to it.
pub(crate) fn stand_in(secret: &SecretRef, folder: &Path) -> Option<PathBuf> {
    secret.is_kept_elsewhere().then(|| secret.stored_path()).filter(|it| folder.join(it).exists())
}

/// Reads a secret from where the spec says.
pub(crate) fn read_original(secret: &SecretRef, folder: &Path) -> Result<String, SecretError> {
    let bytes = match secret {
        SecretRef::File(path) => read_secret_file(path, &folder.join(path))?,
        SecretRef::Env(name) => {
            let value = std::env::var_os(name).ok_or_else(|| SecretError::NoVariable(name.clone()))?;
            value.into_encoded_bytes()
        }
    };
    let text = input::decode(&bytes, InputKind::Secret).ok().filter(|text| !text.contains('\0'));
    let text = text.ok_or_else(|| SecretError::NotText(secret.clone()))?;
    if text.trim().is_empty() { Err(SecretError::Empty(secret.clone())) } else { Ok(text) }
}

/// Reads a secret from a regular file that only its owner can access. Errors contain `path`, as written in the spec.
///
/// Symbolic links are followed, because Kubernetes mounts every secret as a link.
fn read_secret_file(path: &Path, full_path: &Path) -> Result<Vec<u8>, SecretError> {
    let unreadable = |error: std::io::Error| SecretError::Unreadable(path.to_owned(), reason(&error));
    let not_a_file = || SecretError::NotAFile(path.to_owned());
    // Check the type before opening the file, because opening a device can have effects.
    if !fs::metadata(full_path).map_err(unreadable)?.is_file() {
        return Err(not_a_file());
    }
    // Another file may have replaced it since the check, and opening a named pipe would block.
    let file = rustix::fs::open(full_path, OFlags::RDONLY | OFlags::NONBLOCK | OFlags::CLOEXEC, Mode::empty());
    let file = File::from(file.map_err(|error| unreadable(error.into()))?);
    let opened = file.metadata().map_err(unreadable)?;
    if !opened.is_file() {
        return Err(not_a_file());
    }
    let mode = opened.permissions().mode() & 0o7777;
    if !matches!(mode, 0o600 | 0o400) {
        return Err(SecretError::Open(path.to_owned(), mode));
    }
    input::limited(file, InputKind::Secret).map_err(unreadable)
}

/// The message of the operating system, without the error number.
fn reason(error: &std::io::Error) -> String {
    let text = error.to_string();
    text.split(" (os error").next().unwrap_or(&text).to_owned()
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;
    use std::sync::{Arc, Mutex};

    use super::*;
    use crate::transport::batch::Batch;
    use crate::transport::local::run_batch;

    const VALUE: &str = "hunter2-very-secret";

    /// A fake transport that records all commands. It returns fixed content for any file except `/etc/none`.
    #[derive(Clone, Default)]
    struct Recorder(Arc<Mutex<Vec<(NodeName, Command)>>>);

    impl Transport for Recorder {
        fn run<'a>(
            &'a self,
            node: &'a NodeName,
            commands: &'a [Command],
            _: Option<&'a Lease>,
        ) -> BoxFuture<'a, Vec<Outcome>> {
            let mut recorded = self.0.lock().unwrap();
            recorded.extend(commands.iter().map(|command| (node.clone(), command.clone())));
            let answer = |command: &Command| match command.args.last().map(String::as_str) {
                Some("/etc/none") => {
                    let stderr = "base64: /etc/none: No such file or directory\n".to_owned();
                    Ok(Output { status: 1, stdout: String::new(), stderr })
                }
                _ => Ok(Output { stdout: "a2V5\n".to_owned(), ..Output::default() }),
            };
            let outcomes = commands.iter().map(answer).collect();
            Box::pin(std::future::ready(outcomes))
        }
    }

    /// Runs commands as `Local` does, but with this folder in place of the machine's `/run`.
    struct LocalShell(PathBuf);

    impl Transport for LocalShell {
        fn run<'a>(
            &'a self,
            _: &'a NodeName,
            commands: &'a [Command],
            lease: Option<&'a Lease>,
        ) -> BoxFuture<'a, Vec<Outcome>> {
            #[allow(clippy::disallowed_methods)] // the test needs real processes
            let mut shell = tokio::process::Command::new("sh");
            shell.args(["-c", r#"sed "s|/run/|$1/|g" | sh"#, "sh"]).arg(&self.0);
            Box::pin(async move {
                let outcomes = run_batch(shell, &Batch::new(commands, lease)).await;
                outcomes.into_iter().map(|timed| timed.outcome).collect()
            })
        }
    }

    fn node(name: &str) -> NodeName {
        NodeName::new(name).unwrap()
    }

    fn cat() -> Command {
        Command::reads(Program::Tool("cat"), [""; 0])
    }

    fn file(name: &str) -> SecretRef {
        SecretRef::File(name.into())
    }

    fn write(folder: &Path, name: &str, bytes: &[u8], mode: u32) {
        fs::write(folder.join(name), bytes).unwrap();
        fs::set_permissions(folder.join(name), fs::Permissions::from_mode(mode)).unwrap();
    }

    #[test]
    fn a_secret_is_the_unchanged_content_of_a_private_file_or_a_variable() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path();
        for (name, bytes, secret) in [
            ("plain", "s3cret", "s3cret"),
            ("edited", "s3cret\n", "s3cret\n"),
            ("windows", "s3cret\r\n", "s3cret\r\n"),
            ("lines", "one\ntwo\n\n", "one\ntwo\n\n"),
        ] {
            write(path, name, bytes.as_bytes(), 0o600);
            assert_eq!(read_secret(&file(name), path).as_deref(), Ok(secret), "{name}");
        }
        write(path, "read-only", b"x", 0o400);
        assert_eq!(read_secret(&file("read-only"), path).as_deref(), Ok("x"));
        let variable = SecretRef::Env("PATH".to_owned());
        assert_eq!(read_secret(&variable, path), Ok(std::env::var("PATH").unwrap()));
    }

    #[test]
    fn a_secret_can_be_a_symbolic_link_as_in_kubernetes() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path();
        fs::create_dir(path.join("..2026_01_01")).unwrap();
        write(path, "..2026_01_01/password", VALUE.as_bytes(), 0o400);
        symlink("..2026_01_01", path.join("..data")).unwrap();
        symlink("..data/password", path.join("password")).unwrap();
        assert_eq!(read_secret(&file("password"), path).as_deref(), Ok(VALUE));
    }

    #[test]
    fn a_byte_order_mark_is_not_part_of_a_password() {
        let folder = tempfile::tempdir().unwrap();
        for (name, bytes) in [("notepad", &b"\xef\xbb\xbfpw"[..]), ("powershell", b"\xff\xfep\0w\0\r\0\n\0")] {
            write(folder.path(), name, bytes, 0o600);
            assert_eq!(read_password(&file(name), folder.path()).as_deref(), Ok("pw"), "{name}");
        }
    }

    #[test]
    fn the_error_about_an_invalid_secret_does_not_contain_its_value() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path();
        write(path, "open", VALUE.as_bytes(), 0o640);
        write(path, "empty", b"\n", 0o600);
        write(path, "nul", format!("{VALUE}\0").as_bytes(), 0o600);
        write(path, "bytes", &[VALUE.as_bytes(), &[0xff]].concat(), 0o600);
        write(path, "huge", VALUE.repeat(10_000).as_bytes(), 0o600);
        symlink(path.join("open"), path.join("link")).unwrap();
        fs::create_dir(path.join("folder")).unwrap();
        let error = |name: &str| read_secret(&file(name), path).unwrap_err();
        assert_eq!(error("open"), SecretError::Open("open".into(), 0o640));
        assert_eq!(error("empty"), SecretError::Empty(file("empty")));
        for name in ["nul", "bytes", "huge"] {
            assert_eq!(error(name), SecretError::NotText(file(name)));
        }
        assert_eq!(error("link"), SecretError::Open("link".into(), 0o640));
        symlink("/dev/zero", path.join("device")).unwrap();
        for name in ["device", "folder"] {
            assert_eq!(error(name), SecretError::NotAFile(name.into()));
        }
        assert_eq!(
            error("none").to_string(),
            "the secret file none cannot be read: No such file or directory; its path is relative to the spec"
        );
        let unset = SecretRef::Env("BRICKLAYER_NO_SUCH_VARIABLE".to_owned());
        assert!(matches!(read_secret(&unset, path), Err(SecretError::NoVariable(_))));
        for name in ["open", "empty", "nul", "bytes", "huge", "link", "folder", "none"] {
            let error = error(name);
            assert!(!format!("{error} {error:?}").contains(VALUE), "{error}");
        }
    }

    #[tokio::test]
    async fn a_missing_secret_fails_only_the_command_that_needs_it() {
        let folder = tempfile::tempdir().unwrap();
        write(folder.path(), "pw", VALUE.as_bytes(), 0o600);
        let recorder = Recorder::default();
        let transport = WithSecrets::new(Box::new(recorder.clone()), folder.path());
        let commands =
            [cat(), cat().with_secret(file("none")), cat().with_secret(file("pw")), cat().with_input("text")];
        let outcomes = transport.run(&node("n1"), &commands, None).await;
        let failed: Vec<bool> = outcomes.iter().map(Result::is_err).collect();
        assert_eq!(failed, [false, true, false, false]);
        let sent: Vec<Stdin> = recorder.0.lock().unwrap().iter().map(|(_, command)| command.stdin.clone()).collect();
        assert_eq!(sent, [Stdin::Nothing, Stdin::Text(VALUE.to_owned()), Stdin::Text("text".to_owned())]);
    }

    #[tokio::test]
    async fn a_file_of_another_node_is_read_once_and_passed_on_as_base64() {
        let recorder = Recorder::default();
        let transport = WithSecrets::new(Box::new(recorder.clone()), "");
        let cat_file = |path: &str| cat().with_file_of(node("n1"), AbsPath::new(path).unwrap());
        let commands = [cat_file("/etc/key"), cat_file("/etc/none"), cat_file("/etc/key")];
        let outcomes = transport.run(&node("n2"), &commands, None).await;
        let error = "/etc/none of n1 cannot be read: base64: /etc/none: No such file or directory";
        assert_eq!(outcomes[1].as_ref().unwrap_err().to_string(), error);
        let sent = recorder.0.lock().unwrap().clone();
        let sent: Vec<String> =
            sent.iter().map(|(node, command)| format!("{node}: {command} < {:?}", command.stdin)).collect();
        assert_eq!(
            sent,
            [
                "n1: base64 -w0 -- /etc/key < Nothing",
                "n1: base64 -w0 -- /etc/none < Nothing",
                "n2: cat < Text(\"a2V5\")",
                "n2: cat < Text(\"a2V5\")"
            ]
        );
    }

    /// Whether `text` appears in the arguments of any process until `stop` becomes `true`.
    fn appears_in_process_list(text: &'static str, stop: &std::sync::atomic::AtomicBool) -> bool {
        let mut appears = false;
        while !stop.load(std::sync::atomic::Ordering::Relaxed) {
            for entry in fs::read_dir("/proc").unwrap().flatten() {
                let arguments = fs::read(entry.path().join("cmdline")).unwrap_or_default();
                appears |= arguments.windows(text.len()).any(|window| window == text.as_bytes());
            }
        }
        appears
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn a_secret_never_appears_in_the_process_list() {
        let folder = tempfile::tempdir().unwrap();
        write(folder.path(), "pw", VALUE.as_bytes(), 0o600);
        let stop = Arc::new(std::sync::atomic::AtomicBool::new(false));
        let search = {
            let stop = Arc::clone(&stop);
            std::thread::spawn(move || appears_in_process_list(VALUE, &stop))
        };
        let transport = WithSecrets::new(Box::new(LocalShell(folder.path().to_owned())), folder.path());
        let slow = Command::reads(Program::Tool("sh"), ["-c", "sleep 0.3; cat"]).with_secret(file("pw"));
        let outcomes = transport.run(&node("n1"), &[slow.clone(), slow], None).await;
        stop.store(true, std::sync::atomic::Ordering::Relaxed);
        assert!(outcomes.iter().all(|outcome| outcome.as_ref().is_ok_and(|output| output.stdout == VALUE)));
        assert!(!search.join().unwrap());
    }
}
