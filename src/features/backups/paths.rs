//! Finds the places on the volumes that a user can mean with a path, such as `\\server\office\Projects`.

use super::role::DatabaseBackup;
use crate::desired::rules::services::all_resources;
use crate::desired::{Resource, Spec};
use crate::model::{AbsPath, ServiceName, SharePath, VolumeName};

/// A place that a typed path can mean.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct PathReading<'a> {
    pub(crate) volume: &'a VolumeName,
    /// Relative to the volume.
    pub(crate) path: String,
    /// Whether the typed path names the share or the mount. Otherwise, it can be in any of them.
    pub(crate) is_explicit: bool,
    pub(crate) style: PathStyle,
}

/// How the user writes the paths of a volume.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct PathStyle {
    /// The folder on the volume that the user knows as `title`.
    base: String,
    title: String,
    separator: &'static str,
}

impl PathStyle {
    /// `None` if the path is outside of the share.
    pub(crate) fn write(&self, path: &str) -> Option<String> {
        let below = relative(&self.base, path)?;
        Some([self.title.as_str()].into_iter().chain(parts(below)).collect::<Vec<_>>().join(self.separator))
    }
}

/// The name of each share and export, with its folder on the nodes.
fn shares(spec: &Spec) -> Vec<(&str, &SharePath)> {
    let mut all = Vec::new();
    for entry in all_resources(spec) {
        match entry.resource {
            Resource::Samba(samba) => all.extend(samba.shares.iter().map(|(name, it)| (name.as_str(), &it.path))),
            Resource::Nfs(nfs) => all.extend(nfs.exports.iter().map(|(name, it)| (name.as_str(), &it.path))),
            _ => {}
        }
    }
    all
}

pub(crate) fn is_share(spec: &Spec, volume: &VolumeName, path: &str) -> bool {
    shares(spec)
        .into_iter()
        .any(|(_, folder)| on_volume(spec, folder.as_str()).is_some_and(|it| (it.0, it.2) == (volume, path)))
}

/// The service whose database has this path in its data directory.
pub(crate) fn database_at<'a>(spec: &'a Spec, volume: &VolumeName, path: &str) -> Option<&'a ServiceName> {
    spec.databases::<dyn DatabaseBackup>().find_map(|(service, database)| {
        let (mount, data) = spec.data_mount(database.data_dir())?;
        (mount.volume == *volume && relative(data, path).is_some()).then_some(service)
    })
}

/// The rest of `path` below `folder`.
pub(crate) fn relative<'a>(folder: &str, path: &'a str) -> Option<&'a str> {
    let rest = path.strip_prefix(folder)?;
    if folder.is_empty() || rest.is_empty() { Some(rest) } else { rest.strip_prefix('/') }
}

fn parts(path: &str) -> impl Iterator<Item = &str> {
    path.split('/').filter(|part| !matches!(*part, "" | "."))
}

/// The volume and the path of the innermost mount around `path`, and the rest of it.
fn on_volume<'a, 'p>(spec: &'a Spec, path: &'p str) -> Option<(&'a VolumeName, &'a AbsPath, &'p str)> {
    let around = spec.mounts.values().filter_map(|it| Some((&it.volume, &it.path, relative(it.path.as_str(), path)?)));
    around.min_by_key(|(.., rest)| rest.len())
}

/// A path without the syntax of its client.
struct TypedPath {
    /// What precedes the parts: `\\server`, `smb://server`, `server:`, or nothing before a slash. `None` if the path is
    /// relative.
    start: Option<String>,
    /// A drive letter, which can stand for any share.
    drive: Option<String>,
    parts: Vec<String>,
    separator: &'static str,
}

impl TypedPath {
    fn parse(text: &str) -> Self {
        // "Copy as path" of Windows adds quotes.
        let text = text.strip_prefix('"').and_then(|it| it.strip_suffix('"')).unwrap_or(text);
        let is_word = |word: &str| !word.is_empty() && !word.contains(['/', '\\', ' ']);
        if let Some((scheme, rest)) = text.split_once("://").filter(|(scheme, _)| is_word(scheme)) {
            let (server, path) = rest.split_once('/').unwrap_or((rest, ""));
            // The login can have a password.
            let start =
                (scheme != "file").then(|| format!("{scheme}://{}", server.rsplit('@').next().unwrap_or(server)));
            let parts = parts(&percent_decoded(path)).map(str::to_owned).collect();
            return Self { start: Some(start.unwrap_or_default()), drive: None, parts, separator: "/" };
        }
        let is_drive = matches!(text.as_bytes(), [letter, b':'] | [letter, b':', b'\\' | b'/', ..] if letter.is_ascii_alphabetic());
        let is_windows = text.contains('\\') && (is_drive || text.starts_with('\\') || !text.contains('/'));
        let (text, separator) = if is_windows { (text.replace('\\', "/"), "\\") } else { (text.to_owned(), "/") };
        let (start, drive, rest) = match text.split_once(":/").filter(|(host, _)| is_word(host)) {
            _ if is_drive => (None, Some(text[..2].to_owned()), &text[2..]),
            Some((host, rest)) => (Some(format!("{host}:")), None, rest),
            // A shell makes one backslash of two in double quotes.
            None if text.starts_with('/') && (is_windows || text.starts_with("//")) => {
                let rest = text.trim_start_matches('/');
                let (server, rest) = rest.split_once('/').unwrap_or((rest, ""));
                (Some([separator, separator, server].concat()), None, rest)
            }
            None => (text.starts_with('/').then(String::new), None, text.as_str()),
        };
        Self { start, drive, parts: parts(rest).map(str::to_owned).collect(), separator }
    }
}

fn percent_decoded(text: &str) -> String {
    let mut pieces = text.split('%');
    let mut bytes = pieces.next().unwrap_or_default().as_bytes().to_vec();
    for piece in pieces {
        let digits = piece.get(..2).filter(|it| it.bytes().all(|digit| digit.is_ascii_hexdigit()));
        match digits.and_then(|it| u8::from_str_radix(it, 16).ok()) {
            Some(byte) => bytes.extend([byte].iter().chain(&piece.as_bytes()[2..])),
            None => bytes.extend(b"%".iter().chain(piece.as_bytes())),
        }
    }
    String::from_utf8(bytes).unwrap_or_else(|_| text.to_owned())
}

/// Ignores the case, as Samba does. A Mac writes an accent as a character of its own, behind the plain letter.
fn is_same_name(share: &str, typed: &str) -> bool {
    let is_accent = |c: &char| ('\u{300}'..='\u{36f}').contains(c);
    let (share, typed) = (share.to_lowercase(), typed.to_lowercase());
    let mut letters = typed.chars().peekable();
    let mut matches = |own: char| {
        let letter = letters.next();
        let accents = std::iter::from_fn(|| letters.next_if(is_accent)).count();
        if accents == 0 { letter == Some(own) } else { !own.is_ascii() }
    };
    share == typed || (share.chars().all(&mut matches) && letters.next().is_none())
}

/// All places that `text` can mean. `None` if it has a `..`, which a link would make ambiguous.
pub(crate) fn readings<'a>(spec: &'a Spec, text: &str) -> Option<Vec<PathReading<'a>>> {
    let TypedPath { start, drive, parts: typed, separator } = TypedPath::parse(text);
    if typed.iter().any(|part| part == "..") {
        return None;
    }
    let reading = |folder: &str, title: String, rest: &[String], is_explicit| {
        let (volume, _, base) = on_volume(spec, folder)?;
        let path = parts(base).chain(rest.iter().map(String::as_str)).collect::<Vec<_>>().join("/");
        let separator = if title.starts_with('/') { "/" } else { separator };
        Some(PathReading { volume, path, is_explicit, style: PathStyle { base: base.to_owned(), title, separator } })
    };
    let on_node: String = parts(text).flat_map(|part| ["/", part]).collect();
    if let Some((_, mount, rest)) = on_volume(spec, &on_node).filter(|_| text.starts_with('/')) {
        let rest: Vec<String> = parts(rest).map(str::to_owned).collect();
        return Some(reading(mount.as_str(), mount.to_string(), &rest, true).into_iter().collect());
    }
    let title =
        |count: usize| start.iter().chain(&drive).chain(&typed[..count]).cloned().collect::<Vec<_>>().join(separator);
    let (shares, mut all) = (shares(spec), Vec::new());
    // A client can mount a share anywhere, as in `/Volumes/office`.
    let positions = if start.as_deref() == Some("") { typed.len() } else { typed.len().min(1) };
    for (index, part) in typed[..positions].iter().enumerate() {
        let named = shares.iter().filter(|(name, _)| is_same_name(name, part));
        let rest = &typed[index + 1..];
        all.extend(named.filter_map(|(_, folder)| reading(folder.as_str(), title(index + 1), rest, drive.is_none())));
        if !all.is_empty() {
            break;
        }
    }
    // The name of a home folder looks like that of a share.
    if start.is_none() || (all.is_empty() && start.as_deref() != Some("")) {
        for (name, folder) in shares.iter().filter(|_| !text.is_empty()) {
            let title = if start.is_some() || drive.is_some() { title(0) } else { (*name).to_owned() };
            all.extend(reading(folder.as_str(), title, &typed, false));
        }
    }
    if start.is_none() {
        let on_mount = |path: &AbsPath| reading(path.as_str(), path.to_string(), &typed, false);
        all.extend(spec.mounts.values().filter_map(|it| on_mount(&it.path)));
    }
    let mut seen = std::collections::BTreeSet::new();
    all.retain(|it| seen.insert((it.volume, it.path.clone())));
    Some(all)
}

#[cfg(test)]
mod tests {
    use super::*;

    const SPEC: &str = "\
apiVersion: bricklayer/v1
cluster: office
transport: simulated
nodes:
  node01: {id: 1, addresses: {management: 192.168.8.11}}
  node02: {id: 2, addresses: {management: 192.168.8.12}}
fenceDevices:
  pdu: {agent: fence_apc_snmp, options: {ip: 10.9.0.100}, plugs: {node01: '1', node02: '2'}}
volumes:
  files: {replica: 2, bricks: [node01:/data1/files, node02:/data1/files]}
mounts:
  files: {volume: files, path: /srv/files, image: {size: 1GiB}}
accounts:
  ann: {uid: 3001}
services:
  files:
    resources:
      - mount: files
      - samba:
          users: {ann: {password: {env: P}}}
          shares: {office: {path: /srv/files/o, write: [ann]}, Büro: {path: /srv/files/b, write: [ann]}}
      - nfs: {exports: {builds: {path: /srv/files/n, read: [192.168.7.0/24]}}}
      - ip: {address: 192.168.7.81/24}
";

    /// The path on the volume, and how a message names it.
    fn read(text: &str) -> Vec<String> {
        let loaded = crate::spec::from_bytes("t.yaml", SPEC.into());
        let spec = loaded.spec.unwrap_or_else(|| panic!("{:?}", loaded.findings));
        let all = readings(&spec, text).unwrap();
        let is_decided = all.iter().any(|it| it.is_explicit);
        let best = all.iter().filter(|it| it.is_explicit == is_decided);
        best.map(|it| format!("{} as {}", it.path, it.style.write(&it.path).unwrap())).collect()
    }

    #[test]
    fn a_path_is_read_as_its_client_writes_it() {
        for (typed, meant) in [
            ("/srv/files/o/P/Müller GmbH/", "o/P/Müller GmbH as /srv/files/o/P/Müller GmbH"),
            ("//srv//files/./o", "o as /srv/files/o"),
            (r"/srv/files/a\b", r"a\b as /srv/files/a\b"),
            ("office/P/x", "o/P/x as office/P/x"),
            (r"OFFICE\P\x\", r"o/P/x as OFFICE\P\x"),
            (r"\\server\office\P\x", r"o/P/x as \\server\office\P\x"),
            (r"\server\office\P", r"o/P as \\server\office\P"),
            (r#""\\office\Büro\P""#, r"b/P as \\office\Büro\P"),
            ("//192.168.7.81/office/P", "o/P as //192.168.7.81/office/P"),
            (
                "smb://ann:secret@server/office/M%C3%BCller%20GmbH/5%",
                "o/Müller GmbH/5% as smb://server/office/Müller GmbH/5%",
            ),
            ("/Volumes/Bu\u{308}ro/P", "b/P as /Volumes/Bu\u{308}ro/P"),
            ("file:///Volumes/office/a%20b", "o/a b as /Volumes/office/a b"),
            ("server:/builds/7", "n/7 as server:/builds/7"),
            ("nfs://server/builds", "n as nfs://server/builds"),
            ("/builds/office", "n/office as /builds/office"),
        ] {
            assert_eq!(read(typed), [meant], "{typed}");
        }
    }

    #[test]
    fn a_path_without_a_share_can_be_in_each_share_and_volume() {
        assert_eq!(
            read("P/x"),
            ["b/P/x as Büro/P/x", "o/P/x as office/P/x", "n/P/x as builds/P/x", "P/x as /srv/files/P/x"]
        );
        assert_eq!(read(r"Z:\P"), [r"b/P as Z:\P", r"o/P as Z:\P", r"n/P as Z:\P", "P as /srv/files/P"]);
        assert_eq!(read(""), [" as /srv/files"]);
        for outside in ["/etc/passwd", "/srv/files2/x", "/"] {
            assert_eq!(read(outside), [""; 0], "{outside}");
        }
    }
}
