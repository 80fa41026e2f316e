//! The command line: parses the arguments, runs one command, and turns its result into an exit code.
//!
//! Each command has its own file with its arguments and a `run` function. The doc comments on arguments are the text of
//! `--help`.

mod change;
mod cluster;
mod commands;
mod error;
mod exit_code;
mod foreign_names;
mod help;
mod interrupt;
mod logging;
mod misplaced_names;
mod on_node;
mod options;
mod saved_plan;
mod spec_argument;
mod stored_files;

use std::ffi::OsString;
use std::process::ExitCode;

use clap::{CommandFactory, FromArgMatches, Parser, Subcommand};

use error::CliError;
use exit_code::Exit;
use foreign_names::{terraform_option, with_better_tips};
use interrupt::Interrupt;
use logging::TextLog;
use options::{GlobalOptions, LogFormat, OutputFormat};

#[cfg(feature = "simulator")]
use crate::cli::commands::simulate;
use crate::cli::commands::{
    apply, backup, bench, completions, drill, explain, fence, file, import, init, key, man, node, notify, plan, power,
    render, runbook, schema, service, snapshot, status, validate, versions, volume, watch,
};
use crate::model::{BUILD, RELEASE};
use crate::view::{Colour, Ui};

/// Deploy and operate highly available services on GlusterFS
///
/// You describe a cluster in a YAML file, the spec. bricklayer compares it with the nodes, shows what differs, and
/// changes the nodes step by step until they match the spec.
#[derive(Debug, Parser)]
#[command(name = "bricklayer", version, propagate_version = true, max_term_width = 80, after_long_help = FOOTER)]
struct Cli {
    #[command(flatten)]
    global: GlobalOptions,
    #[command(subcommand)]
    command: CliCommand,
}

const FOOTER: &str = "\
Try it on a simulated cluster, without real nodes:
  bricklayer init
  bricklayer apply --yes
  bricklayer status

Exit codes:
  0  Success: the cluster is up to date, or healthy (status)
  1  Error, for example wrong arguments or an invalid spec
  2  There are changes to apply (plan, --dry-run); the run is not finished
     (apply and commands such as `service enable`); the cluster is degraded or
     partly unreachable (status)
  3  Only blocked changes remain. Each is printed with its reason, such as an
     unreachable node or a missing `--allow`.
For a folder of specs, the worst result counts, in the order 1, 2, 3, 0.";

#[derive(Debug, Subcommand)]
enum CliCommand {
    Init(init::InitArgs),
    Import(import::ImportArgs),
    Render(render::RenderArgs),
    Validate(validate::ValidateArgs),
    Plan(plan::PlanArgs),
    Apply(apply::ApplyArgs),
    Watch(watch::WatchArgs),
    Status(status::StatusArgs),
    Service(service::ServiceArgs),
    Volume(volume::VolumeArgs),
    Node(node::NodeArgs),
    Cluster(power::ClusterArgs),
    Fence(fence::FenceArgs),
    Drill(drill::DrillArgs),
    Backup(backup::BackupArgs),
    Snapshot(snapshot::SnapshotArgs),
    File(file::FileArgs),
    Spec(versions::SpecArgs),
    Key(key::KeyArgs),
    Notify(notify::NotifyArgs),
    Bench(bench::BenchArgs),
    Runbook(runbook::RunbookArgs),
    #[cfg(feature = "simulator")]
    Simulate(simulate::SimulateArgs),
    Explain(explain::ExplainArgs),
    Schema(schema::SchemaArgs),
    Completions(completions::CompletionsArgs),
    Man(man::ManArgs),
    /// Print the version and the checksum of the sources, by which a node recognises its bricklayer
    #[command(hide = true)]
    Identify,
}

/// The clap definition of the command line, from which the reference in `docs/` is generated.
#[must_use]
pub fn commands() -> clap::Command {
    help::grouped(Cli::command())
}

/// Runs `bricklayer` with the arguments of this process.
#[must_use]
pub fn main() -> ExitCode {
    if completions::answer(std::env::args_os(), commands) {
        return ExitCode::SUCCESS;
    }
    ExitCode::from(main_with(std::env::args_os()).code())
}

fn main_with(args: impl IntoIterator<Item = OsString>) -> Exit {
    let args: Vec<OsString> = args.into_iter().map(terraform_option).collect();
    let parsed = commands().try_get_matches_from(&args).and_then(|matches| Cli::from_arg_matches(&matches));
    if let Some(error) = misplaced_names::find(Cli::command(), &args) {
        return error.print(&mut Ui::of_process(parsed.map_or(Colour::Auto, |cli| cli.global.color), false));
    }
    let mut cli = match parsed {
        Ok(cli) => cli,
        Err(error) => {
            return print_help_or_usage_error(&mut Ui::of_process(Colour::Auto, false), &with_better_tips(error));
        }
    };
    let mut ui = Ui::of_process(cli.global.color, cli.global.verbose > 0);
    // `watch` has no other output than its log.
    let is_watch = matches!(cli.command, CliCommand::Watch(_));
    if matches!(&cli.command, CliCommand::Watch(args) if args.options.output == OutputFormat::Json) {
        cli.global.log_format = LogFormat::Json;
    }
    let default_level = if is_watch { "warn,bricklayer::watch=info" } else { "warn" };
    let style = ui.message_style();
    let is_short = is_watch && ui.has_live_progress();
    let text_log = if is_short { TextLog::Short(style) } else { TextLog::Full { colour: style.colour } };
    logging::start(&cli.global, default_level, text_log);
    let global = &cli.global;
    let result = match cli.command {
        CliCommand::Init(args) => block_on(init::run(&args, &mut ui, global.state_dir.as_deref())),
        CliCommand::Import(args) => block_on(import::run(&args, &mut ui, global.state_dir.as_deref())),
        CliCommand::Render(args) => render::run(&args, &mut ui),
        CliCommand::Validate(args) => validate::run(&args, &mut ui),
        CliCommand::Plan(args) => block_on(plan::run(&args, &mut ui, global)),
        CliCommand::Apply(args) => block_on(apply::run(&args, &mut ui, global)),
        CliCommand::Watch(args) => block_on(watch::run(&args, global)),
        CliCommand::Status(args) => block_on(status::run(&args, &mut ui, global)),
        CliCommand::Service(args) => block_on(service::run(&args, &mut ui, global)),
        CliCommand::Volume(args) => block_on(volume::run(&args, &mut ui, global)),
        CliCommand::Node(args) => block_on(node::run(&args, &mut ui, global)),
        CliCommand::Cluster(args) => block_on(power::run(&args, &mut ui, global)),
        CliCommand::Fence(args) => block_on(fence::run(&args, &mut ui, global)),
        CliCommand::Drill(args) => block_on(drill::run(&args, &mut ui, global)),
        CliCommand::Snapshot(args) => block_on(snapshot::run(&args, &mut ui, global)),
        CliCommand::Backup(args) => block_on(backup::run(&args, &mut ui, global)),
        CliCommand::File(args) => block_on(file::run(&args, &mut ui, global)),
        CliCommand::Notify(args) => block_on(notify::run(&args, &mut ui, global)),
        CliCommand::Spec(args) => block_on(versions::run(&args, &mut ui, global)),
        CliCommand::Key(args) => block_on(key::run(&args, &mut ui, global)),
        CliCommand::Bench(args) => block_on(bench::run(&args, &mut ui, global)),
        CliCommand::Runbook(args) => runbook::run(&args, &mut ui),
        #[cfg(feature = "simulator")]
        CliCommand::Simulate(args) => simulate::run(&args, &mut ui, global),
        CliCommand::Explain(args) => explain::run(&args, &mut ui),
        CliCommand::Schema(args) => schema::run(&args, &mut ui),
        CliCommand::Completions(args) => completions::run(&args, &mut ui, &Cli::command()),
        CliCommand::Man(args) => man::run(&args, &mut ui, Cli::command()),
        CliCommand::Identify => ui.data(&format!("{RELEASE} {BUILD}\n")).map(|()| Exit::Success).map_err(Into::into),
    };
    result.unwrap_or_else(|error| error.print(&mut ui))
}

/// Runs a command that connects to nodes. The runtime has its own threads, because a prompt blocks the main thread, and
/// signals must be handled meanwhile.
fn block_on(command: impl Future<Output = Result<Exit, CliError>>) -> Result<Exit, CliError> {
    let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build();
    runtime.map_err(|error| CliError::new(format!("cannot start threads: {error}")))?.block_on(command)
}

/// Prints help and version to standard output, and usage errors to standard error. A usage error exits with 1 like any
/// other error. clap would exit with 2, which has another meaning here.
fn print_help_or_usage_error(ui: &mut Ui, error: &clap::Error) -> Exit {
    let text = error.render();
    if error.use_stderr() {
        let text = if ui.message_style().colour { text.ansi().to_string() } else { text.to_string() };
        ui.message(&text);
        return Exit::Error;
    }
    let text = if ui.data_style().colour { text.ansi().to_string() } else { text.to_string() };
    match ui.data(&text) {
        Ok(()) => Exit::Success,
        Err(error) => CliError::from(error).print(ui),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::view::testing;

    /// Parses arguments that run no command. Returns the exit code, standard output and standard error.
    fn parse_and_print(args: &[&str]) -> (Exit, String, String) {
        let (mut ui, out, err) = testing::ui(None);
        let error = with_better_tips(Cli::try_parse_from(args).unwrap_err());
        (print_help_or_usage_error(&mut ui, &error), out.text(), err.text())
    }

    #[test]
    fn clap_accepts_the_definition_of_the_command_line() {
        Cli::command().debug_assert();
    }

    #[test]
    fn a_usage_error_exits_with_1_and_help_with_0() {
        let (exit, out, err) = parse_and_print(&["bricklayer", "lay"]);
        assert!(exit == Exit::Error && out.is_empty() && err.starts_with("error:"), "{err}");
        let (exit, out, err) = parse_and_print(&["bricklayer", "--help"]);
        assert!(exit == Exit::Success && out.contains("Exit codes:") && err.is_empty(), "{err}");
        let (_, _, err) = parse_and_print(&["bricklayer", "node", "drain", "node01", "--now"]);
        assert!(err.contains("unexpected argument '--now'") && !err.contains("tip:"), "{err}");
        let (_, _, err) = parse_and_print(&["bricklayer", "apply", "--alow", "disruptive"]);
        assert!(err.contains("a similar argument exists: '--allow'"), "{err}");
    }

    #[test]
    fn habits_of_other_tools_work() {
        for args in [
            &["plan", "-f", "db.yaml"][..],
            &["plan", "-out=db.plan", "db.yaml"],
            &["plan", "-out", "db.plan", "-"],
            &["apply", "--dry-run", "-f", "-"],
            &["apply", "-auto-approve"],
            &["validate", "-f", "db.yaml"],
            &["status", "--watch"],
            &["service", "list", "-o", "json"],
            &["service", "start", "db"],
            &["service", "stop", "db"],
            &["service", "move", "db", "--to", "node02"],
            &["service", "enable", "db", "-f", "db.yaml"],
        ] {
            let args = ["bricklayer"].iter().chain(args).map(|arg| terraform_option(arg.into()));
            assert!(Cli::try_parse_from(args.clone()).is_ok(), "{:?}", args.collect::<Vec<_>>());
        }
        let (_, _, err) = parse_and_print(&["bricklayer", "describe", "service", "db"]);
        assert!(err.contains("the command 'status'") && !err.contains("similar"), "{err}");
        assert_eq!(terraform_option("-output".into()), "-output");
        assert!(Cli::try_parse_from(["bricklayer", "plan", "a.yaml", "-f", "b.yaml"]).is_err());
    }
}
