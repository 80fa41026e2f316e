//! Tests backups on real nodes with real SSH and S3 servers. `tests/soak/backups` runs them.

mod changes;
mod disaster;
mod faults;
mod files;
mod speed;

use crate::lab::functional::backups::BackedUp;

/// The commands of the runbook's chapter about a restore, without those for an interrupted one.
fn commands_by_hand(cluster: &BackedUp) -> Vec<String> {
    let runbook = cluster.run("runbook").exits(0).stdout.clone();
    let (_, chapter) = runbook.split_once("\n## Restore ").expect("the runbook has the chapter");
    let lines = chapter.lines().take_while(|line| !line.starts_with("Only if") && !line.starts_with("## "));
    lines.filter_map(|line| line.strip_prefix("    ")).map(str::to_owned).collect()
}
