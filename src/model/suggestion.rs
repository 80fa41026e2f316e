//! The commands that messages suggest. They have the path of the spec and `--state-dir`, so they work when pasted.

use std::fmt;
use std::path::Path;

use super::{BackupName, CONTROLS_FOLDER, DEFAULT_SPEC, NodeName, RestoreTarget, Risk, ServiceName};

/// A command about the same cluster.
#[derive(Clone, Copy, Debug)]
pub enum Next<'a> {
    Validate,
    Plan,
    Status,
    Apply,
    ApplyAllowing(&'a [Risk]),
    Enable(&'a ServiceName),
    Disable(&'a ServiceName),
    Restart(&'a ServiceName),
    Logs(&'a ServiceName),
    Relocate(&'a ServiceName, &'a NodeName),
    Freeze(&'a ServiceName),
    Unfreeze(&'a ServiceName),
    Forget(&'a ServiceName),
    /// The service and the node. Either can be a placeholder, if the user has to choose.
    Recover(&'a str, &'a str),
    RecoverCluster,
    Heal(&'a str),
    Rebalance(&'a str),
    Restore(&'a BackupName, RestoreTarget),
    Overwrite(&'a BackupName, RestoreTarget),
    CancelRestore(&'a BackupName),
    /// The mount and the snapshot.
    RollBack(&'a str, &'a str),
    ReleaseSnapshots(&'a str),
    CleanDrill(&'a str),
    FenceTest(&'a NodeName),
    ConfirmOff(&'a NodeName),
    /// The node, or a placeholder.
    Resume(&'a str),
    Reboot(&'a NodeName),
    Readdress,
    StartCluster,
    StartDegraded,
    StopDegraded,
    Replace(&'a NodeName),
}

impl fmt::Display for Next<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Validate => f.write_str("validate"),
            Self::Plan => f.write_str("plan"),
            Self::Status => f.write_str("status"),
            Self::Apply => f.write_str("apply"),
            Self::ApplyAllowing(risks) => {
                write!(f, "apply --allow {}", risks.iter().map(Risk::to_string).collect::<Vec<_>>().join(","))
            }
            Self::Enable(service) => write!(f, "service enable {service}"),
            Self::Disable(service) => write!(f, "service disable {service}"),
            Self::Restart(service) => write!(f, "service restart {service}"),
            Self::Logs(service) => write!(f, "service logs {service}"),
            Self::Relocate(service, to) => write!(f, "service relocate {service} --to {to}"),
            Self::Freeze(service) => write!(f, "service freeze {service}"),
            Self::Unfreeze(service) => write!(f, "service unfreeze {service}"),
            Self::Forget(service) => write!(f, "service forget {service}"),
            Self::Recover(service, from) => write!(f, "service recover {service} --from {from}"),
            Self::RecoverCluster => f.write_str("cluster recover"),
            Self::Heal(volume) => write!(f, "volume heal {volume}"),
            Self::Rebalance(volume) => write!(f, "volume rebalance {volume}"),
            Self::Restore(backup, to) => write!(f, "backup restore {backup} --to {to} --allow destructive"),
            Self::Overwrite(backup, to) => write!(f, "{} --overwrite", Self::Restore(backup, *to)),
            Self::CancelRestore(backup) => write!(f, "backup restore {backup} --cancel --allow destructive"),
            Self::RollBack(mount, snapshot) => write!(f, "snapshot rollback {mount} --to {snapshot}"),
            Self::ReleaseSnapshots(mount) => write!(f, "snapshot release {mount}"),
            Self::CleanDrill(service) => write!(f, "drill --clean {service}"),
            Self::FenceTest(node) => write!(f, "fence test {node}"),
            Self::ConfirmOff(node) => write!(f, "node confirm-off {node}"),
            Self::Resume(node) => write!(f, "node resume {node}"),
            Self::Reboot(node) => write!(f, "node reboot --only {node}"),
            Self::Readdress => f.write_str("cluster readdress"),
            Self::StartCluster => f.write_str("cluster start"),
            Self::StartDegraded => f.write_str("cluster start --degraded"),
            Self::StopDegraded => f.write_str("cluster stop --degraded"),
            Self::Replace(node) => write!(f, "node replace {node}"),
        }
    }
}

/// The arguments that select the cluster, each after a space and quoted for a shell. Empty for the defaults.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SpecArguments {
    text: String,
    file_name: String,
    editable_file: Option<String>,
}

impl SpecArguments {
    #[must_use]
    pub fn of(spec: &Path, state_dir: Option<&Path>) -> Self {
        let state_dir = state_dir.map(|folder| format!(" --state-dir {}", shell_word(folder)));
        let file_name = spec.file_name().filter(|name| *name != DEFAULT_SPEC).map(|name| shell_word(Path::new(name)));
        let is_default = spec.as_os_str() == DEFAULT_SPEC || (spec.starts_with(CONTROLS_FOLDER) && file_name.is_none());
        let on_node = spec.starts_with(CONTROLS_FOLDER).then(|| format!("{CONTROLS_FOLDER}/spec/{DEFAULT_SPEC}"));
        let editable_file = on_node.or_else(|| Some(spec.display().to_string()));
        let spec = (!is_default).then(|| format!(" {}", shell_word(spec)));
        let text = state_dir.into_iter().chain(spec).collect();
        Self { text, file_name: file_name.unwrap_or_default(), editable_file }
    }

    /// The end of each command.
    #[must_use]
    pub fn suffix(&self) -> &str {
        &self.text
    }

    /// The file that a user edits. On a node, that is not the stored version which `watch` reads.
    #[must_use]
    pub fn editable_file(&self) -> &str {
        self.editable_file.as_deref().unwrap_or(DEFAULT_SPEC)
    }

    /// The argument that a command needs in the folder of the spec. It can be empty.
    #[must_use]
    pub fn file_name(&self) -> &str {
        &self.file_name
    }

    /// The complete command line for `words`, such as `apply --yes`.
    pub fn command(&self, words: impl fmt::Display) -> String {
        format!("bricklayer {words}{}", self.text)
    }

    /// The command in backticks, for a message.
    #[must_use]
    pub fn suggest(&self, next: Next<'_>) -> String {
        format!("`{}`", self.command(next))
    }
}

/// Quotes `path` for a shell, unless it needs no quotes.
#[must_use]
pub fn shell_word(path: &Path) -> String {
    let path = path.display().to_string();
    let is_plain = |c: char| c.is_alphanumeric() || "/._-+@".contains(c);
    if path.chars().all(is_plain) { path } else { super::single_quoted(&path) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_suggested_command_has_the_spec_and_the_state_folder_unless_they_are_the_defaults() {
        let status = |spec: &str, state_dir: Option<&str>| {
            SpecArguments::of(Path::new(spec), state_dir.map(Path::new)).suggest(Next::Status)
        };
        assert_eq!(status("bricklayer.yaml", None), "`bricklayer status`");
        assert_eq!(status("my specs/db.yaml", None), "`bricklayer status 'my specs/db.yaml'`");
        assert_eq!(status("bricklayer.yaml", Some("/srv/my state")), "`bricklayer status --state-dir '/srv/my state'`");
        assert_eq!(status("db.yaml", Some("state")), "`bricklayer status --state-dir state db.yaml`");
    }
}
