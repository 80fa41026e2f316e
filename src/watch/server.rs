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
use std::net::SocketAddr;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use futures::stream::{self, BoxStream, StreamExt};
use http_body_util::{Either, StreamBody};
use hyper::body::{Bytes, Frame, Incoming};
use hyper::header::{
    AUTHORIZATION, CACHE_CONTROL, CONTENT_SECURITY_POLICY, CONTENT_TYPE, HeaderMap, HeaderValue, WWW_AUTHENTICATE,
    X_CONTENT_TYPE_OPTIONS,
};
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Method, StatusCode};
use hyper_util::rt::{TokioIo, TokioTimer};
use sha2::{Digest, Sha256};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{Notify, OwnedSemaphorePermit, Semaphore, mpsc, oneshot};
use tokio::time::{sleep, timeout};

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
/// The `Content-Security-Policy` header. It forbids inline scripts, and everything from other hosts.
const POLICY: &str = "default-src 'self'; base-uri 'none'; form-action 'none'";

type Body = Either<String, StreamBody<BoxStream<'static, Result<Frame<Bytes>, Infallible>>>>;
type Response = hyper::Response<Body>;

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

impl Page {
    fn at(path: &str) -> Option<Self> {
        Some(match path {
            "/" => Self::Fleet,
            "/metrics" => Self::Metrics,
            "/healthz" => Self::Health,
            "/readyz" => Self::Readiness,
            _ => Self::Cluster(ClusterName::new(path.strip_prefix("/clusters/")?).ok()?),
        })
    }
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
    pub async fn listen(address: SocketAddr, token: Option<&str>) -> io::Result<(Self, SocketAddr)> {
        let listener = TcpListener::bind(address).await?;
        let address = listener.local_addr()?;
        let (sender, requests) = mpsc::channel(MAX_CONNECTIONS);
        let streams = Arc::new(Semaphore::new(MAX_STREAMS));
        tokio::spawn(accept(listener, Arc::new(Handler { token: token.map(Token::new), requests: sender, streams })));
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
            Ok((connection, _)) => _ = tokio::spawn(Arc::clone(&handler).serve(connection, permit)),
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
    streams: Arc<Semaphore>,
}

impl Handler {
    /// Serves the single HTTP request of a connection. Connection errors are not logged.
    async fn serve(self: Arc<Self>, connection: TcpStream, permit: OwnedSemaphorePermit) {
        let became_stream = Notify::new();
        let service = service_fn(async |request| {
            let response = self.respond(&request).await;
            if matches!(response.body(), Either::Right(_)) {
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

    async fn respond(&self, request: &hyper::Request<Incoming>) -> Response {
        if !matches!(*request.method(), Method::GET | Method::HEAD) {
            return text(StatusCode::METHOD_NOT_ALLOWED, "only GET and HEAD are allowed\n");
        }
        let page = Page::at(request.uri().path());
        let is_probe = matches!(page, Some(Page::Health | Page::Readiness));
        if !is_probe && !self.token.as_ref().is_none_or(|token| token.is_in(request.headers())) {
            let mut refusal = text(StatusCode::UNAUTHORIZED, "the token is missing or wrong\n");
            refusal.headers_mut().insert(WWW_AUTHENTICATE, HeaderValue::from_static("Basic realm=\"bricklayer\""));
            return refusal;
        }
        let Some(page) = page else { return asset(request.uri().path()) };
        if matches!(page, Page::Fleet | Page::Cluster(_)) && request.uri().query() == Some("events") {
            return self.events(page);
        }
        match ask(&self.requests, page).await {
            Some(Content::Text(body)) => text(StatusCode::OK, body),
            Some(Content::Status(page)) => response(StatusCode::OK, HTML, Either::Left(page.document())),
            Some(Content::NotWatched(page)) => response(StatusCode::NOT_FOUND, HTML, Either::Left(page.document())),
            Some(Content::Unavailable(why)) => text(StatusCode::SERVICE_UNAVAILABLE, why),
            None => text(StatusCode::SERVICE_UNAVAILABLE, "bricklayer is stopping\n"),
        }
    }

    /// Streams server-sent events: first all parts of the page, then those that have changed.
    fn events(&self, page: Page) -> Response {
        let Ok(permit) = Arc::clone(&self.streams).try_acquire_owned() else {
            return text(StatusCode::SERVICE_UNAVAILABLE, "too many status pages are open\n");
        };
        let events = EventStream { requests: self.requests.clone(), page, shown: None, _permit: permit };
        let frames = stream::unfold(events, EventStream::next).map(|event| Ok(Frame::data(event.into())));
        let mut response =
            response(StatusCode::OK, "text/event-stream", Either::Right(StreamBody::new(frames.boxed())));
        // Without this, nginx holds the events back.
        response.headers_mut().insert("x-accel-buffering", HeaderValue::from_static("no"));
        response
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

fn asset(path: &str) -> Response {
    match ASSETS.into_iter().find(|(known, ..)| *known == path) {
        Some((_, content_type, content)) => response(StatusCode::OK, content_type, Either::Left(content.to_owned())),
        None => text(StatusCode::NOT_FOUND, "there are only /, /clusters/NAME, /metrics, /healthz and /readyz\n"),
    }
}

fn text(status: StatusCode, body: impl Into<String>) -> Response {
    // This is plain text with the version of the format, which Prometheus needs.
    response(status, metrics::CONTENT_TYPE, Either::Left(body.into()))
}

fn response(status: StatusCode, content_type: &'static str, body: Body) -> Response {
    let mut response = Response::new(body);
    *response.status_mut() = status;
    let headers = [
        (CONTENT_TYPE, content_type),
        (CACHE_CONTROL, "no-store"),
        (CONTENT_SECURITY_POLICY, POLICY),
        (X_CONTENT_TYPE_OPTIONS, "nosniff"),
    ];
    response.headers_mut().extend(headers.map(|(name, value)| (name, HeaderValue::from_static(value))));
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

    /// Whether `token` is the expected one. Compares hashes in constant time, to prevent timing attacks.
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
