//! The versions of a spec that the nodes store. This is the only place that writes and reads their format.
//!
//! A version is one line. Its fields are separated by tabs: the number of the format, the seven fields of
//! [`SpecVersion`], a checksum, and then its files, each as a path and a text in Base64. The first file is the spec.
//! A version that has lost its secrets has `-` in place of the checksum, and of the text of each removed file.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{self, Write};
use std::ops::Range;
use std::path::{Component, Path, PathBuf};
use std::str::FromStr;
use std::sync::Arc;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use jiff::Timestamp;
use schemars::JsonSchema;
use serde::{Serialize, Serializer};
use sha2::{Digest, Sha256};

use super::{ClusterName, Concealed, NamedAgent, ReadError, SecretError, SecretRef};

/// The folder of the controls on a node. Only root can open it.
pub const CONTROLS_FOLDER: &str = "/etc/bricklayer/controls";
/// The spec that commands use by default, and the name of a stored one.
pub const DEFAULT_SPEC: &str = "bricklayer.yaml";
/// The folder beside a stored spec with the secrets that come from variables or from other folders.
pub const KEPT_SECRETS: &str = "kept.secrets";
const FORMAT: u32 = 1;
const REMOVED: &str = "-";

/// The version of this bricklayer.
pub const RELEASE: &str = env!("CARGO_PKG_VERSION");
/// A checksum of its sources and of the versions of its dependencies, which is the same for all processors.
pub const BUILD: &str = env!("BUILD_ID");

/// The name of a version, such as `4-1a2b3c`. Both sides of a partition can store a version with the same number.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct VersionName {
    pub number: u32,
    id: String,
}

impl VersionName {
    /// `origin` has all that distinguishes the version from others. It must have no secret, because plans show the name.
    #[must_use]
    pub fn new(number: u32, origin: &str) -> Self {
        Self { number, id: short_hash(origin) }
    }
}

impl FromStr for VersionName {
    type Err = ();

    fn from_str(text: &str) -> Result<Self, ()> {
        let (number, id) = text.split_once('-').ok_or(())?;
        let is_hash = id.len() == 6 && id.bytes().all(|it| it.is_ascii_hexdigit());
        Ok(Self { number: number.parse().ok().filter(|_| is_hash).ok_or(())?, id: id.to_owned() })
    }
}

impl fmt::Display for VersionName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}", self.number, self.id)
    }
}

impl Serialize for VersionName {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

/// A version of the spec that the nodes store.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct SpecVersion {
    /// Its name: `4-1a2b3c`.
    #[schemars(with = "String")]
    pub name: VersionName,
    /// The versions that it has replaced.
    #[schemars(with = "Vec<String>")]
    pub replaces: Vec<VersionName>,
    /// The name of its cluster.
    pub cluster: ClusterName,
    /// The version of the bricklayer that stored it.
    pub release: String,
    /// A checksum of the sources of that bricklayer.
    pub build: String,
    /// When it was stored.
    #[schemars(with = "String")]
    pub at: Timestamp,
    /// The user and the computer that stored it.
    pub by: String,
}

impl SpecVersion {
    /// Reads the first fields of a version.
    ///
    /// # Errors
    /// If they are damaged, or have a newer format.
    pub fn read(line: &str) -> Result<Self, ReadError> {
        let fields: Vec<&str> = line.trim_end_matches('\n').splitn(9, '\t').collect();
        if fields[0].parse().is_ok_and(|format: u32| format > FORMAT) {
            return Err(ReadError::Refused("a newer bricklayer has stored the spec; upgrade this one".to_owned()));
        }
        let read = || {
            let [_, name, replaces, cluster, release, build, at, by, ..] = fields[..] else { return None };
            Some(Self {
                name: name.parse().ok()?,
                replaces: replaces.split_terminator(',').map(|it| it.parse().ok()).collect::<Option<_>>()?,
                cluster: ClusterName::new(cluster).ok()?,
                release: release.to_owned(),
                build: build.to_owned(),
                at: at.parse().ok()?,
                by: by.to_owned(),
            })
        };
        read().ok_or_else(damaged)
    }

    /// The line that stores this version with `files`, which have no secrets to compare.
    #[must_use]
    pub fn line_without_secrets(&self, files: &StoredFiles) -> String {
        self.line(REMOVED, &files.fields())
    }

    fn line(&self, checksum: &str, files: &str) -> String {
        let Self { name, replaces, cluster, release, build, at, by } = self;
        let replaces = replaces.iter().map(ToString::to_string).collect::<Vec<_>>().join(",");
        format!("{FORMAT}\t{name}\t{replaces}\t{cluster}\t{release}\t{build}\t{at}\t{by}\t{checksum}\t{files}\n")
    }

    /// Whether a later release than this one has stored it.
    #[must_use]
    pub fn is_of_later_release(&self) -> bool {
        let numbers = |release: &str| release.split(['.', '-']).map_while(|it| it.parse().ok()).collect::<Vec<u32>>();
        numbers(&self.release) > numbers(RELEASE)
    }
}

/// The versions of a cluster's spec.
#[derive(Clone, Debug, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct SpecVersions {
    /// The name of the cluster.
    pub cluster: ClusterName,
    /// The versions on the nodes that answer, newest first.
    pub versions: Vec<SpecVersion>,
    /// The versions that no other has replaced. There are several after edits on both sides of a partition.
    #[schemars(with = "Vec<String>")]
    pub latest: Vec<VersionName>,
}

/// The text of a spec as its user has written it, and what its short keys stand for. All values are equal, because the
/// text is no part of a desired state.
#[derive(Clone, Default)]
pub struct WrittenText(pub Arc<SpecText>, pub Arc<[LongForm]>);

/// An object that a short key of a spec, such as `storage`, stands for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LongForm {
    pub kind: super::SubjectKind,
    pub name: String,
    /// Its keys, as YAML on one line.
    pub value: String,
}

impl PartialEq for WrittenText {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl Eq for WrittenText {}

impl fmt::Debug for WrittenText {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("WrittenText")
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct SpecText {
    /// The text before, of and after the key `transport`. Each operator has a login of their own.
    parts: [String; 3],
}

impl SpecText {
    #[must_use]
    pub fn new(text: &str, transport: Range<usize>) -> Self {
        Self { parts: [&text[..transport.start], &text[transport.clone()], &text[transport.end..]].map(str::to_owned) }
    }

    #[must_use]
    pub fn whole(&self) -> String {
        self.parts.concat()
    }

    /// The entry `transport`, with its key.
    #[must_use]
    pub fn transport(&self) -> &str {
        &self.parts[1]
    }

    #[must_use]
    pub fn with_transport(&self, entry: &str) -> String {
        [&self.parts[0], entry, &self.parts[2]].concat()
    }
}

/// What the nodes store of a spec. Only the transport reads the secrets.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct SpecContent {
    pub text: Arc<SpecText>,
    pub secrets: BTreeSet<SecretRef>,
    /// The files of its Compose applications.
    pub files: Concealed<FileContents>,
}

/// Files by their path in the folder of a stored spec.
pub type FileContents = BTreeMap<PathBuf, Arc<[u8]>>;

pub type SecretReader<'a> = &'a dyn Fn(&SecretRef) -> Result<String, SecretError>;

fn file(path: &Path, bytes: &[u8]) -> String {
    format!("{} {}", BASE64.encode(&*path.to_string_lossy()), BASE64.encode(bytes))
}

impl SpecContent {
    fn files(&self, text: &str, read: SecretReader<'_>) -> Result<String, SecretError> {
        let secrets: BTreeMap<PathBuf, &SecretRef> = self.secrets.iter().map(|it| (it.stored_path(), it)).collect();
        let mut all = vec![file(DEFAULT_SPEC.as_ref(), text.as_bytes())];
        for (path, secret) in secrets.iter().filter(|(path, _)| !self.files.0.contains_key(*path)) {
            all.push(file(path, read(secret)?.as_bytes()));
        }
        all.extend(self.files.0.iter().map(|(path, bytes)| file(path, bytes)));
        Ok(all.join("\t"))
    }

    /// The checksum of all but the login. It allows to guess weak passwords, so it is a secret.
    ///
    /// # Errors
    /// If a secret cannot be read.
    pub fn checksum(&self, read: SecretReader<'_>) -> Result<String, SecretError> {
        Ok(hash(&self.files(&self.text.with_transport(""), read)?))
    }

    /// The line that stores this as `version`.
    ///
    /// # Errors
    /// If a secret cannot be read.
    pub fn line(&self, version: &SpecVersion, read: SecretReader<'_>) -> Result<String, SecretError> {
        Ok(version.line(&self.checksum(read)?, &self.files(&self.text.whole(), read)?))
    }
}

/// The files of a version. A node has chosen their paths, so use these only to look a file up.
#[derive(Clone, Default)]
pub struct StoredFiles {
    files: FileContents,
    /// The files that were deleted when another version replaced this one.
    removed: BTreeSet<PathBuf>,
}

impl StoredFiles {
    /// Reads the fields of a version from the tenth on.
    ///
    /// # Errors
    /// If they are damaged.
    pub fn read(fields: &str) -> Result<Self, ReadError> {
        let mut stored = Self::default();
        for field in fields.trim_end_matches('\n').split('\t') {
            let (path, bytes) = field.split_once(' ').ok_or_else(damaged)?;
            let path = BASE64.decode(path).ok().and_then(|it| String::from_utf8(it).ok()).ok_or_else(damaged)?;
            match bytes {
                REMOVED => stored.remove(path.as_ref()),
                _ => stored.set(path.as_ref(), BASE64.decode(bytes).map_err(|_| damaged())?.into()),
            }
        }
        if stored.text(DEFAULT_SPEC.as_ref()).is_some() { Ok(stored) } else { Err(damaged()) }
    }

    /// The fields that [`Self::read`] reads.
    #[must_use]
    pub fn fields(&self) -> String {
        let (spec, others): (Vec<_>, Vec<_>) =
            self.files.iter().partition(|(path, _)| *path == Path::new(DEFAULT_SPEC));
        let kept = spec.into_iter().chain(others).map(|(path, bytes)| file(path, bytes));
        kept.chain(self.removed.iter().map(|path| file(path, b"") + REMOVED)).collect::<Vec<_>>().join("\t")
    }

    pub fn set(&mut self, path: &Path, bytes: Arc<[u8]>) {
        self.removed.remove(path);
        self.files.insert(path.to_owned(), bytes);
    }

    pub fn remove(&mut self, path: &Path) {
        self.files.remove(path);
        self.removed.insert(path.to_owned());
    }

    #[must_use]
    pub fn removed(&self) -> &BTreeSet<PathBuf> {
        &self.removed
    }

    fn text(&self, path: &Path) -> Option<&str> {
        str::from_utf8(self.files.get(path)?).ok()
    }

    #[must_use]
    pub fn spec(&self) -> &str {
        self.text(DEFAULT_SPEC.as_ref()).unwrap_or_default()
    }

    #[must_use]
    pub fn secret(&self, secret: &SecretRef) -> Option<&str> {
        self.text(&secret.stored_path())
    }

    #[must_use]
    pub fn all(&self) -> &FileContents {
        &self.files
    }
}

impl SecretRef {
    /// Its path in the folder of a stored spec. That is never a hidden file, or one outside the folder.
    #[must_use]
    pub fn stored_path(&self) -> PathBuf {
        let kept = |name: String| PathBuf::from(KEPT_SECRETS).join(name);
        let path = match self {
            Self::Env(name) => return kept(name.clone()),
            Self::File(path) => path,
        };
        let is_plain = |part: Component<'_>| match part {
            Component::Normal(name) => name
                .to_str()
                .is_some_and(|name| !name.starts_with('.') && !name.contains(char::is_control) && name != DEFAULT_SPEC),
            _ => false,
        };
        let parts = || path.components().filter(|part| *part != Component::CurDir);
        if parts().all(is_plain) {
            return parts().collect();
        }
        let mut name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
        name.retain(|it| it.is_ascii_alphanumeric() || ".-_".contains(it));
        kept(format!("{}-{name}", short_hash(&path.to_string_lossy())))
    }

    /// Whether a stored spec has it at another place than the spec says.
    #[must_use]
    pub fn is_kept_elsewhere(&self) -> bool {
        self.stored_path().starts_with(KEPT_SECRETS)
    }
}

/// The copy of a spec that a run uses, and what goes with it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SpecCopy {
    /// The stored version that this copy was last known to equal.
    pub base: Option<VersionName>,
    /// Whether a user has written the spec, so that the nodes store it also without controls. A generated one has no text.
    pub is_written: bool,
    /// Whether the run is that of `watch` on a node.
    pub is_on_node_watch: bool,
    pub binary: NodeBinary,
    pub agents: Vec<NamedAgent>,
    /// The output of `runbook`, if the spec asks for controls.
    pub runbook: Option<Arc<str>>,
}

/// The bricklayer that a run can put on the nodes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum NodeBinary {
    /// The run installs none.
    #[default]
    NotOffered,
    /// There is none, for this reason.
    Unavailable(String),
    /// Simulated nodes run no binary, so they get no file.
    Simulated,
    File {
        path: PathBuf,
        /// The node records it, so that the same file is not sent again.
        id: String,
        /// Its processor, as `uname -m` prints it, if that is known.
        machine: Option<&'static str>,
    },
}

fn damaged() -> ReadError {
    ReadError::Garbled("a stored version of the spec is damaged".to_owned())
}

/// SHA-256, in hexadecimal digits.
#[must_use]
pub fn hash(bytes: &(impl AsRef<[u8]> + ?Sized)) -> String {
    Sha256::digest(bytes).iter().fold(String::new(), |mut text, byte| {
        _ = write!(text, "{byte:02x}");
        text
    })
}

fn short_hash(text: &str) -> String {
    hash(text)[..6].to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Later releases must read this line.
    const FIRST_FORM: &str = "1\t2-0a0b0c\t1-aaaaaa,1-bbbbbb\tc1\t0.2.1\tf00\t2027-01-02T10:00:00Z\tann@laptop\t\
        CHECKSUM\tYnJpY2tsYXllci55YW1s YTogMQp0cmFuc3BvcnQ6IHNzaAo=\ta2VwdC5zZWNyZXRzL1BX eA==\tcHcvYQ== eA==\n";

    #[test]
    fn a_version_is_written_and_read_in_its_first_form() {
        let version = SpecVersion::read(FIRST_FORM).unwrap();
        assert_eq!((version.name.number, version.replaces.len(), &*version.by), (2, 2, "ann@laptop"));
        let secrets = [SecretRef::File("./pw/a".into()), SecretRef::Env("PW".into())];
        let content = |text: &str| SpecContent {
            text: Arc::new(SpecText::new(text, 5..text.len() - 1)),
            secrets: secrets.clone().into(),
            files: Concealed::default(),
        };
        let (written, read) = (content("a: 1\ntransport: ssh\n"), |_: &SecretRef| Ok("x".to_owned()));
        let checksum = written.checksum(&read).unwrap();
        assert_eq!(written.line(&version, &read).unwrap(), FIRST_FORM.replace("CHECKSUM", &checksum));
        assert_eq!(content("a: 1\ntransport: {ssh: {user: bob}}\n").checksum(&read).unwrap(), checksum);
        assert_ne!(written.checksum(&|_| Ok("y".to_owned())).unwrap(), checksum);
        let files = StoredFiles::read(FIRST_FORM.split_once("CHECKSUM\t").unwrap().1).unwrap();
        assert_eq!((files.spec(), files.secret(&secrets[1])), ("a: 1\ntransport: ssh\n", Some("x")));
        assert!(matches!(SpecVersion::read("2\tanything"), Err(ReadError::Refused(_))));
    }

    #[test]
    fn no_secret_is_stored_outside_the_folder_or_as_a_hidden_file() {
        let path = |path: &str| SecretRef::File(path.into()).stored_path();
        assert_eq!(path("./keys/a b.pw"), PathBuf::from("keys/a b.pw"));
        let others = ["/etc/pw", "../pw", "a/../../pw", ".ssh/pw", ".profile", "bricklayer.yaml", "a\nb"].map(path);
        assert!(others.iter().all(|it| it.parent() == Some(KEPT_SECRETS.as_ref())), "{others:?}");
        assert_eq!(BTreeSet::from(others).len(), 7);
    }
}
