//! Tests the scripts that bundle several commands into one round trip, by running them in real shells.
#![allow(clippy::disallowed_methods)] // these tests run real shells

use std::io::Write as _;
use std::path::Path;
use std::process;
use std::time::Instant;

use super::*;

fn sh(program: &[u8]) -> process::Output {
    run_in("sh", tempfile::tempdir().unwrap().path(), program)
}

/// Runs the program with `run_dir` in place of this machine's `/run`.
fn run_in(shell: &str, run_dir: &Path, program: &[u8]) -> process::Output {
    let program = String::from_utf8_lossy(program).replace("/run/", &format!("{}/", run_dir.display()));
    let piped = process::Stdio::piped;
    let mut child = process::Command::new(shell).stdin(piped()).stdout(piped()).stderr(piped()).spawn().unwrap();
    child.stdin.take().unwrap().write_all(program.as_bytes()).unwrap();
    child.wait_with_output().unwrap()
}

fn outcomes(batch: &Batch<'_>, reply: &[u8]) -> Vec<Outcome> {
    let timed = batch.outcomes(reply, |_| Failure::Lost("missing".to_owned()));
    timed.into_iter().map(|timed| timed.outcome).collect()
}

fn run(commands: &[Command]) -> Vec<Outcome> {
    let batch = Batch::new(commands, None);
    let reply = sh(batch.program().as_bytes());
    assert_eq!(String::from_utf8_lossy(&reply.stderr), "");
    outcomes(&batch, &reply.stdout)
}

fn tool(name: &'static str, args: &[&str]) -> Command {
    Command::reads(Program::Tool(name), args.iter().copied())
}

fn script(name: &'static str, text: &'static str, args: &[&str]) -> Command {
    Command::reads(Program::Script(Script { name, text }), args.iter().copied())
}

#[allow(clippy::unnecessary_wraps)] // the result is compared with outcomes
fn output(status: i32, stdout: &str, stderr: &str) -> Outcome {
    Ok(Output { status, stdout: stdout.to_owned(), stderr: stderr.to_owned() })
}

#[test]
fn a_script_that_prints_its_own_path_does_not_break_the_reply() {
    let named = script("named", "echo \"$0\" >&2\nno-such-program\n", &[]);
    let outcomes = run(&[named, tool("echo", &["next"])]);
    let prints_path = |output: &Output| output.status == 127 && output.stderr.contains("/named");
    assert!(outcomes[0].as_ref().is_ok_and(prints_path), "{outcomes:?}");
    assert_eq!(outcomes[1], output(0, "next\n", ""));
}

#[test]
fn arguments_and_input_arrive_unchanged() {
    let special =
        ["", "-n", "a b", "'", "''", "\\", "\"", "$HOME", "$(id)", "`id`", "a\nb\n", "\t", "*", "}", "ä€", "#", "!!"];
    let expected = format!("<{}>", special.join("><"));
    let by_tool = tool("printf", &[&["<%s>"][..], &special[..]].concat());
    let by_script = script("probe", "printf '<%s>' \"$@\"\n", &special);
    assert_eq!(run(&[by_tool, by_script]), [output(0, &expected, ""), output(0, &expected, "")]);

    for text in ["", "no newline", "one\n", "\n\n", "it's $HOME\n\\n `id`\n", "\r\n"] {
        assert_eq!(run(&[tool("cat", &[]).with_input(text)]), [output(0, text, "")]);
    }
    let long = "0123456789abcde\n".repeat(200_000);
    assert_eq!(run(&[tool("cat", &[]).with_input(long.clone())]), [output(0, &long, "")]);
    assert_eq!(run(&[tool("true", &[]).with_input(long)]), [output(0, "", "")]);
}

#[test]
fn every_command_has_its_own_status_output_and_error_output() {
    let outcomes = run(&[
        script("speak", "echo out; echo err >&2; exit 3", &[]),
        tool("true", &[]),
        tool("no-such-program-here", &[]),
        script("die", "kill -9 $$", &[]),
        script("exit-like-timeout", "exit 124", &[]),
        tool("echo", &["a\0b"]),
        tool("cat", &[]),
    ]);
    assert_eq!(outcomes[0], output(3, "out\n", "err\n"));
    assert_eq!(outcomes[1], output(0, "", ""));
    assert_eq!(outcomes[2].as_ref().unwrap().status, 127);
    assert_eq!(outcomes[3].as_ref().unwrap().status, 137);
    assert_eq!(outcomes[4], output(124, "", ""));
    assert_eq!(outcomes[5].as_ref().unwrap().status, 126);
    assert_eq!(outcomes[6], output(0, "", ""));
}

#[test]
fn reads_run_in_parallel_and_changes_run_in_order() {
    let began = Instant::now();
    let reads: Vec<Command> = (0..5).map(|_| tool("sleep", &["0.5"])).collect();
    assert!(run(&reads).iter().all(Result::is_ok));
    assert!(began.elapsed() < Duration::from_secs(2));

    let dir = tempfile::tempdir().unwrap();
    let log = dir.path().join("log");
    let note = |pause: &str, word: &str| {
        let text = "sleep \"$1\"; echo \"$2\" >>\"$3\"\n";
        let args = [pause, word, log.to_str().unwrap()].map(str::to_owned);
        Command::changes(Program::Script(Script { name: "note", text }), args)
    };
    assert!(run(&[note("0.3", "first"), note("0", "second"), note("0", "third")]).iter().all(Result::is_ok));
    assert_eq!(std::fs::read_to_string(log).unwrap(), "first\nsecond\nthird\n");
}

#[test]
fn a_command_and_its_children_end_at_the_time_limit() {
    let dir = tempfile::tempdir().unwrap();
    let mark = dir.path().join("alive");
    let text = "(sleep 3; echo still here >\"$1\") & sleep 30\n";
    let slow = script("slow", text, &[mark.to_str().unwrap()]).within(Duration::from_secs(1));
    let began = Instant::now();
    let outcomes = run(&[slow, tool("echo", &["fine"])]);
    assert_eq!(outcomes, [Err(Failure::TimedOut(Duration::from_secs(1))), output(0, "fine\n", "")]);
    assert!(began.elapsed() < Duration::from_secs(5), "{:?}", began.elapsed());
    std::thread::sleep(Duration::from_secs(3));
    assert!(!mark.exists());
}

#[test]
fn a_timeout_without_the_option_to_kill_still_ends_commands() {
    // The `timeout` of RHEL 6. A shell function is found before the program.
    let old_timeout = "timeout() {
      if [ \"$1\" = -k ]; then
        printf \"timeout: invalid option -- 'k'\\nTry 'timeout --help' for more information.\\n\" >&2
        return 125
      fi
      command timeout \"$@\"
    }\n";
    let dir = tempfile::tempdir().unwrap();
    let path = |name: &str| dir.path().join(name).to_str().unwrap().to_owned();
    let stubborn = "trap '' TERM; while :; do echo still here >>\"$1\"; sleep 0.1; done\n";
    let commands = [
        script("slow", "(sleep 3; echo still here >\"$1\") & sleep 30\n", &[&path("alive")])
            .within(Duration::from_secs(1)),
        script("stubborn", stubborn, &[&path("stubborn")]).within(Duration::from_secs(1)),
        tool("cat", &[]).with_input("read once"),
        script("refuse", "echo \"timeout: invalid\" >&2; exit 125\n", &[]),
    ];
    let batch = Batch::new(&commands, None);
    let reply = sh((old_timeout.to_owned() + batch.program()).as_bytes());
    let late = || Err(Failure::TimedOut(Duration::from_secs(1)));
    let expected = [late(), late(), output(0, "read once", ""), output(125, "", "timeout: invalid\n")];
    assert_eq!(outcomes(&batch, &reply.stdout), expected);
    assert!(!Path::new(&path("alive")).exists());
    let written = || std::fs::metadata(path("stubborn")).unwrap().len();
    let before = written();
    std::thread::sleep(Duration::from_millis(500));
    assert_eq!(written(), before, "it was not killed");
}

#[test]
fn a_command_that_cannot_be_killed_does_not_block_the_other_outcomes() {
    // Without `timeout`, the command behaves like a process that hangs in the kernel: nothing ends it.
    let hanging = tool("sleep", &["30"]).within(Duration::from_secs(1));
    let commands = [hanging, tool("echo", &["fine"]).within(Duration::from_secs(1))];
    let batch = Batch::new(&commands, None);
    let without_timeout = batch.program().replace("timeout -k 5 \"$seconds\" \"$@\"", "\"$@\"");
    assert_ne!(without_timeout, batch.program());
    let began = Instant::now();
    let reply = sh(without_timeout.as_bytes());
    let expected = [Err(Failure::TimedOut(Duration::from_secs(1))), output(0, "fine\n", "")];
    assert_eq!(outcomes(&batch, &reply.stdout), expected);
    assert!(began.elapsed() < batch.timeout());
}

#[test]
fn a_file_that_blocks_does_not_block_other_commands() {
    let dir = tempfile::tempdir().unwrap();
    let path = |name: &str| dir.path().join(name).to_str().unwrap().to_owned();
    std::fs::write(path("text"), "it's\n$text").unwrap();
    assert!(process::Command::new("mkfifo").arg(path("blocks")).status().unwrap().success());
    let read = |name: &str| tool("cat", &[&path(name)]).within(Duration::from_secs(1));
    let echo = tool("echo", &["fine"]).within(Duration::from_secs(1));
    let outcomes = run(&[read("text"), read("missing"), read("blocks"), read("text"), echo]);
    assert_eq!([&outcomes[0], &outcomes[4]], [&output(0, "it's\n$text", ""), &output(0, "fine\n", "")]);
    let is_missing = |output: &Output| output.status == 1 && output.stderr.contains("No such file or directory");
    assert!(outcomes[1].as_ref().is_ok_and(is_missing), "{outcomes:?}");
    let late = Err(Failure::TimedOut(Duration::from_secs(1)));
    assert_eq!(outcomes[2..4], [late.clone(), late]);
    // `cat` ends when the pipe is closed.
    drop(std::fs::OpenOptions::new().write(true).open(path("blocks")).unwrap());
}

#[test]
fn a_program_does_not_run_while_its_daemon_is_stopped() {
    let dir = tempfile::tempdir().unwrap();
    let path = |name: &str| dir.path().join(name).to_str().unwrap().to_owned().leak() as &'static str;
    let _listener = std::os::unix::net::UnixListener::bind(path("there")).unwrap();
    let ask = |socket, program: &'static str| {
        tool(program, &["asked"]).connecting_to(Daemon { socket, unit: "no such.service", off: "it's off" })
    };
    let commands = [ask(path("there"), "echo"), ask(path("away"), "echo"), ask(path("away"), "no-such-program")];
    let batch = Batch::new(&commands, None);
    let outcomes = outcomes(&batch, &sh(batch.program().as_bytes()).stdout);
    assert_eq!(outcomes[..2], [output(0, "asked\n", ""), output(1, "it's off\n", "")]);
    // A program that is not installed does not mean that its daemon is stopped.
    assert!(matches!(&outcomes[2], Ok(output) if output.status == 127), "{outcomes:?}");
}

#[test]
fn nothing_runs_if_the_program_arrives_incomplete() {
    let dir = tempfile::tempdir().unwrap();
    let mark = dir.path().join("mark");
    let touch = tool("touch", &[mark.to_str().unwrap()]);
    let commands = [touch.clone(), Command { effect: Effect::Changes, ..touch }];
    let program = Batch::new(&commands, None).program().to_owned();
    let end = program.trim_end().len();
    for cut in (0..end).step_by(37).chain(end - 40..end) {
        let reply = sh(&program.as_bytes()[..cut]);
        assert!(reply.stdout.is_empty() && !mark.exists(), "cut at {cut}");
    }
    sh(&program.as_bytes()[..end]);
    assert!(mark.exists());
}

#[test]
fn an_incomplete_reply_returns_only_complete_outcomes() {
    let commands = [tool("echo", &["one"]), tool("echo", &["two"])];
    let batch = Batch::new(&commands, None);
    let reply = sh(batch.program().as_bytes()).stdout;
    let complete = [output(0, "one\n", ""), output(0, "two\n", "")];
    assert_eq!(outcomes(&batch, &reply), complete);
    let lost = Err(Failure::Lost("missing".to_owned()));
    for cut in 0..reply.len() - "end\n".len() {
        for (outcome, complete) in outcomes(&batch, &reply[..cut]).iter().zip(&complete) {
            assert!(outcome == complete || *outcome == lost, "cut at {cut}: {outcome:?}");
        }
    }
    assert_eq!(outcomes(&batch, &reply[..40]), [lost.clone(), lost]);
    assert!(!batch.has_started(&reply[..20]) && batch.has_started(&reply[..40]));
}

#[test]
fn a_login_banner_before_the_reply_is_ignored() {
    let commands = [tool("echo", &["fine"])];
    let batch = Batch::new(&commands, None);
    let mut reply = b"Welcome to node01!\n0 0\nLast login: never ".to_vec();
    assert!(!batch.has_started(&reply));
    reply.extend(sh(batch.program().as_bytes()).stdout);
    assert_eq!(outcomes(&batch, &reply), [output(0, "fine\n", "")]);
}

#[test]
fn output_that_is_too_long_is_a_failure_and_is_not_truncated() {
    let print = |bytes: usize| tool("head", &["-c", &bytes.to_string(), "/dev/zero"]);
    let outcomes = run(&[print(MAX_STREAM), print(MAX_STREAM + 1)]);
    assert_eq!(outcomes[0].as_ref().unwrap().stdout.len(), MAX_STREAM);
    assert_eq!(outcomes[1], Err(Failure::Lost("it printed more than 16 MiB".to_owned())));
}

#[test]
fn a_change_runs_only_with_a_valid_lease() {
    let run_dir = tempfile::tempdir().unwrap();
    std::fs::create_dir(run_dir.path().join("bricklayer")).unwrap();
    let file = run_dir.path().join("bricklayer/lease");
    let change = Command { effect: Effect::Changes, ..tool("echo", &["changed"]) };
    let renew = Command { effect: Effect::Changes, ..script("lease", "echo taken", &[]) };
    let commands = [tool("echo", &["seen"]), change, renew];
    let lease = Lease { owner: "host 7 'x'".to_owned(), ttl: Duration::from_secs(60) };
    let batch = Batch::new(&commands, Some(&lease));
    let change = || {
        let reply = run_in("sh", run_dir.path(), batch.program().as_bytes());
        let outcomes = outcomes(&batch, &reply.stdout);
        assert_eq!([&outcomes[0], &outcomes[2]], [&output(0, "seen\n", ""), &output(0, "taken\n", "")]);
        outcomes[1].clone()
    };
    let leased = |holder: &str| Err(Failure::Leased(holder.to_owned()));
    let later = "99999999999";
    assert_eq!(change(), leased("nobody"));
    for (text, expected) in [
        (format!("host 7 'x'\t{later}\n"), output(0, "changed\n", "")),
        ("host 7 'x'\t1\n".to_owned(), leased("nobody")),
        (format!("other\t{later}\n"), leased("other")),
        ("other\t1\n".to_owned(), leased("nobody")),
        ("garbage".to_owned(), leased("nobody")),
    ] {
        std::fs::write(&file, &text).unwrap();
        assert_eq!(change(), expected, "{text:?}");
    }
}

#[test]
fn a_change_holds_a_lock_until_it_ends_but_the_processes_it_starts_do_not() {
    let run_dir = tempfile::tempdir().unwrap();
    std::fs::create_dir(run_dir.path().join("bricklayer")).unwrap();
    std::fs::write(run_dir.path().join("bricklayer/lease"), "me\t99999999999\n").unwrap();
    let text = "flock -n /run/bricklayer/step true && echo free || echo shared; cat /run/bricklayer/step; sleep 30 &";
    let step = Command { effect: Effect::Changes, ..script("some-step", text, &[]) };
    let lease = Lease { owner: "me".to_owned(), ttl: Duration::from_secs(60) };
    let batch = Batch::new(std::slice::from_ref(&step), Some(&lease));
    let reply = run_in("sh", run_dir.path(), batch.program().as_bytes());
    assert_eq!(outcomes(&batch, &reply.stdout), [output(0, "shared\nsome-step\n", "")]);
    let file = run_dir.path().join("bricklayer/step");
    assert!(process::Command::new("flock").arg("-n").arg(&file).arg("true").status().unwrap().success());
}

#[test]
fn the_program_runs_in_every_posix_shell_and_removes_its_directory() {
    let commands = [tool("echo", &["fine"]), script("probe", "pwd; umask; cat", &[]).with_input("in")];
    let run_dir = tempfile::tempdir().unwrap();
    // If the program cannot write to `/run`, it uses the temporary folder.
    let unwritable = run_dir.path().join("missing");
    for name in ["sh", "bash", "dash"] {
        for run_dir in [run_dir.path(), &unwritable] {
            let batch = Batch::new(&commands, None);
            let reply = run_in(name, run_dir, batch.program().as_bytes());
            let expected = [output(0, "fine\n", ""), output(0, "/\n0022\nin", "")];
            assert_eq!(outcomes(&batch, &reply.stdout), expected, "{name}");
            for parent in [run_dir, &std::env::temp_dir()] {
                assert!(!parent.join(format!("bricklayer.{}", batch.directory)).exists());
            }
        }
    }
}
