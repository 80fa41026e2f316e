//! Answers HTTP requests for the status page, metrics and probes while `watch` runs.
//!
//! The main loop of `watch` creates the answers, so a probe succeeds only while that loop is alive. Connections run on
//! other threads: a slow client delays neither the loop nor a reconcile.
//!
//! # Guarantees
//! - No request runs a command on a node.
//! - Only probes need no token, because they reveal nothing, and Kubernetes sends none.
//! - Open status pages cannot use up the connections for metrics and probes.

use std::convert::Infallible;
use std::hint::black_box;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::body::Body;
use axum::extract::{Request, State};
use axum::http::header::{
    AUTHORIZATION, CACHE_CONTROL, CONTENT_SECURITY_POLICY, CONTENT_TYPE, HOST, HeaderMap, WWW_AUTHENTICATE,
    X_CONTENT_TYPE_OPTIONS,
};
use axum::http::uri::Authority;
use axum::http::{Method, StatusCode, Uri};
use axum::middleware::{self, Next};
use axum::response::{IntoResponse, Redirect, Response};
use axum::routing::any;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use futures::stream::{self, StreamExt};
use hyper::server::conn::http1;
use hyper::service::{Service as _, service_fn};
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::service::TowerToHyperService;
use sha2::{Digest, Sha256};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpListener;
use tokio::sync::{Notify, OwnedSemaphorePermit, Semaphore, mpsc, oneshot};
use tokio::time::{sleep, timeout};
use tokio_rustls::TlsAcceptor;

use crate::model::ClusterName;
use crate::view::metrics;
use crate::view::status_page::{ASSETS, StatusPage};

/// How many HTTP connections may be open. Others wait, so that clients cannot use up the file descriptors for ssh.
const MAX_CONNECTIONS: usize = 32;
/// How long a connection may take. Each one has a single request.
const CONNECTION_LIMIT: Duration = Duration::from_secs(10);
/// How long a client may take to send its request. Idle connections must not keep others from the probes.
const REQUEST_LIMIT: Duration = Duration::from_secs(2);
/// The pause after a connection could not be accepted, for example because too many files are open.
const ACCEPT_PAUSE: Duration = Duration::from_secs(1);
/// How many event streams may be open, in addition to the other connections.
const MAX_STREAMS: usize = 64;
/// How long a server-sent event stream stays open. Browsers then reconnect, and stalled clients are dropped.
const STREAM_LIMIT: Duration = Duration::from_secs(600);
/// The pause between two server-sent updates of a status page. An empty update shows that `watch` is alive.
const EVENT_PAUSE: Duration = Duration::from_secs(1);
const HTML: &str = "text/html; charset=utf-8";
const EVENTS: &str = "text/event-stream";
/// The `Content-Security-Policy` header. It forbids inline scripts, and everything from other hosts.
const POLICY: &str = "default-src 'self'; img-src 'self' data:; base-uri 'none'; form-action 'none'";

/// An HTTP endpoint whose content the main loop of `watch` creates.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Page {
    /// `/`: the status page that lists all clusters.
    Fleet,
    /// `/clusters/NAME`: the status page of one cluster.
    Cluster(ClusterName),
    Metrics,
    /// `/healthz`: succeeds while the main loop is alive.
    Health,
    /// `/readyz`: succeeds once every cluster has been reconciled.
    Readiness,
}

/// The response of the main loop of `watch` to an HTTP request.
#[derive(Debug)]
pub enum Content {
    Text(String),
    Status(StatusPage),
    /// The page for a cluster that no spec defines.
    NotWatched(StatusPage),
    /// `watch` is not ready, for this reason.
    Unavailable(&'static str),
}

/// An HTTP request that is passed to the main loop of `watch`, with the channel for the reply.
#[derive(Debug)]
pub struct PageRequest {
    pub page: Page,
    pub reply: oneshot::Sender<Content>,
}

/// The queue from which the main loop of `watch` receives HTTP requests.
#[derive(Debug)]
pub struct Requests(mpsc::Receiver<PageRequest>);

impl Requests {
    /// A queue that never yields a request, for `watch` without `--listen`.
    #[must_use]
    pub fn none() -> Self {
        Self(mpsc::channel(1).1)
    }

    /// Accepts requests at `address` until the returned value is dropped. Also returns the address with its actual
    /// port, which differs if the port is 0.
    ///
    /// # Errors
    /// If the address cannot be used.
    pub async fn listen(
        address: SocketAddr,
        token: Option<Token>,
        tls: Option<TlsAcceptor>,
    ) -> io::Result<(Self, SocketAddr)> {
        let listener = TcpListener::bind(address).await?;
        let address = listener.local_addr()?;
        let (sender, requests) = mpsc::channel(MAX_CONNECTIONS);
        let pages = Pages { requests: sender.clone(), streams: Arc::new(Semaphore::new(MAX_STREAMS)) };
        tokio::spawn(accept(listener, tls, routes(pages, token), sender));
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

/// Accepts connections until `requests` is closed. `axum::serve` would limit neither their number nor their duration.
async fn accept(listener: TcpListener, tls: Option<TlsAcceptor>, routes: Router, requests: mpsc::Sender<PageRequest>) {
    let connections = Arc::new(Semaphore::new(MAX_CONNECTIONS));
    while let Ok(permit) = Arc::clone(&connections).acquire_owned().await {
        let connection = tokio::select! {
            accepted = listener.accept() => accepted,
            () = requests.closed() => return,
        };
        let routes = routes.clone();
        match (connection, tls.clone()) {
            (Ok((connection, _)), None) => _ = tokio::spawn(serve(routes, connection, permit)),
            (Ok((connection, _)), Some(tls)) => {
                tokio::spawn(async move {
                    if let Some(connection) = super::tls::accept(&tls, connection).await {
                        serve(routes, connection, permit).await;
                    }
                });
            }
            (Err(error), _) => {
                tracing::warn!(target: "bricklayer::watch", %error, "cannot accept an HTTP connection");
                sleep(ACCEPT_PAUSE).await;
            }
        }
    }
}

/// Serves the single HTTP request of a connection. Connection errors are not logged.
async fn serve(routes: Router, connection: impl AsyncRead + AsyncWrite + Unpin, permit: OwnedSemaphorePermit) {
    let (routes, became_stream) = (TowerToHyperService::new(routes), Notify::new());
    let service = service_fn(async |request| {
        let response = routes.call(request).await?;
        if response.headers().get(CONTENT_TYPE).is_some_and(|kind| kind == EVENTS) {
            became_stream.notify_one();
        }
        Ok::<_, Infallible>(response)
    });
    let mut server = http1::Builder::new();
    server.timer(TokioTimer::new()).header_read_timeout(REQUEST_LIMIT).keep_alive(false);
    let mut serving = pin!(server.serve_connection(TokioIo::new(connection), service));
    tokio::select! {
        _ = timeout(CONNECTION_LIMIT, &mut serving) => return,
        () = became_stream.notified() => drop(permit),
    }
    let _ = timeout(STREAM_LIMIT, serving).await;
}

/// A layer applies to the routes above it, so the probes need no token.
fn routes(pages: Pages, token: Option<Token>) -> Router {
    let page = |page: Page| any(async move |State(pages): State<Pages>| pages.content(page).await);
    let assets = ASSETS.into_iter().fold(Router::new(), |routes, (path, content_type, content)| {
        routes.route(path, any(async move || response(StatusCode::OK, content_type, content)))
    });
    assets
        .route("/", any(async |State(pages): State<Pages>, uri: Uri| pages.status(Page::Fleet, &uri).await))
        .route("/clusters/{name}", any(cluster_page))
        .route("/clusters/{name}/", any(without_slash))
        .route("/metrics", page(Page::Metrics))
        .fallback(async || not_found())
        .layer(middleware::from_fn_with_state(token, require_token))
        .route("/healthz", page(Page::Health))
        .route("/readyz", page(Page::Readiness))
        .layer(middleware::from_fn(refuse_changes))
        .with_state(pages)
}

async fn refuse_changes(request: Request, next: Next) -> Response {
    if matches!(*request.method(), Method::GET | Method::HEAD) {
        next.run(request).await
    } else {
        text(StatusCode::METHOD_NOT_ALLOWED, "only GET and HEAD are allowed\n")
    }
}

async fn require_token(State(token): State<Option<Token>>, request: Request, next: Next) -> Response {
    match token {
        Some(token) if !token.is_in(request.headers()) => {
            let refusal = text(StatusCode::UNAUTHORIZED, token.refusal);
            ([(WWW_AUTHENTICATE, "Basic realm=\"bricklayer\"")], refusal).into_response()
        }
        None if names_other_host(request.headers()) => {
            text(StatusCode::MISDIRECTED_REQUEST, "without a token, use `localhost` or a loopback address\n")
        }
        _ => next.run(request).await,
    }
}

/// A web page can point its own host name at a loopback address, and then read the answers (DNS rebinding).
fn names_other_host(headers: &HeaderMap) -> bool {
    let is_local = |host: &str| {
        host.eq_ignore_ascii_case("localhost")
            || host.trim_matches(['[', ']']).parse().is_ok_and(|ip: IpAddr| ip.to_canonical().is_loopback())
    };
    headers.get(HOST).is_some_and(|host| !Authority::try_from(host.as_bytes()).is_ok_and(|it| is_local(it.host())))
}

async fn cluster_page(State(pages): State<Pages>, uri: Uri) -> Response {
    match cluster_name(uri.path()) {
        Some(name) => pages.status(Page::Cluster(name), &uri).await,
        None => not_found(),
    }
}

/// The links of a page are relative, so it cannot be served at both paths.
async fn without_slash(uri: Uri) -> Response {
    match cluster_name(uri.path().trim_end_matches('/')) {
        Some(name) => Redirect::temporary(&format!("../{name}")).into_response(),
        None => not_found(),
    }
}

fn cluster_name(path: &str) -> Option<ClusterName> {
    ClusterName::new(path.strip_prefix("/clusters/")?).ok()
}

/// Gets the content of pages from the main loop.
#[derive(Clone)]
struct Pages {
    requests: mpsc::Sender<PageRequest>,
    streams: Arc<Semaphore>,
}

impl Pages {
    async fn content(&self, page: Page) -> Response {
        match ask(&self.requests, page).await {
            Some(Content::Text(body)) => text(StatusCode::OK, body),
            Some(Content::Status(page)) => response(StatusCode::OK, HTML, page.document()),
            Some(Content::NotWatched(page)) => response(StatusCode::NOT_FOUND, HTML, page.document()),
            Some(Content::Unavailable(why)) => text(StatusCode::SERVICE_UNAVAILABLE, why),
            None => text(StatusCode::SERVICE_UNAVAILABLE, "bricklayer is stopping\n"),
        }
    }

    /// A status page, or its updates.
    async fn status(&self, page: Page, uri: &Uri) -> Response {
        if uri.query() == Some("events") { self.events(page) } else { self.content(page).await }
    }

    /// Streams server-sent events: first all parts of the page, then those that have changed.
    fn events(&self, page: Page) -> Response {
        let Ok(permit) = Arc::clone(&self.streams).try_acquire_owned() else {
            return text(StatusCode::SERVICE_UNAVAILABLE, "too many status pages are open\n");
        };
        let events = EventStream { requests: self.requests.clone(), page, shown: None, _permit: permit };
        let body = Body::from_stream(stream::unfold(events, EventStream::next).map(Ok::<_, Infallible>));
        // Without this header, nginx holds the events back.
        ([("x-accel-buffering", "no")], response(StatusCode::OK, EVENTS, body)).into_response()
    }
}

struct EventStream {
    requests: mpsc::Sender<PageRequest>,
    page: Page,
    /// The page as last sent to the browser. The next event contains only the differences from it.
    shown: Option<StatusPage>,
    _permit: OwnedSemaphorePermit,
}

impl EventStream {
    async fn next(mut self) -> Option<(String, Self)> {
        if self.shown.is_some() {
            sleep(EVENT_PAUSE).await;
        }
        let (Content::Status(page) | Content::NotWatched(page)) = ask(&self.requests, self.page.clone()).await? else {
            return None;
        };
        let event = page.event_since(&self.shown.unwrap_or_default());
        self.shown = Some(page);
        Some((event, self))
    }
}

/// Asks the main loop for the page. Returns `None` if it has ended.
async fn ask(requests: &mpsc::Sender<PageRequest>, page: Page) -> Option<Content> {
    let (reply, answer) = oneshot::channel();
    requests.send(PageRequest { page, reply }).await.ok()?;
    answer.await.ok()
}

fn not_found() -> Response {
    text(StatusCode::NOT_FOUND, "there are only /, /clusters/NAME, /metrics, /healthz and /readyz\n")
}

fn text(status: StatusCode, body: impl Into<Body>) -> Response {
    // This is plain text with the version of the format, which Prometheus needs.
    response(status, metrics::CONTENT_TYPE, body)
}

fn response(status: StatusCode, content_type: &'static str, body: impl Into<Body>) -> Response {
    let headers = [
        (CONTENT_TYPE, content_type),
        (CACHE_CONTROL, "no-store"),
        (CONTENT_SECURITY_POLICY, POLICY),
        (X_CONTENT_TYPE_OPTIONS, "nosniff"),
    ];
    (status, headers, body.into()).into_response()
}

/// The token that clients have to send.
#[derive(Clone)]
pub struct Token {
    hash: [u8; 32],
    refusal: String,
}

impl Token {
    /// `description` says to anybody without the token where to find it.
    #[must_use]
    pub fn new(token: &str, description: &str) -> Self {
        let refusal = format!(
            "The password is missing or wrong. Reload this page, and enter any user name.\nAs the password, enter \
             {description}.\n"
        );
        Self { hash: Sha256::digest(token).into(), refusal }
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

    /// Whether `token` is the expected one. Compares hashes in constant time, to prevent timing attacks.
    fn is(&self, token: &str) -> bool {
        let other: [u8; 32] = Sha256::digest(token).into();
        let difference = self.hash.iter().zip(other).fold(0, |difference, (a, b)| black_box(difference | (a ^ b)));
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
            Token::new("s3cret:x", "").is_in(&headers)
        };
        let basic = |credentials: &str| format!("Basic {}", BASE64.encode(credentials));
        assert!(is_accepted("Bearer s3cret:x") && is_accepted("bearer s3cret:x"));
        assert!(is_accepted(&basic("prometheus:s3cret:x")) && is_accepted(&basic(":s3cret:x")));
        for wrong in ["Bearer s3cret", "Bearer ", "s3cret:x", "Digest s3cret:x", "Basic s3cret:x", &basic("s3cret:x")] {
            assert!(!is_accepted(wrong), "{wrong}");
        }
        assert!(!Token::new("s3cret", "").is_in(&HeaderMap::new()));
    }
}
