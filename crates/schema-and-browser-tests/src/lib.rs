//! Runs the program `bricklayer` for the tests of this package. Linking its library would compile that once more.

#![expect(clippy::disallowed_methods, reason = "the tests run Cargo and bricklayer")]

use std::path::Path;
use std::process::Command;
use std::sync::Once;

/// A command that runs the current `bricklayer` in `folder`. The first call builds the program.
///
/// # Panics
/// If the build fails.
#[must_use]
pub fn bricklayer(folder: &Path) -> Command {
    static BUILD: Once = Once::new();
    BUILD.call_once(|| {
        let mut cargo = Command::new(env!("CARGO"));
        // `tests/gate` sets these variables, with which Cargo would compile everything again.
        cargo.arg("build").current_dir("../..").env_remove("RUSTC_BOOTSTRAP").env_remove("RUSTC_WORKSPACE_WRAPPER");
        assert!(cargo.status().expect("Cargo starts").success());
    });
    let test = std::env::current_exe().expect("the test has a path");
    let mut command = Command::new(test.with_file_name("../../debug/bricklayer"));
    command.current_dir(folder);
    command
}
