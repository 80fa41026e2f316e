//! Simulates bricklayer's program for backups. `node/bricklayer_node/backup/README.md` describes its output.
//!
//! A simulated database has only roles and databases, and a simulated volume only the names of files.

mod files;
mod installation;
mod jobs;
mod retention;
pub(crate) mod state;

use std::fmt::Write;

use crate::program::{Call, failed, printed};
use crate::{NodeName, Output, World};
pub(crate) use installation::PROGRAM;
use installation::{FOLDERS, Installation};
use state::RemoteRepository;

const TICK_MS: u64 = 60_000;
/// The size of a new database.
const SIZE: u64 = 23_068_672;

pub(crate) fn script(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let [name, words @ ..] = call.args else { return failed(2, "backup: NAME COMMAND\n") };
    let Some(mut backup) = Installation::find(world, at, name) else {
        return failed(127, format!("backup {name} is not installed\n"));
    };
    let result = match *words {
        ["query", ref id @ ..] => Ok(backup.query(id.first().copied())),
        ["catalog"] => backup.open().map(|found| format!("now\t{}\n{}", backup.now(), backup.listing(found, 0))),
        [command @ ("find" | "list"), label, ref paths @ ..] => backup.search(label, paths, command == "list"),
        ["versions", ref paths @ ..] => backup.stored_versions(paths),
        ["current", ref paths @ ..] => backup.current_versions(paths),
        ["configure"] => backup.configure(),
        ["accept-keep"] => {
            backup.record("surplus", None);
            Ok(String::new())
        }
        ["create"] => backup.create(),
        ["remove"] => Ok(backup.remove()),
        ["swap"] => backup.swap("staged", "swapped"),
        ["swap-back"] => backup.swap("swapped", "returned"),
        ["start", id, ref task @ ..] => {
            let result =
                backup.attempt(id, task).map_or_else(|why| format!("failed\t{why}"), |it| format!("done\t{it}"));
            backup.record("result", Some(&format!("{id}\t{result}")));
            Ok(String::new())
        }
        _ => Err(format!("{words:?} is not a command")),
    };
    result.map_or_else(|message| failed(1, message + "\n"), printed)
}

pub(crate) fn query_expiry(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let &[name, hours, daily, weekly, monthly, _] = call.args else {
        return failed(2, "query-expiry: NAME HOURS...\n");
    };
    let mut text = String::new();
    if let Some(backup) = Installation::find(world, at, name)
        && let Some(RemoteRepository { backups, .. }) = backup.world.backups.repositories.get(&backup.location())
    {
        let keep = [hours, daily, weekly, monthly].map(|number| number.parse().unwrap_or(0));
        for (fate, stored) in retention::fates(backups, keep, backup.now()).into_iter().zip(backups) {
            let _ = writeln!(text, "{fate}\t{}\t-\t{}", backup.label(*stored), stored.0);
        }
    }
    printed(text)
}

pub(crate) fn query_directory(world: &mut World, at: &NodeName, _: &Call<'_>) -> Output {
    printed(if world.backups.unmounted.contains(at) { "local\n" } else { "" })
}

/// Archives the changes of databases, and once a minute runs the jobs that are due.
pub(crate) fn run_timers(world: &mut World, before_ms: u64) {
    if world.backups.repositories.is_empty() {
        return;
    }
    let is_tick = before_ms / TICK_MS != world.clock_ms / TICK_MS;
    let on_nodes = world.nodes.iter().filter(|(_, node)| node.is_on()).flat_map(|(at, node)| {
        let names = node.files.keys().filter_map(|path| path.strip_prefix(FOLDERS)?.strip_suffix("/backup.settings"));
        names.map(|name| (at.clone(), name.to_owned()))
    });
    for (at, name) in on_nodes.collect::<Vec<_>>() {
        let Some(mut backup) = Installation::find(world, &at, &name) else { continue };
        backup.archive();
        if is_tick && backup.world.nodes[&at].files.contains_key(&backup.timer_file()) {
            backup.tick();
        }
    }
}

impl Installation<'_> {
    fn configure(&mut self) -> Result<String, String> {
        self.record("checksums", None);
        let tool = if self.setting("kind") == "database" { "pgbackrest" } else { "restic" };
        if !self.world.nodes[self.at].packages.contains_key(tool) {
            return Err(format!("{tool}: not found"));
        }
        let (password, timer) = (self.new_password(), self.timer_file());
        self.open_with(&password)?;
        // Release f8dbaf4b recorded only the password.
        let is_known = self.recorded("found").map_or(self.recorded("password").is_some(), |it| it == self.location());
        self.record("password", Some(&password));
        self.record("found", Some(&self.location()));
        let has_surplus = (!is_known || self.recorded("surplus").is_some()) && self.count_expired() > 0;
        self.record("surplus", has_surplus.then_some(""));
        self.world.node_mut(self.at).put(&timer, "[Timer]\nOnUnitInactiveSec=1min\n", "644");
        self.record("failed-repository", None);
        self.record("since", Some(&self.now().to_string()));
        self.record("checksums", Some(&self.checksums()));
        Ok(String::new())
    }

    fn create(&mut self) -> Result<String, String> {
        let source = self.source().filter(|_| self.is_database());
        if self.is_database() && source.is_none() {
            return Err("the repository cannot be created: unable to find primary cluster - cannot proceed".to_owned());
        }
        if self.open()?.is_none() {
            let repository = RemoteRepository { password: self.new_password(), source, ..RemoteRepository::default() };
            let location = self.location();
            self.world.backups.repositories.insert(location, repository);
        }
        self.tick();
        Ok(String::new())
    }

    fn remove(&mut self) -> String {
        let (folder, timer) = (format!("/bricklayer/backups/{}/", self.name), self.timer_file());
        self.world.node_mut(self.at).files.retain(|path, _| !path.contains(&folder) && *path != timer);
        String::new()
    }

    /// The lines about the repository, without its first `skipped` backups.
    fn listing(&self, repository: Option<&RemoteRepository>, skipped: usize) -> String {
        let Some(repository) = repository else { return "repository\tempty\n".to_owned() };
        let mut text = "repository\tready\n".to_owned();
        text.extend(repository.source.iter().map(|source| ["source\t", source, "\n"].concat()));
        for &(at, is_full) in repository.backups.iter().skip(skipped) {
            let (kind, rest) = match (self.is_database(), is_full) {
                (true, true) => ("full", format!("{SIZE}\t00000001")),
                (true, false) => ("diff", format!("{SIZE}\t00000001")),
                (false, _) => ("snapshot", "-\t-".to_owned()),
            };
            let (label, check) = (self.label((at, is_full)), self.check(repository, at));
            let _ = writeln!(text, "backup\t{label}\t{kind}\t{at}\t{at}\t{rest}\t{check}\t-\t-");
        }
        text
    }

    fn query(&self, id: Option<&str>) -> String {
        let mut lines = vec![format!("now\t{}", self.now())];
        if self.recorded("checksums") == Some(&self.checksums()) {
            lines.push("configured".to_owned());
            lines.extend(self.recorded("since").map(|at| format!("since\t{at}")));
        }
        if self.recorded("password").is_some() {
            let repository = self.world.backups.repositories.get(&self.location());
            let earlier = repository.map_or(0, |it| it.backups.len().saturating_sub(1));
            lines.extend(self.listing(repository, earlier).lines().map(str::to_owned));
            lines.extend((self.is_local() && self.setting("remote").is_empty()).then(|| "local".to_owned()));
        }
        for file in ["failed-repository", "failed-backup", "failed-verify", "verified", "beside"] {
            lines.extend(self.recorded(file).map(|text| format!("{file}\t{text}")));
        }
        let surplus = self.recorded("surplus").map(|_| self.count_expired()).filter(|count| *count > 0);
        lines.extend(surplus.map(|count| format!("surplus\t{count}")));
        let result = self.recorded("result").zip(id).and_then(|(text, id)| text.strip_prefix(id)?.strip_prefix('\t'));
        lines.extend(result.map(|result| format!("job\t{result}")));
        if let Some(volume) = self.mounted_volume() {
            lines.push("mounted".to_owned());
            let failed_at = self.recorded("failed-repository").map(|_| "60");
            let lag = if self.archives() == Some(true) { failed_at.unwrap_or("0") } else { "-" };
            let source = self.source().filter(|_| !result.is_some_and(|result| result.starts_with("done")));
            lines.extend(source.map(|source| format!("active\t{source}\t-\t{lag}\tno")));
            let predecessors = self.source().and(self.database()).into_iter().flat_map(|it| &it.predecessors);
            lines.extend(predecessors.map(|identifier| format!("predecessor\t{identifier}")));
            if let Some(restore) = self.world.backups.restores.get(&self.staging(&volume.id)) {
                let mode = if restore.overwrites { "\toverwrite" } else { "" };
                lines.push(format!("restore\t{}\t{}\t{}{mode}", restore.phase, restore.target, restore.job));
                lines.extend(id.map(|_| "leftovers".to_owned()));
            }
            lines.extend(id.and(self.database()).map(|database| format!("identifier\t{}", database.identifier)));
        }
        lines.join("\n") + "\n"
    }
}
