//! `watch --listen`: who may read the status page and the metrics, and how they are encrypted.

use std::io::{self, Write};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use clap::Args;
use tempfile::NamedTempFile;
use tokio_rustls::TlsAcceptor;

use crate::cli::CliError;
use crate::cli::cluster::state_folder;
use crate::cli::commands::init::random_password;
use crate::model::SecretRef;
use crate::transport::read_secret;
use crate::watch::{self, Requests, Token};

#[derive(Debug, Args)]
pub(super) struct ListenArgs {
    /// Serve a status page, metrics and health checks at this address
    ///
    /// `/` shows the state of all clusters in a browser, and `/metrics` to Prometheus. `/healthz` succeeds while
    /// `watch` works, and `/readyz` once it has checked every cluster. No request runs a command on a node.
    #[arg(long, value_name = "ADDRESS:PORT")]
    pub(super) listen: Option<SocketAddr>,
    /// Read the token for the status page and the metrics from this file
    ///
    /// Clients send it as a bearer token or as a password. Only the owner may have access to the file. By default,
    /// `watch` creates `watch.token` in the state folder.
    #[arg(long, value_name = "FILE", requires = "listen")]
    token_file: Option<PathBuf>,
    /// Let every user of this machine read the status page and the metrics. This needs a loopback address
    #[arg(long, requires = "listen", conflicts_with = "token_file")]
    no_token: bool,
    /// Serve HTTPS with the key and the certificate in this PEM file
    ///
    /// Required if other machines can reach the address of `--listen`. Only the owner may have access to the file.
    #[arg(long, value_name = "FILE", requires = "listen")]
    certificate: Option<PathBuf>,
    /// Serve other machines without encryption, for example behind a proxy
    #[arg(long, requires = "listen", conflicts_with = "certificate")]
    no_tls: bool,
}

impl ListenArgs {
    /// Accepts requests if there is an address. `state` is the folder with the state of all clusters.
    pub(super) async fn requests(&self, state: &Path) -> Result<Requests, CliError> {
        let Some(address) = self.listen else { return Ok(Requests::none()) };
        self.refuse_leaks(address)?;
        let tls = self.certificate.as_deref().map(acceptor).transpose()?;
        let scheme = if tls.is_some() { "https" } else { "http" };
        let file = match &self.token_file {
            None if !self.no_token => Some(own_token(state)?),
            file => file.clone(),
        };
        let token = file.as_deref().map(|file| private_file("token", file)).transpose()?;
        let place =
            if self.token_file.is_some() { "the file of `--token-file`" } else { "`watch.token` in the state folder" };
        let password = format!("the token in {place}; the log of `watch` has its path");
        let (requests, address) = Requests::listen(address, token.map(|it| Token::new(it.trim(), &password)), tls)
            .await
            .map_err(|error| CliError::new(format!("cannot listen at {address}: {error}")))?;
        let login = file.map(|file| format!("; log in with any name, and the token in {}", file.display()));
        tracing::info!(
            target: "bricklayer::watch", what = "listens",
            "the status page is at {scheme}://{address}/ and the metrics are at /metrics{}", login.unwrap_or_default()
        );
        Ok(requests)
    }

    fn refuse_leaks(&self, address: SocketAddr) -> Result<(), CliError> {
        let refusal = |need| CliError::new(format!("other machines can reach {address}, so `--listen` needs {need}"));
        if address.ip().to_canonical().is_loopback() {
            Ok(())
        } else if self.no_token {
            Err(refusal("a token").hint("remove `--no-token`, or listen at 127.0.0.1"))
        } else if self.certificate.is_none() && !self.no_tls {
            Err(refusal("a certificate").hint("add `--certificate FILE`, or `--no-tls` if you trust the network"))
        } else {
            Ok(())
        }
    }
}

fn private_file(what: &str, file: &Path) -> Result<String, CliError> {
    read_secret(&SecretRef::File(file.to_owned()), Path::new(""))
        .map_err(|error| CliError::new(format!("cannot use the {what}: {error}")))
}

fn acceptor(file: &Path) -> Result<TlsAcceptor, CliError> {
    watch::tls_acceptor(private_file("certificate", file)?.as_bytes()).map_err(|error| {
        CliError::new(format!("cannot use the certificate in {}: {error}", file.display()))
            .hint("the file needs the key without a passphrase, the certificate, and those of its authorities")
    })
}

/// The file with the default token. It is created once, so that clients keep their access after a restart.
fn own_token(state: &Path) -> Result<PathBuf, CliError> {
    let file = state.join("watch.token");
    let create = || -> io::Result<()> {
        state_folder::create_private(state)?;
        let mut new = NamedTempFile::new_in(state)?;
        new.write_all(random_password().as_bytes())?;
        new.as_file().sync_all()?;
        Ok(new.persist_noclobber(&file).map(drop)?)
    };
    match create() {
        Err(error) if !file.exists() => Err(CliError::new(format!("cannot create {}: {error}", file.display()))
            .hint("name a file of your own with `--token-file`")),
        _ => Ok(file),
    }
}
