//! Removes the parts of an output that differ between two runs of the same real program.

mod cluster_manager;

use std::collections::BTreeMap;

use bricklayer::model::{Command, Output};

/// Replaces each UUID and other random value by the number of its first appearance. So the comparison still shows which
/// values are equal.
#[derive(Default)]
pub struct OutputNormalizer {
    uuids: BTreeMap<String, usize>,
    random_values: BTreeMap<String, usize>,
}

impl OutputNormalizer {
    /// Normalizes what `command` printed.
    pub fn normalize(&mut self, command: &Command, output: &Output) -> Output {
        let stdout = match command.program.name() {
            "gluster" => gluster(&output.stdout),
            "query-node" => by_line(&output.stdout, node_line),
            "query-control" => by_line(&output.stdout, control_line),
            "query-bricks" => by_line(&output.stdout, brick_line),
            "query-filesystems" => by_line(&output.stdout, filesystem_line),
            "systemctl" => by_line(&output.stdout, unit_line),
            "cat" if *command.args == ["/run/bricklayer/lease"] => by_line(&output.stdout, lease_line),
            _ => cluster_manager::stdout(command, &output.stdout),
        };
        let stdout = match cluster_manager::random_column(command) {
            Some((place, word)) => self.number_column(&stdout, place, word),
            None => stdout,
        };
        let stderr = without_temporary_names(&cluster_manager::stderr(command, &output.stderr));
        let stderr = with_removed_links_sorted(&stderr);
        Output { status: output.status, stdout: self.number_uuids(&stdout), stderr: self.number_uuids(&stderr) }
    }

    /// Replaces each random value in a tab-separated column by `word-N`, so that outputs can be compared. Keeps `-`.
    fn number_column(&mut self, text: &str, place: usize, word: &str) -> String {
        let mut line_of = |line: &str| {
            let mut fields: Vec<String> = line.split('\t').map(str::to_owned).collect();
            if let Some(field) = fields.get_mut(place).filter(|field| *field != "-") {
                let next = self.random_values.len() + 1;
                *field = format!("{word}-{}", self.random_values.entry(field.clone()).or_insert(next));
            }
            fields.join("\t") + "\n"
        };
        text.lines().map(&mut line_of).collect()
    }

    fn number_uuids(&mut self, text: &str) -> String {
        replace_uuids(text, |uuid| {
            let next = self.uuids.len() + 1;
            format!("UUID-{}", self.uuids.entry(uuid.to_owned()).or_insert(next))
        })
    }
}

fn by_line(text: &str, change: fn(&str) -> String) -> String {
    text.lines().map(change).fold(String::new(), |text, line| text + &line + "\n")
}

/// Masks the clock, the uptime, and package versions, which change with updates of the distribution.
fn node_line(line: &str) -> String {
    match line.split('\t').collect::<Vec<_>>()[..] {
        [key @ ("clock" | "uptime"), _] => format!("{key}\tTIME"),
        ["memory", _] => "memory\tSIZE".to_owned(),
        ["package", name, version] if version != "-" => format!("package\t{name}\tVERSION"),
        _ => line.to_owned(),
    }
}

/// Masks the size, the free space and the free inodes.
fn filesystem_line(line: &str) -> String {
    match line.split('\t').collect::<Vec<_>>()[..] {
        ["system", mount, _, _, _, access] => format!("system\t{mount}\tKB\tKB\tINODES\t{access}"),
        _ => line.to_owned(),
    }
}

/// Masks the process ID and the size and free space of the disk.
fn brick_line(line: &str) -> String {
    let mut fields: Vec<&str> = line.split('\t').collect();
    if fields.len() == 10 {
        fields[6] = if fields[6] == "-" { "-" } else { "PID" };
        (fields[7], fields[8]) = ("KB", "KB");
    }
    fields.join("\t")
}

/// Masks the position and time of a database's last checkpoint.
fn control_line(line: &str) -> String {
    match line.split('\t').collect::<Vec<_>>()[..] {
        [path, checkpoint, at, written] if ![checkpoint, at, written].contains(&"-") => {
            format!("{path}\tPOSITION\tTIME\tTIME")
        }
        _ => line.to_owned(),
    }
}

/// Masks the start time of a unit, unless it was never started.
fn unit_line(line: &str) -> String {
    match line.split_once("TimestampMonotonic=") {
        Some((name, time)) if time != "0" => format!("{name}TimestampMonotonic=TIME"),
        _ => line.to_owned(),
    }
}

/// `systemctl disable` removes links in the order of their directory, which differs between file systems.
fn with_removed_links_sorted(text: &str) -> String {
    let mut lines: Vec<&str> = text.split_inclusive('\n').collect();
    let are_links = |a: &&str, b: &&str| a.starts_with("Removed ") && b.starts_with("Removed ");
    lines.chunk_by_mut(are_links).for_each(<[&str]>::sort_unstable);
    lines.concat()
}

/// Masks the expiry of the lease.
fn lease_line(line: &str) -> String {
    line.split_once('\t').map_or(line.to_owned(), |(owner, _)| format!("{owner}\tTIME"))
}

/// Masks process IDs and ports, and sorts elements whose order depends on hash tables or on which node replies first.
fn gluster(text: &str) -> String {
    let text = by_line(text, |line| {
        let numbered = |(tag, word)| {
            let value = line.trim().strip_prefix(&format!("<{tag}>"))?.strip_suffix(&format!("</{tag}>"))?;
            value.parse::<f64>().ok().filter(|number| *number >= 0.0).map(|_| line.replace(value, word))
        };
        let masked = [("pid", "PID"), ("port", "PORT"), ("tcp", "PORT"), ("runtime", "TIME")];
        masked.into_iter().find_map(numbered).unwrap_or(line.to_owned())
    });
    let text = without_daemon_states(&text);
    ["option", "peer", "node", "hostname"].into_iter().fold(text, |text, tag| sorted(&text, &[tag]))
}

/// Masks the status and PID of self-heal daemons: after a glusterd has restarted, it sometimes shows its own daemon as
/// offline for more than a minute.
fn without_daemon_states(text: &str) -> String {
    let mut daemon = false;
    let lines = text.lines().map(|line| {
        let word = line.trim();
        if word.starts_with("<hostname>") {
            daemon = word == "<hostname>Self-heal Daemon</hostname>";
        }
        let state = ["status", "pid"].into_iter().find(|tag| word.starts_with(&format!("<{tag}>")));
        match state.filter(|_| daemon) {
            Some(tag) => line.replace(word, &format!("<{tag}>ANY</{tag}>")),
            None => line.to_owned(),
        }
    });
    lines.fold(String::new(), |text, line| text + &line + "\n")
}

/// Sorts adjacent elements with these names.
fn sorted(text: &str, tags: &[&str]) -> String {
    let name_of = |word: &str| {
        let name = word.strip_prefix('<')?.split([' ', '>', '/']).next()?;
        tags.iter().copied().find(|tag| *tag == name)
    };
    let mut result = String::new();
    let mut run: Vec<String> = Vec::new();
    let mut element = String::new();
    let mut open = None;
    for line in text.lines() {
        let word = line.trim();
        open = open.or_else(|| name_of(word));
        if let Some(name) = open {
            let whole = word.ends_with(&format!("</{name}>")) || (element.is_empty() && word.ends_with("/>"));
            element += &[line, "\n"].concat();
            if whole {
                run.push(std::mem::take(&mut element));
                open = None;
            }
            continue;
        }
        flush(&mut result, &mut run);
        result += &[line, "\n"].concat();
    }
    flush(&mut result, &mut run);
    result + &element
}

/// Moves the XML elements in `run` to `result`, sorted by their text without UUIDs, which are random.
fn flush(result: &mut String, run: &mut Vec<String>) {
    run.sort_by_key(|element| replace_uuids(element, |_| String::new()));
    result.extend(run.drain(..));
}

/// Masks the random part of file names from `mktemp`.
fn without_temporary_names(text: &str) -> String {
    let hidden = |word: &str| {
        let at = word.rfind('.')?;
        let random = word.get(at + 1..at + 11)?;
        let odd = word.contains("/.") && random.bytes().all(|b| b.is_ascii_alphanumeric());
        odd.then(|| word.replacen(random, "RANDOM", 1))
    };
    text.split(' ').map(|word| hidden(word).unwrap_or_else(|| word.to_owned())).collect::<Vec<_>>().join(" ")
}

fn replace_uuids(text: &str, mut name: impl FnMut(&str) -> String) -> String {
    let mut result = String::new();
    let mut rest = text;
    while let Some(first) = rest.chars().next() {
        let found = rest.get(..36).filter(|word| is_uuid(word));
        let taken = found.map_or(first.len_utf8(), str::len);
        match found {
            Some(uuid) => result += &name(uuid),
            None => result.push(first),
        }
        rest = &rest[taken..];
    }
    result
}

fn is_uuid(word: &str) -> bool {
    word.bytes().enumerate().all(|(at, b)| match at {
        8 | 13 | 18 | 23 => b == b'-',
        _ => b.is_ascii_hexdigit(),
    })
}
