//! The gate skips the tests in `soak`, so each needs a suite that `tests/soak/run` runs.

use std::fs;
use std::path::PathBuf;

use crate::docs::root;

const MODULE: &str = "lab::soak::";

fn suites() -> impl Iterator<Item = PathBuf> {
    let files = fs::read_dir(root().join("tests/soak")).unwrap().map(|file| file.unwrap().path());
    files.filter(|file| !file.ends_with("run") && file.extension().is_none())
}

#[test]
fn every_soak_test_belongs_to_a_suite() {
    let scripts: String =
        suites().chain([root().join("tests/bench/lab")]).map(|file| fs::read_to_string(file).unwrap()).collect();
    let words = scripts.split(|c: char| !c.is_alphanumeric() && c != '_' && c != ':');
    let filters: Vec<_> = words.filter(|word| word.starts_with(MODULE) && *word != MODULE).collect();

    #[expect(clippy::disallowed_methods, reason = "only the test program can list its tests")]
    let mut program = std::process::Command::new(std::env::current_exe().unwrap());
    let list = String::from_utf8(program.args(["--list", "--format=terse", MODULE]).output().unwrap().stdout).unwrap();
    for test in list.lines() {
        assert!(filters.iter().any(|filter| test.starts_with(filter)), "no script in tests/soak runs {test}");
    }
    for filter in filters {
        assert!(list.contains(filter), "{filter} in tests/soak selects no test");
    }
}

/// After a rename, a suite would otherwise keep its pass through any change.
#[test]
fn every_suite_covers_paths_that_exist() {
    for suite in suites() {
        let script = fs::read_to_string(&suite).unwrap();
        let lines = script.lines().filter_map(|line| line.strip_prefix("# Covers: "));
        let paths: Vec<_> = lines.flat_map(str::split_whitespace).collect();
        assert!(!paths.is_empty(), "{} has no line `# Covers:`", suite.display());
        for path in paths {
            assert!(root().join(path).exists(), "{} covers {path}, which does not exist", suite.display());
        }
    }
}

#[test]
fn every_part_of_the_agent_and_of_the_python_package_is_covered_by_a_suite() {
    let scripts: String = suites().map(|file| fs::read_to_string(file).unwrap()).collect();
    let covered: Vec<_> =
        scripts.lines().filter(|it| it.starts_with("# Covers: ")).flat_map(str::split_whitespace).collect();
    for (folder, marker) in [("crates/agent/src", "mod.rs"), ("node/bricklayer_node", "__init__.py")] {
        for entry in fs::read_dir(root().join(folder)).unwrap().map(Result::unwrap) {
            let path = format!("{folder}/{}", entry.file_name().display());
            let is_part = entry.path().join(marker).exists();
            assert!(!is_part || covered.contains(&path.as_str()), "no line `# Covers:` in tests/soak names {path}");
        }
    }
}
