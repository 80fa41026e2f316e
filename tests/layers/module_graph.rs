//! Reads from the sources which module uses which.
//!
//! It is no Rust parser. It relies on rustfmt, which puts each item on lines of its own and ends it at its own margin.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

/// The segments of a path below the crate: `crate::plan::order` is `["plan", "order"]`.
pub type Segments = Vec<String>;

/// The modules of the crate, without code that only tests use.
pub struct Sources(BTreeMap<Segments, Module>);

struct Module {
    file: String,
    imports: Vec<Import>,
    /// The code without its `use` items.
    body: String,
}

struct Import {
    /// The imported path as it is written, without `as`.
    path: String,
    /// The name of the imported item in the importing module.
    name: String,
    is_reexport: bool,
}

impl Sources {
    /// Reads all modules that the `lib.rs` in `folder` declares, directly or not.
    pub fn read(folder: &str) -> Self {
        let root = Path::new(env!("CARGO_MANIFEST_DIR"));
        let mut modules = BTreeMap::new();
        let mut unread = vec![(Segments::new(), format!("{folder}/lib.rs"))];
        while let Some((module, file)) = unread.pop() {
            let text = fs::read_to_string(root.join(&file)).unwrap_or_else(|error| panic!("{file}: {error}"));
            let folder = ["lib.rs", "mod.rs"].iter().find_map(|name| file.strip_suffix(name));
            let folder = folder.map_or_else(|| file.replace(".rs", "/"), str::to_owned);
            for child in production(&text).into_iter().filter_map(declared_module) {
                let files = [format!("{folder}{child}.rs"), format!("{folder}{child}/mod.rs")];
                let file = files.into_iter().find(|file| root.join(file).exists()).unwrap();
                unread.push((join(&module, child), file));
            }
            modules.insert(module, Module::parse(file, &text));
        }
        Self(modules)
    }

    /// Modules from their texts, by paths such as `plan::order`.
    pub fn from_texts(texts: &[(&str, &str)]) -> Self {
        let module = |(path, text): &(&str, &str)| {
            (path.split("::").map(str::to_owned).collect(), Module::parse((*path).to_owned(), text))
        };
        Self(texts.iter().map(module).collect())
    }

    pub fn modules(&self) -> impl Iterator<Item = &Segments> {
        self.0.keys()
    }

    pub fn file(&self, module: &[String]) -> &str {
        &self.0[module].file
    }

    /// The code of a module without its imports and comments.
    pub fn body(&self, module: &[String]) -> &str {
        &self.0[module].body
    }

    /// The names of the structs, enums, traits and type aliases that a module defines at its top level.
    pub fn types(&self, module: &[String]) -> impl Iterator<Item = &str> {
        self.0[module].body.lines().filter_map(|line| {
            let line = line.strip_prefix("pub").and_then(|rest| rest.split_once(' ')).map_or(line, |(_, rest)| rest);
            let rest = ["struct ", "enum ", "trait ", "type "].iter().find_map(|keyword| line.strip_prefix(keyword))?;
            rest.split(|c: char| !c.is_alphanumeric()).next()
        })
    }

    /// The paths that a module names in this crate.
    pub fn paths(&self, module: &[String]) -> BTreeSet<Segments> {
        let Module { imports, body, .. } = &self.0[module];
        let imported = imports.iter().map(|import| import.path.as_str());
        imported.chain(names(body)).filter_map(|path| self.absolute(module, path)).collect()
    }

    /// The modules that a module depends on. A re-export is no dependency unless the module uses the name itself.
    pub fn dependencies(&self, module: &[String]) -> BTreeSet<Segments> {
        let Module { imports, body, .. } = &self.0[module];
        let used: BTreeSet<&str> = names(body).filter_map(|name| name.split("::").next()).collect();
        let imported = imports.iter().filter(|import| !import.is_reexport || used.contains(import.name.as_str()));
        let paths = imported.map(|import| import.path.as_str()).chain(names(body));
        let defined = paths.filter_map(|path| Some(self.definition(&self.absolute(module, path)?)));
        defined.filter(|other| other != module && !other.is_empty()).collect()
    }

    /// The path from the root of the crate. None for other crates and for names that the module itself defines.
    fn absolute(&self, module: &[String], path: &str) -> Option<Segments> {
        let mut base = module;
        let mut rest: Vec<&str> = path.split("::").collect();
        match rest[0] {
            "crate" => base = &[],
            "self" => {}
            "super" => {
                while rest.get(1) == Some(&"super") {
                    base = base.split_last()?.1;
                    rest.remove(0);
                }
                base = base.split_last()?.1;
            }
            child if self.0.contains_key(&join(module, child)) => rest.insert(0, "self"),
            _ => return None,
        }
        Some(rest[1..].iter().fold(base.to_vec(), |path, segment| join(&path, segment)))
    }

    /// The module that defines what an absolute path names. Follows imports and re-exports.
    fn definition(&self, path: &[String]) -> Segments {
        let length = (0..=path.len()).rev().find(|length| self.0.contains_key(&path[..*length])).unwrap_or_default();
        let (module, rest) = path.split_at(length);
        let import = rest.first().and_then(|name| self.0[module].imports.iter().find(|import| import.name == *name));
        match import.and_then(|import| self.absolute(module, &import.path)) {
            Some(imported) => self.definition(&[&imported, &rest[1..]].concat()),
            None => module.to_vec(),
        }
    }
}

impl Module {
    fn parse(file: String, text: &str) -> Self {
        let (mut imports, mut body) = (Vec::new(), String::new());
        let mut lines = production(text).into_iter();
        while let Some(line) = lines.next() {
            let Some((visibility, tree)) = use_item(line) else {
                // `pub(in crate::plan)` names a module, but uses nothing of it.
                let rest = line.split_once("pub(in ").and_then(|(_, rest)| rest.split_once(") "));
                body += rest.map_or(line, |(_, rest)| rest);
                body.push('\n');
                continue;
            };
            let mut tree = tree.to_owned();
            while !tree.ends_with(';') {
                tree += lines.next().unwrap().trim();
            }
            imports.extend(leaves(tree.trim_end_matches(';')).into_iter().map(|leaf| {
                let (path, alias) = leaf.split_once(" as ").map_or((&*leaf, None), |(path, name)| (path, Some(name)));
                let path = path.trim_end_matches("::self");
                let name = alias.or_else(|| path.rsplit("::").next()).unwrap_or_default();
                Import { path: path.to_owned(), name: name.to_owned(), is_reexport: !visibility.is_empty() }
            }));
        }
        Self { file, imports, body }
    }
}

fn join(path: &[String], segment: &str) -> Segments {
    path.iter().cloned().chain([segment.to_owned()]).collect()
}

/// The visibility and the tree of the `use` item that starts on a line.
fn use_item(line: &str) -> Option<(&str, &str)> {
    let (visibility, tree) = line.trim_start().split_once("use ")?;
    let is_item = visibility.is_empty() || (visibility.starts_with("pub") && visibility.ends_with(' '));
    is_item.then_some((visibility, tree))
}

/// The module that a line declares to be in another file.
fn declared_module(line: &str) -> Option<&str> {
    let (before, name) = line.trim().strip_suffix(';')?.rsplit_once(' ')?;
    before.ends_with("mod").then_some(name)
}

/// The code of a file without its comments, and without what only tests have.
pub fn production(source: &str) -> Vec<&str> {
    let mut code = Vec::new();
    let mut lines = source.lines().filter(|line| !line.trim_start().starts_with("//"));
    while let Some(line) = lines.next() {
        if line.trim() != "#[cfg(test)]" {
            code.push(line);
            continue;
        }
        let head = lines.by_ref().find(|line| !line.trim_start().starts_with("#[")).unwrap_or_default();
        if !head.ends_with([';', '}']) {
            let margin = &line[..line.len() - line.trim_start().len()];
            let end = format!("{margin}}}");
            lines.by_ref().find(|line| *line == end);
        }
    }
    code
}

/// The single paths of a `use` tree: `a::{self, b::{C, D}}` has `a::self`, `a::b::C` and `a::b::D`.
fn leaves(tree: &str) -> Vec<String> {
    let Some((prefix, group)) = tree.split_once('{') else {
        return vec![tree.trim().to_owned()];
    };
    let (mut depth, mut all) = (0, Vec::new());
    let members = group.trim_end().strip_suffix('}').unwrap().split(|c| {
        match c {
            '{' => depth += 1,
            '}' => depth -= 1,
            _ => {}
        }
        c == ',' && depth == 0
    });
    for member in members.filter(|member| !member.trim().is_empty()) {
        all.extend(leaves(&format!("{}{}", prefix.trim(), member.trim())));
    }
    all
}

/// The paths, types and functions that code names, but no variables, fields or methods.
fn names(code: &str) -> impl Iterator<Item = &str> {
    let chunks = code.split_inclusive(|c: char| !c.is_alphanumeric() && !"_:.".contains(c));
    chunks.flat_map(|chunk| chunk.split("..")).filter_map(|chunk| {
        let chunk = chunk.split('.').next()?;
        let name = chunk.trim_end_matches(|c: char| !c.is_alphanumeric() && c != '_');
        let is_variable = !name.contains("::") && !name.starts_with(char::is_uppercase) && !chunk.ends_with('(');
        (!is_variable).then_some(name)
    })
}
