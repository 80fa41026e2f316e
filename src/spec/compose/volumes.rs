//! The `volumes` of a Compose service.
//!
//! On the storage, `project` takes the place of the folder of the Compose file, and `volumes` has the named volumes. The
//! others are in `anonymous`.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::folder::{DATA_MARK, LocalContent, inside, is_configuration};
use super::loader::Project;
use super::missing::{self, MissingPath};
use super::networks::is_name;
use super::value::{KeyReader, Value};
use super::{nas, scalars};
use crate::desired::resources::application::{
    AppContainer, AppVolume, NasMount, SYSTEM_PATHS, VolumeKind, relative_twin,
};
use crate::model::shell_word;

pub(super) enum DeclaredVolume<'a> {
    /// The name of its folder.
    Folder(&'a str),
    /// The value of `device`.
    Path(Value<'a>),
    /// `None` if it has an error.
    Nas(Option<NasMount>),
}

pub(super) type NamedVolumes<'a> = BTreeMap<&'a str, DeclaredVolume<'a>>;

pub(super) fn named<'a>(section: Option<Value<'a>>, project: &str) -> NamedVolumes<'a> {
    let mut all = NamedVolumes::new();
    for (name, value) in section.map(|it| it.entries()).unwrap_or_default() {
        let (keys, mut other) = (value.keys(), None);
        if !is_name(name) {
            value.invalid(format!("`{name}` is not a valid name of a volume"), "use letters, digits, `-`, `_` and `.`");
        }
        let hint = "remove it, so that the volume is on the storage of the service";
        if let Some(driver) = keys.get("driver").filter(|it| !matches!(it.text(), None | Some("local"))) {
            driver.unsupported("a volume has no driver here", hint);
        }
        match keys.get("driver_opts").map(|it| it.keys()) {
            Some(own) if own.text("type").is_some_and(|it| nas::TYPES.contains(&it)) => {
                other = Some(DeclaredVolume::Nas(nas::read(&own)));
                own.accept(&["device", "o"]);
                own.finish();
            }
            Some(own) if own.text("o").is_some_and(|it| it.contains("bind")) => {
                other = own.required("device").map(DeclaredVolume::Path);
            }
            Some(own) if own.text("type") == Some("tmpfs") => {
                own.of.differs(format!("volume {name} is on the storage"), "for files in memory, use `tmpfs`");
            }
            Some(own) => own.of.unsupported("a volume can mount only `type: nfs`, `nfs4` or `cifs`", hint),
            None => {}
        }
        if let Some(external) = keys.get("external").filter(|it| it.is_map() || it.flag()) {
            external.differs(format!("volume {name} is created like the others"), "copy its data to the storage");
        }
        // As in Docker, a volume with a `name` stays the same if its key changes.
        let own = keys
            .get("name")
            .and_then(|it| it.parsed("letters, digits, `-`, `_` and `.`", |it| is_name(it).then_some(it)));
        let folder = own.filter(|it| *it != format!("{project}_{name}")).unwrap_or(name);
        keys.ignore(&["labels"], "a volume is a plain folder");
        keys.finish();
        all.insert(name, other.unwrap_or(DeclaredVolume::Folder(folder)));
    }
    all
}

/// One item of `volumes`, in either form.
struct WrittenVolume<'a> {
    /// `None` for an anonymous volume.
    source: Option<&'a str>,
    is_path: bool,
    target: String,
    read_only: bool,
    is_populated: bool,
    subpath: &'a str,
}

pub(super) fn read(
    sections: (&Project<'_>, &NamedVolumes<'_>),
    name: &str,
    keys: &KeyReader<'_>,
    container: &mut AppContainer,
) {
    container.tmpfs.extend(keys.items("tmpfs").iter().filter_map(tmpfs));
    let mut by_target = BTreeMap::new();
    for value in keys.items("volumes") {
        let written = if value.is_map() { long_form(&value, container) } else { short_form(&value) };
        by_target.extend(written.map(|it| (it.target.clone(), (value, it))));
    }
    for (target, (value, written)) in by_target {
        let volume = resolve(sections, name, (&value, &written), container);
        container.volumes.extend(volume.map(|it| (target, it)));
    }
}

/// Podman refuses some options of the kernel, among them the owner.
fn tmpfs(value: &Value<'_>) -> Option<(String, Vec<String>)> {
    let (path, options) = value.text().map(|it| it.split_once(':').unwrap_or((it, "")))?;
    let name = |option: &str| option.split('=').next().unwrap_or_default().to_owned();
    let is_known =
        |it: &&str| "ro rw exec noexec suid nosuid dev nodev size mode".split(' ').any(|known| known == name(it));
    let (mut known, others): (Vec<&str>, Vec<&str>) =
        options.split(',').filter(|it| !it.is_empty()).partition(is_known);
    if others.iter().any(|it| ["uid", "gid"].contains(&&*name(it))) {
        value
            .differs("a `tmpfs` has no owner, so all users of the container can write to it", "remove `uid` and `gid`");
        known.retain(|it| name(it) != "mode");
        known.push("mode=1777");
    } else if let Some(other) = others.first() {
        value.differs(format!("the option `{other}` has no effect"), "remove it");
    }
    Some((target(value, path)?, known.into_iter().map(str::to_owned).collect()))
}

/// A path in the container, in its shortest form.
pub(super) fn target(value: &Value<'_>, text: &str) -> Option<String> {
    let path = text.strip_prefix('/').and_then(|it| inside(Path::new("/"), it.trim_start_matches('/')));
    let path = path.filter(|it| it.parent().is_some() && !text.contains(':'));
    if path.is_none() {
        value.invalid("the path in the container is not valid", "write an absolute path without `:`");
    }
    Some(path?.to_string_lossy().into_owned())
}

fn short_form<'a>(value: &Value<'a>) -> Option<WrittenVolume<'a>> {
    let (source, inner, options) = match value.text()?.split(':').collect::<Vec<_>>()[..] {
        [inner] => (None, inner, ""),
        [source, inner] if !source.is_empty() => (Some(source), inner, ""),
        [source, inner, options] if !source.is_empty() => (Some(source), inner, options),
        _ => {
            value.invalid("this is not a pair of paths", "write `SOURCE:/PATH`, and check that its variables are set");
            return None;
        }
    };
    let has = |option| options.split(',').any(|it| it == option);
    // The others are for SELinux and for Docker Desktop.
    let is_known = |it: &&str| ["", "ro", "rw", "nocopy", "z", "Z", "cached", "delegated", "consistent"].contains(it);
    if let Some(option) = options.split(',').find(|it| !is_known(it)) {
        value.differs(format!("the option `{option}` has no effect"), "write `ro`, `rw` or `nocopy`");
    }
    let (is_path, target) = (source.is_some_and(|it| it.starts_with(['.', '/', '~'])), target(value, inner)?);
    Some(WrittenVolume { source, is_path, target, read_only: has("ro"), is_populated: !has("nocopy"), subpath: "" })
}

fn long_form<'a>(value: &Value<'a>, container: &mut AppContainer) -> Option<WrittenVolume<'a>> {
    let keys = value.keys();
    let (kind, source) = (keys.required("type"), keys.text("source"));
    let target = keys.required("target").and_then(|it| target(&it, it.text()?));
    let [bind, volume, tmpfs] = ["bind", "volume", "tmpfs"].map(|key| keys.get(key).map(|it| it.keys()));
    let (is_populated, read_only) = (!volume.as_ref().is_some_and(|it| it.flag("nocopy")), keys.flag("read_only"));
    let subpath = volume.as_ref().and_then(|it| it.text("subpath")).unwrap_or_default();
    let size = tmpfs.as_ref().and_then(|it| it.get("size")?.parsed(scalars::SIZE, scalars::bytes));
    let mode = tmpfs.as_ref().and_then(|it| mode(&it.get("mode")?));
    if let Some(bind) = &bind {
        bind.accept(&["create_host_path", "selinux"]);
        bind.ignore(&["propagation", "recursive"], "a container sees no later mounts");
    }
    keys.accept(&["consistency", "image"]);
    [Some(keys), bind, volume, tmpfs].into_iter().flatten().for_each(KeyReader::finish);
    match (kind.as_ref()?.text()?, target?) {
        ("tmpfs", target) => {
            let settings = [size.map(|it| format!("size={it}")), mode.map(|it| format!("mode={it:o}"))];
            let settings = settings.into_iter().flatten().chain(read_only.then(|| "ro".to_owned()));
            container.tmpfs.insert(target, settings.collect());
        }
        ("bind", _) if source.is_none() => value.invalid("`source` is missing", "add `source:`"),
        (kind @ ("bind" | "volume"), target) => {
            return Some(WrittenVolume { source, is_path: kind == "bind", target, read_only, is_populated, subpath });
        }
        _ => kind?.unsupported("this type of volume is not supported", "write `volume`, `bind` or `tmpfs`"),
    }
    None
}

pub(super) fn mode(value: &Value<'_>) -> Option<u32> {
    let parse = |text: &str| u32::try_from(scalars::integer(text)?).ok().filter(|it| *it <= 0o7777);
    value.parsed("permissions such as `0440`", parse)
}

fn resolve(
    (project, declared): (&Project<'_>, &NamedVolumes<'_>),
    service: &str,
    (value, written): (&Value<'_>, &WrittenVolume<'_>),
    container: &mut AppContainer,
) -> Option<AppVolume> {
    let volume = |kind, source| AppVolume {
        at: value.path.clone(),
        kind,
        source,
        read_only: written.read_only,
        label: None,
        nas: None,
    };
    let kind = if written.is_populated { VolumeKind::Volume } else { VolumeKind::Folder };
    let path = match written.source.map(|name| (name, declared.get(name))) {
        // `storage.py` has the same name for a volume that only the image declares.
        None => return Some(volume(kind, format!("anonymous/{service}/{}", written.target[1..].replace('/', "-")))),
        Some((path, _)) if written.is_path => path,
        Some((_, Some(DeclaredVolume::Path(device)))) => device.text()?,
        Some((_, Some(DeclaredVolume::Folder(name)))) => {
            return Some(volume(kind, joined(&format!("volumes/{name}"), &subpath(value, written)?)));
        }
        Some((_, Some(DeclaredVolume::Nas(mount)))) => {
            let subpath = subpath(value, written)?.to_string_lossy().into_owned();
            let mount = NasMount { subpath, ..mount.clone()? };
            project.secrets.borrow_mut().extend(mount.password.clone());
            let source = mount.device.clone();
            return Some(AppVolume { nas: Some(mount), ..volume(VolumeKind::Nas, source) });
        }
        Some((name, None)) => {
            let hint = format!("add it to `volumes` at the top level; for a folder, write `./{name}`");
            value.invalid(format!("there is no volume `{name}`"), hint);
            return None;
        }
    };
    if ["docker.sock", "podman.sock", "containerd.sock"].iter().any(|it| Path::new(path).ends_with(it)) {
        let hint = "leave this volume or this container out, in compose.override.yaml with `!override` or `!reset`; \
                    in place of a proxy that reads labels, give the service `https`";
        value.unsupported("there is no Docker socket, because only the cluster may start containers", hint);
        return None;
    }
    if path.starts_with('/') && !path.contains(':') {
        let read_only = written.read_only || SYSTEM_PATHS.contains(&path);
        return Some(AppVolume { read_only, ..volume(VolumeKind::Host, path.to_owned()) });
    }
    let Some(path) = inside(&project.scope_of(value.node).base, path).filter(|_| !path.contains(':')) else {
        let hint = format!("write `{}:{}`, here or in compose.override.yaml", relative_twin(path), written.target);
        value.unsupported(format!("{path} is not on the storage of the service"), hint);
        return None;
    };
    let kind = copy(project, (value, &path), written, container)?;
    Some(volume(kind, joined("project", &path)))
}

fn subpath(value: &Value<'_>, written: &WrittenVolume<'_>) -> Option<PathBuf> {
    let below = inside(Path::new(""), written.subpath).filter(|it| !it.to_string_lossy().contains(':'));
    if below.is_none() {
        value.invalid("`subpath` is not inside the volume", "write a relative path without `..` and `:`");
    }
    below
}

fn joined(folder: &str, below: &Path) -> String {
    Path::new(folder).join(below).to_string_lossy().trim_end_matches('/').to_owned()
}

/// Gives the container the user's files at `path`, if they are configuration.
fn copy(
    project: &Project<'_>,
    (value, path): (&Value<'_>, &PathBuf),
    &WrittenVolume { read_only, ref target, .. }: &WrittenVolume<'_>,
    container: &mut AppContainer,
) -> Option<VolumeKind> {
    let (name, hint) = (project.folder.name(path), "mount its folder instead, and copy the file to the storage");
    match project.folder.content(path).map_err(|why| value.invalid(format!("{name} {why}"), hint)).ok()? {
        LocalContent::Missing => {
            let is_required = value.node.get("bind").and_then(|it| it.get("create_host_path")?.text()) == Some("false");
            let (at, path, target) = (value.position().clone(), path.clone(), target.into());
            project.missing.borrow_mut().push(MissingPath { at, path, target, read_only, is_required });
        }
        LocalContent::Marked => {}
        LocalContent::Data(reason) => {
            let mark = shell_word(Path::new(&project.folder.name(&path.join(DATA_MARK))));
            let after = if reason.ends_with("cannot be read") {
                "rename it here".to_owned()
            } else {
                format!("run `touch {mark}`")
            };
            let hint = format!(
                "unless the storage has this data already, copy it to compose/{} there before the first start; then {after}",
                joined("project", path)
            );
            let message =
                format!("the container would start without the files in ./{}, because {reason}", path.display());
            project.log.error_if_new(value.position(), "compose-data", message, hint);
        }
        LocalContent::Files(files, _)
            if !read_only && files.get(path).is_some_and(|it| !is_configuration(path, it)) =>
        {
            value.unsupported(format!("{name} has data, which a later copy would overwrite"), hint);
        }
        LocalContent::Files(files, empty) => {
            let inner = empty.iter().filter(|it| *it != path);
            let inner = inner.take_while(|it| project.has_room_for(it.as_os_str().len(), value.position()));
            container.folders.extend(inner.map(|it| it.to_string_lossy().into_owned()));
            if files.is_empty() && missing::is_file_name(path) {
                let hint =
                    format!("replace it with the file; if its files are on the storage, create {DATA_MARK} in it");
                value.differs(format!("{name} is an empty folder, and not a file"), hint);
            }
            for (path, bytes) in files.iter().take_while(|(_, it)| project.has_room_for(it.len(), value.position())) {
                if str::from_utf8(bytes).is_ok_and(|text| text.contains("127.0.0.11")) {
                    let message = format!("{} names 127.0.0.11, which is only Docker's name server", path.display());
                    value.differs(message, "use the name of a container without a `resolver`");
                }
                container.files.insert(path.to_string_lossy().into_owned(), Arc::clone(bytes));
                container
                    .executables
                    .extend(project.folder.is_executable(path).then(|| path.to_string_lossy().into_owned()));
            }
            if !files.is_empty() {
                return Some(VolumeKind::Copy);
            }
        }
    }
    Some(VolumeKind::Folder)
}
