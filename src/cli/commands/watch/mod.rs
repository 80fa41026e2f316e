//! `watch`: keeps clusters up to date. The loop is in `src/watch`; this file runs it with the clusters of real specs.

mod listen;
mod node;

use std::num::NonZeroUsize;
use std::path::Path;
use std::time::Duration;

use clap::Args;
use jiff::Timestamp;

use super::apply::{AllowedRisk, allow};
use crate::cli::change::{ChangeArgs, time_limit};
use crate::cli::cluster::session::{OpenCluster, random};
use crate::cli::cluster::state_folder;
use crate::cli::options::parse_duration;
use crate::cli::{CliError, Exit, GlobalOptions, Interrupt};
use crate::input::STANDARD_INPUT;
use crate::run::cluster::Cluster;
use crate::view::status_page::ShellPlace;
use crate::watch::{self, SystemTriggers, WatchSettings};

/// Keep clusters up to date: check them regularly, and correct what differs from the specs
///
/// Checks each cluster at every interval, and immediately when its spec changes or on SIGHUP. Runs only safe steps,
/// unless `--allow` permits more. Other changes are logged as blocked. If a spec becomes invalid, its last valid
/// version remains in use.
///
/// Each event is logged once. On SIGTERM or Ctrl-C, `watch` finishes the running steps and exits.
#[derive(Debug, Args)]
#[command(after_long_help = "\
Examples:
  bricklayer watch
  bricklayer watch --interval 10s --allow disruptive clusters/
  bricklayer watch --dry-run --log-format json clusters/
  bricklayer watch --listen 127.0.0.1:9750 clusters/

Exit codes:
  0  Stopped by SIGTERM or Ctrl-C
  1  Error")]
#[command(mut_arg("timeout", time_limit("10m", "End each attempt to change a cluster after this time")))]
#[command(mut_arg("dry_run", |arg| arg.help("Only log what differs, and change nothing")))]
#[command(mut_arg("output", |arg| arg.help("With `json`, the same as `--log-format json`").hide_possible_values(true)))]
pub struct WatchArgs {
    /// How often to check each cluster, at most once per second
    #[arg(long, value_name = "TIME", default_value = "30s", value_parser = parse_interval)]
    interval: Duration,
    /// How many clusters to check, and how many to change, at the same time
    ///
    /// So that unreachable clusters delay no others, a check stops counting after one second. It does not count at all
    /// if a node did not answer the last time. The limit for changes always applies.
    #[arg(long, value_name = "N", default_value = "8")]
    parallel: NonZeroUsize,
    /// Also run steps with these risks, separated by commas
    #[arg(long, value_name = "RISKS", value_delimiter = ',')]
    allow: Vec<AllowedRisk>,
    #[command(flatten)]
    server: listen::ListenArgs,
    /// Run this shell command for each change of a cluster's health, of a node's reachability, and of a service's state
    ///
    /// The command gets the change as JSON on its standard input, and is killed after 30 s. See `docs/metrics.md`.
    #[arg(long, value_name = "COMMAND")]
    on_change: Option<String>,
    /// Run this shell command when an incident begins, for each further problem, and when all is well again
    ///
    /// The command gets the same JSON as that of `--on-change`.
    #[arg(long, value_name = "COMMAND")]
    on_incident: Option<String>,
    /// Watch the spec that this node has stored. The unit of the controls passes this
    #[arg(long, hide = true)]
    on_node: bool,
    #[command(flatten)]
    pub options: ChangeArgs,
}

fn parse_interval(text: &str) -> Result<Duration, String> {
    match parse_duration(text)? {
        interval if interval < Duration::from_secs(1) => Err("the interval must be at least `1s`".to_owned()),
        interval => Ok(interval),
    }
}

fn shell_place() -> ShellPlace {
    let host = std::fs::read_to_string("/proc/sys/kernel/hostname");
    let host = host.as_deref().map_or("the computer that serves this page", str::trim).to_owned();
    ShellPlace { host, folder: std::env::current_dir().unwrap_or_default().display().to_string() }
}

/// Watches the specs at the path until SIGTERM or Ctrl-C.
pub async fn run(args: &WatchArgs, global: &GlobalOptions) -> Result<Exit, CliError> {
    if args.options.path.as_os_str() == STANDARD_INPUT {
        return Err(CliError::new("`watch` reads its specs again and again, so it needs a file instead of `-`"));
    }
    let interrupt = Interrupt::listen()?;
    let _deferred = interrupt.defer();
    let settings = WatchSettings {
        interval: args.interval,
        allow: allow(&args.allow),
        dry_run: args.options.dry_run,
        timeout: args.options.timeout.duration(),
        parallel: args.parallel,
        seed: random(),
        now: Timestamp::now,
        has_page: args.server.listen.is_some(),
        shell: shell_place(),
        on_change: args.on_change.clone(),
        on_incident: args.on_incident.clone(),
        on_node: None,
    };
    if args.on_node {
        return node::run(settings, &interrupt).await;
    }
    let mut triggers = SystemTriggers::of(&args.options.path)
        .map_err(|error| CliError::new(format!("cannot listen for signals: {error}")))?;
    let (state_dir, path) = (global.state_dir.as_deref(), &args.options.path);
    let any_spec = if path.is_dir() { path.join("bricklayer.yaml") } else { path.to_path_buf() };
    let mut requests = args.server.requests(&state_folder::root(state_dir, &any_spec)).await?;
    let open = |file: &Path, spec| -> Result<Box<dyn Cluster>, String> {
        Ok(Box::new(OpenCluster::for_watch(spec, file, state_dir, false).map_err(|error| error.to_string())?))
    };
    watch::run(&args.options.path, &settings, &open, &mut triggers, &mut requests, interrupt.stop()).await?;
    Ok(Exit::Success)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_interval_below_one_second_is_refused() {
        assert_eq!(parse_interval("30s"), Ok(Duration::from_secs(30)));
        assert!(["0s", "500ms", "often"].iter().all(|text| parse_interval(text).is_err()));
    }
}
