//! Finds all scripts by their `script!` in the sources, so that the tests cannot miss a new one.

use std::fs;
use std::path::Path;
use std::sync::LazyLock;

use bricklayer::model::Script;
use walkdir::WalkDir;

/// All scripts, sorted by name.
pub fn all() -> &'static [Script] {
    static ALL: LazyLock<Vec<Script>> = LazyLock::new(|| {
        let entries = WalkDir::new(concat!(env!("CARGO_MANIFEST_DIR"), "/src")).into_iter().map(Result::unwrap);
        let sources = entries.filter(|entry| entry.path().extension().is_some_and(|extension| extension == "rs"));
        let mut all: Vec<Script> = sources.flat_map(|file| declared_in(file.path())).collect();
        all.sort();
        all
    });
    &ALL
}

pub fn script(name: &str) -> Script {
    *all().iter().find(|script| script.name == name).unwrap_or_else(|| panic!("there is no script {name}"))
}

fn declared_in(file: &Path) -> Vec<Script> {
    let read = |arguments: &str| {
        let mut words = arguments.split(')').next().unwrap().split('"').skip(1).step_by(2);
        let name = words.next().unwrap().to_owned().leak();
        let text: String = words.map(|part| fs::read_to_string(file.with_file_name(part)).unwrap()).collect();
        Script { name, text: text.leak() }
    };
    fs::read_to_string(file).unwrap().split("script!(").skip(1).map(read).collect()
}

/// Plans, logs and the simulated cluster know a script only by its name.
#[test]
fn no_two_scripts_have_the_same_name() {
    assert!(all().len() > 50);
    assert_eq!(all().windows(2).find(|pair| pair[0] == pair[1]).map(|pair| pair[0].name), None);
}
