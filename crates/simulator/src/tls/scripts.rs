//! Simulates bricklayer's scripts for TLS. `src/features/tls/scripts/README.md` describes their output.

use super::authority;
use super::files::{self, FakeCertificate, LINK, LINKS, SECURE_ACCESS, TRUSTED, authorities, has_folder, path};
use crate::gluster::guard::UNIT;
use crate::gluster::state::{Volume, is_true};
use crate::host::owned;
use crate::host::secrets::decoded;
use crate::host::state::File;
use crate::program::{Call, failed, printed, silent};
use crate::systemd::jobs::run_job;
use crate::world::hash;
use crate::world::node::Node;
use crate::{NodeName, Output, World};

const SWITCH_FILE: &str = "/run/bricklayer/tls-switch";

fn trusted_certificates(node: &Node) -> String {
    authorities(node).values().map(ToString::to_string).collect()
}

fn mode(volume: &Volume) -> &'static str {
    match ["client.ssl", "server.ssl"].map(|name| volume.option(name).is_some_and(is_true)) {
        [true, true] => "on",
        [false, false] => "off",
        _ => "mixed",
    }
}

pub(crate) fn query_tls(world: &mut World, at: &NodeName, _: &Call<'_>) -> Output {
    let node = &world.nodes[at];
    let text_of = |path: &str| node.files.get(path).map(|file| file.text.as_str());
    let mut text = String::new();
    let mut row = |fields: &[&str]| text += &([fields, &["-"; 5]].concat()[..5].join("\t") + "\n");
    if has_folder(node) {
        row(&["folder", if text_of(TRUSTED) == Some(&trusted_certificates(node)) { "current" } else { "outdated" }]);
    }
    for (generation, authority) in authorities(node) {
        row(&["authority", &generation.to_string(), &authority.fingerprint, &authority.expires.to_string()]);
        for name in ["glusterfs", "postgresql", "mariadb", "page", "proxy"] {
            if let Some(own) = FakeCertificate::of(node, name).filter(|own| own.signer == authority.fingerprint) {
                row(&["certificate", name, &generation.to_string(), &own.expires.to_string(), &own.names]);
            }
        }
    }
    for link in LINKS.into_iter().filter(|link| text_of(link) != Some(LINK)) {
        row(&[if text_of(link).is_some() { "foreign" } else { "unlinked" }, link]);
    }
    if text_of(SECURE_ACCESS).is_some() {
        row(&["management", "on"]);
    }
    if let Some(mark) = text_of(SWITCH_FILE) {
        row(&["switch", mark.trim()]);
    }
    for volume in &node.glusterd.volumes {
        let state = if volume.started() { "started" } else { "stopped" };
        row(&["volume", &volume.name, &volume.version.to_string(), state, mode(volume)]);
    }
    printed(text)
}

pub(crate) fn check_authority(_: &mut World, _: &NodeName, call: &Call<'_>) -> Output {
    let row = |problem| format!("problem\t{problem}\n");
    printed(match authority::check(call.stdin) {
        Err(problem) => row(problem),
        Ok(limit) => format!("fingerprint\t{}\n{}", hash::digest(call.stdin), limit.map(row).unwrap_or_default()),
    })
}

fn certificate(world: &World, at: &NodeName, seed: &str, days: &str) -> FakeCertificate {
    let expires = world.clock_of(&world.nodes[at]) / 1000 + days.parse().unwrap_or(0) * 86_400;
    FakeCertificate { fingerprint: hash::digest(seed), signer: "self".to_owned(), expires, names: "-".to_owned() }
}

fn trust(node: &mut Node) -> Output {
    node.put(TRUSTED, &trusted_certificates(node), "644");
    for link in LINKS {
        if node.files.get(link).is_some_and(|file| file.text != LINK) {
            return failed(1, format!("ln: failed to create symbolic link '{link}': File exists\n"));
        }
        node.put(link, LINK, "777");
    }
    silent()
}

fn install(node: &mut Node, generation: &str, authority: &FakeCertificate) -> Output {
    node.put(&path(&format!("authority-{generation}")), &authority.to_string(), "600");
    trust(node)
}

pub(crate) fn make_authority(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let [generation, days, _] = call.args else { return failed(2, "make-authority: GENERATION DAYS NAME\n") };
    if FakeCertificate::of(&world.nodes[at], &format!("authority-{generation}")).is_some() {
        return silent();
    }
    let seed = world.uuid();
    let authority = certificate(world, at, &seed, days);
    install(world.node_mut(at), generation, &authority)
}

pub(crate) fn add_authority(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let authority = match call.args {
        [_, "base64"] => decoded(call.stdin).as_deref().and_then(FakeCertificate::parse),
        [_] => authority::check(call.stdin).is_ok().then(|| certificate(world, at, call.stdin, "3650")),
        _ => return failed(2, "add-authority: GENERATION [base64]\n"),
    };
    let Some(authority) = authority else {
        return failed(1, "the key of the authority does not belong to its certificate\n");
    };
    install(world.node_mut(at), call.args[0], &authority)
}

pub(crate) fn keep_authorities(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let Some(Ok(oldest)) = call.args.first().map(|it| it.parse::<u32>()) else {
        return failed(2, "keep-authorities: OLDEST\n");
    };
    let node = world.node_mut(at);
    for generation in 0..oldest {
        node.files.remove(&path(&format!("authority-{generation}")));
    }
    trust(node)
}

fn sign(world: &World, at: &NodeName, args: &[&str]) -> Option<FakeCertificate> {
    let [generation, days, name, names] = args else { return None };
    let authority = FakeCertificate::of(&world.nodes[at], &format!("authority-{generation}"));
    let signer = authority.filter(|it| it.expires > world.clock_of(&world.nodes[at]) / 1000)?.fingerprint;
    let names = names.replace("DNS:", "").replace("IP:", "");
    Some(FakeCertificate { signer, names, ..certificate(world, at, &format!("{at} {name} {}", world.clock_ms), days) })
}

pub(crate) fn make_certificate(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let Some((name, Some(own))) = call.args.split_first().map(|(name, rest)| (*name, sign(world, at, rest))) else {
        return failed(1, "the certificate was not created\n");
    };
    let (mode, group) = if name == "postgresql" { ("640", "postgres") } else { ("600", "root") };
    if !world.nodes[at].has_group(group) {
        return failed(1, format!("chown: invalid group: 'root:{group}'\n"));
    }
    let mut file = File::new(&own.to_string(), mode);
    (file.owner, file.written_ms) = (format!("root:{group}"), world.clock_ms);
    world.node_mut(at).files.insert(path(name), file);
    silent()
}

pub(crate) fn sign_client(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    match sign(world, at, call.args) {
        Some(own) => printed(format!("simulated key\n\n{own}\n{}", trusted_certificates(&world.nodes[at]))),
        None => failed(1, "the certificate was not created\n"),
    }
}

pub(crate) fn switch_tls(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let [wanted, volumes @ ..] = call.args else { return failed(2, "switch-tls: on|off VOLUME...\n") };
    let node = &world.nodes[at];
    if let Some((path, _)) = node.mounts.iter().find(|(_, mount)| mount.fstype == "fuse.glusterfs") {
        return failed(75, format!("a volume is still mounted on {path}\n"));
    }
    let (is_marked, was_running) = (node.files.contains_key(SWITCH_FILE), node.serves());
    let has_options = volumes.iter().all(|name| node.volume(name).is_some_and(|volume| mode(volume) == *wanted));
    let stopped = run_job(world, at, "stop", UNIT);
    if !stopped.success() {
        return stopped;
    }
    let node = world.node_mut(at);
    node.end_bricks();
    node.files.remove(SECURE_ACCESS);
    if *wanted == "on" {
        node.put(SECURE_ACCESS, "# bricklayer: GlusterFS uses TLS\n", "644");
    }
    let started = if is_marked || was_running { run_job(world, at, "start", UNIT) } else { silent() };
    if started.success() && is_marked && has_options {
        world.node_mut(at).put(SWITCH_FILE, "restarted\n", "644");
    }
    started
}

pub(crate) fn remove_tls(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let node = world.node_mut(at);
    let links: Vec<&str> = files::own_links(node).collect();
    node.files.retain(|path, _| !links.contains(&path.as_str()));
    owned::remove(node, call.stdin);
    silent()
}
