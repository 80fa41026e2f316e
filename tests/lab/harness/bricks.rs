//! Compares two bricks with `tests/lab/manifest.py`, while their service runs.

use std::collections::{BTreeMap, BTreeSet};
use std::thread::{scope, sleep};
use std::time::{Duration, Instant};

use super::{Lab, SCRIPT, report, stdout_of};

const MANIFEST: &str = include_str!("../manifest.py");
const BRICK: &str = "/glvol00/brick";
/// A killed client can leave an unacknowledged write on one brick. Its resync begins within this time.
const SETTLES_WITHIN: Duration = Duration::from_secs(45);

/// The description of each name.
type Listing = BTreeMap<String, String>;

impl Lab {
    /// Asserts that two bricks are equal and undamaged. `options` are those of `manifest.py`. Returns false, without a
    /// verdict, if they differ and `is_current` no longer holds.
    ///
    /// The clients pause, but the database still writes in the background. So each name must be equal in one listing.
    #[track_caller]
    pub fn compare_bricks(&self, nodes: [&str; 2], options: &[&str], is_current: impl Fn() -> bool) -> bool {
        let (_pause, mut start) = (self.pause_clients(), Instant::now());
        let mut suspects: Option<BTreeSet<String>> = None;
        loop {
            // A complete listing of a large image takes so long that the service writes during each one.
            let few = suspects.as_ref().filter(|it| it.len() < 100 && !it.iter().any(|name| name.starts_with('!')));
            let options =
                &options.iter().copied().chain(few.into_iter().flatten().map(String::as_str)).collect::<Vec<_>>();
            let listings = scope(|threads| {
                let running = nodes.map(|node| threads.spawn(move || self.list_brick(node, options)));
                running.map(|thread| thread.join().expect("a listing does not panic"))
            });
            if listings.iter().all(|listing| !listing.is_empty()) {
                let mut names = differences(&listings);
                names.retain(|name| suspects.as_ref().is_none_or(|suspects| suspects.contains(name)));
                if names.is_empty() {
                    report(&format!("{nodes:?} have the same {} names ({:.1?})", listings[0].len(), start.elapsed()));
                    return true;
                }
                if suspects.replace(names).is_none() {
                    start = Instant::now();
                }
            }
            if !is_current() {
                report(&format!("another fault or resync has ended the comparison; not equal yet: {suspects:?}"));
                return false;
            }
            if start.elapsed() > SETTLES_WITHIN {
                let names = suspects.expect("manifest.py can list both bricks");
                let describe = |name| [0, 1].map(|n| self.describe(nodes[n], name, &listings[n])).concat();
                let details: String = names.iter().map(String::as_str).take(12).map(describe).collect();
                panic!("the bricks have {} differences:\n{details}", names.len());
            }
            sleep(start.elapsed() / 4);
        }
    }

    /// It is empty if the node is off. No client can find a handle without a name, so those are only counted.
    fn list_brick(&self, node: &str, options: &[&str]) -> Listing {
        let list = [SCRIPT, "in", node, "python3", "-c", MANIFEST, BRICK];
        let text = stdout_of(self.command("timeout").arg("120").args(list).args(options));
        let (nameless, lines): (Vec<_>, Vec<_>) = text.lines().partition(|line| line.starts_with('#'));
        if !nameless.is_empty() {
            report(&format!("{node} has {} handles without a name", nameless.len()));
        }
        let entries = lines.into_iter().map(|line| line.split_once('\t').unwrap_or((line, "")));
        entries.map(|(name, description)| (name.to_owned(), description.to_owned())).collect()
    }

    /// The line of a name, with the time of its last change and the marks of `GlusterFS`.
    fn describe(&self, node: &str, name: &str, listing: &Listing) -> String {
        let Some(description) = listing.get(name) else { return String::new() };
        let marks = description.get(..36).map(|id| {
            let handle = format!("{BRICK}/.glusterfs/{}/{}/{id}", &id[..2], &id[2..4]);
            let list = format!("import os; p = '{handle}'; print([(k, os.getxattr(p, k).hex()) for k in os.listxattr(p) if 'afr' in k])");
            self.sh_unlogged(node, &format!("echo \"  changed $(stat -Lc %z {handle})\" $(python3 -c \"{list}\")"))
        });
        format!("{node}: {name} {description}\n{}", marks.unwrap_or_default())
    }
}

fn differences([first, second]: &[Listing; 2]) -> BTreeSet<String> {
    let is_wrong = |name: &&String| name.starts_with('!') || first.get(*name) != second.get(*name);
    first.keys().chain(second.keys()).filter(is_wrong).cloned().collect()
}
