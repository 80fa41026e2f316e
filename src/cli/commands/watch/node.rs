//! `watch --on-node`, which the unit of the controls runs.
//!
//! A process is bound to the files that it has found at its start. When one of them changes, it ends its steps and
//! replaces itself. So no step has to restart it, and it never mixes two versions of the spec.

use std::fs;
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::time::Duration;

use crate::cli::cluster::session::OpenCluster;
use crate::cli::{CliError, Exit, Interrupt, on_node};
use crate::features::controls::program::{self, BINARY, NodeSettings, REPORTS, SIGNED_CERTIFICATE};
use crate::model::SecretRef;
use crate::run::cluster::Cluster;
use crate::transport::{read_secret, replace_process};
use crate::watch::{self, NodeRole, Requests, SystemTriggers, Token, WatchSettings};

const CHECK_FILES_EVERY: Duration = Duration::from_secs(2);

pub(super) async fn run(settings: WatchSettings, interrupt: &Interrupt) -> Result<Exit, CliError> {
    let at_start = stamp();
    let unusable = |error: std::io::Error| CliError::new(format!("cannot use the controls of this node: {error}"));
    let (file, site) = (on_node::applied_spec().map_err(unusable)?, on_node::site().map_err(unusable)?);
    let own = fs::read(program::path("settings")).and_then(|it| Ok(serde_json::from_slice::<NodeSettings>(&it)?));
    let NodeSettings { port, correct_drift } = own.map_err(unusable)?;
    let on_node = Some(NodeRole { node: site.node, report: Path::new(REPORTS).join("report") });
    let settings = WatchSettings { dry_run: !correct_drift, has_page: true, on_node, ..settings };
    let mut triggers = SystemTriggers::of(&file).map_err(unusable)?;
    let mut requests = serve(port).await;
    let open = |file: &Path, spec| -> Result<Box<dyn Cluster>, String> {
        Ok(Box::new(OpenCluster::for_watch(spec, file, None, true).map_err(|error| error.to_string())?))
    };
    let (end, ended) = tokio::sync::watch::channel(false);
    let end_when_outdated = async {
        let mut stop = interrupt.stop();
        while stamp() == at_start && tokio::time::timeout(CHECK_FILES_EVERY, stop.wait_for(|it| *it)).await.is_err() {}
        end.send_replace(true);
        std::future::pending::<()>().await;
    };
    tokio::select! {
        result = watch::run(&file, &settings, &open, &mut triggers, &mut requests, ended) => result?,
        () = end_when_outdated => {}
    }
    if interrupt.is_requested() {
        return Ok(Exit::Success);
    }
    Err(CliError::new(format!("cannot start {BINARY} again: {}", replace_process(BINARY))))
}

/// It changes when one of the files is replaced.
fn stamp() -> Vec<Option<(u64, i64, i64)>> {
    let own = ["current", "site", "settings", "password", "page.pem"].map(program::path);
    let paths = own.iter().map(String::as_str).chain([BINARY, SIGNED_CERTIFICATE]);
    paths.map(|path| fs::symlink_metadata(path).ok().map(|it| (it.ino(), it.mtime(), it.mtime_nsec()))).collect()
}

/// Drift is also corrected without a page. `status` reports why there is none.
async fn serve(port: u16) -> Requests {
    let report = Path::new(REPORTS).join("page");
    _ = fs::remove_file(&report);
    listen(port).await.unwrap_or_else(|why| {
        tracing::error!(target: "bricklayer::watch", "there is no status page: {why}");
        _ = fs::write(report, format!("page\t{why}\n"));
        Requests::none()
    })
}

async fn listen(port: u16) -> Result<Requests, String> {
    let password = read_secret(&SecretRef::File(program::path("password").into()), Path::new("/"));
    let password = password.map_err(|error| error.to_string())?;
    let pem = fs::read(SIGNED_CERTIFICATE).or_else(|_| fs::read(program::path("page.pem")));
    let tls = pem
        .and_then(|pem| watch::tls_acceptor(&pem))
        .map_err(|error| format!("its certificate is unusable: {error}"))?;
    let place = format!("root finds it in {} on each node", program::path("password"));
    let token = Token::new(password.trim(), &format!("the password of the status page; {place}"));
    let listen = |address| Requests::listen(SocketAddr::new(address, port), Some(token.clone()), Some(tls.clone()));
    // The first one also accepts IPv4, and fails on a node without IPv6.
    let listening = match listen(Ipv6Addr::UNSPECIFIED.into()).await {
        Err(_) => listen(Ipv4Addr::UNSPECIFIED.into()).await,
        listening => listening,
    };
    let (requests, _) =
        listening.map_err(|error| format!("cannot listen on port {port}: {error}; set another in `controls`"))?;
    tracing::info!(target: "bricklayer::watch", what = "listens", "the status page and the metrics are on port {port}, with TLS");
    Ok(requests)
}
