//! Runs `tests/lab/witness.py`, the client that changes files beside the database and checks what it has synced.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::Child;

use super::{Lab, report, seed};

const WITNESS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/lab/witness.py");

pub struct Witness {
    child: Child,
    state: PathBuf,
}

/// While this exists, the witness and the database client send nothing. Their files and sessions stay open.
pub struct Pause(PathBuf);

impl Witness {
    /// Returns once the witness works, so that a fault cannot come first.
    #[track_caller]
    pub fn start(lab: &Lab) -> Self {
        let state = lab.witness_state();
        let file = File::create(state.join("output")).expect("the folder is writable");
        let mut command = lab.command(WITNESS);
        command.arg(&state).arg(format!("--seed={}", seed()));
        command.stderr(file.try_clone().expect("a second descriptor")).stdout(file);
        let witness = Self { child: command.spawn().expect("python3 is installed"), state };
        super::wait_for("the witness has started", || !output(&witness.state).is_empty());
        witness
    }

    /// Asserts that the last check passes. Returns whether the witness was never ended and got no error.
    #[track_caller]
    pub fn stop(mut self) -> bool {
        File::create(self.state.join("stop")).expect("the folder is writable");
        let (status, output) = (self.child.wait().expect("it is a child process"), output(&self.state));
        assert!(status.success() && !output.contains("operations=0 "), "the witness has failed:\n{output}");
        output.ends_with(" starts=1 errors=0\n")
    }
}

impl Drop for Witness {
    fn drop(&mut self) {
        drop(self.child.kill().and_then(|()| self.child.wait()));
        report(&format!("--- the witness\n{}---", output(&self.state)));
    }
}

impl Drop for Pause {
    fn drop(&mut self) {
        drop(fs::remove_file(&self.0));
    }
}

impl Lab {
    fn witness_state(&self) -> PathBuf {
        let state = self.folder.path().join("witness");
        fs::create_dir_all(&state).expect("the folder is writable");
        state
    }

    pub(super) fn pause_file(&self) -> PathBuf {
        self.witness_state().join("pause")
    }

    pub(super) fn pause_clients(&self) -> Pause {
        File::create(self.pause_file()).expect("the folder is writable");
        Pause(self.pause_file())
    }

    /// Ends a long test at the first difference, while the logs still show its cause.
    #[track_caller]
    pub fn assert_witness_runs(&self) {
        let output = output(&self.witness_state());
        assert!(!output.contains("operations="), "the witness has ended:\n{output}");
    }
}

fn output(state: &Path) -> String {
    fs::read_to_string(state.join("output")).unwrap_or_default()
}
