//! Joins the modules of a Python program for the nodes.

/// One file is replaced at once, so an interrupted run never leaves modules of two releases. Each module must follow
/// those that it imports, and `head` must have the imports from `__future__`.
#[must_use]
pub fn single_file(head: &str, modules: &[&str]) -> String {
    let lines = modules.iter().flat_map(|module| ["\n\n"].into_iter().chain(module.split_inclusive('\n')));
    let lines = lines.filter(|line| !line.starts_with("from .") && !line.starts_with("from __future__"));
    [head].into_iter().chain(lines).collect()
}
