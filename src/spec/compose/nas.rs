//! A volume whose `driver_opts` name a folder on an NFS or SMB server.

use super::value::{KeyReader, Value};
use crate::desired::resources::application::NasMount;

pub(super) const TYPES: [&str; 4] = ["nfs", "nfs4", "cifs", "smb3"];
const PASSWORD_NAMES: [&str; 2] = ["password", "pass"];
const USER_NAMES: [&str; 2] = ["username", "user"];

pub(super) fn read(keys: &KeyReader<'_>) -> Option<NasMount> {
    let (kind, device, written) = (keys.text("type")?, keys.required("device")?, keys.get("o"));
    let mut options = split(written.as_ref().and_then(Value::text).unwrap_or_default());
    let (text, at) = (device.text()?, written.as_ref().unwrap_or(&keys.of));
    let is_nfs = kind.starts_with("nfs");
    let password = if is_nfs { None } else { take_password(&mut options, at) };
    if options.iter().any(|it| it.contains(',') || it.contains(char::is_control) || it.starts_with("pass")) {
        at.invalid_line("has options that `mount` cannot take", "separate them with single commas, on one line");
    }
    let source = if is_nfs { export(text, value_of(&options, &["addr"])) } else { share(text) };
    if source.is_none() {
        let form = if is_nfs { "`:/PATH` here and `addr=SERVER` in `o`" } else { "`//SERVER/SHARE`" };
        device.invalid_line(
            "names no folder on a server",
            &format!("write {form}, and check that its variables are set"),
        );
    }
    let kind = if is_nfs { kind } else { "cifs" }.to_owned();
    Some(NasMount { kind, device: source?, options: options.join(","), password, subpath: String::new() })
}

/// As in the kernel, two commas stand for one in a password.
fn split(text: &str) -> Vec<String> {
    let joined = text.trim_end_matches('\n').replace(",,", "\0");
    joined.split(',').filter(|it| !it.is_empty()).map(|it| it.trim_start().replace('\0', ",")).collect()
}

fn value_of<'a>(options: &'a [String], names: &[&str]) -> Option<&'a str> {
    options.iter().filter_map(|it| it.split_once('=')).rfind(|(name, _)| names.contains(name)).map(|(_, it)| it)
}

/// The options become an argument of `mount`, which every user of a node can read.
fn take_password(options: &mut Vec<String>, at: &Value<'_>) -> Option<String> {
    let mut password = value_of(options, &PASSWORD_NAMES).map(str::to_owned);
    options.retain(|it| !PASSWORD_NAMES.contains(&it.split('=').next().unwrap_or_default()));
    for option in options.iter_mut().filter(|it| USER_NAMES.contains(&it.split('=').next().unwrap_or_default())) {
        if let Some((user, rest)) = option.split_once('%') {
            password.get_or_insert(rest.to_owned());
            *option = user.to_owned();
        }
    }
    if options.iter().any(|it| ["credentials=", "cred="].iter().any(|name| it.starts_with(name))) && password.is_some()
    {
        at.invalid_line("has both a password and `credentials`", "remove one of them");
    }
    password
}

fn is_plain(host: &str, path: &str) -> bool {
    let is_host = !host.is_empty() && host.chars().all(|it| it.is_ascii_alphanumeric() || ".-_:[]".contains(it));
    is_host && !host.starts_with('-') && !path.contains(char::is_control)
}

/// Docker connects to `addr`, whatever server the device has.
fn export(device: &str, address: Option<&str>) -> Option<String> {
    let (own, path) = device.find(":/").map_or(("", device), |at| (&device[..at], &device[at + 1..]));
    let host = address.unwrap_or(own).trim_matches(['[', ']']);
    let shown = if host.contains(':') { format!("[{host}]") } else { host.to_owned() };
    (path.starts_with('/') && is_plain(host, path)).then(|| format!("{shown}:{path}"))
}

fn share(device: &str) -> Option<String> {
    let device = device.replace('\\', "/");
    let (host, path) = device.strip_prefix("//")?.split_once('/')?;
    (!path.is_empty() && is_plain(host, path)).then(|| device.clone())
}
