//! Checks that the documentation matches the project: links, commands and their output, and the generated reference.

mod reference;
mod run_examples;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

/// The hint in test failures that says how to regenerate the documentation.
const RENEW: &str =
    "To renew the documentation, run:\n  RENEW_DOCS=1 cargo test --test integration docs:: -- --include-ignored";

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
    pages_below(root())
}

fn pages_below(top: &Path) -> Vec<PathBuf> {
    let files = |folder: &str| fs::read_dir(top.join(folder)).unwrap().map(|entry| entry.unwrap().path());
    let pages = files("").chain(files("docs"));
    pages.filter(|path| path.extension().is_some_and(|suffix| suffix == "md")).collect()
}

/// The anchor of a heading, as code forges build it: `## The spec's keys` becomes `the-specs-keys`.
pub fn anchor(heading: &str) -> String {
    let text = heading.trim_start_matches('#').trim().to_lowercase();
    let kept = text.chars().filter(|char| char.is_alphanumeric() || [' ', '-', '_'].contains(char));
    kept.map(|char| if char == ' ' { '-' } else { char }).collect()
}

/// A root directory with the manual, as the packages install it.
pub fn installed_manual() -> tempfile::TempDir {
    let machine = tempfile::tempdir().unwrap();
    assert!(Command::new(root().join("packaging/manual")).arg(machine.path()).status().unwrap().success());
    machine
}

#[test]
fn all_relative_links_lead_to_existing_files_and_headings() {
    check_links(pages());
}

#[test]
fn the_links_also_work_in_the_installed_manual() {
    let machine = installed_manual();
    check_links(pages_below(&machine.path().join("usr/share/doc/bricklayer")));
}

#[test]
fn every_upgrade_with_apt_installs_a_new_kernel_and_asks_no_question() {
    let text = ["src/cli/commands/node.rs", "docs/maintenance.md"].map(page).concat();
    let upgrades: Vec<&str> = text.lines().filter(|line| line.contains("apt-get -y")).collect();
    assert!(upgrades.len() >= 3);
    for line in upgrades {
        let adds_packages = line.contains("--with-new-pkgs") || line.contains("full-upgrade");
        assert!(adds_packages && line.contains("--force-confold"), "{line}");
    }
}

fn check_links(pages: Vec<PathBuf>) {
    let mut count = 0;
    for page in pages {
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
