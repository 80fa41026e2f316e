//! The keys of a Compose service that become options of `podman run`.

use std::collections::BTreeSet;
use std::net::IpAddr;

use super::scalars;
use super::value::{KeyReader, Value};
use crate::desired::resources::application::AppContainer;
use crate::model::did_you_mean;

const FLAGS: [(&str, &str); 5] = [
    ("init", "init"),
    ("privileged", "privileged"),
    ("read_only", "read-only"),
    ("stdin_open", "interactive"),
    ("tty", "tty"),
];
const TEXTS: [(&str, &str); 3] =
    [("hostname", "hostname"), ("oom_score_adj", "oom-score-adj"), ("working_dir", "workdir")];
const LISTS: [(&str, &str); 3] = [("dns_opt", "dns-option"), ("dns_search", "dns-search"), ("group_add", "group-add")];
const LIMITS: [(&str, &str); 9] = [
    ("mem_limit", "memory"),
    ("mem_reservation", "memory-reservation"),
    ("memswap_limit", "memory-swap"),
    ("cpus", "cpus"),
    ("cpu_shares", "cpu-shares"),
    ("cpu_quota", "cpu-quota"),
    ("cpu_period", "cpu-period"),
    ("cpuset", "cpuset-cpus"),
    ("pids_limit", "pids-limit"),
];
/// The limits that Podman lacks with cgroup v2, or that name the devices of one machine.
const WITHOUT_EFFECT: [&str; 8] = [
    "blkio_config",
    "cpu_count",
    "cpu_percent",
    "cpu_rt_period",
    "cpu_rt_runtime",
    "device_cgroup_rules",
    "mem_swappiness",
    "oom_kill_disable",
];
// Podman would find a wrong name only once the old container has stopped.
const CAPABILITIES: &str = "ALL AUDIT_CONTROL AUDIT_READ AUDIT_WRITE BLOCK_SUSPEND BPF CHECKPOINT_RESTORE CHOWN DAC_OVERRIDE \
    DAC_READ_SEARCH FOWNER FSETID IPC_LOCK IPC_OWNER KILL LEASE LINUX_IMMUTABLE MAC_ADMIN MAC_OVERRIDE MKNOD NET_ADMIN \
    NET_BIND_SERVICE NET_BROADCAST NET_RAW PERFMON SETFCAP SETGID SETPCAP SETUID SYSLOG SYS_ADMIN SYS_BOOT SYS_CHROOT \
    SYS_MODULE SYS_NICE SYS_PACCT SYS_PTRACE SYS_RAWIO SYS_RESOURCE SYS_TIME SYS_TTY_CONFIG WAKE_ALARM";
const ULIMITS: &str = "core cpu data fsize locks memlock msgqueue nice nofile nproc rss rtprio rttime sigpending stack";
const SIGNALS: &str = "ABRT ALRM CONT HUP INT KILL PWR QUIT STOP TERM USR1 USR2 WINCH";
/// The beginnings of the settings of the kernel that each container has for itself.
const SYSCTLS: [&str; 5] = ["net.", "fs.mqueue.", "kernel.msg", "kernel.sem", "kernel.shm"];

fn is_among(names: &str, name: &str) -> bool {
    names.split(' ').any(|it| it == name)
}

/// Sets `--OPTION=VALUE` for each of `values`.
fn add(
    container: &mut AppContainer,
    (key, option): (&'static str, &str),
    values: impl IntoIterator<Item = impl AsRef<str>>,
) {
    let mut seen = BTreeSet::new();
    let words = values.into_iter().map(|it| format!("--{option}={}", it.as_ref()));
    let words: Vec<String> = words.filter(|it| seen.insert(it.clone())).collect();
    if !words.is_empty() {
        container.options.insert(key, words);
    }
}

pub(super) fn read(name: &str, keys: &KeyReader<'_>, container: &mut AppContainer) {
    for names in FLAGS {
        add(container, names, keys.flag(names.0).then_some("true"));
    }
    for names in TEXTS {
        add(container, names, keys.text(names.0).filter(|it| !it.is_empty()));
    }
    for names in LISTS {
        add(container, names, keys.items(names.0).iter().filter_map(Value::text));
    }
    for (key, _) in LIMITS {
        limit(key, keys.get(key), container);
    }
    keys.ignore(&WITHOUT_EFFECT, "the limits are those for memory, processors and processes");
    keys.ignore(&["domainname"], "write the whole name in `hostname`");
    let size = keys.get("shm_size").and_then(|it| it.parsed(scalars::SIZE, scalars::bytes));
    add(container, ("shm_size", "shm-size"), size.map(|it| it.to_string()));
    add(container, ("sysctls", "sysctl"), keys.entries("sysctls").iter().filter_map(sysctl).collect::<BTreeSet<_>>());
    let address = |it: &Value<'_>| it.parsed("an IP address", |text| text.parse::<IpAddr>().ok());
    add(container, ("dns", "dns"), keys.items("dns").iter().filter_map(address).map(|it| it.to_string()));
    add(container, ("stop_signal", "stop-signal"), keys.get("stop_signal").and_then(|it| signal(&it)));
    add(container, ("ulimits", "ulimit"), keys.entries("ulimits").iter().filter_map(ulimit).collect::<BTreeSet<_>>());
    add(container, ("devices", "device"), keys.items("devices").iter().filter_map(device));
    add(container, ("extra_hosts", "add-host"), keys.items("extra_hosts").iter().filter_map(host));
    add(container, ("security_opt", "security-opt"), keys.items("security_opt").iter().filter_map(security));
    add(container, ("logging", "log-driver"), keys.get("logging").and_then(|it| logging(&it)));
    capabilities(keys, container);
    namespaces(keys, container);
    // RabbitMQ and others name their data after the host, and each start makes a new container.
    if container.network_mode.is_none() && !["hostname", "uts"].iter().any(|it| container.options.contains_key(it)) {
        add(container, ("hostname", "hostname"), [name.replace(['_', '.'], "-")]);
    }
}

/// As in Docker, each copy of a container has a host name of its own, unless the file sets one.
pub(super) fn for_copy(number: usize, keys: &KeyReader<'_>, first: &AppContainer) -> AppContainer {
    let mut copy = first.clone();
    if number > 1 && keys.get("hostname").is_none() {
        copy.options.entry("hostname").and_modify(|options| options[0] = format!("{}-{number}", options[0]));
    }
    copy
}

/// Reads `value` as the limit `key`.
pub(super) fn limit(key: &str, value: Option<Value<'_>>, container: &mut AppContainer) {
    let Some((value, (key, option))) = value.zip(LIMITS.into_iter().find(|(it, _)| *it == key)) else { return };
    let text = match key {
        _ if value.node.is_text("-1") => Some("-1".to_owned()),
        "cpuset" => value.text().map(str::to_owned),
        _ if key.starts_with("mem") => value.parsed(scalars::SIZE, scalars::bytes).map(|it| it.to_string()),
        _ => value.number::<f64>().map(|it| it.to_string()),
    };
    container.limits.extend(text.filter(|it| it != "0").map(|text| (key, format!("--{option}={text}"))));
}

fn sysctl((name, value): &(&str, Value<'_>)) -> Option<String> {
    if !SYSCTLS.iter().any(|it| name.starts_with(it)) {
        value.unsupported(format!("{name} is a setting of the whole node"), "set it in /etc/sysctl.d on each node");
    }
    Some(format!("{name}={}", value.text()?))
}

fn signal<'a>(value: &Value<'a>) -> Option<&'a str> {
    value.parsed("a signal such as `SIGINT`", |text| {
        let upper = text.to_ascii_uppercase();
        let name = upper.trim_start_matches("SIG");
        (is_among(SIGNALS, name) || name.starts_with("RTM") || name.parse::<u8>().is_ok()).then_some(text)
    })
}

fn ulimit((name, value): &(&str, Value<'_>)) -> Option<String> {
    if !is_among(ULIMITS, name) {
        value
            .invalid(format!("there is no limit `{name}`"), did_you_mean(name, ULIMITS.split(' '), "see setrlimit(2)"));
    }
    if !value.is_map() {
        return value.number::<i64>().map(|both| format!("{name}={both}:{both}"));
    }
    let keys = value.keys();
    let [soft, hard] = ["soft", "hard"].map(|key| keys.required(key)?.number::<i64>());
    keys.finish();
    Some(format!("{name}={}:{}", soft?, hard?))
}

fn device(value: &Value<'_>) -> Option<String> {
    if !value.is_map() {
        let mut parts = value.text()?.splitn(3, ':');
        let source = parts.next()?;
        return Some(format!("{source}:{}:{}", parts.next().unwrap_or(source), parts.next().unwrap_or("rwm")));
    }
    let keys = value.keys();
    let (source, target) = (keys.required("source").and_then(|it| it.text()), keys.text("target"));
    let permissions = keys.text("permissions").unwrap_or("rwm");
    keys.finish();
    Some(format!("{}:{}:{permissions}", source?, target.or(source)?))
}

fn host(value: &Value<'_>) -> Option<String> {
    value.parsed("`NAME=ADDRESS`", |text| {
        let (name, address) = text.split_once('=').or_else(|| text.split_once(':'))?;
        let address = address.trim().trim_matches(['[', ']']);
        (address == "host-gateway" || address.parse::<IpAddr>().is_ok()).then(|| format!("{name}:{address}"))
    })
}

fn security(value: &Value<'_>) -> Option<String> {
    let text = value.text()?;
    match text.split_once([':', '=']).unwrap_or((text, "true")) {
        ("no-new-privileges", "false") => None,
        ("no-new-privileges", _) => Some("no-new-privileges".to_owned()),
        ("systempaths", "unconfined") => Some("unmask=ALL".to_owned()),
        (name @ ("apparmor" | "label"), setting) | (name @ "seccomp", setting @ "unconfined") => {
            Some(format!("{name}={setting}"))
        }
        _ => {
            let hint = "write `no-new-privileges`, `seccomp=unconfined`, `apparmor=…` or `label=…`";
            value.unsupported("this security option is not supported", hint);
            None
        }
    }
}

fn logging(value: &Value<'_>) -> Option<&'static str> {
    let keys = value.keys();
    let (driver, options) = (keys.text("driver"), keys.get("options"));
    keys.finish();
    if options.is_some() || !matches!(driver, None | Some("journald" | "none")) {
        value.differs("logs go to the journal of the node, which limits their size", "`service logs` shows them");
    }
    (driver == Some("none")).then_some("none")
}

fn capabilities(keys: &KeyReader<'_>, container: &mut AppContainer) {
    let parse = |text: &str| {
        let name = text.to_ascii_uppercase().trim_start_matches("CAP_").to_owned();
        is_among(CAPABILITIES, &name).then_some(name)
    };
    let [added, dropped] = ["cap_add", "cap_drop"].map(|key| {
        keys.items(key)
            .iter()
            .filter_map(|it| it.parsed("a capability such as `NET_ADMIN`", parse))
            .collect::<BTreeSet<_>>()
    });
    // Podman refuses a capability in both lists.
    add(container, ("cap_drop", "cap-drop"), dropped.difference(&added));
    add(container, ("cap_add", "cap-add"), added);
}

fn namespaces(keys: &KeyReader<'_>, container: &mut AppContainer) {
    for names @ (key, _) in [("ipc", "ipc"), ("uts", "uts"), ("cgroup", "cgroupns"), ("userns_mode", "userns")] {
        match keys.get(key).and_then(|it| Some((it.text()?, it))) {
            Some((mode @ ("host" | "private" | "shareable"), _)) => add(container, names, [mode]),
            None | Some(("", _)) => {}
            Some((_, value)) => {
                value.unsupported(format!("this value of `{key}` is not supported"), "write `host`, or remove it");
            }
        }
    }
    // Docker ignores the size then, and Podman refuses it.
    if keys.text("ipc") == Some("host") {
        container.options.remove("shm_size");
    }
    if let Some(value) = keys.get("pid").filter(|it| !it.node.is_text("")) {
        value.unsupported("a container must have processes of its own, so that a stop ends them all", "remove `pid`");
    }
}
