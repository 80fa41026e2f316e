//! Keeps the lines of a `.env` that choose images, because an earlier version of the spec needs them for a rollback.
//!
//! The rest of that file is not kept. These lines have no secret: a password in the key `image` is an error.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use super::yaml_tree::YamlNode;

/// The name of the stored file with these lines, beside the `.env`.
const KEPT: &str = ".env#images";

/// `None` unless `path` is a `.env`.
pub(super) fn kept_path(path: &Path) -> Option<PathBuf> {
    path.ends_with(".env").then(|| path.with_file_name(KEPT))
}

pub(super) fn is_kept(path: &Path) -> bool {
    path.ends_with(KEPT)
}

/// The variables in the values of `image`.
pub(super) fn names(compose: &YamlNode) -> BTreeSet<String> {
    let (mut names, mut left) = (BTreeSet::new(), vec![compose]);
    while let Some(node) = left.pop() {
        left.extend(node.entries().iter().map(|it| &it.value));
        let uses = node.get("image").and_then(YamlNode::text).into_iter().flat_map(|it| it.split('$').skip(1));
        let name = |text: &str| {
            text.trim_start_matches('{').chars().take_while(|c| c.is_alphanumeric() || *c == '_').collect()
        };
        names.extend(uses.map(name));
    }
    names
}

fn name_in<'n>(line: &str, names: &'n BTreeSet<String>) -> Option<&'n String> {
    names.get(line.trim_start().trim_start_matches("export ").split_once('=')?.0.trim())
}

/// Without the comments, which can say anything.
pub(super) fn lines(env: &str, names: &BTreeSet<String>) -> String {
    let kept = env.lines().filter(|it| name_in(it, names).is_some());
    kept.flat_map(|it| [it.split(" #").next().unwrap_or(it), "\n"]).collect()
}

/// Today's `env` with the `kept` lines in place of its own.
pub(super) fn restored(env: &str, kept: &str, names: &BTreeSet<String>) -> String {
    if lines(env, names) == kept {
        return env.to_owned();
    }
    kept.to_owned() + &env.split_inclusive('\n').filter(|it| name_in(it, names).is_none()).collect::<String>()
}
