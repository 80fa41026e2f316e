//! Wakes `watch` when a spec changes or the process receives SIGHUP.
//!
//! It watches the folder, not the file, because many editors replace the file when they save. An event only means that
//! something has changed. `watch` then compares the files itself.

use std::collections::BTreeSet;
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use notify::{Event, RecommendedWatcher, RecursiveMode, Watcher};
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep_until};

/// How long after a file event `watch` is woken. An editor's write and rename then count as one change.
const DEBOUNCE: Duration = Duration::from_millis(200);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Trigger {
    /// Spec files may have changed.
    Files,
    /// The process has received SIGHUP, which requests a check of all clusters now.
    Reload,
}

/// A source of events that wake `watch` before its next interval: changed spec files and SIGHUP.
pub trait Triggers {
    /// Waits for the next trigger. Never returns if no trigger can come.
    fn next(&mut self) -> impl Future<Output = Trigger>;
}

/// The triggers from outside of the process: the file system and signals.
pub struct SystemTriggers {
    changed: mpsc::Receiver<()>,
    /// When the file events that have arrived become a trigger.
    due: Option<Instant>,
    hangup: Signal,
    _watcher: Option<RecommendedWatcher>,
}

impl SystemTriggers {
    /// Watches the folder `path`, or the folder that contains the file `path`, and listens for SIGHUP.
    ///
    /// # Errors
    /// If the process cannot listen for signals. If the folder cannot be watched, this logs a warning, and changes are
    /// only found at each interval.
    pub fn of(path: &Path) -> io::Result<Self> {
        let (sender, changed) = mpsc::channel(1);
        let watcher = watch_files(path, sender)
            .inspect_err(|error| {
                let path = path.display();
                tracing::warn!(
                    target: "bricklayer::watch", %path, %error,
                    "cannot watch for file changes; the files are read at every interval instead"
                );
            })
            .ok();
        Ok(Self { changed, due: None, hangup: signal(SignalKind::hangup())?, _watcher: watcher })
    }
}

impl Triggers for SystemTriggers {
    async fn next(&mut self) -> Trigger {
        loop {
            tokio::select! {
                Some(()) = self.changed.recv() => self.due = self.due.or(Some(Instant::now() + DEBOUNCE)),
                () = sleep_until(self.due.unwrap_or_else(Instant::now)), if self.due.is_some() => {
                    self.due = None;
                    return Trigger::Files;
                }
                Some(()) = self.hangup.recv() => return Trigger::Reload,
                else => return std::future::pending().await,
            }
        }
    }
}

fn watch_files(path: &Path, changed: mpsc::Sender<()>) -> notify::Result<RecommendedWatcher> {
    let on_event = move |event: notify::Result<Event>| {
        // Reading a file also causes events, and bricklayer itself reads these files.
        if !event.is_ok_and(|event| event.kind.is_access()) {
            // If the channel is full, a trigger is already waiting, and one is enough.
            let _ = changed.try_send(());
        }
    };
    let mut watcher = notify::recommended_watcher(on_event)?;
    for folder in folders(path) {
        watcher.watch(&folder, RecursiveMode::NonRecursive)?;
    }
    Ok(watcher)
}

/// The folders to watch for changes of `path`: its own folder and, if it is a symbolic link, the folder of its target.
fn folders(path: &Path) -> BTreeSet<PathBuf> {
    if path.is_dir() {
        return [path.to_owned()].into();
    }
    let folder = |file: &Path| match file.parent() {
        Some(parent) if parent != Path::new("") => parent.to_owned(),
        _ => PathBuf::from("."),
    };
    let target = path.canonicalize().ok().filter(|_| path.is_symlink());
    std::iter::once(folder(path)).chain(target.as_deref().map(folder)).collect()
}

#[cfg(test)]
mod tests {
    use std::fs;

    use tokio::time::{sleep, timeout};

    use super::*;

    async fn is_triggered(triggers: &mut SystemTriggers) -> bool {
        timeout(Duration::from_secs(1), triggers.next()).await == Ok(Trigger::Files)
    }

    #[tokio::test]
    async fn a_written_replaced_or_deleted_file_triggers_within_a_second() {
        let folder = tempfile::tempdir().unwrap();
        let (file, other) = (folder.path().join("a.yaml"), folder.path().join(".a.yaml.swp"));
        fs::write(&file, "one").unwrap();
        let mut triggers = SystemTriggers::of(&file).unwrap();
        fs::write(&file, "two").unwrap();
        assert!(is_triggered(&mut triggers).await, "written in place");
        fs::write(&other, "three").unwrap();
        fs::rename(&other, &file).unwrap();
        assert!(is_triggered(&mut triggers).await, "replaced by another file");
        fs::rename(&file, folder.path().join("a.yaml~")).unwrap();
        fs::write(&file, "four").unwrap();
        assert!(is_triggered(&mut triggers).await, "renamed to a backup and written again");
        fs::remove_file(&file).unwrap();
        assert!(is_triggered(&mut triggers).await, "deleted");
        fs::write(&file, "five").unwrap();
        assert!(is_triggered(&mut triggers).await, "created again");
    }

    /// `watch` may have read the file in between.
    #[tokio::test]
    async fn a_file_that_is_created_and_deleted_at_once_triggers() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("a.yaml");
        let mut triggers = SystemTriggers::of(folder.path()).unwrap();
        fs::write(&file, "").and_then(|()| fs::remove_file(&file)).unwrap();
        assert!(is_triggered(&mut triggers).await);
    }

    #[tokio::test]
    async fn many_quick_changes_cause_few_triggers_and_reading_causes_none() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("a.yaml");
        fs::write(&file, "").unwrap();
        let mut triggers = SystemTriggers::of(folder.path()).unwrap();
        for index in 0..50 {
            fs::write(&file, index.to_string()).unwrap();
        }
        assert!(is_triggered(&mut triggers).await);
        sleep(DEBOUNCE * 2).await;
        while timeout(DEBOUNCE, triggers.next()).await.is_ok() {}
        fs::read(&file).unwrap();
        assert!(!is_triggered(&mut triggers).await, "reading the file caused a trigger");
    }

    #[tokio::test]
    async fn a_change_of_the_file_behind_a_symbolic_link_triggers() {
        let (folder, target_folder) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        let (link, file) = (folder.path().join("a.yaml"), target_folder.path().join("target.yaml"));
        fs::write(&file, "one").unwrap();
        std::os::unix::fs::symlink(&file, &link).unwrap();
        let mut triggers = SystemTriggers::of(&link).unwrap();
        fs::write(&file, "two").unwrap();
        assert!(is_triggered(&mut triggers).await);
    }
}
