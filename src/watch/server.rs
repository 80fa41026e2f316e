//! Answers HTTP requests for metrics and probes while `watch` runs.
//!
//! The main loop of `watch` creates the answers, so a probe succeeds only while that loop is alive. Connections run on
//! other threads: a slow client delays neither the loop nor a reconcile.
//!
//! # Guarantees
//! - No request runs a command on a node.
//! - Metrics need the token, if there is one. Probes do not, because they reveal nothing, and Kubernetes sends none.

use std::hint::black_box;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use hyper::body::Incoming;
use hyper::header::{AUTHORIZATION, CONTENT_TYPE, HeaderMap, HeaderValue, WWW_AUTHENTICATE};
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Method, Response, StatusCode};
use hyper_util::rt::{TokioIo, TokioTimer};
use sha2::{Digest, Sha256};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{Semaphore, mpsc, oneshot};
use tokio::time::{sleep, timeout};

use crate::view::metrics;

/// How many connections may be open. Others wait, so that clients cannot use up the files that ssh needs.
const MAX_CONNECTIONS: usize = 32;
/// How long a connection may take. Each one has a single request.
const CONNECTION_LIMIT: Duration = Duration::from_secs(10);
/// How long a client may take to send its request. Idle connections must not keep others from the probes.
const REQUEST_LIMIT: Duration = Duration::from_secs(2);
/// The pause after a connection could not be accepted, for example because too many files are open.
const ACCEPT_PAUSE: Duration = Duration::from_secs(1);

/// A page that the main loop creates.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Page {
    Metrics,
    /// Whether the main loop is alive.
    Health,
    /// Whether every cluster has been reconciled once.
    Readiness,
}

/// A request for a page.
#[derive(Debug)]
pub struct PageRequest {
    pub page: Page,
    /// Receives the text of the page, or why `watch` is not ready.
    pub reply: oneshot::Sender<Result<String, String>>,
}

/// The requests of HTTP clients.
#[derive(Debug)]
pub struct Requests(mpsc::Receiver<PageRequest>);

impl Requests {
    /// No requests, for a `watch` that listens to no address.
    #[must_use]
    pub fn none() -> Self {
        Self(mpsc::channel(1).1)
    }

    /// Accepts requests at `address` until the returned value is dropped. Also returns the address with its actual port,
    /// which differs if the port is 0.
    ///
    /// # Errors
    /// If the address cannot be used.
    pub async fn listen(address: SocketAddr, token: Option<&str>) -> io::Result<(Self, SocketAddr)> {
        let listener = TcpListener::bind(address).await?;
        let address = listener.local_addr()?;
        let (sender, requests) = mpsc::channel(MAX_CONNECTIONS);
        tokio::spawn(accept(listener, Arc::new(Handler { token: token.map(Token::new), requests: sender })));
        Ok((Self(requests), address))
    }

    /// Waits for the next request. Never returns if none can come.
    pub async fn next(&mut self) -> PageRequest {
        match self.0.recv().await {
            Some(request) => request,
            None => std::future::pending().await,
        }
    }
}

async fn accept(listener: TcpListener, handler: Arc<Handler>) {
    let connections = Arc::new(Semaphore::new(MAX_CONNECTIONS));
    while let Ok(permit) = Arc::clone(&connections).acquire_owned().await {
        let connection = tokio::select! {
            accepted = listener.accept() => accepted,
            () = handler.requests.closed() => return,
        };
        match connection {
            Ok((connection, _)) => {
                let handler = Arc::clone(&handler);
                tokio::spawn(async move {
                    // If the connection fails, the client reports it.
                    let _ = timeout(CONNECTION_LIMIT, handler.serve(connection)).await;
                    drop(permit);
                });
            }
            Err(error) => {
                tracing::warn!(target: "bricklayer::watch", %error, "cannot accept an HTTP connection");
                sleep(ACCEPT_PAUSE).await;
            }
        }
    }
}

struct Handler {
    token: Option<Token>,
    requests: mpsc::Sender<PageRequest>,
}

impl Handler {
    async fn serve(&self, connection: TcpStream) -> hyper::Result<()> {
        let service = service_fn(async |request| Ok::<_, std::convert::Infallible>(self.respond(&request).await));
        let mut server = http1::Builder::new();
        server.timer(TokioTimer::new()).header_read_timeout(REQUEST_LIMIT).keep_alive(false);
        server.serve_connection(TokioIo::new(connection), service).await
    }

    async fn respond(&self, request: &hyper::Request<Incoming>) -> Response<String> {
        let page = match request.uri().path() {
            "/metrics" => Page::Metrics,
            "/healthz" => Page::Health,
            "/readyz" => Page::Readiness,
            _ => return text(StatusCode::NOT_FOUND, "there are only /metrics, /healthz and /readyz\n"),
        };
        if !matches!(*request.method(), Method::GET | Method::HEAD) {
            return text(StatusCode::METHOD_NOT_ALLOWED, "only GET and HEAD are allowed\n");
        }
        if page == Page::Metrics && !self.token.as_ref().is_none_or(|token| token.is_in(request.headers())) {
            let mut refusal = text(StatusCode::UNAUTHORIZED, "the token is missing or wrong\n");
            refusal.headers_mut().insert(WWW_AUTHENTICATE, HeaderValue::from_static("Basic realm=\"bricklayer\""));
            return refusal;
        }
        match self.ask(page).await {
            Some(Ok(body)) => text(StatusCode::OK, body),
            Some(Err(why)) => text(StatusCode::SERVICE_UNAVAILABLE, why),
            None => text(StatusCode::SERVICE_UNAVAILABLE, "bricklayer is stopping\n"),
        }
    }

    /// Asks the main loop for the page. Returns `None` if it has ended.
    async fn ask(&self, page: Page) -> Option<Result<String, String>> {
        let (reply, answer) = oneshot::channel();
        self.requests.send(PageRequest { page, reply }).await.ok()?;
        answer.await.ok()
    }
}

fn text(status: StatusCode, body: impl Into<String>) -> Response<String> {
    let mut response = Response::new(body.into());
    *response.status_mut() = status;
    // All pages are plain text, and Prometheus needs to know its version.
    response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static(metrics::CONTENT_TYPE));
    response
}

/// The hash of the token that clients have to send.
struct Token([u8; 32]);

impl Token {
    fn new(token: &str) -> Self {
        Self(Sha256::digest(token).into())
    }

    /// Whether the headers contain the token, as a bearer token or as a password with any user name.
    fn is_in(&self, headers: &HeaderMap) -> bool {
        let sent = headers.get(AUTHORIZATION).and_then(|header| header.to_str().ok()?.split_once(' '));
        sent.is_some_and(|(scheme, credentials)| match scheme.to_ascii_lowercase().as_str() {
            "bearer" => self.is(credentials.trim()),
            "basic" => password(credentials.trim()).is_some_and(|password| self.is(&password)),
            _ => false,
        })
    }

    /// Compares the hashes in constant time, so that the response time says nothing about the token.
    fn is(&self, token: &str) -> bool {
        let Self(other) = Self::new(token);
        let difference = self.0.iter().zip(other).fold(0, |difference, (a, b)| black_box(difference | (a ^ b)));
        difference == 0
    }
}

/// The password in the credentials `USER:PASSWORD`, which are encoded in Base64.
fn password(credentials: &str) -> Option<String> {
    let text = String::from_utf8(BASE64.decode(credentials).ok()?).ok()?;
    text.split_once(':').map(|(_, password)| password.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_token_is_accepted_as_a_bearer_token_and_as_a_password() {
        let is_accepted = |authorization: &str| {
            let headers = HeaderMap::from_iter([(AUTHORIZATION, authorization.parse().unwrap())]);
            Token::new("s3cret:x").is_in(&headers)
        };
        let basic = |credentials: &str| format!("Basic {}", BASE64.encode(credentials));
        assert!(is_accepted("Bearer s3cret:x") && is_accepted("bearer s3cret:x"));
        assert!(is_accepted(&basic("prometheus:s3cret:x")) && is_accepted(&basic(":s3cret:x")));
        for wrong in ["Bearer s3cret", "Bearer ", "s3cret:x", "Digest s3cret:x", "Basic s3cret:x", &basic("s3cret:x")] {
            assert!(!is_accepted(wrong), "{wrong}");
        }
        assert!(!Token::new("s3cret").is_in(&HeaderMap::new()));
    }
}
