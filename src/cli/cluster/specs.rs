//! The clusters that a command works on: reads their specs, and runs the command for each of them.

use std::path::{Path, PathBuf};

use super::secret_checks;
use crate::cli::{CliError, Exit, on_node};
use crate::desired::Spec;
use crate::model::{ClusterName, Located, Next, Severity, Source, SpecArguments, shell_word};
use crate::run::cluster::Cluster;
use crate::spec::{self, Listing, LoadedSpec};
use crate::view::{Ui, count, diagnostics};

/// Runs `command` for each spec at `path`, and returns the worst exit code. An error in one spec is printed, and the
/// others still run. If two specs define the same cluster, the second one is refused.
pub async fn for_each_spec(
    ui: &mut Ui,
    path: &Path,
    mut open: impl FnMut(&mut Ui, &Path) -> Result<Box<dyn Cluster>, CliError>,
    mut command: impl AsyncFnMut(&mut Ui, &mut dyn Cluster) -> Result<Exit, CliError>,
) -> Result<Exit, CliError> {
    let mut worst = Exit::Success;
    let mut defined: Vec<(PathBuf, ClusterName)> = Vec::new();
    for (index, file) in files(ui, path)?.iter().enumerate() {
        if index > 0 {
            ui.message("\n");
        }
        let opened = open(ui, file).and_then(|cluster| {
            refuse_duplicate(file, cluster.name(), &defined)?;
            defined.push((file.clone(), cluster.name().clone()));
            Ok(cluster)
        });
        let exit = match opened {
            Ok(mut cluster) => command(ui, cluster.as_mut()).await,
            Err(error) => Err(error),
        };
        worst = worst.max(exit.unwrap_or_else(|error| error.print(ui)));
    }
    Ok(worst)
}

/// How many skipped files of a folder are named.
const MAX_SKIPPED: usize = 20;

/// The specs at `path`. Warns about the files of a folder that look like specs and are skipped.
pub fn files(ui: &mut Ui, path: &Path) -> Result<Vec<PathBuf>, CliError> {
    let Listing { specs, skipped } = spec::list(path)?;
    for file in skipped.iter().take(MAX_SKIPPED) {
        ui.warning(&file.to_string());
    }
    if skipped.len() > MAX_SKIPPED {
        ui.warning(&format!("{} skipped in {}", count(skipped.len() - MAX_SKIPPED, "more file"), path.display()));
    }
    if specs.is_empty() {
        return Err(CliError::new(format!("there are no *.yaml files in `{}`", path.display())));
    }
    Ok(specs)
}

/// Returns an error if another file in `defined` already defines `cluster`.
pub fn refuse_duplicate(
    file: &Path,
    cluster: &ClusterName,
    defined: &[(PathBuf, ClusterName)],
) -> Result<(), CliError> {
    let others = defined.iter().filter(|(other, _)| other != file).map(|(other, name)| (other.as_path(), name));
    spec::check_only_spec_of(cluster, others).map_err(|duplicate| {
        CliError::new(format!("{} is refused: {duplicate}", file.display())).hint("define each cluster in one file")
    })
}

/// Reads the spec in `file` for a command that does not apply it. Its warnings are only counted.
pub fn read(ui: &mut Ui, file: &Path) -> Result<Spec, CliError> {
    let loaded = spec::load(file)?;
    let (name, findings) = (loaded.source.name.clone(), loaded.findings.len());
    let spec = accept(ui, file, loaded)?;
    if findings > 0 {
        let hint = format!("run {} to see details", SpecArguments::of(file, None).suggest(Next::Validate));
        ui.warning(&format!("{name} has {}; {hint}", count(findings, "warning")));
    }
    Ok(spec)
}

/// Reads the spec in `file`, and refuses it if one of its secrets cannot be read on this machine.
pub fn read_with_secrets(ui: &mut Ui, file: &Path) -> Result<Spec, CliError> {
    let mut loaded = spec::load(file)?;
    secret_checks::check(&mut loaded, file, Severity::Error);
    accept_with_warnings(ui, file, loaded)
}

/// Reads the spec in `file`, and refuses a password that `apply` would refuse.
pub fn read_for_plan(ui: &mut Ui, file: &Path) -> Result<Spec, CliError> {
    let mut loaded = spec::load(file)?;
    secret_checks::check_passwords(&mut loaded, file);
    accept_with_warnings(ui, file, loaded)
}

/// An error that only new objects have is printed as a warning, because the plan decides whether it blocks.
fn accept_with_warnings(ui: &mut Ui, file: &Path, loaded: LoadedSpec) -> Result<Spec, CliError> {
    let mut warnings = loaded.findings.clone();
    for warning in &mut warnings {
        warning.finding.severity = Severity::Warning;
    }
    let text = diagnostics::human(&loaded.source, &warnings, ui.message_style().colour);
    let spec = accept(ui, file, loaded)?;
    ui.message(&text);
    Ok(spec)
}

fn accept(ui: &mut Ui, file: &Path, loaded: LoadedSpec) -> Result<Spec, CliError> {
    let LoadedSpec { spec, source, findings } = loaded;
    let name = &source.name;
    let Some(spec) = spec else {
        if serde_json::from_str::<serde_json::Value>(&source.text).is_ok_and(|json| json["steps"].is_array()) {
            let hint = format!("to run its steps, give `apply` the spec and `--plan {}`", shell_word(file));
            return Err(CliError::new(format!("{name} is a saved plan, not a spec")).hint(hint));
        }
        show_errors(ui, &source, findings);
        let applied = on_node::has_spec(file).then(|| on_node::base(file)).flatten();
        let discard =
            applied.map(|it| format!("to go back to the applied spec, run `bricklayer spec restore --to {it}`"));
        return Err(discard
            .into_iter()
            .fold(CliError::new(format!("{name} is invalid, so nothing was run")), CliError::hint));
    };
    Ok(spec)
}

/// Prints why a spec is invalid. Its warnings are left out, because they would hide the errors.
pub fn show_errors(ui: &mut Ui, source: &Source, mut findings: Vec<Located>) {
    findings.retain(|located| located.finding.severity == Severity::Error);
    ui.message(&diagnostics::human(source, &findings, ui.message_style().colour));
}

/// The only spec at `path`, which can also be its folder. Returns an error if there are several.
pub fn single_spec(ui: &mut Ui, path: &Path) -> Result<PathBuf, CliError> {
    refuse_several(path, "this command")?;
    Ok(files(ui, path)?.remove(0))
}

/// Returns an error if `path` is a folder with several specs. `what` is the option or command that accepts only one.
pub fn refuse_several(path: &Path, what: &str) -> Result<(), CliError> {
    match spec::list(path)?.specs.len() {
        0 | 1 => Ok(()),
        n => Err(CliError::new(format!("{what} works with one spec, but {} contains {n}", path.display()))
            .hint("pass the path of one spec instead of the folder")),
    }
}

#[cfg(test)]
pub(crate) mod testing {
    //! A fake cluster for the tests of commands.

    use std::sync::LazyLock;
    use std::time::Duration;

    use futures::future::LocalBoxFuture;

    use super::*;
    use crate::model::{
        Allow, Cause, History, Plan, PlannedStep, Report, Request, Status, Step, StepState, Subject, SubjectKind, Verb,
        Verdict,
    };
    use crate::run::cluster::ApplyRun;

    /// A test cluster that always returns `plan` and `verdict`, and counts how often it is applied.
    pub struct FakeCluster {
        pub plan: Plan,
        pub verdict: Verdict,
        pub runs: usize,
    }

    /// A step that is blocked because it was not in the approved plan.
    fn unapproved_step() -> PlannedStep {
        let because = "it was not in the approved plan";
        let step = Step::blocked(
            &Subject::new(SubjectKind::Volume, "data01"),
            Verb::Start,
            "start it",
            Cause::NotApproved,
            because,
            "",
        );
        PlannedStep { step, state: StepState::Blocked }
    }

    impl Cluster for FakeCluster {
        fn name(&self) -> &ClusterName {
            &self.plan.cluster
        }
        fn label(&self) -> Option<&'static str> {
            None
        }
        fn spec(&self) -> &Spec {
            static SPEC: LazyLock<Spec> =
                LazyLock::new(|| spec::from_bytes("t", spec::three_nodes("c1").into_bytes()).spec.unwrap());
            &SPEC
        }
        fn state_folder(&self) -> &Path {
            unreachable!("no test of a command with a procedure uses this cluster")
        }

        fn arguments(&self) -> &SpecArguments {
            static ARGUMENTS: LazyLock<SpecArguments> = LazyLock::new(|| SpecArguments::of(Path::new("db.yaml"), None));
            &ARGUMENTS
        }
        fn replace_spec(&mut self, _: Spec) -> LocalBoxFuture<'_, Result<(), String>> {
            unreachable!("only `watch` replaces a spec")
        }
        fn request(&mut self, _: Request) {}
        fn plan<'a>(&'a mut self, _: &'a Allow) -> LocalBoxFuture<'a, Plan> {
            Box::pin(async { self.plan.clone() })
        }
        fn apply<'a>(&'a mut self, run: ApplyRun<'a>) -> LocalBoxFuture<'a, Result<Report, String>> {
            self.runs += 1;
            // An unsettled run has found another step that it needs.
            let steps = match (self.verdict, run.approval) {
                (Verdict::Unfinished, Some(_)) => vec![unapproved_step()],
                _ => vec![],
            };
            let left = Plan { steps, findings: vec![], ..self.plan.clone() };
            let report =
                Report { verdict: self.verdict, done: vec![], failed: vec![], left, took: Duration::from_secs(1) };
            Box::pin(async { Ok(report) })
        }
        fn status(&mut self) -> LocalBoxFuture<'_, Status> {
            Box::pin(async { self.take_status() })
        }
        fn take_status(&mut self) -> Status {
            crate::view::status::tests::degraded()
        }
        fn history(&mut self) -> LocalBoxFuture<'_, History> {
            Box::pin(async { crate::view::outage_history::tests::eventful() })
        }
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;
    use crate::model::Plan;
    use crate::view::testing;

    #[test]
    fn a_folder_with_several_specs_is_not_a_single_spec() {
        let folder = tempfile::tempdir().unwrap();
        for name in ["a.yaml", "b.yml"] {
            fs::write(folder.path().join(name), "").unwrap();
        }
        let (mut ui, ..) = testing::ui(None);
        assert!(single_spec(&mut ui, folder.path()).is_err());
        assert!(single_spec(&mut ui, &folder.path().join("a.yaml")).is_ok());
    }

    #[test]
    fn the_errors_of_an_invalid_spec_are_printed() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("a.yaml");
        let (mut ui, _, err) = testing::ui(None);
        fs::write(&file, "apiVersion: bricklayer/v1\nclutser: c1\n").unwrap();
        assert!(read(&mut ui, &file).is_err());
        assert!(err.text().contains("clutser: c1"), "{}", err.text());
        fs::write(&file, spec::three_nodes("c1")).unwrap();
        assert_eq!(read(&mut ui, &file).unwrap().cluster.as_str(), "c1");
    }

    #[test]
    fn apply_prints_the_warnings_that_other_commands_count() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("a.yaml");
        fs::write(&file, spec::three_nodes("c1").replace("network.ping-timeout", "network.ping-timout")).unwrap();
        let warning = spec::load(&file).unwrap().findings.remove(0).finding;
        let (mut ui, _, err) = testing::ui(None);
        read(&mut ui, &file).unwrap();
        assert!(err.text().contains("1 warning") && !err.text().contains(warning.code), "{}", err.text());
        read_with_secrets(&mut ui, &file).unwrap();
        assert!(err.text().contains(&format!("warning[{}]", warning.code)), "{}", err.text());
    }

    #[tokio::test]
    async fn one_invalid_spec_does_not_stop_the_others_and_the_worst_exit_code_is_returned() {
        let folder = tempfile::tempdir().unwrap();
        for name in ["a.yaml", "b.yaml", "c.yaml"] {
            fs::write(folder.path().join(name), "").unwrap();
        }
        let (mut ui, _, err) = testing::ui(None);
        let open = |_: &mut Ui, file: &Path| -> Result<Box<dyn Cluster>, CliError> {
            if file.ends_with("a.yaml") {
                return Err(CliError::new("a.yaml is invalid"));
            }
            Ok(Box::new(fake_cluster(file.file_stem().and_then(|name| name.to_str()).unwrap())))
        };
        let mut calls = 0;
        let exit = for_each_spec(&mut ui, folder.path(), open, async |_: &mut Ui, _: &mut dyn Cluster| {
            calls += 1;
            Ok(Exit::Blocked)
        });
        assert_eq!(exit.await, Ok(Exit::Error));
        assert_eq!(calls, 2);
        assert!(err.text().contains("error: a.yaml is invalid\n"));
    }

    fn fake_cluster(name: &str) -> super::testing::FakeCluster {
        let plan = Plan {
            cluster: ClusterName::new(name).unwrap(),
            ..crate::view::plan_text::tests::plan_with_every_step_type()
        };
        super::testing::FakeCluster { plan, verdict: crate::model::Verdict::UpToDate, runs: 0 }
    }

    #[tokio::test]
    async fn the_second_spec_of_a_cluster_is_refused() {
        let folder = tempfile::tempdir().unwrap();
        for name in ["a.yaml", "b.yaml"] {
            fs::write(folder.path().join(name), "").unwrap();
        }
        let (mut ui, _, err) = testing::ui(None);
        let open = |_: &mut Ui, _: &Path| Ok(Box::new(fake_cluster("c1")) as Box<dyn Cluster>);
        let mut calls = 0;
        let exit = for_each_spec(&mut ui, folder.path(), open, async |_: &mut Ui, _: &mut dyn Cluster| {
            calls += 1;
            Ok(Exit::Success)
        });
        assert_eq!((exit.await, calls), (Ok(Exit::Error), 1));
        // The position of the line breaks depends on the path of the temporary folder.
        let text = err.text().split_whitespace().collect::<Vec<_>>().join(" ");
        assert!(text.contains("cluster c1 is also defined in"), "{text}");
    }
}
