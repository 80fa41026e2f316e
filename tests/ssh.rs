//! Tests the SSH transport against a real sshd that each test starts on this machine.

use std::collections::BTreeMap;
use std::fs;
use std::net::{TcpListener, TcpStream};
use std::process::{Child, Command as Process, Stdio};
use std::time::{Duration, Instant};

use bricklayer::model::{Command, Failure, NodeName, Outcome, Program};
use bricklayer::transport::{Login, Ssh, Transport};
use tempfile::TempDir;

/// Starts sshd with a `/run` of its own, because sshd and the commands that it runs write there.
const LAUNCH: &str = r#"mount -n -t tmpfs -o mode=755 tmpfs /run && mkdir /run/sshd && exec /usr/sbin/sshd "$@""#;

/// An sshd with its own port and its own keys.
struct Sshd {
    process: Child,
    port: u16,
    // The path contains a space, as a user's folder may.
    dir: TempDir,
}

impl Sshd {
    fn start() -> Self {
        let dir = tempfile::Builder::new().prefix("bricklayer test ").tempdir().unwrap();
        let path = |name: &str| dir.path().join(name).display().to_string();
        for key in ["host", "user", "other"] {
            let args = ["-q", "-t", "ed25519", "-N", "", "-f", &path(key)];
            assert!(Process::new("ssh-keygen").args(args).status().unwrap().success());
        }
        let port = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().port();
        let config = format!(
            "Port {port}\nListenAddress 127.0.0.1\nHostKey \"{}\"\nAuthorizedKeysFile \"{}\"\nPidFile none\n\
             StrictModes no\nUsePAM no\nPermitRootLogin yes\nPasswordAuthentication no\n",
            path("host"),
            path("user.pub"),
        );
        fs::write(path("config"), config).unwrap();
        let mut sshd = Process::new("unshare");
        sshd.args(["--mount", "sh", "-c", LAUNCH, "sh"]);
        sshd.args(["-D", "-e", "-f", &path("config")]).stderr(Stdio::null());
        let sshd = Self { process: sshd.spawn().unwrap(), port, dir };
        sshd.write_known_hosts("host");
        let began = Instant::now();
        while TcpStream::connect(("127.0.0.1", port)).is_err() {
            assert!(began.elapsed() < Duration::from_secs(10), "sshd does not accept connections; it needs root");
            std::thread::sleep(Duration::from_millis(20));
        }
        sshd
    }

    /// Writes a `known_hosts` file that expects the key with this name.
    fn write_known_hosts(&self, key: &str) {
        let key = fs::read_to_string(self.dir.path().join(format!("{key}.pub"))).unwrap();
        let line = format!("[127.0.0.1]:{} {key}", self.port);
        fs::write(self.dir.path().join("known %hosts"), line).unwrap();
    }

    fn login(&self) -> Login {
        Login {
            port: Some(self.port),
            identity_file: Some(self.dir.path().join("user")),
            known_hosts: Some(self.dir.path().join("known %hosts")),
            ..Login::default()
        }
    }

    /// Kills the processes that serve open connections, as a power cut would.
    fn kill_connections(&self) {
        let children = Process::new("ps").args(["-o", "pid=", "--ppid", &self.process.id().to_string()]).output();
        let children = String::from_utf8(children.unwrap().stdout).unwrap();
        assert!(!children.trim().is_empty());
        assert!(Process::new("kill").arg("-9").args(children.split_whitespace()).status().unwrap().success());
    }
}

impl Drop for Sshd {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

fn node() -> NodeName {
    NodeName::new("node01").unwrap()
}

fn ssh(login: Login) -> Ssh {
    Ssh::new(login, BTreeMap::from([(node(), "127.0.0.1".to_owned())])).unwrap()
}

fn tool(name: &'static str, args: &[&str]) -> Command {
    Command::reads(Program::Tool(name), args.iter().copied())
}

async fn run_command(ssh: &Ssh, command: Command) -> Outcome {
    ssh.run(&node(), &[command], None).await.remove(0)
}

/// Whether `word` is among the arguments of any running ssh process.
fn any_ssh_process_has(word: &str) -> bool {
    let processes = Process::new("ps").args(["-C", "ssh", "-o", "args="]).output().unwrap();
    String::from_utf8_lossy(&processes.stdout).contains(word)
}

#[tokio::test]
#[ignore = "needs root and OpenSSH"]
async fn commands_share_one_connection_to_the_node() {
    let sshd = Sshd::start();
    let ssh = ssh(sshd.login());
    let special_characters = "a 'b' \"c\" $HOME `id` \\ \n";
    let commands =
        [tool("printf", &["%s", special_characters]), tool("sh", &["-c", "echo err >&2; exit 3"]), tool("cat", &[])];
    let outcomes = ssh.run(&node(), &commands, None).await;
    assert_eq!(outcomes[0].as_ref().unwrap().stdout, special_characters);
    assert_eq!(outcomes[1].as_ref().map(|o| (o.status, o.stderr.as_str())), Ok((3, "err\n")));
    let client = |outcome: Outcome| outcome.unwrap().stdout;
    let show = tool("sh", &["-c", "echo $SSH_CONNECTION"]);
    assert_eq!(client(run_command(&ssh, show.clone()).await), client(run_command(&ssh, show.clone()).await));

    // More concurrent sessions than sshd accepts on one connection.
    let node = node();
    let nap = [tool("sleep", &["0.3"])];
    let many = futures::future::join_all((0..20).map(|_| ssh.run(&node, &nap, None))).await;
    assert!(many.iter().flatten().all(Result::is_ok), "{many:?}");

    ssh.close().await;
    assert!(!any_ssh_process_has(&format!("-p {}", sshd.port)));
    assert!(run_command(&ssh, show).await.is_ok());
    drop(ssh);
    assert!(!any_ssh_process_has(&format!("-p {}", sshd.port)));
}

#[tokio::test]
#[ignore = "needs root and OpenSSH"]
async fn a_changed_or_unknown_host_key_is_not_trusted() {
    let sshd = Sshd::start();
    sshd.write_known_hosts("other");
    let outcome = run_command(&ssh(sshd.login()), tool("true", &[])).await;
    let Err(Failure::Untrusted(hint)) = &outcome else { panic!("{outcome:?}") };
    assert!(hint.contains(&format!("not the one in {}", sshd.dir.path().join("known %hosts").display())), "{hint}");

    // The first command removes the old key.
    assert!(Process::new("sh").args(["-c", hint.split('`').nth(1).unwrap()]).output().unwrap().status.success());
    let outcome = run_command(&ssh(sshd.login()), tool("true", &[])).await;
    let Err(Failure::Untrusted(hint)) = &outcome else { panic!("{outcome:?}") };
    assert!(hint.contains("no key of"), "{hint}");

    // The recommended command stores the key.
    let command = hint.split('`').nth(1).unwrap().replace("StrictHostKeyChecking=ask", "StrictHostKeyChecking=no");
    let status = Process::new("sh").args(["-c", &command]).stderr(Stdio::null()).status().unwrap();
    assert!(status.code().is_some());
    assert!(run_command(&ssh(sshd.login()), tool("true", &[])).await.is_ok(), "{command}");
}

#[tokio::test]
#[ignore = "needs root and OpenSSH"]
async fn a_node_prints_the_command_with_which_a_new_machine_admits_it() {
    let sshd = Sshd::start();
    let (home, keys) = (sshd.dir.path(), tempfile::tempdir().unwrap());
    let key = keys.path().join("key").display().to_string();
    assert!(
        Process::new("ssh-keygen")
            .args(["-q", "-t", "ed25519", "-N", "", "-C", "", "-f", &key])
            .status()
            .unwrap()
            .success()
    );
    let node = ssh(Login { identity_file: Some(key.clone().into()), ..sshd.login() });
    let node = node.also_using(&key, " bricklayer-node:node02", "/dev/null").unwrap();
    let outcome = run_command(&node, tool("true", &[])).await;
    let Err(Failure::Unreachable(hint)) = &outcome else { panic!("{outcome:?}") };

    let command = hint.split('`').nth(1).unwrap();
    assert!(Process::new("sh").args(["-c", command]).env("HOME", home).status().unwrap().success());
    let line = fs::read_to_string(home.join(".ssh/authorized_keys")).unwrap();
    let public = fs::read_to_string(format!("{key}.pub")).unwrap();
    assert_eq!(line, format!("restrict {} bricklayer-node:node02\n", public.trim()));
    fs::write(home.join("user.pub"), line).unwrap();
    assert!(run_command(&node, tool("true", &[])).await.is_ok());
}

#[tokio::test]
#[ignore = "needs root and OpenSSH"]
async fn a_node_is_unreachable_if_login_connection_or_name_resolution_fails() {
    let sshd = Sshd::start();
    let login = Login { identity_file: Some(sshd.dir.path().join("other")), ..sshd.login() };
    let outcome = run_command(&ssh(login), tool("true", &[])).await;
    assert!(matches!(&outcome, Err(Failure::Unreachable(why)) if why.contains("Permission denied")), "{outcome:?}");

    let login = sshd.login();
    drop(sshd);
    let outcome = run_command(&ssh(login), tool("true", &[])).await;
    assert!(matches!(&outcome, Err(Failure::Unreachable(why)) if why.contains("Connection refused")), "{outcome:?}");

    let nowhere = Ssh::new(Login::default(), BTreeMap::from([(node(), "no-such-host.invalid".to_owned())])).unwrap();
    let outcome = run_command(&nowhere, tool("true", &[])).await;
    assert!(matches!(&outcome, Err(Failure::Unreachable(why)) if why.contains("resolve")), "{outcome:?}");
}

#[tokio::test]
#[ignore = "needs root and OpenSSH"]
async fn a_broken_connection_loses_the_reply_and_the_next_command_reconnects() {
    let sshd = Sshd::start();
    let ssh = ssh(sshd.login());
    assert!(run_command(&ssh, tool("true", &[])).await.is_ok());
    let began = Instant::now();
    let cut = async {
        tokio::time::sleep(Duration::from_millis(500)).await;
        sshd.kill_connections();
    };
    let (outcome, ()) = tokio::join!(run_command(&ssh, tool("sleep", &["8"])), cut);
    assert!(matches!(outcome, Err(Failure::Lost(_))), "{outcome:?}");
    assert!(began.elapsed() < Duration::from_secs(5));
    assert!(run_command(&ssh, tool("true", &[])).await.is_ok());

    // If the connection broke before a command was sent, the command does not fail.
    sshd.kill_connections();
    tokio::time::sleep(Duration::from_millis(300)).await;
    assert!(run_command(&ssh, tool("true", &[])).await.is_ok());
}

#[tokio::test]
async fn unknown_nodes_and_addresses_that_look_like_options_are_never_passed_to_ssh() {
    let other = NodeName::new("node02").unwrap();
    let addresses = BTreeMap::from([(node(), "-oProxyCommand=id".to_owned())]);
    let ssh = Ssh::new(Login::default(), addresses).unwrap();
    for node in [node(), other] {
        let outcome = ssh.run(&node, &[tool("true", &[])], None).await.remove(0);
        assert!(matches!(outcome, Err(Failure::Unreachable(_))), "{outcome:?}");
    }
}
