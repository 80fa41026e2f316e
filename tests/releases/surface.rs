//! Compares the names that programs can rely on with `surface.txt`, which has one name in each line.
//!
//! The names come from the program itself, so there is no second list to keep up to date.

mod command_line;
mod json;
mod runs;
mod sources;

use std::collections::BTreeSet;
use std::fs;

use crate::docs::root;

const FILE: &str = "tests/releases/surface.txt";
const RENEW: &str = "RENEW_DOCS=1 cargo test --test integration releases::surface";

/// Lines of `surface.txt`.
type Surface = BTreeSet<String>;

fn text<'a>(lines: impl Iterator<Item = &'a String>) -> String {
    lines.flat_map(|line| [line, "\n"]).collect()
}

#[test]
fn the_public_surface_only_grows() {
    let mut current = Surface::new();
    command_line::add(&mut current);
    json::add_schemas(&mut current);
    sources::add(&mut current);
    runs::add(&mut current);

    let file = root().join(FILE);
    let mut recorded: Surface = fs::read_to_string(&file).unwrap().lines().map(str::to_owned).collect();
    if std::env::var_os("RENEW_DOCS").is_some() {
        recorded.extend(current.iter().cloned());
        fs::write(&file, text(recorded.iter())).unwrap();
    }
    let lost = text(recorded.difference(&current));
    assert!(
        lost.is_empty(),
        "The program no longer has these lines of {FILE}:\n{lost}\
         Other programs rely on them. Restore them; a renamed command or flag keeps its old name as a hidden alias."
    );
    let new = text(current.difference(&recorded));
    assert!(new.is_empty(), "{FILE} lacks these lines:\n{new}To add them, run:\n  {RENEW}");
}
