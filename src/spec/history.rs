//! What the nodes keep of a version of the spec once another has replaced it, and how it is completed for a restore.
//!
//! It keeps the spec and its Compose files, without the passwords in their text, and the configuration files that mention
//! no secret. It also keeps the passwords of backups, because a repository can outlive its lines in the spec. This reads
//! only the YAML, so that a new rule about specs does not affect an earlier version.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::image_variables;
use super::passwords::{can_be_secret, in_arguments, is_secret_name};
use super::yaml_parser;
use super::yaml_tree::YamlNode;
use crate::model::secret_masking::{MASK, is_secret};
use crate::model::{DEFAULT_SPEC, KEPT_SECRETS, OtherFile, SecretRef, Source, StoredFiles};

/// `stored` without its secrets. It does not change a version that has already lost them.
pub(crate) fn without_secrets(stored: &StoredFiles) -> StoredFiles {
    let needed = parse(stored.spec()).map(|spec| backup_passwords(&spec)).unwrap_or_default();
    let (declared, mut kept) = (declared_secrets(stored), stored.clone());
    let of_images = variables_of_images(stored);
    for (path, bytes) in
        stored.all().iter().filter(|(path, _)| !needed.contains(*path) && !image_variables::is_kept(path))
    {
        if let Some(beside) = image_variables::kept_path(path).filter(|_| !of_images.is_empty()) {
            kept.set(&beside, image_variables::lines(&String::from_utf8_lossy(bytes), &of_images).as_bytes().into());
        }
        match document(path, bytes) {
            Some((text, root)) => {
                let masks = passwords(&root).into_iter().map(|it| (it.at, format!("'{}'", it.masked)));
                kept.set(path, replaced(text, masks.collect()).as_bytes().into());
            }
            None if path == Path::new(DEFAULT_SPEC) || is_configuration(path, bytes, &declared) => {}
            None => kept.remove(path),
        }
    }
    kept
}

/// An earlier version with the secrets of today. `current` returns the file at a path. A file that it lacks stays removed.
///
/// # Errors
/// The file and the key of a password that was in the text, and that the current file does not have.
pub(crate) fn with_secrets(
    earlier: &StoredFiles,
    current: impl Fn(&Path) -> Option<Arc<[u8]>>,
) -> Result<StoredFiles, (PathBuf, String)> {
    let kept = without_secrets(earlier);
    let mut complete = kept.clone();
    for (path, bytes) in kept.removed().iter().filter_map(|path| Some((path, current(path)?))) {
        let earlier = image_variables::kept_path(path).and_then(|it| str::from_utf8(kept.all().get(&it)?).ok());
        let env = str::from_utf8(&bytes).ok().zip(earlier);
        let env = env.map(|(now, earlier)| image_variables::restored(now, earlier, &variables_of_images(&kept)));
        complete.set(path, env.map_or(bytes, |it| it.as_bytes().into()));
    }
    for (path, (text, root)) in kept.all().iter().filter_map(|(path, bytes)| Some((path, document(path, bytes)?))) {
        let now = current(path).unwrap_or_default();
        let (new_text, known) = document(path, &now).map(|(text, root)| (text, passwords(&root))).unwrap_or_default();
        let fill = |password: InlinePassword| {
            let same = known.iter().filter(|it| it.keys == password.keys);
            let mut values: BTreeSet<&str> = same.map(|it| &new_text[it.at.clone()]).collect();
            let only = values.pop_first().filter(|_| values.is_empty());
            only.map(|it| (password.at, it.to_owned())).ok_or_else(|| (path.clone(), password.keys))
        };
        let values = passwords(&root).into_iter().map(fill).collect::<Result<_, _>>()?;
        complete.set(path, replaced(text, values).as_bytes().into());
    }
    Ok(complete)
}

fn variables_of_images(stored: &StoredFiles) -> BTreeSet<String> {
    let documents = stored.all().iter().filter(|(path, _)| *path != Path::new(DEFAULT_SPEC));
    documents
        .filter_map(|(path, bytes)| document(path, bytes))
        .flat_map(|(_, root)| image_variables::names(&root))
        .collect()
}

fn parse(text: &str) -> Option<YamlNode> {
    yaml_parser::parse_compose(&OtherFile(Arc::new(Source { name: String::new(), text: text.to_owned() }))).0
}

/// The text and the tree of the spec or of a Compose file. `None` for any other file.
fn document<'a>(path: &Path, bytes: &'a [u8]) -> Option<(&'a str, YamlNode)> {
    let text = str::from_utf8(bytes).ok().filter(|_| path.extension().is_some_and(|it| it == "yaml" || it == "yml"))?;
    let root = parse(text).filter(|root| path == Path::new(DEFAULT_SPEC) || root.get("services").is_some())?;
    Some((text, root))
}

/// The names of the files that the spec or a Compose file uses as a secret.
fn declared_secrets(stored: &StoredFiles) -> BTreeSet<String> {
    let mut names = BTreeSet::new();
    for (path, (_, root)) in stored.all().iter().filter_map(|(path, bytes)| Some((path, document(path, bytes)?))) {
        let is_spec = path == Path::new(DEFAULT_SPEC);
        let has_secrets = |key: &str| ["secrets", "env_file"].contains(&key) || (is_spec && key == "file");
        let mut left = vec![(&root, false)];
        while let Some((node, is_inside)) = left.pop() {
            left.extend(node.entries().iter().map(|it| (&it.value, is_inside || has_secrets(&it.key))));
            left.extend(node.items().iter().map(|it| (it, is_inside)));
            names.extend(node.text().filter(|_| is_inside).and_then(|it| it.rsplit('/').next()).map(str::to_owned));
        }
    }
    names
}

/// Whether a file is certainly no secret. A name with a variable can stand for any file.
fn is_configuration(path: &Path, bytes: &[u8], declared: &BTreeSet<String>) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let is_declared = path.starts_with(KEPT_SECRETS)
        || name.split('.').any(|part| part == "env")
        || declared.iter().any(|it| *it == name || it.contains('$'));
    let has_secret = |text: &str| {
        let words: Vec<_> = text.split([' ', '\t', '\n', '=', '"']).filter(|it| !it.is_empty()).collect();
        // An address follows `proxy_pass`.
        let is_setting = |pair: &[&str]| is_variable(pair[0], pair[1]) && !pair[1].contains([':', '/']);
        text.contains("PRIVATE KEY") || words.iter().any(|it| is_password(it, it)) || words.windows(2).any(is_setting)
    };
    !is_declared && str::from_utf8(bytes).is_ok_and(|text| !has_secret(text))
}

fn backup_passwords(spec: &YamlNode) -> BTreeSet<PathBuf> {
    let reference = |password: &YamlNode| {
        let file = password.get("file").and_then(YamlNode::text).map(|it| SecretRef::File(it.into()));
        file.or_else(|| Some(SecretRef::Env(password.get("env")?.text()?.to_owned())))
    };
    let backups = spec.get("backups").into_iter().flat_map(YamlNode::entries);
    backups.filter_map(|it| Some(reference(it.value.get("password")?)?.stored_path())).collect()
}

/// A value that is a password, or a URL with one.
struct InlinePassword {
    /// The keys that lead to it, such as `services.db.environment.DB_PASSWORD`. Items of lists have none.
    keys: String,
    at: Range<usize>,
    masked: String,
}

fn passwords(root: &YamlNode) -> Vec<InlinePassword> {
    let (mut found, mut left) = (Vec::new(), vec![(Vec::<&str>::new(), root, false)]);
    while let Some((keys, node, is_item)) = left.pop() {
        left.extend(node.entries().iter().map(|it| ([&keys[..], &[&it.key]].concat(), &it.value, false)));
        if keys.last().is_some_and(|it| ["command", "entrypoint"].contains(it)) {
            found.extend(passwords_in_command(&keys.join("."), node));
            continue;
        }
        left.extend(node.items().iter().map(|it| (keys.clone(), it, true)));
        let Some(text) = node.text().filter(|it| !it.contains('\n')) else { continue };
        // An item of `environment` has the form `NAME=VALUE`.
        let assignment = text.split_once('=').filter(|(name, _)| is_item && !name.contains(['\'', ' ', ':']));
        let key = keys.last().copied().filter(|_| !is_item).unwrap_or_default();
        let (name, value) = assignment.unwrap_or((key, text));
        // The `token` of Corosync is a timeout.
        let is_secret = is_password(name, value) && keys.first() != Some(&"corosync");
        if is_secret || ((assignment.is_some() || keys.contains(&"environment")) && is_variable(name, value)) {
            let keys = keys.iter().copied().chain(assignment.map(|_| name)).collect::<Vec<_>>().join(".");
            let masked = if assignment.is_some() { format!("{name}={MASK}") } else { MASK.to_owned() };
            found.push(InlinePassword { keys, at: node.at.start..node.at.end, masked });
        }
    }
    found
}

/// Masks whole arguments, so a command in one string is masked as a whole.
fn passwords_in_command(keys: &str, command: &YamlNode) -> Vec<InlinePassword> {
    let arguments = if command.text().is_some() { std::slice::from_ref(command) } else { command.items() };
    let texts = || arguments.iter().map(|it| it.text().unwrap_or_default());
    let secret = in_arguments(texts());
    let is_secret = |(index, text): &(usize, &str)| (secret.contains(index) || *text == MASK) && !text.contains('\n');
    let password = |(number, (index, _)): (usize, (usize, &str))| {
        let at = &arguments[index].at;
        InlinePassword { keys: format!("{keys}.{number}"), at: at.start..at.end, masked: MASK.to_owned() }
    };
    texts().enumerate().filter(is_secret).enumerate().map(password).collect()
}

/// Variables have more names for a secret than the keys of a spec, such as `DB_PASS` and `APP_KEY`.
fn is_variable(name: &str, value: &str) -> bool {
    is_secret_name(name) && can_be_secret(value) && !value.starts_with("${")
}

fn is_password(name: &str, value: &str) -> bool {
    let is_literal = |it: &str| !it.is_empty() && !it.starts_with("${");
    let is_switch = ["true", "false", "yes", "no", "on", "off"].contains(&value);
    let in_url = || Some(value.split_once("://")?.1.split('/').next()?.rsplit_once('@')?.0.split_once(':')?.1);
    value == MASK || (is_secret(name) && is_literal(value) && !is_switch) || in_url().is_some_and(is_literal)
}

/// An alias repeats the range of its anchor.
fn replaced(text: &str, parts: Vec<(Range<usize>, String)>) -> String {
    let by_start: BTreeMap<usize, _> = parts.into_iter().map(|part| (part.0.start, part)).collect();
    let mut text = text.to_owned();
    for (range, part) in by_start.into_values().rev() {
        text.replace_range(range, &part);
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    fn version(spec: &str, files: &[(&str, &str)]) -> StoredFiles {
        let mut stored = StoredFiles::default();
        for (path, text) in files.iter().chain([&(DEFAULT_SPEC, spec)]) {
            stored.set(path.as_ref(), text.as_bytes().into());
        }
        stored
    }

    fn compose(password: &str, tag: u32) -> String {
        format!(
            "x: &all {{TZ: Zürich, DB_PASSWORD: \"{password}\", KEY_PASSWORD: '${{KEY}}'}}\nservices:\n  \
             a: {{image: 'a:{tag}', environment: *all, secrets: [key]}}\n  b:\n    environment:\n      \
             - APP_SECRET={password} # mine\n      - URL=postgres://app:{password}@db/app\n      \
             - DB_PASS={password}\n    command: [serve, --tag={tag}, --requirepass, {password}]\n"
        )
    }

    #[test]
    fn only_the_passwords_of_backups_stay() {
        let spec = "corosync: {token: 3s}\nroles: {app: {password: {file: ./app.pw}}}\nenvironment: {POSTGRES_PASSWORD: hunter2}\nbackups:\n  \
                    a: {password: {file: ./a.pw}, repository: {s3: {secret: {file: s3.pw}}}}\n  b: {password: {env: B}}\n";
        let others = [
            ("app.pw", "hunter2"),
            ("s3.pw", "hunter2"),
            (".env", "hunter2"),
            ("key", "hunter2"),
            ("db.conf", "password = hunter2"),
            ("redis.conf", "requirepass hunter2"),
        ];
        let text = compose("hunter2", 1);
        let stay =
            [("a.pw", "a"), ("compose.yaml", &*text), ("kept.secrets/B", "b"), ("site.conf", "proxy_pass app:80")];
        let kept = without_secrets(&version(spec, &[&others[..], &stay].concat()));
        let paths: Vec<_> = kept.all().keys().map(|it| it.to_str().unwrap()).collect();
        assert_eq!(
            (paths, kept.removed().len()),
            (vec!["a.pw", DEFAULT_SPEC, "compose.yaml", "kept.secrets/B", "site.conf"], 6)
        );
        assert!(kept.all().values().all(|it| !String::from_utf8_lossy(it).contains("hunter2")));
        assert_eq!(kept.spec(), spec.replace("hunter2", "'(secret)'"));
        assert_eq!(without_secrets(&kept).fields(), kept.fields());
        assert_eq!(StoredFiles::read(&kept.fields()).unwrap().removed(), kept.removed());
    }

    #[test]
    fn a_restored_version_has_its_own_tags_in_the_env_of_today() {
        let compose = "services: {a: {image: '${HUB:-x}/a:$TAG', environment: [KEY]}}";
        let kept =
            without_secrets(&version("", &[("compose.yaml", compose), (".env", "KEY=hunter2\nTAG=1 # hunter2")]));
        assert!(kept.all().values().all(|it| !String::from_utf8_lossy(it).contains("hunter2")));
        let restored = with_secrets(&kept, |_| Some(b"HUB=y\nKEY=new\nexport TAG=2\n"[..].into())).unwrap();
        assert_eq!(&*restored.all()[Path::new(".env")], b"TAG=1\nKEY=new\n");
    }

    #[test]
    fn a_restored_version_has_the_passwords_of_today() {
        let earlier = version(
            "a: {file: gone.pw}\n",
            &[("compose.yaml", &compose("old", 1)), (".env", "old"), ("gone.pw", "old")],
        );
        let latest = version("a: 2\n", &[("compose.yaml", &compose("new", 2)), (".env", "new"), ("later.pw", "new")]);
        let restored = with_secrets(&earlier, |path| latest.all().get(path).cloned()).ok().unwrap();
        assert_eq!(
            restored.all(),
            version(earlier.spec(), &[("compose.yaml", &compose("new", 1)), (".env", "new")]).all()
        );
        assert_eq!(restored.removed(), &[PathBuf::from("gone.pw")].into());
        assert_eq!(with_secrets(&earlier, |_| None).err().unwrap().0, Path::new("compose.yaml"));
    }
}
