//! Makes one tree from the files of an application: with its variables, overrides, `extends` and `include`.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::env_file;
use super::folder::{ProjectFolder, SpecFolder, inside};
use super::interpolation::{Interpolation, InterpolationError, Lookup, VariableUse};
use super::merging;
use super::missing::{self, MissingPath};
use super::projects::{self, ProjectPart};
use super::value::{FindingLog, Value};
use super::variables::VariableNotes;
use crate::desired::resources::Compose;
use crate::input::{self, InputKind};
use crate::model::{FileContents, Located, OtherFile, Position, Source, SpecPath, hash};
use crate::spec::yaml_parser;
use crate::spec::yaml_tree::{YamlEntry, YamlMap, YamlNode, YamlValue};

/// The size of all that an application reads and copies. Each use of a file, a variable or a service counts.
const MAX_TOTAL: usize = 4 << 20;
/// What a key, a value or a file counts in addition to its text.
const OVERHEAD: usize = 16;
/// How many files or services `include` and `extends` can put in a row.
const MAX_CHAIN: usize = 16;
const OVERRIDES: [&str; 4] =
    ["compose.override.yml", "compose.override.yaml", "docker-compose.override.yml", "docker-compose.override.yaml"];

pub(super) type Variables = BTreeMap<String, String>;

/// What the values of a Compose file refer to.
#[derive(Clone, Default)]
pub(super) struct FileScope {
    /// The folder at which its relative paths begin.
    pub(super) base: PathBuf,
    pub(super) variables: Arc<Variables>,
}

pub(super) struct Project<'a> {
    pub(super) log: FindingLog,
    pub(super) folder: ProjectFolder<'a>,
    /// The values of all files with variables.
    pub(super) secrets: RefCell<BTreeSet<String>>,
    pub(super) notes: VariableNotes,
    pub(super) missing: RefCell<Vec<MissingPath>>,
    /// Each `.env` that does not exist, with the position of its project.
    missing_variables: RefCell<Vec<(PathBuf, Position)>>,
    /// The position of the resource in the spec.
    at: Position,
    main: RefCell<FileScope>,
    scopes: RefCell<BTreeMap<OtherFile, FileScope>>,
    /// What is left of [`MAX_TOTAL`].
    room: Cell<usize>,
}

impl<'a> Project<'a> {
    pub(super) fn open(folder: SpecFolder<'a>, compose: &Compose, (path, at): (SpecPath, Position)) -> Self {
        Self {
            log: FindingLog::new(path),
            folder: ProjectFolder::around(folder, Path::new(&compose.file)),
            secrets: RefCell::default(),
            notes: VariableNotes::default(),
            missing: RefCell::default(),
            missing_variables: RefCell::default(),
            at,
            main: RefCell::default(),
            scopes: RefCell::default(),
            room: Cell::new(MAX_TOTAL),
        }
    }

    pub(super) fn load(&self, compose: &Compose) -> Option<YamlNode> {
        let (file, top) = (Path::new(&compose.file), Path::new(""));
        if let Some(copy) = self.folder.shadow_of(file) {
            let message = format!("{} is not used, because {} takes its place", compose.file, copy.display());
            self.log.warn(&self.at, "kept-secret", message, "to use it, delete that copy");
        }
        let name = file.file_name().unwrap_or_default().to_string_lossy();
        let is_usual = ["compose.y", "docker-compose.y"].iter().any(|it| name.starts_with(it));
        let usual = OVERRIDES.into_iter().filter(|it| is_usual && self.folder.has_file(it.as_ref())).take(1);
        let overrides = compose.overrides.clone().unwrap_or_else(|| usual.map(str::to_owned).collect());
        let names = [&*name].into_iter().chain(overrides.iter().map(String::as_str));
        let files: Vec<PathBuf> = names.map(|name| self.path(top, name, &self.at)).collect::<Option<_>>()?;
        let variables = compose.env_file.as_ref().and_then(|name| self.path(top, name, &self.at));
        let scope = self.scope(PathBuf::new(), variables.into_iter().collect(), &Variables::new(), &self.at);
        if scope.variables.contains_key("COMPOSE_FILE") && compose.overrides.is_none() {
            let hint = "list its further files in `overrides`, as in `compose: {file: …, overrides: [more.yaml]}`";
            self.log.warn(&self.at, "compose-differs", "`COMPOSE_FILE` in .env has no effect", hint);
        }
        self.main.replace(scope.clone());
        self.merged(&files, &scope, &self.at, 0)
    }

    /// A variable of the first Compose file.
    pub(super) fn variable(&self, name: &str) -> Option<String> {
        self.main.borrow().variables.get(name).cloned()
    }

    pub(super) fn version(&self) -> String {
        let scopes = self.scopes.borrow();
        let texts: BTreeSet<&str> = scopes.keys().map(|file| file.0.text.as_str()).collect();
        hash(&texts.into_iter().collect::<String>())[..6].to_owned()
    }

    pub(super) fn finish(self) -> (FileContents, Vec<Located>) {
        for file in &*self.missing_variables.borrow() {
            missing::check_variables((&self.log, &self.folder), file, &self.notes.uses.borrow());
        }
        (self.folder.into_sources(), self.log.into_findings(&self.notes.uses.borrow()))
    }

    /// The scope of the file in which `node` is written.
    pub(super) fn scope_of(&self, node: &YamlNode) -> FileScope {
        node.at.file.as_ref().and_then(|file| self.scopes.borrow().get(file).cloned()).unwrap_or_default()
    }

    /// The file that `value` names.
    pub(super) fn path_of(&self, value: &Value<'_>) -> Option<PathBuf> {
        self.path(&self.scope_of(value.node).base, value.text()?, value.position())
    }

    fn path(&self, base: &Path, name: &str, at: &Position) -> Option<PathBuf> {
        let path = inside(base, name);
        if path.is_none() {
            let message = format!("`{name}` is outside the folder of the Compose file");
            self.log.error(at, "compose-file", message, "put it into that folder, or a symbolic link to it");
        }
        path
    }

    /// Counts the `bytes` of a copy. Only the first one that is too many causes an error.
    pub(super) fn has_room_for(&self, bytes: usize, at: &Position) -> bool {
        let (room, left) = (self.room.get(), self.room.get().checked_sub(bytes + OVERHEAD).filter(|left| *left > 0));
        if left.is_none() && room > 0 {
            let message = "with all uses of its files and variables, the application is larger than 4 MiB";
            self.log.error(at, "too-large", message, "put large files into a container image, or on the storage");
        }
        self.room.set(left.unwrap_or(0));
        left.is_some()
    }

    fn has_room_for_tree(&self, node: &YamlNode) -> bool {
        let extent = node.extent();
        self.has_room_for(extent.bytes + OVERHEAD * extent.values, &node.at)
    }

    pub(super) fn bytes(&self, path: &Path, at: &Position) -> Option<Arc<[u8]>> {
        let report = |why| {
            let message = format!("{} {why}", self.folder.name(path));
            let hint = missing::from_example(&self.folder, path).filter(|_| !self.folder.has_file(path));
            self.log.error(
                at,
                "compose-file",
                message,
                hint.as_deref().unwrap_or("create the file, or correct its path"),
            );
        };
        let bytes = (self.room.get() > 0).then(|| self.folder.file(path))?.map_err(report).ok()?;
        self.has_room_for(bytes.len(), at).then_some(bytes)
    }

    pub(super) fn text(&self, path: &Path, at: &Position) -> Option<String> {
        let text = input::decode(&self.bytes(path, at)?, InputKind::Spec).ok();
        if text.is_none() {
            self.log.error(at, "not-utf8", format!("{} is not valid text", self.folder.name(path)), "save it as UTF-8");
        }
        text
    }

    /// Reads the variables of a project in `base`. Those of the `outer` one take precedence.
    fn scope(&self, base: PathBuf, mut files: Vec<PathBuf>, outer: &Variables, at: &Position) -> FileScope {
        files.extend(Some(base.join(".env")).filter(|usual| files.is_empty() && self.folder.has_file(usual)));
        self.missing_variables.borrow_mut().extend(files.is_empty().then(|| (base.join(".env"), at.clone())));
        // Many files mean their own folder by it.
        let mut variables = Variables::from([("PWD".to_owned(), ".".to_owned())]);
        for file in files {
            env_file::read(self, (&file, at), false, &|name| outer.get(name).cloned(), &mut variables);
        }
        variables.extend(outer.clone());
        FileScope { base, variables: variables.into() }
    }

    /// Also returns the variables in `text`.
    pub(super) fn interpolate(
        &self,
        text: &str,
        lookup: Lookup<'_>,
        at: &Position,
    ) -> Option<(String, Vec<VariableUse>)> {
        let mut interpolation = Interpolation::new(lookup, self.room.get());
        match interpolation.text(text) {
            Ok(text) => {
                let size = self.room.get() - interpolation.room + OVERHEAD * interpolation.uses.len();
                return self.has_room_for(size, at).then_some((text, interpolation.uses));
            }
            Err(InterpolationError::TooLarge) => _ = self.has_room_for(MAX_TOTAL, at),
            Err(InterpolationError::Required(name, reason)) => {
                let message = format!("{name} has no value{}{reason}", if reason.is_empty() { "" } else { ": " });
                self.log.error(at, "compose-variable", message, format!("add `{name}=…` to .env"));
            }
            Err(InterpolationError::Syntax) => {
                let hint = "write `${NAME}` or `${NAME:-DEFAULT}`; for a dollar sign, write `$$`";
                self.log.error(at, "compose-variable", "this is not a valid variable", hint);
            }
        }
        None
    }

    fn interpolate_all(&self, node: &mut YamlNode, lookup: Lookup<'_>) {
        match &mut node.value {
            YamlValue::Scalar { text, .. } if text.contains('$') => {
                let (text, uses) = self.interpolate(text, lookup, &node.at).unzip();
                self.notes.uses.borrow_mut().insert(node.at.clone(), uses.unwrap_or_default());
                node.value = text.map_or(YamlValue::Refused, |text| YamlValue::Scalar { text, plain: false });
            }
            YamlValue::List(items) => items.iter_mut().for_each(|item| self.interpolate_all(item, lookup)),
            YamlValue::Map(map) => map.values_mut().for_each(|(_, value)| self.interpolate_all(value, lookup)),
            _ => {}
        }
    }

    /// One file with the values of its variables.
    fn tree(&self, path: &Path, scope: &FileScope, at: &Position) -> Option<YamlNode> {
        let file = OtherFile(Arc::new(Source { name: self.folder.name(path), text: self.text(path, at)? }));
        let (tree, findings) = yaml_parser::parse_compose(&file);
        let empty =
            YamlNode { at: Position { file: Some(file.clone()), ..Position::first() }, value: YamlValue::Nothing };
        let is_empty = findings.is_empty();
        self.log.extend(findings);
        self.scopes.borrow_mut().insert(file, scope.clone());
        let mut tree = tree.or(is_empty.then_some(empty)).filter(|it| self.has_room_for_tree(it))?;
        // Docker's default is the name of the folder, which differs on the nodes.
        let name = tree.get("name").and_then(YamlNode::text).filter(|it| !it.contains('$'));
        let name = name.map_or_else(|| self.log.service().to_owned(), str::to_owned);
        let lookup = |it: &str| scope.variables.get(it).or((it == "COMPOSE_PROJECT_NAME").then_some(&name)).cloned();
        self.interpolate_all(&mut tree, &lookup);
        services(&mut tree).into_iter().flat_map(YamlMap::values_mut).for_each(|(_, it)| merging::normalize(it));
        Some(tree)
    }

    fn merged(&self, files: &[PathBuf], scope: &FileScope, at: &Position, depth: usize) -> Option<YamlNode> {
        let trees: Vec<Option<YamlNode>> = files.iter().map(|file| self.tree(file, scope, at)).collect();
        let (mut all, mut parts) = (None::<YamlNode>, Vec::new());
        for (index, mut tree) in trees.into_iter().collect::<Option<Vec<_>>>()?.into_iter().enumerate() {
            let written = tree.clone();
            for (_, service) in services(&mut tree).into_iter().flat_map(YamlMap::values_mut) {
                self.extend(service, (&written, scope), 0);
            }
            let included = tree.as_map_mut().and_then(|it| it.remove("include")).filter(|it| !it.value.is_null());
            let items = included.iter().flat_map(|it| Value::root(&self.log, &it.value).items());
            let included: Vec<ProjectPart> = items.filter_map(|it| self.include(&it, scope, depth)).collect();
            let own = ProjectPart { file: files[index].clone(), tree, is_override: index > 0 };
            for part in included.into_iter().chain([own]) {
                projects::check(&self.log, &parts, &part);
                let later = part.tree.clone();
                parts.push(part);
                let all = all.get_or_insert_with(|| YamlNode { at: later.at.clone(), value: YamlValue::Nothing });
                merging::merge(all, later, 0);
                merging::remove_tags(all);
            }
        }
        all
    }

    fn include(&self, item: &Value<'_>, outer: &FileScope, depth: usize) -> Option<ProjectPart> {
        if depth >= MAX_CHAIN {
            item.invalid("the files include each other", "remove one `include`");
            self.room.set(0);
            return None;
        }
        let paths = |value: Option<Value<'_>>| {
            let all = value.into_iter().flat_map(|it| if it.is_list() { it.items() } else { vec![it] });
            all.filter_map(|it| self.path_of(&it)).collect::<Vec<_>>()
        };
        let (files, env_files, base) = if item.is_map() {
            let keys = item.keys();
            let read =
                (paths(keys.required("path")), paths(keys.get("env_file")), paths(keys.get("project_directory")));
            keys.finish();
            read
        } else {
            (paths(Some(item.clone())), Vec::new(), Vec::new())
        };
        let base = base.into_iter().next().or_else(|| Some(files.first()?.parent()?.to_owned()))?;
        let scope = self.scope(base, env_files, &outer.variables, item.position());
        let mut tree = self.merged(&files, &scope, item.position(), depth + 1)?;
        tree.as_map_mut()?.remove("name");
        Some(ProjectPart { file: files.into_iter().next()?, tree, is_override: false })
    }

    /// Merges `service` into a copy of the one that it extends. `file` is the tree in which it is written.
    fn extend(&self, service: &mut YamlNode, (file, scope): (&YamlNode, &FileScope), depth: usize) -> Option<()> {
        let YamlEntry { value, .. } = service.as_map_mut()?.remove("extends")?;
        let value = Value::root(&self.log, &value);
        let (name, other) = if value.is_map() {
            let keys = value.keys();
            let read = (keys.required("service"), keys.get("file"));
            keys.finish();
            read
        } else {
            (Some(value.clone()), None)
        };
        let other = match other {
            Some(other) => {
                let path = self.path_of(&other)?;
                let scope = FileScope { base: path.parent()?.to_owned(), ..scope.clone() };
                Some((self.tree(&path, &scope, other.position())?, scope))
            }
            None => None,
        };
        let (file, scope) = other.as_ref().map_or((file, scope), |(file, scope)| (file, scope));
        let (name, value) = (name.as_ref()?.text()?, name?);
        let Some(base) = file.get("services").and_then(|it| it.get(name)).filter(|_| depth < MAX_CHAIN) else {
            let message = format!("service `{name}` does not exist, or extends itself");
            value.invalid(message, "write the name of another service");
            return None;
        };
        let mut base = self.has_room_for_tree(base).then(|| base.clone())?;
        self.extend(&mut base, (file, scope), depth + 1);
        merging::merge(&mut base, service.clone(), 2);
        service.value = base.value;
        Some(())
    }
}

fn services(tree: &mut YamlNode) -> Option<&mut YamlMap> {
    tree.as_map_mut()?.value_mut("services")?.as_map_mut()
}
