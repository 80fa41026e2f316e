//! Simulates programs and bricklayer's scripts that read and write files.

use super::disk;
use crate::program::{Call, failed, printed, silent};
use crate::systemd::systemctl;
use crate::{NodeName, Output, World};

/// Runs `cat FILE...`.
pub fn cat(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let node = &world.nodes[at];
    let mut output = silent();
    if call.args.is_empty() {
        output.stdout.push_str(call.stdin);
    }
    for path in call.args.iter().filter(|arg| **arg != "--") {
        if let Some(file) = node.files.get(*path) {
            output.stdout += &file.text;
        } else if *path == "/proc/sys/kernel/random/boot_id" {
            output.stdout += &super::lifecycle::boot_id(world, at);
        } else {
            let reason = if node.is_directory(path) { "Is a directory" } else { "No such file or directory" };
            output.stderr += &["cat: ", path, ": ", reason, "\n"].concat();
            output.status = 1;
        }
    }
    output
}

/// Simulates `test -s FILE` and `test -e PATH`.
pub fn test(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let node = &world.nodes[at];
    let holds = match *call.args {
        ["-s", path] => node.files.get(path).is_some_and(|file| !file.text.is_empty()),
        ["-e", path] => node.files.contains_key(path) || node.is_directory(path) || is_of_system(path),
        _ => return failed(2, "test: the simulator supports only -s and -e\n"),
    };
    Output { status: i32::from(!holds), ..silent() }
}

/// Simulates `query-node-path PATH`. Each node has a NAS at `/mnt/nas`, unless a test gives it a file with another answer.
pub fn query_node_path(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let (node, path) = (&world.nodes[at], call.args.first().copied().unwrap_or_default());
    printed(if std::path::Path::new(path).starts_with("/mnt/nas") {
        node.files.get("/run/nas-state").map_or("remote\n", |file| &file.text)
    } else if node.files.contains_key(path) || node.is_directory(path) || is_of_system(path) {
        "local\n"
    } else {
        "missing\n"
    })
}

/// The paths of every server that containers like to mount. The simulation has no other use for them.
fn is_of_system(path: &str) -> bool {
    const PATHS: &str = "/dev /dev/shm /etc/group /etc/hostname /etc/localtime /etc/machine-id /etc/os-release /etc/passwd \
        /etc/resolv.conf /etc/ssl /etc/ssl/certs /home /opt /run/dbus /run/udev /usr /usr/share/zoneinfo /var/lib /var/log \
        /var/log/journal /var/run /var/run/dbus /var/run/utmp";
    PATHS.split(' ').any(|it| it == path)
        || ["/proc", "/sys"].iter().any(|it| std::path::Path::new(path).starts_with(it))
}

/// Simulates `grep -rhs --include=*SUFFIX -e ^PREFIX... FOLDER`.
pub fn grep(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let ["-rhs", include, patterns @ .., folder] = call.args else { return failed(2, "Usage: grep [OPTION]...\n") };
    let suffix = include.trim_start_matches("--include=*");
    let prefixes: Vec<&str> = patterns.iter().filter_map(|pattern| pattern.strip_prefix('^')).collect();
    let files = world.nodes[at].files.iter().filter(|(path, _)| path.starts_with(folder) && path.ends_with(suffix));
    let lines = files.flat_map(|(_, file)| file.text.lines());
    let matches = lines.filter(|line| prefixes.iter().any(|prefix| line.starts_with(prefix)));
    let stdout = matches.fold(String::new(), |text, line| text + line + "\n");
    Output { status: i32::from(stdout.is_empty()), stdout, stderr: String::new() }
}

/// Simulates `base64 --wrap=0 FILE`.
pub fn base64(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let Some(path) = call.args.iter().rev().find(|arg| !arg.starts_with('-') && **arg != "0") else {
        return failed(1, "base64: the simulation requires a file\n");
    };
    match world.nodes[at].files.get(*path) {
        Some(file) => printed(encode_base64(file.text.as_bytes()) + "\n"),
        None => failed(1, format!("base64: {path}: No such file or directory\n")),
    }
}

pub(super) fn encode_base64(bytes: &[u8]) -> String {
    const DIGITS: &[u8; 64] = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    let mut text = String::new();
    for chunk in bytes.chunks(3) {
        let bits = chunk.iter().fold(0_usize, |bits, byte| bits << 8 | usize::from(*byte)) << (8 * (3 - chunk.len()));
        for index in 0..4 {
            let digit = char::from(DIGITS[bits >> (18 - 6 * index) & 63]);
            text.push(if index <= chunk.len() { digit } else { '=' });
        }
    }
    text
}

/// Simulates `write-file PATH MODE`.
pub fn write_file(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let [path, mode] = call.args else { return failed(2, "write-file: PATH MODE\n") };
    let node = world.node_mut(at);
    if node.is_directory(path) {
        return failed(1, format!("{path} is not a regular file; it was not changed\n"));
    }
    let folder = path.rsplit_once('/').map_or("", |(folder, _)| folder);
    if !folder.is_empty() {
        node.make_directories(folder);
    }
    if node.sealed.contains(folder) && !node.mounts.contains_key(folder) {
        let name = path.rsplit('/').next().unwrap_or_default();
        let template = format!("{folder}/.{name}.XXXXXXXXXX");
        let error = format!("mktemp: failed to create file via template '{template}': Operation not permitted\n");
        return failed(1, error);
    }
    let written_ms = world.clock_ms;
    let node = world.node_mut(at);
    node.put(path, call.stdin, mode.trim_start_matches('0'));
    if let Some(file) = node.files.get_mut(*path) {
        file.written_ms = written_ms;
    }
    silent()
}

/// Simulates `write-config PATH MODE GROUP`.
pub fn write_config(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let [path, mode, group] = call.args else { return failed(2, "write-config: PATH MODE GROUP\n") };
    if let Some((folder, _)) = path.rsplit_once('/') {
        world.node_mut(at).make_directories(folder);
    }
    if !world.nodes[at].has_group(group) {
        return failed(1, format!("chown: invalid group: 'root:{group}'\n"));
    }
    let output = write_file(world, at, &Call { args: &[path, mode], stdin: call.stdin });
    if let Some(file) = world.node_mut(at).files.get_mut(*path) {
        file.owner = format!("root:{group}");
    }
    output
}

/// Simulates `set-key PATH KEY VALUE`.
pub fn set_key(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let [path, key, value] = call.args else { return failed(2, "set-key: PATH KEY VALUE\n") };
    if world.nodes[at].is_directory(path) {
        let warning = format!("awk: cmd. line:2: warning: command line argument `{path}' is a directory: skipped\n");
        return failed(1, warning + path + " is not a regular file; it was not changed\n");
    }
    let old = world.nodes[at].files.get(*path).map_or("", |file| &file.text).to_owned();
    let sets_key = |line: &&str| line.split('=').next().is_some_and(|name| name.trim() == *key) && line.contains('=');
    let mut lines: Vec<String> = old.lines().filter(|line| !sets_key(line)).map(str::to_owned).collect();
    let index = old.lines().position(|line| sets_key(&line)).unwrap_or(lines.len());
    lines.insert(index, format!("{key} = {value}"));
    let text = lines.iter().fold(String::new(), |text, line| text + line + "\n");
    if let Some((folder, _)) = path.rsplit_once('/') {
        world.node_mut(at).make_directories(folder);
    }
    write_file(world, at, &Call { args: &[path, "0644"], stdin: &text })
}

/// Simulates `query-mount-points PATH...`.
pub fn query_mount_points(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let node = &world.nodes[at];
    let state = |path: &str| {
        let is_inside = |other: &&String| other.as_str() != path && disk::is_below(path, other);
        if node.mounts.contains_key(path) {
            "mounted"
        } else if node.files.contains_key(path) {
            "other"
        } else if !node.is_directory(path) {
            "absent"
        } else if node.files.keys().find(is_inside).is_some() || node.root.directories.keys().find(is_inside).is_some()
        {
            "used"
        } else if node.sealed.contains(path) {
            "sealed"
        } else {
            "open"
        }
    };
    printed(call.args.iter().fold(String::new(), |text, path| text + path + "\t" + state(path) + "\n"))
}

/// Simulates `make-mount-point PATH`.
pub fn make_mount_point(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let [path] = call.args else { return failed(2, "make-mount-point: PATH\n") };
    let state = query_mount_points(world, at, &Call { args: &[path], stdin: "" }).stdout;
    match state.trim_end().rsplit('\t').next() {
        Some("mounted") => return failed(75, format!("{path} has been mounted in the meantime\n")),
        Some("other") => return failed(1, format!("mkdir: cannot create directory '{path}': File exists\n")),
        Some("used") => return failed(3, format!("{path} is not an empty directory; it was not changed\n")),
        _ => {}
    }
    let node = world.node_mut(at);
    node.make_directories(path);
    node.sealed.insert((*path).to_owned());
    silent()
}

/// Simulates `remove-file PATH`.
pub fn remove_file(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let [path] = call.args else { return failed(2, "remove-file: PATH\n") };
    let node = world.node_mut(at);
    if node.is_directory(path) {
        return failed(1, format!("{path} is not a regular file; it was not changed\n"));
    }
    node.files.remove(*path);
    silent()
}

/// Simulates `write-hosts CLUSTER`.
pub fn write_hosts(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let [cluster] = call.args else { return failed(2, "write-hosts: CLUSTER\n") };
    let (begin, end) = (format!("# bricklayer {cluster}: begin"), format!("# bricklayer {cluster}: end"));
    let node = world.node_mut(at);
    let old = node.files.get("/etc/hosts").map_or("", |file| &file.text);
    let mut lines: Vec<&str> = Vec::new();
    let mut block_index = None;
    let mut in_block = false;
    for line in old.lines() {
        if line == begin {
            (in_block, block_index) = (true, Some(lines.len()));
        } else if line == end {
            in_block = false;
        } else if !in_block {
            lines.push(line);
        }
    }
    if in_block {
        return failed(3, format!("the marks of the block \"{begin}\" in /etc/hosts do not match; fix them by hand\n"));
    }
    let block = call.stdin.trim_end_matches('\n');
    if !block.is_empty() {
        let index = block_index.unwrap_or(lines.len());
        lines.splice(index..index, [begin.as_str(), block, end.as_str()]);
    }
    let text = lines.iter().fold(String::new(), |text, line| text + line + "\n");
    node.put("/etc/hosts", &text, "644");
    silent()
}

/// Simulates `replace-mount UNIT PATH MODE`.
pub fn replace_mount(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let [unit, path, mode] = call.args else { return failed(2, "replace-mount: UNIT PATH MODE\n") };
    let systemctl = |world: &mut World, args: &[&str]| systemctl::systemctl(world, at, &Call { args, stdin: "" });
    let stopped = systemctl(world, &["stop", "--", unit]);
    if !matches!(stopped.status, 0 | 5) {
        return stopped;
    }
    let written = write_file(world, at, &Call { args: &[path, mode], stdin: call.stdin });
    if !written.success() {
        return written;
    }
    systemctl(world, &["daemon-reload"]);
    let started = systemctl(world, &["enable", "--now", "--", unit]);
    Output { stderr: stopped.stderr + &started.stderr, ..started }
}
