//! `apply` for a folder with several specs: changes the clusters at the same time, and prints the output of each as one
//! block.

use std::cell::Cell;
use std::path::PathBuf;
use std::pin::pin;
use std::time::Instant;

use futures::stream::{self, Stream, StreamExt};

use super::{ApplyArgs, Consent, allow, apply_with, caption, report_without_run};
use crate::cli::change::declined;
use crate::cli::cluster::session::OpenCluster;
use crate::cli::cluster::specs::{read_with_secrets, refuse_duplicate};
use crate::cli::{CliError, Exit, GlobalOptions, Interrupt};
use crate::model::Approval;
use crate::run::cluster::Cluster;
use crate::spec;
use crate::view::{OutputBlock, Ui, count, plan_text};

/// A cluster to change, and what the user has approved.
type ApprovedCluster = (Box<dyn Cluster>, Consent);

/// Applies the specs in `files`. Asks for approval only once, after all plans.
pub(super) async fn run(
    args: &ApplyArgs,
    ui: &mut Ui,
    files: &[PathBuf],
    global: &GlobalOptions,
    interrupt: &Interrupt,
) -> Result<Exit, CliError> {
    let mut clusters: Vec<Box<dyn Cluster>> = Vec::new();
    // Of two files for one cluster, either can be the stale copy, so neither is applied.
    let defined: Vec<_> =
        files.iter().filter_map(|file| Some((file.clone(), spec::cluster_name(&spec::bytes(file).ok()?)?))).collect();
    for file in files {
        let opened = read_with_secrets(ui, file).and_then(|spec| {
            refuse_duplicate(file, &spec.cluster, &defined)?;
            OpenCluster::new(spec, file, global.state_dir.as_deref())
        });
        match opened {
            Ok(cluster) => clusters.push(Box::new(cluster)),
            Err(error) => _ = error.print(ui),
        }
    }
    let all_opened = clusters.len() == files.len();
    if !all_opened && !args.keep_going {
        let message = format!("{} cannot be used; nothing was run", count(files.len() - clusters.len(), "spec"));
        return Err(CliError::new(message).hint("to apply the others, add `--keep-going`"));
    }
    let exit = apply_all(args, ui, clusters, interrupt).await?;
    Ok(if all_opened { exit } else { Exit::Error })
}

async fn apply_all(
    args: &ApplyArgs,
    ui: &mut Ui,
    clusters: Vec<Box<dyn Cluster>>,
    interrupt: &Interrupt,
) -> Result<Exit, CliError> {
    if args.options.yes {
        let consent = Consent { without_question: true, steps: None };
        return change(args, ui, clusters.into_iter().map(|cluster| (cluster, consent.clone())), interrupt).await;
    }
    let styles = (ui.data_style(), ui.message_style());
    let plans = stream::iter(clusters).map(|cluster| async move {
        let (mut ui, block) = Ui::collecting(styles);
        (block, plan(args, &mut ui, cluster).await)
    });
    let (mut worst, mut approved) = (Exit::Success, Vec::new());
    for planned in print_blocks(ui, plans.buffered(args.parallel.get())).await? {
        match planned? {
            Planned::Done(exit) => worst = worst.max(exit),
            Planned::Ready(cluster, steps) => {
                approved.push((cluster, Consent { without_question: true, steps: Some(steps) }));
            }
        }
    }
    if approved.is_empty() {
        return Ok(worst);
    }
    let question = format!("Apply these plans to {}?", count(approved.len(), "cluster"));
    if !args.options.confirm(ui, &question, "review the plans, then run the command with `--yes`")? {
        return Ok(declined(ui));
    }
    Ok(worst.max(change(args, ui, approved, interrupt).await?))
}

/// The result of planning one cluster of the folder.
enum Planned {
    /// There is nothing that `apply` can run on this cluster, so its exit code is already known.
    Done(Exit),
    /// The cluster's plan has steps that can run once the user approves them.
    Ready(Box<dyn Cluster>, Approval),
}

/// Plans the changes of a cluster, and shows them.
async fn plan(args: &ApplyArgs, ui: &mut Ui, mut cluster: Box<dyn Cluster>) -> Result<Planned, CliError> {
    let started = Instant::now();
    let plan = cluster.plan(&allow(&args.allow)).await;
    let shown = plan_text::plan(&plan, &caption(cluster.as_ref()), ui.data_style());
    if !plan.can_proceed() {
        let label = cluster.label();
        cluster.close().await;
        let exit = report_without_run(args.options.output, ui, plan, label, &shown, started.elapsed())?;
        return Ok(Planned::Done(exit));
    }
    args.options.show(ui, &shown)?;
    Ok(Planned::Ready(cluster, Approval::of(&plan)))
}

/// Changes the clusters, up to `--parallel` at the same time.
async fn change(
    args: &ApplyArgs,
    ui: &mut Ui,
    clusters: impl IntoIterator<Item = ApprovedCluster>,
    interrupt: &Interrupt,
) -> Result<Exit, CliError> {
    let styles = (ui.data_style(), ui.message_style());
    let has_failed = &Cell::new(false);
    let runs = stream::iter(clusters).map(|(mut cluster, consent)| async move {
        let (mut ui, block) = Ui::collecting(styles);
        if has_failed.get() && !args.keep_going {
            return (block, None);
        }
        let exit = apply_with(args, consent, &mut ui, cluster.as_mut(), interrupt).await;
        let exit = exit.unwrap_or_else(|error| error.print(&mut ui));
        has_failed.set(has_failed.get() || exit == Exit::Error);
        cluster.close().await;
        (block, Some(exit))
    });
    let exits = print_blocks(ui, runs.buffer_unordered(args.parallel.get())).await?;
    let skipped = exits.iter().filter(|exit| exit.is_none()).count();
    if skipped > 0 {
        let skipped = count(skipped, "cluster");
        ui.hint(&format!("not started after the failure: {skipped}; to start the others anyway, add `--keep-going`"));
    }
    Ok(exits.into_iter().flatten().max().unwrap_or_default())
}

/// Prints the buffered output of each cluster as soon as it is complete, and returns the clusters' results.
async fn print_blocks<T>(ui: &mut Ui, blocks: impl Stream<Item = (OutputBlock, T)>) -> Result<Vec<T>, CliError> {
    let mut blocks = pin!(blocks);
    let (mut results, mut printed) = (Vec::new(), Ok(()));
    while let Some((block, result)) = blocks.next().await {
        if !results.is_empty() && !block.is_empty() {
            ui.message("\n");
        }
        // A full disk must not end the runs of the other clusters in the middle of a step.
        printed = printed.and_then(|()| ui.print(&block));
        results.push(result);
    }
    printed?;
    Ok(results)
}

#[cfg(test)]
mod tests {
    use std::num::NonZeroUsize;

    use super::*;
    use crate::cli::commands::apply::tests::{args, fake_cluster, with_yes};
    use crate::model::{ClusterName, Verdict};
    use crate::view::plan_text::tests::plan_with_every_step_type;
    use crate::view::testing;

    /// Applies four clusters, of which the second one fails. Returns the exit code, standard output and standard error.
    async fn apply_four(args: ApplyArgs, typed: Option<&'static str>) -> (Result<Exit, CliError>, String, String) {
        let cluster = |name: &str| {
            let mut cluster = fake_cluster(plan_with_every_step_type());
            cluster.plan.cluster = ClusterName::new(name).unwrap();
            if name == "c2" {
                cluster.verdict = Verdict::Failed;
            }
            Box::new(cluster) as Box<dyn Cluster>
        };
        let (mut ui, out, err) = testing::ui(typed);
        let clusters = ["c1", "c2", "c3", "c4"].map(cluster).into();
        let exit = apply_all(&args, &mut ui, clusters, &Interrupt::without_signals()).await;
        (exit, out.text(), err.text())
    }

    /// The clusters whose runs have printed a report.
    fn ran(out: &str) -> Vec<&str> {
        ["c1", "c2", "c3", "c4"].into_iter().filter(|name| out.contains(&format!("{name}: "))).collect()
    }

    #[tokio::test]
    async fn after_a_failure_no_other_cluster_starts_unless_the_user_wants_to_keep_going() {
        let (exit, out, err) = apply_four(with_yes(), None).await;
        assert_eq!((exit, ran(&out)), (Ok(Exit::Error), vec!["c1", "c2"]), "{out}");
        assert!(err.contains("not started after the failure: 2 clusters"), "{err}");
        for parallel in [1, 3] {
            let parallel = NonZeroUsize::new(parallel).unwrap();
            let (exit, out, _) = apply_four(ApplyArgs { keep_going: true, parallel, ..with_yes() }, None).await;
            assert_eq!((exit, ran(&out)), (Ok(Exit::Error), vec!["c1", "c2", "c3", "c4"]), "{out}");
        }
    }

    #[tokio::test]
    async fn one_answer_approves_all_plans_or_none() {
        let (exit, _, err) = apply_four(args(), Some("n\n")).await;
        assert_eq!(exit, Ok(Exit::Differs));
        assert!(err.contains("Apply these plans to 4 clusters?") && err.ends_with("nothing was run\n"), "{err}");
        let (exit, _, err) = apply_four(ApplyArgs { keep_going: true, ..args() }, Some("y\n")).await;
        assert_eq!((exit, err.matches("[y/N]").count()), (Ok(Exit::Error), 1), "{err}");
        assert!(apply_four(args(), None).await.0.is_err(), "there is no terminal to answer at");
    }
}
