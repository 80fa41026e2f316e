//! Gives damaged input to everything that parses it: the readers of specs and imports, and the parsers of node output.
//!
//! The input is a valid sample with a few random changes. `tests/soak/fuzz` runs any number of seeds. A finding becomes
//! an ordinary test beside the parser, because a seed means other input after each change of the samples.

mod files;
mod mutator;
mod outputs;
mod spellings;

use std::fs;
use std::path::{Path, PathBuf};

/// The files with `extension` in a folder of the repository and below it, sorted.
fn samples(folder: impl AsRef<Path>, extension: &str) -> Vec<PathBuf> {
    let entries = fs::read_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join(folder)).expect("the folder exists");
    let mut found = Vec::new();
    for path in entries.map(|entry| entry.expect("the folder is readable").path()) {
        if path.is_dir() {
            found.extend(samples(path, extension));
        } else if path.extension().is_some_and(|end| end == extension) {
            found.push(path);
        }
    }
    found.sort();
    found
}
