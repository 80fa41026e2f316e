//! Reads the files in the folder of a Compose file, and keeps them for the spec that the nodes store.
//!
//! A node must read the same application from these copies, although it does not have the user's data.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Component, Path, PathBuf};
use std::sync::Arc;

use crate::desired::resources::application::{EMPTY_MARK, MODE_MARKS, is_executable};
use crate::input::{self, InputKind};
use crate::model::{DEFAULT_SPEC, FileContents, KEPT_SECRETS, StoredFiles, hash};

/// A folder with this file has data, and is not copied.
pub(super) const DATA_MARK: &str = "NOT-COPIED";
const DATA_MARK_TEXT: &str = "bricklayer does not copy this folder. Its data is on the storage of the service.\n";
const MAX_SIZE: usize = InputKind::Spec.max_size();
/// The names in a folder with configuration, and in its subfolders.
const MAX_NAMES: usize = 1000;
/// The endings of binary files that no database has.
const ASSETS: &str = "der gif gz ico jar jks jpeg jpg keytab p12 pdf pfx png ttf webp woff woff2";

/// The folder that the paths in a spec are relative to.
#[derive(Clone, Copy)]
pub enum SpecFolder<'a> {
    OnDisk(&'a Path),
    Stored(&'a StoredFiles),
}

enum FolderEntry {
    Missing,
    /// At most one byte more than the limit.
    File(Arc<[u8]>),
    /// At most one name more than the limit.
    Folder(BTreeSet<String>),
}

impl<'a> SpecFolder<'a> {
    /// The folder of the spec `file`.
    #[must_use]
    pub fn of(file: &'a Path) -> Self {
        Self::OnDisk(file.parent().unwrap_or(Path::new("")))
    }

    /// The permissions of a file.
    fn mode(self, path: &Path) -> u32 {
        match self {
            Self::OnDisk(folder) => folder.join(path).metadata().map_or(0o600, |it| it.permissions().mode() & 0o777),
            Self::Stored(stored) if is_executable(stored.all(), path) => 0o700,
            Self::Stored(_) => 0o600,
        }
    }

    /// Returns why the file cannot be read, as the end of a sentence that begins with its name.
    pub(in crate::spec) fn file(self, path: &Path) -> Result<Arc<[u8]>, String> {
        match self.entry(path).map_err(|error| format!("cannot be read: {error}"))? {
            FolderEntry::Missing => Err("does not exist".to_owned()),
            FolderEntry::Folder(_) => Err("is a folder".to_owned()),
            FolderEntry::File(bytes) if bytes.len() > MAX_SIZE => Err("is larger than 1 MiB".to_owned()),
            FolderEntry::File(bytes) => Ok(bytes),
        }
    }

    fn entry(self, path: &Path) -> io::Result<FolderEntry> {
        let path = match self {
            Self::OnDisk(folder) => folder.join(path),
            Self::Stored(stored) => return Ok(stored_entry(stored.all(), path)),
        };
        match path.metadata() {
            Ok(it) if it.is_dir() => {
                let names = path.read_dir()?.take(MAX_NAMES + 1);
                let names = names.map(|entry| Ok(entry?.file_name().to_string_lossy().into_owned()));
                Ok(FolderEntry::Folder(names.collect::<io::Result<_>>()?))
            }
            // The path `-` would be standard input.
            Ok(it) if it.is_file() => {
                Ok(FolderEntry::File(input::bytes(&Path::new(".").join(path), InputKind::Spec)?.into()))
            }
            Ok(_) => Err(io::Error::other("it is not a regular file")),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(FolderEntry::Missing),
            Err(error) => Err(error),
        }
    }
}

fn stored_entry(all: &FileContents, path: &Path) -> FolderEntry {
    if let Some(bytes) = all.get(path) {
        return FolderEntry::File(Arc::clone(bytes));
    }
    let below = all.range(path.to_owned()..).map_while(|(it, _)| it.strip_prefix(path).ok()?.iter().next());
    let names: BTreeSet<String> = below.map(|name| name.to_string_lossy().into_owned()).collect();
    if names.is_empty() { FolderEntry::Missing } else { FolderEntry::Folder(names) }
}

/// What a container gets from a relative path in `volumes`.
#[derive(Clone)]
pub(super) enum LocalContent {
    Missing,
    /// A folder with [`DATA_MARK`].
    Marked,
    /// A folder that is no configuration, with the reason.
    Data(String),
    /// A file, or all files of a folder, with the empty folders among them.
    Files(Arc<FileContents>, Arc<[PathBuf]>),
}

/// The folder of a Compose file. All paths are relative to it, and stay inside.
pub(super) struct ProjectFolder<'a> {
    of_spec: SpecFolder<'a>,
    /// Relative to the spec.
    root: PathBuf,
    /// Its place in a stored spec, if that cannot be `root`. Such a copy takes precedence, or a node could choose what
    /// this machine sends to it.
    stand_in: PathBuf,
    read: RefCell<FileContents>,
    /// Many containers can name the same path.
    contents: RefCell<BTreeMap<PathBuf, LocalContent>>,
}

impl<'a> ProjectFolder<'a> {
    pub(super) fn around(of_spec: SpecFolder<'a>, file: &Path) -> Self {
        let file: PathBuf = file.components().filter(|it| *it != Component::CurDir).collect();
        let stand_in = Path::new(KEPT_SECRETS).join(format!("compose-{}", &hash(&*file.to_string_lossy())[..6]));
        let copy = of_spec.entry(&stand_in.join(file.file_name().unwrap_or_default()));
        let root = if let Ok(FolderEntry::File(_)) = copy { stand_in.clone() } else { file.with_file_name("") };
        Self { of_spec, root, stand_in, read: RefCell::default(), contents: RefCell::default() }
    }

    /// The copy that is read in place of `file`, if both exist.
    pub(super) fn shadow_of(&self, file: &Path) -> Option<&Path> {
        let is_shadowed = self.root == self.stand_in && matches!(self.of_spec.entry(file), Ok(FolderEntry::File(_)));
        is_shadowed.then_some(&self.stand_in)
    }

    /// The name of a file in messages.
    pub(super) fn name(&self, path: &Path) -> String {
        let folder = if let SpecFolder::OnDisk(folder) = self.of_spec { folder } else { Path::new("") };
        folder.join(&self.root).join(path).display().to_string()
    }

    pub(super) fn mode(&self, path: &Path) -> u32 {
        self.of_spec.mode(&self.root.join(path))
    }

    pub(super) fn is_executable(&self, path: &Path) -> bool {
        self.mode(path) & 0o100 != 0
    }

    pub(super) fn has_file(&self, path: &Path) -> bool {
        !matches!(self.of_spec.entry(&self.root.join(path)), Ok(FolderEntry::Missing | FolderEntry::Folder(_)))
    }

    /// The names in the folder of `path`.
    pub(super) fn names_beside(&self, path: &Path) -> BTreeSet<String> {
        match self.of_spec.entry(&self.root.join(path).with_file_name(".")) {
            Ok(FolderEntry::Folder(names)) => names,
            _ => BTreeSet::new(),
        }
    }

    /// Returns why the file cannot be read, as the end of a sentence that begins with its name.
    pub(super) fn file(&self, path: &Path) -> Result<Arc<[u8]>, String> {
        let bytes = self.of_spec.file(&self.root.join(path))?;
        self.read.borrow_mut().insert(path.to_owned(), Arc::clone(&bytes));
        Ok(bytes)
    }

    pub(super) fn content(&self, path: &Path) -> Result<LocalContent, String> {
        if let Some(known) = self.contents.borrow().get(path) {
            return Ok(known.clone());
        }
        let content = self.read_content(path)?;
        self.contents.borrow_mut().insert(path.to_owned(), content.clone());
        Ok(content)
    }

    fn read_content(&self, path: &Path) -> Result<LocalContent, String> {
        if self.has_file(path) {
            return Ok(LocalContent::Files(Arc::new([(path.to_owned(), self.file(path)?)].into()), [].into()));
        }
        if matches!(self.of_spec.entry(&self.root.join(path)), Ok(FolderEntry::Missing)) && path != Path::new("") {
            return Ok(LocalContent::Missing);
        }
        let is_marked = matches!(self.of_spec.entry(&self.root.join(path).join(DATA_MARK)), Ok(FolderEntry::File(_)));
        if !is_marked && path.as_os_str().is_empty() {
            return Ok(LocalContent::Data("it is the folder of the Compose file".to_owned()));
        }
        let content = if is_marked { LocalContent::Marked } else { self.walk(path) };
        match &content {
            LocalContent::Files(files, empty) => {
                let marks = empty.iter().map(|it| (it.join(EMPTY_MARK), Arc::from(&b"x"[..])));
                self.read.borrow_mut().extend(FileContents::clone(files).into_iter().chain(marks));
            }
            // Another key can name a file in it. The nodes must not take that file for the whole folder.
            _ => _ = self.read.borrow_mut().insert(path.join(DATA_MARK), DATA_MARK_TEXT.as_bytes().into()),
        }
        Ok(content)
    }

    fn walk(&self, folder: &Path) -> LocalContent {
        let (mut files, mut left, mut names, mut size) = (FileContents::new(), vec![folder.to_owned()], 0, 0);
        let mut empty = Vec::new();
        while let Some(path) = left.pop() {
            let data = |reason: &str| LocalContent::Data(format!("{} {reason}", path.display()));
            match self.of_spec.entry(&self.root.join(&path)) {
                Ok(FolderEntry::Missing) => {}
                Ok(FolderEntry::Folder(own)) if own.contains(DATA_MARK) => return data("is marked as data"),
                Ok(FolderEntry::Folder(own)) if own.iter().any(|it| it.contains(char::is_control)) => {
                    return data("has a name with a control character");
                }
                Ok(FolderEntry::Folder(own)) => {
                    names += own.len();
                    let is_meant = |name: &&String| {
                        !name.ends_with('~') && ![".git", ".DS_Store", EMPTY_MARK].contains(&name.as_str())
                    };
                    empty.extend((!own.iter().any(|it| is_meant(&it))).then(|| path.clone()));
                    left.extend(own.iter().filter(is_meant).map(|name| path.join(name)));
                }
                Ok(FolderEntry::File(bytes)) if is_configuration(&path, &bytes) => {
                    size += bytes.len();
                    files.insert(path, bytes);
                }
                Ok(FolderEntry::File(_)) => return data("is a binary file"),
                Err(_) => return data("cannot be read"),
            }
            if names > MAX_NAMES || size > MAX_SIZE {
                return LocalContent::Data("it has more than 1,000 files or 1 MiB".to_owned());
            }
        }
        LocalContent::Files(files.into(), empty.into())
    }

    /// The files that were read, by their path in a stored spec.
    pub(super) fn into_sources(self) -> FileContents {
        let (read, contents) = (self.read.borrow(), self.contents.borrow());
        let root = if read.keys().all(|path| is_harmless(&self.root.join(path))) { &self.root } else { &self.stand_in };
        let copies =
            contents.values().filter_map(|it| if let LocalContent::Files(it, _) = it { Some(it) } else { None });
        let unusual =
            copies.flat_map(|it| it.iter()).filter(|(path, it)| self.is_executable(path) != it.starts_with(b"#!"));
        let marks = unusual.map(|(path, _)| (Path::new(MODE_MARKS).join(root).join(path), Arc::from(&b"x"[..])));
        read.iter().map(|(path, bytes)| (root.join(path), Arc::clone(bytes))).chain(marks).collect()
    }
}

pub(super) fn is_configuration(path: &Path, bytes: &[u8]) -> bool {
    let is_asset = path.extension().is_some_and(|end| ASSETS.split(' ').any(|it| end.eq_ignore_ascii_case(it)));
    is_asset || !bytes.contains(&0)
}

/// Whether `import` may write this path into the folder of a spec, which can be the user's home.
fn is_harmless(path: &Path) -> bool {
    let name = |part| if let Component::Normal(name) = part { name.to_str() } else { None };
    let Some(names) = path.components().map(name).collect::<Option<Vec<&str>>>() else { return false };
    let is_variables = |name: &str| name.split('.').any(|part| part == "env");
    let is_taken = |first: &&str| *first == DEFAULT_SPEC || (first.starts_with('.') && !is_variables(first));
    !names.first().is_some_and(is_taken) && !names.contains(&".git")
}

/// Joins a path of the user to `base`. `None` if it leaves the folder of the Compose file.
pub(super) fn inside(base: &Path, path: &str) -> Option<PathBuf> {
    let mut joined = base.to_owned();
    for part in Path::new(path).components() {
        match part {
            Component::CurDir => {}
            Component::Normal(name) => joined.push(name),
            Component::ParentDir if joined.pop() => {}
            _ => return None,
        }
    }
    (!path.starts_with('~') && !path.contains(char::is_control)).then_some(joined)
}
