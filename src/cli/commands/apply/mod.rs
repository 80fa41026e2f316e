//! `apply`: shows the plan, asks for approval, and changes the nodes until they match the spec.

mod folder;

use std::num::NonZeroUsize;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use clap::{Args, ValueEnum};

use super::plan::{self, PlanArgs, caption};
use crate::cli::change::ChangeArgs;
use crate::cli::cluster::session::for_each_cluster;
use crate::cli::cluster::specs::{self, read_with_secrets, refuse_several};
use crate::cli::{CliError, Exit, GlobalOptions, Interrupt, OutputFormat, saved_plan};
use crate::features::controls::program::{self, NodeSettings};
use crate::model::{Allow, Approval, Next, Plan, Report, Risk, Subject, SubjectKind, Verb, Verdict, Work, shell_word};
use crate::run::cluster::{ApplyRun, Cluster};
use crate::run::deadline::TimeLimit;
use crate::spec;
use crate::view::json::Document;
use crate::view::{RunView, StepStream, Ui, apply_report, count, outage_history, plan_text};

/// If `apply` had to wait for a node, it also prints the outages that ended at most this long before the run.
const RECENT: Duration = Duration::from_secs(120);

/// Change the cluster until it matches the spec
///
/// Shows the plan and asks for approval. Then it runs the steps of this plan, and observes the nodes again after each
/// round of steps. If more steps are needed, it shows them and asks again.
///
/// Steps that interrupt a service or delete data are blocked unless `--allow` permits them.
#[derive(Debug, Args)]
#[command(after_long_help = "\
Examples:
  bricklayer apply
  bricklayer apply --yes --allow disruptive clusters/db.yaml
  bricklayer apply --plan tonight.plan clusters/db.yaml
  bricklayer apply --parallel 20 --keep-going clusters/

Exit codes:
  0  The cluster is up to date
  1  Error
  2  Not finished: the time limit was reached, the run was interrupted, or more
     steps need your approval
  3  Only blocked changes remain. Each is printed with its reason.")]
#[command(mut_arg("yes", |arg| arg.alias("auto-approve").long_help(
    "Do not ask for approval. Required without a terminal\n\n\
     Without `--plan`, this also approves steps that turn out to be necessary later."
)))]
pub struct ApplyArgs {
    /// Also run steps with these risks, separated by commas
    #[arg(long, value_name = "RISKS", value_delimiter = ',')]
    allow: Vec<AllowedRisk>,
    /// Run only the steps of this plan, which `plan --out` has saved
    ///
    /// If the current plan differs from the saved one, nothing runs. With a plan from another version of bricklayer,
    /// safe steps also install the scripts and packages of this version.
    #[arg(long, value_name = "FILE", conflicts_with = "dry_run")]
    plan: Option<PathBuf>,
    /// How many clusters of a folder to change at the same time
    #[arg(long, value_name = "N", default_value = "8")]
    parallel: NonZeroUsize,
    /// Also start the other clusters of a folder after one of them has failed
    #[arg(long)]
    keep_going: bool,
    #[command(flatten)]
    options: ChangeArgs,
}

/// A risk that needs permission.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum AllowedRisk {
    /// An interruption that the spec does not ask for, or the removal of a running service
    Disruptive,
    /// The deletion of data, or of something that may be data. Formatting a disk counts too
    Destructive,
    /// The replacement of a spec on the nodes that your copy is not based on
    Overwrite,
}

pub fn allow(risks: &[AllowedRisk]) -> Allow {
    let risk = |allowed: &AllowedRisk| match allowed {
        AllowedRisk::Disruptive => Risk::Disruptive,
        AllowedRisk::Destructive => Risk::Destructive,
        AllowedRisk::Overwrite => Risk::Overwrite,
    };
    Allow(risks.iter().map(risk).collect())
}

/// The user's approval for one `apply`: whether to prompt, and which steps may run.
#[derive(Clone, Debug, Default)]
struct Consent {
    /// Whether to run without asking the user for approval.
    without_question: bool,
    /// The only steps that may run. `None` permits the plan that the user confirms, or all steps without a prompt.
    steps: Option<Approval>,
}

/// Applies the specs at the path.
pub async fn run(args: &ApplyArgs, ui: &mut Ui, global: &GlobalOptions) -> Result<Exit, CliError> {
    if args.options.dry_run {
        return plan::run(&PlanArgs::dry_run(args.options.output, args.options.path.clone()), ui, global).await;
    }
    if args.plan.is_some() {
        refuse_several(&args.options.path, "--plan")?;
    }
    let interrupt = Interrupt::listen()?;
    if spec::list(&args.options.path)?.specs.len() > 1 {
        let files = specs::files(ui, &args.options.path)?;
        return folder::run(args, ui, &files, global, &interrupt).await;
    }
    for_each_cluster(ui, &args.options.path, global, read_with_secrets, async |ui, cluster| {
        apply(args, ui, cluster, &interrupt).await
    })
    .await
}

/// Shows the plan for one cluster, asks for approval, runs the steps and prints the report.
async fn apply(
    args: &ApplyArgs,
    ui: &mut Ui,
    cluster: &mut dyn Cluster,
    interrupt: &Interrupt,
) -> Result<Exit, CliError> {
    let steps = match &args.plan {
        Some(file) => Some(saved_plan::approve(file, cluster).await?),
        None => None,
    };
    apply_with(args, Consent { without_question: args.options.yes, steps }, ui, cluster, interrupt).await
}

/// Plans and applies the changes of one cluster. Asks for approval of each plan, unless `consent` already gives it.
async fn apply_with(
    args: &ApplyArgs,
    consent: Consent,
    ui: &mut Ui,
    cluster: &mut dyn Cluster,
    interrupt: &Interrupt,
) -> Result<Exit, CliError> {
    if interrupt.is_requested() {
        return Ok(Exit::Differs);
    }
    let Consent { without_question, steps: approved } = consent;
    let started = Instant::now();
    let allow = allow(&args.allow);
    let mut rejected = "nothing was run\n";
    loop {
        let plan = cluster.plan(&allow).await;
        let label = cluster.label();
        if !plan.can_proceed() {
            let shown = plan_text::plan(&plan, &caption(cluster), ui.data_style());
            return report_without_run(args.options.output, ui, plan, label, &shown, started.elapsed());
        }
        // With `--yes`, the steps follow at once.
        let shown = if without_question {
            plan_text::head(&plan, label, ui.data_style())
        } else {
            plan_text::plan(&plan, &caption(cluster), ui.data_style()) + "\n"
        };
        args.options.show(ui, &shown)?;
        if !without_question && !ask_for_approval(args, ui, &plan, cluster)? {
            ui.message(rejected);
            return Ok(Exit::Differs);
        }
        // `--yes` without `--plan` also approves steps that the plan does not show yet.
        let approval = approved.clone().or_else(|| (!without_question).then(|| Approval::of(&plan)));
        let steps_to = if args.options.output == OutputFormat::Human { StepStream::Data } else { StepStream::Messages };
        let progress = RunView::on(ui, steps_to);
        let report =
            apply_with_progress(args.options.timeout, (ui, progress), cluster, (&allow, approval), interrupt).await?;
        print_report(args.options.output, ui, &report, label)?;
        let has_waited = plan.steps.iter().any(|step| matches!(step.work, Work::Wait(_)));
        if has_waited && args.options.output == OutputFormat::Human && report.verdict == Verdict::UpToDate {
            print_recent_outages(ui, cluster, report.took).await?;
        }
        if args.options.output == OutputFormat::Human && is_first_deployment(cluster, &report) {
            suggest_experiments(ui, cluster).await;
        }
        if let Some(hint) = page_hint(cluster, &report).filter(|_| args.options.output == OutputFormat::Human) {
            ui.hint(&hint);
        }
        if report.verdict != Verdict::Unfinished || !report.left.needs_approval() || interrupt.is_requested() {
            return Ok(exit_for(report.verdict));
        }
        if approved.is_some() || args.options.output == OutputFormat::Json {
            ui.hint(&format!(
                "run {} to review and approve the remaining steps",
                cluster.arguments().suggest(Next::Apply)
            ));
            return Ok(exit_for(report.verdict));
        }
        rejected = "no more steps were run\n";
    }
}

/// Where the status page is, if the run has just created the key of a real node.
fn page_hint(cluster: &dyn Cluster, report: &Report) -> Option<String> {
    let is_new = |node| {
        report.done.iter().any(|it| it.id == Subject::on(SubjectKind::Controls, "key", node).step_id(Verb::Create))
    };
    let (name, node) = cluster.spec().nodes.iter().find(|(name, _)| is_new(name) && cluster.label().is_none())?;
    let (settings, host) = (cluster.spec().controls_settings()?, node.management(name));
    let host = if host.contains(':') { format!("[{host}]") } else { host.to_owned() };
    let password =
        settings.password.as_ref().map_or(format!("{} there", program::path("password")), |it| format!("the {it}"));
    let port = NodeSettings::of(settings).port;
    Some(format!(
        "each node serves a status page, such as https://{host}:{port}/; log in with any name, and the password in {password}"
    ))
}

/// Whether the run has set up every node of a simulated cluster.
fn is_first_deployment(cluster: &dyn Cluster, report: &Report) -> bool {
    let is_new = |node| {
        let install = Subject::new(SubjectKind::Node, node).step_id(Verb::Install);
        report.done.iter().any(|done| done.id == install)
    };
    cluster.label().is_some() && report.verdict == Verdict::UpToDate && cluster.spec().nodes.keys().all(is_new)
}

/// Prints commands that show what the new cluster does when a node fails.
async fn suggest_experiments(ui: &mut Ui, cluster: &mut dyn Cluster) {
    let services = cluster.status().await.manager.map(|manager| manager.services).unwrap_or_default();
    let running = services.into_iter().find_map(|service| Some((service.name, service.owner?)));
    let first_node = cluster.spec().nodes.keys().next().map(ToString::to_string);
    let Some(node) = running.as_ref().map(|(_, owner)| owner.clone()).or(first_node) else { return };
    let command = |words: &str| cluster.arguments().command(words);
    let (cut, status) = (command(&format!("simulate cut {node}")), command("status"));
    let suggestions = match &running {
        Some((service, _)) if cluster.spec().has_fencing() => {
            let relocate = command(&format!("service relocate {service} --to {node}"));
            let is_slow = cluster.spec().watchdog_wait().is_some_and(|wait| wait.as_secs() > 30);
            let (time, pass) =
                if is_slow { ("three minutes", "simulate pass 3m") } else { ("a minute", "simulate pass 1m") };
            vec![
                (format!("Cut the power of {node}, where service {service} runs:"), cut),
                (format!("Skip {time}, in which the others take over:"), command(pass)),
                (format!("See service {service} on another node:"), status),
                (format!("Move it back to {node}:"), relocate),
            ]
        }
        _ => vec![
            (format!("Cut the power of {node}:"), cut),
            ("See how the cluster is:".to_owned(), status),
            (format!("Switch {node} on again:"), command(&format!("simulate boot {node}"))),
        ],
    };
    ui.message(&format!("\n{}", apply_report::suggestions(&suggestions, ui.message_style())));
}

/// Prints when a node was lost, fenced, healed and a member again, if that was recent.
async fn print_recent_outages(ui: &mut Ui, cluster: &mut dyn Cluster, took: Duration) -> Result<(), CliError> {
    let outages = outage_history::latest(&cluster.history().await, took + RECENT, ui.data_style());
    if !outages.is_empty() {
        ui.data(&format!("\n{outages}"))?;
    }
    Ok(())
}

/// Runs the reconcile loop and prints its progress. An interrupt waits for the running steps.
pub(crate) async fn apply_with_progress(
    timeout: TimeLimit,
    (ui, mut progress): (&mut Ui, RunView),
    cluster: &mut dyn Cluster,
    (allow, approval): (&Allow, Option<Approval>),
    interrupt: &Interrupt,
) -> Result<Report, CliError> {
    let _deferred = interrupt.defer();
    let mut events = |event| progress.print(ui, &event);
    let max_wait = Duration::MAX;
    let run = ApplyRun {
        allow,
        approval,
        exhausted: [].into(),
        timeout,
        max_wait,
        events: &mut events,
        stop: interrupt.stop(),
    };
    let report = cluster.apply(run).await;
    progress.end();
    report.map_err(CliError::new)
}

/// Prints the result for a plan in which no step can run.
fn report_without_run(
    output: OutputFormat,
    ui: &mut Ui,
    plan: Plan,
    label: Option<&'static str>,
    shown: &str,
    took: Duration,
) -> Result<Exit, CliError> {
    let verdict = if plan.is_empty() { Verdict::UpToDate } else { Verdict::Blocked };
    match output {
        OutputFormat::Human => ui.data(shown)?,
        OutputFormat::Json => {
            let report = Report { verdict, done: vec![], failed: vec![], left: plan, took };
            ui.data(&Document::new(&report, label).text())?;
        }
    }
    Ok(exit_for(verdict))
}

fn print_report(
    output: OutputFormat,
    ui: &mut Ui,
    report: &Report,
    label: Option<&'static str>,
) -> Result<(), CliError> {
    let text = match output {
        OutputFormat::Human => apply_report::report(report, label, ui.data_style()),
        OutputFormat::Json => Document::new(report, label).text(),
    };
    Ok(ui.data(&text)?)
}

fn ask_for_approval(args: &ApplyArgs, ui: &mut Ui, plan: &Plan, cluster: &dyn Cluster) -> Result<bool, CliError> {
    let name = plan_text::heading(plan.cluster.as_str(), cluster.label());
    let question = match plan.changes().count() {
        0 if plan.steps.iter().all(|it| it.is_stuck() || it.only_stores_spec()) => format!("Store the spec of {name}?"),
        0 if plan.is_up_to_date() => format!("Adopt {} of {name}?", count(plan.adopts().count(), "object")),
        0 => format!("Wait until {name} is up to date?"),
        1 => format!("Apply this change to {name}?"),
        n => format!("Apply these {} to {name}?", count(n, "change")),
    };
    let allow: Vec<String> = allow(&args.allow).0.iter().map(ToString::to_string).collect();
    let allow = if allow.is_empty() { String::new() } else { format!(" --allow {}", allow.join(",")) };
    let saved = args.plan.as_ref().map(|file| format!(" --plan {}", shell_word(file))).unwrap_or_default();
    let command = cluster.arguments().command(format_args!("apply --yes{allow}{saved}"));
    args.options.confirm(ui, &question, &format!("review the plan, then run `{command}`"))
}

pub(crate) fn exit_for(verdict: Verdict) -> Exit {
    match verdict {
        Verdict::UpToDate => Exit::Success,
        Verdict::Failed => Exit::Error,
        Verdict::Unfinished => Exit::Differs,
        Verdict::Blocked => Exit::Blocked,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cli::cluster::specs::testing::FakeCluster;
    use crate::model::StepState;
    use crate::view::plan_text::tests::plan_with_every_step_type;
    use crate::view::testing;

    fn options() -> ChangeArgs {
        let timeout = TimeLimit::Fixed(Duration::from_secs(600));
        ChangeArgs { yes: false, dry_run: false, timeout, output: OutputFormat::Human, path: "db.yaml".into() }
    }

    pub(crate) fn args() -> ApplyArgs {
        ApplyArgs { allow: vec![], plan: None, parallel: NonZeroUsize::MIN, keep_going: false, options: options() }
    }

    pub(crate) fn with_yes() -> ApplyArgs {
        ApplyArgs { options: ChangeArgs { yes: true, ..options() }, ..args() }
    }

    pub(crate) fn fake_cluster(plan: Plan) -> FakeCluster {
        FakeCluster { plan, verdict: Verdict::UpToDate, runs: 0 }
    }

    /// Applies `plan`. Returns the exit code, the number of runs and standard output.
    async fn apply_plan(
        args: &ApplyArgs,
        typed: Option<&'static str>,
        plan: Plan,
    ) -> (Result<Exit, CliError>, usize, String) {
        let (mut ui, out, _) = testing::ui(typed);
        let mut cluster = fake_cluster(plan);
        let exit = apply(args, &mut ui, &mut cluster, &Interrupt::without_signals()).await;
        (exit, cluster.runs, out.text())
    }

    #[tokio::test]
    async fn nothing_runs_without_approval() {
        let (exit, runs, _) = apply_plan(&args(), None, plan_with_every_step_type()).await;
        assert!(exit.is_err() && runs == 0);
        let (exit, runs, _) = apply_plan(&args(), Some("n\n"), plan_with_every_step_type()).await;
        assert_eq!((exit, runs), (Ok(Exit::Differs), 0));
        let (exit, runs, _) = apply_plan(&args(), Some("y\n"), plan_with_every_step_type()).await;
        assert_eq!((exit, runs), (Ok(Exit::Success), 1));
        let (exit, runs, _) = apply_plan(&with_yes(), None, plan_with_every_step_type()).await;
        assert_eq!((exit, runs), (Ok(Exit::Success), 1));
    }

    #[tokio::test]
    async fn if_all_changes_are_blocked_apply_does_not_ask_and_runs_nothing() {
        let mut plan = plan_with_every_step_type();
        plan.steps.retain(|step| matches!(step.state, StepState::Blocked | StepState::BlockedBy(_)));
        let (exit, runs, output) = apply_plan(&args(), None, plan.clone()).await;
        assert_eq!((exit, runs), (Ok(Exit::Blocked), 0));
        assert!(output.contains("node03 cannot be reached"), "{output}");
        plan.steps.clear();
        let options = ChangeArgs { output: OutputFormat::Json, ..options() };
        let (exit, runs, output) = apply_plan(&ApplyArgs { options, ..args() }, None, plan).await;
        assert_eq!((exit, runs), (Ok(Exit::Success), 0));
        assert!(output.contains(r#""verdict": "upToDate""#), "{output}");
    }

    #[tokio::test]
    async fn a_saved_plan_runs_only_if_the_current_plan_is_the_same() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("a.plan");
        std::fs::write(&file, Document::of_plan(&plan_with_every_step_type(), None).text()).unwrap();
        let args = ApplyArgs { plan: Some(file), ..with_yes() };
        let (exit, runs, _) = apply_plan(&args, None, plan_with_every_step_type()).await;
        assert_eq!((exit, runs), (Ok(Exit::Success), 1));
        let mut other = plan_with_every_step_type();
        other.steps.remove(0);
        let (exit, runs, _) = apply_plan(&args, None, other).await;
        assert!(exit.is_err() && runs == 0);
    }

    #[tokio::test]
    async fn steps_that_were_not_in_the_approved_plan_need_another_approval() {
        // Each run finds another step. Returns the number of runs and standard error.
        let apply_repeatedly = async |args: &ApplyArgs, typed| {
            let (mut ui, _, err) = testing::ui(typed);
            let mut cluster = FakeCluster { verdict: Verdict::Unfinished, ..fake_cluster(plan_with_every_step_type()) };
            let exit = apply(args, &mut ui, &mut cluster, &Interrupt::without_signals()).await;
            assert_eq!(exit, Ok(Exit::Differs));
            (cluster.runs, err.text())
        };
        assert!(apply_repeatedly(&args(), Some("y\nn\n")).await.1.ends_with("no more steps were run\n"));
        assert_eq!(apply_repeatedly(&args(), Some("y\ny\nn\n")).await.0, 2);

        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("a.plan");
        std::fs::write(&file, Document::of_plan(&plan_with_every_step_type(), None).text()).unwrap();
        let saved = ApplyArgs { plan: Some(file), ..with_yes() };
        let (runs, err) = apply_repeatedly(&saved, None).await;
        assert!(runs == 1 && err.contains("hint: run `bricklayer apply db.yaml` to review"), "{err}");
        let (runs, err) = apply_repeatedly(&with_yes(), None).await;
        assert!(runs == 1 && !err.contains("hint"), "{err}");
    }

    #[test]
    fn each_risk_needs_its_own_permission() {
        assert!(!allow(&[]).permits(Risk::Disruptive) && allow(&[]).permits(Risk::Safe));
        assert!(!allow(&[AllowedRisk::Destructive]).permits(Risk::Disruptive));
    }
}
