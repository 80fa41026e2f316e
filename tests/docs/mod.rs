//! Checks that the documentation matches the project: links, commands and their output, and the generated reference.

mod reference;
mod run_examples;

use std::fs;
use std::path::{Path, PathBuf};

/// The hint in test failures that says how to regenerate the documentation.
const RENEW: &str = "To renew the documentation, run:\n  RENEW_DOCS=1 cargo test --test integration docs::";

fn renews() -> bool {
    std::env::var_os("RENEW_DOCS").is_some()
}

pub fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

pub fn page(name: &str) -> String {
    fs::read_to_string(root().join(name)).unwrap()
}

/// The Markdown files in the root folder and in `docs/`.
fn pages() -> Vec<PathBuf> {
    let files = |folder: &str| fs::read_dir(root().join(folder)).unwrap().map(|entry| entry.unwrap().path());
    let pages = files("").chain(files("docs"));
    pages.filter(|path| path.extension().is_some_and(|suffix| suffix == "md")).collect()
}

/// The anchor of a heading, as code forges build it: `## The spec's keys` becomes `the-specs-keys`.
pub fn anchor(heading: &str) -> String {
    let text = heading.trim_start_matches('#').trim().to_lowercase();
    let kept = text.chars().filter(|char| char.is_alphanumeric() || [' ', '-', '_'].contains(char));
    kept.map(|char| if char == ' ' { '-' } else { char }).collect()
}

#[test]
fn all_relative_links_lead_to_existing_files_and_headings() {
    let mut count = 0;
    for page in pages() {
        let text = fs::read_to_string(&page).unwrap();
        let links = text.split("](").skip(1).filter_map(|rest| rest.split(')').next());
        for link in links.filter(|link| !link.contains("://")) {
            let (file, heading) = link.split_once('#').unwrap_or((link, ""));
            let target = if file.is_empty() { page.clone() } else { page.with_file_name(file) };
            assert!(target.exists(), "{}: there is no file {link}", page.display());
            if !heading.is_empty() {
                let text = fs::read_to_string(&target).unwrap();
                let found = text.lines().any(|line| line.starts_with('#') && anchor(line) == heading);
                assert!(found, "{}: there is no heading {link}", page.display());
            }
            count += 1;
        }
    }
    assert!(count > 20, "only {count} links were found");
}
