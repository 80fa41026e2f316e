//! The spec that the nodes store, two copies of it, and the command `spec`.

use std::fs;

use base64::prelude::{BASE64_STANDARD, Engine};

use super::{Folder, SPEC};
use crate::binary::stdout_on_one_line;

fn deployed(password: &str) -> (Folder, String) {
    let (folder, spec) = (Folder::new(), format!("{SPEC}controls: {{password: {{file: {password}}}}}\n"));
    folder.write(password, "first");
    folder.write("bricklayer.yaml", &spec);
    folder.run("apply --yes", 0);
    (folder, spec)
}

#[test]
fn an_old_copy_needs_consent_and_an_earlier_version_comes_back_with_the_current_secrets() {
    let (folder, spec) = deployed("./page");
    let read = |name: &str| fs::read_to_string(folder.0.path().join(name)).unwrap();
    folder.write("old.yaml", &spec);
    folder.write("bricklayer.yaml", &format!("{spec}# the second version\n"));
    folder.write("page", "second");
    folder.run("apply --yes", 0);
    let refusal = stdout_on_one_line(&folder.run("apply --yes old.yaml", 3), 3);
    assert!(refusal.contains("`bricklayer apply --allow overwrite old.yaml`"), "{refusal}");
    assert!(refusal.contains("# the second version"), "{refusal}");

    assert_eq!(folder.run("spec show 1", 0).stdout, spec.as_bytes());
    assert!(folder.error("spec show 7").contains("`bricklayer spec history`"));
    folder.run("spec restore --to 1", 0);
    assert_eq!(["bricklayer.yaml", "page"].map(read), [&spec, "second"]);
    folder.run("apply --yes", 0);
    let history = String::from_utf8(folder.run("spec history", 0).stdout).unwrap();
    assert!(history.lines().nth(1).is_some_and(|it| it.starts_with("3-") && it.ends_with("(latest)")), "{history}");
}

#[test]
fn without_controls_the_nodes_store_the_spec_and_forget_old_secrets() {
    let folder = Folder::new();
    let channel = |name: &str| format!("  {name}: {{ntfy: {{url: {{file: ./{name}.url}}}}}}\n");
    let write = |name: &str, word: &str| folder.write(&format!("{name}.url"), &format!("https://example.com/{word}"));
    let first = format!("{SPEC}notify:\n{}{}", channel("ann"), channel("bob"));
    folder.write("bricklayer.yaml", &first);
    write("ann", "rotated");
    write("bob", "removed");
    folder.run("apply --yes", 0);
    folder.write("bricklayer.yaml", &format!("{SPEC}notify:\n{}  bob: {{state: absent}}\n", channel("ann")));
    write("ann", "current");
    folder.run("apply --yes", 0);

    // A comment is no drift, but the next `apply` stores it. A copy of unknown age needs no consent.
    let latest = fs::read_to_string(folder.0.path().join("bricklayer.yaml")).unwrap() + "# a comment\n";
    folder.write("checkout.yaml", &latest);
    folder.run("plan checkout.yaml", 0);
    folder.run("apply --yes checkout.yaml", 0);
    assert_eq!(folder.run("spec show 3", 0).stdout, latest.as_bytes());

    let state = fs::read_dir(folder.0.path().join(".bricklayer")).unwrap().flatten().map(|it| it.path());
    let world: String = state.filter_map(|it| fs::read_to_string(it.join("world.json")).ok()).collect();
    let is_stored = |word: &str| world.contains(&BASE64_STANDARD.encode(format!("https://example.com/{word}")));
    assert_eq!(["rotated", "removed", "current"].map(is_stored), [false, false, true]);
    for name in ["ann.url", "bob.url"] {
        fs::remove_file(folder.0.path().join(name)).unwrap();
    }
    let warning = String::from_utf8(folder.run("spec restore --to 1", 0).stderr).unwrap();
    assert!(warning.contains("no longer store the file ./bob.url"), "{warning}");
    let read = |name: &str| fs::read_to_string(folder.0.path().join(name)).ok();
    let expected = [Some(first), Some("https://example.com/current".to_owned()), None];
    assert_eq!(["bricklayer.yaml", "ann.url", "bob.url"].map(read), expected);
}

#[test]
fn a_restore_writes_no_hidden_file_and_says_which_file_it_no_longer_reads() {
    let (folder, _) = deployed("./.page");
    folder.write(".page", "edited");
    folder.run("spec restore", 0);
    assert_eq!(fs::read_to_string(folder.0.path().join(".page")).unwrap(), "edited");
    folder.run("plan", 0);
    let warnings = stdout_on_one_line(&folder.run("validate", 0), 0);
    assert!(warnings.contains("file ./.page is not used"), "{warnings}");
}

#[test]
fn a_binary_that_is_no_program_is_refused_at_its_line() {
    let folder = Folder::new();
    folder.write("bricklayer.yaml", &format!("{SPEC}controls: {{binary: ./password}}\n"));
    assert!(folder.error("apply --yes").contains("./password is not a program for Linux"));
}
