//! Makes the removal of a released name deliberate. `surface.txt` has one name of the last release in each line.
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

/// Lines of `surface.txt`.
type Surface = BTreeSet<String>;

#[test]
fn no_released_name_is_removed_by_accident() {
    let mut current = Surface::new();
    command_line::add(&mut current);
    json::add_schemas(&mut current);
    sources::add(&mut current);
    runs::add(&mut current);

    let file = root().join(FILE);
    let mut recorded: Surface = fs::read_to_string(&file).unwrap().lines().map(str::to_owned).collect();
    if std::env::var_os("RENEW_DOCS").is_some() {
        recorded.extend(current.iter().cloned());
        fs::write(&file, recorded.iter().flat_map(|line| [line, "\n"]).collect::<String>()).unwrap();
    }
    let lost: Vec<&String> = recorded.difference(&current).collect();
    assert!(
        lost.is_empty(),
        "The program no longer has these lines of {FILE}: {lost:#?}\n\
         Restore them. If users gain from the removal, delete the lines, and add the upgrade step to CHANGELOG.md."
    );
}
