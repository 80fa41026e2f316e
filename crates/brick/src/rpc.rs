//! Remote procedure calls (RFC 5531) with GlusterFS's credentials.

use std::collections::BTreeMap;
use std::io::{self, BufReader, Read, Write};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, TcpStream};
use std::path::Path;
use std::sync::{Mutex, PoisonError, RwLock};
use std::time::{Duration, Instant};

use rustix::io::Errno;
use rustix::net::{self, AddressFamily, SocketFlags, SocketType, sockopt};
use rustls::{ClientConnection, StreamOwned};
use uuid::Uuid;

use crate::volfile::Translator;
use crate::xdr::{Decoder, encode};
use crate::{Error, GLUSTERD_PORT, Result, addresses_of, tls};

/// The number and the version of a program.
type Program = (u32, u32);
const PORT_MAP: Program = (34_123_456, 1);
const HANDSHAKE: Program = (14_398_633, 2);
pub(crate) const FILES: Program = (1_298_437, 400);

const LAST_FRAGMENT: u32 = 1 << 31;
const AUTH_GLUSTERFS_V3: u32 = 390_040;
/// Bricks let this process id use their reserved space, and show it their internal attributes. With any other internal
/// id, they serve one request at a time, and their idle threads spin meanwhile (`iot_schedule`).
const NO_ROOT_SQUASH_PID: i32 = -4;
const LONGEST_ANSWER: Duration = Duration::from_secs(120);
/// The wait for an answer of glusterd doubles with each attempt.
const FIRST_TIMEOUT: Duration = Duration::from_secs(8);

/// Each request that is on its way has a share.
static REQUESTS: RwLock<()> = RwLock::new(());

/// Waits for the answers to all requests of this process. No further one is sent while the result exists.
///
/// A brick serves requests in parallel. So one of a killed healer could take effect after the next healer has looked.
pub fn finish_requests() -> impl Sized {
    REQUESTS.write()
}

trait Stream: Read + Write + Send {}
impl<T: Read + Write + Send> Stream for T {}

pub(crate) struct Connection {
    /// `None` after a failure. A further request could still get a lock, but no reply.
    stream: Option<BufReader<Box<dyn Stream>>>,
    address: String,
    credentials: Vec<u8>,
    calls: u32,
    pub(crate) has_timed_out: bool,
}

/// The result of a call, which is not negative, and what follows the error number.
pub(crate) type Reply = (u32, Decoder);

impl Connection {
    /// Connects to the brick of a `protocol/client`.
    pub(crate) fn log_in(client: &Translator) -> Result<Self> {
        Self::try_log_in(client).map_err(|error| match error {
            Error::Refused(errno) => {
                let reason = if errno == Errno::NOTCONN { "it does not run".to_owned() } else { error.to_string() };
                Error::Link(format!("cannot use brick {}:{}: {reason}", client.host(), client.path()))
            }
            other => other,
        })
    }

    fn try_log_in(client: &Translator) -> Result<Self> {
        let port = Self::port_of(client)?;
        let (process, version) = (Uuid::new_v4().to_string(), FILES.0.to_string());
        let mut values = vec![("process-uuid", &*process), ("process-name", "lockstep")];
        values.extend([("fops-version", &*version), ("mgmt-version", "0")]);
        values.extend(
            ["remote-subvolume", "username", "password"].iter().filter_map(|&it| Some((it, client.option(it)?))),
        );
        // The handshake has an older encoding of dictionaries.
        let pairs = values.iter().fold(encode().length(values.len()), |pairs, (key, value)| {
            pairs.length(key.len()).length(value.len() + 1).raw(format!("{key}\0{value}\0").as_bytes())
        });
        let mut brick = Self::open(client, port, client.is_on("transport.socket.ssl-enabled"), LONGEST_ANSWER)?;
        brick.call(HANDSHAKE, 1, &[&encode().opaque(&pairs.0).0])?;
        Ok(brick)
    }

    /// With TLS, a busy glusterd sometimes fails to write an answer, and keeps the connection open. So this asks again.
    fn port_of(client: &Translator) -> Result<u16> {
        let (uses_tls, began) = (Path::new("/var/lib/glusterd/secure-access").exists(), Instant::now());
        loop {
            let timeout = FIRST_TIMEOUT + began.elapsed();
            let mut glusterd = Self::open(client, GLUSTERD_PORT, uses_tls, timeout)?;
            match glusterd.call(PORT_MAP, 1, &[&encode().opaque(client.path().as_bytes()).0]) {
                Err(_) if glusterd.has_timed_out && began.elapsed() < LONGEST_ANSWER => {}
                reply => return reply?.1.skip(4)?.u32()?.try_into().map_err(|_| Error::Refused(Errno::NOTCONN)),
            }
        }
    }

    /// `timeout` limits the wait for each answer.
    fn open(client: &Translator, port: u16, uses_tls: bool, timeout: Duration) -> Result<Self> {
        let address = format!("{} port {port}", client.host());
        let open = || -> std::result::Result<Box<dyn Stream>, Box<dyn std::error::Error>> {
            let host = address_of(client).ok_or("the name is unknown")?;
            let socket = connect(SocketAddr::new(host, port))?;
            if !uses_tls {
                socket.set_read_timeout(Some(timeout))?;
                return Ok(Box::new(socket));
            }
            let mut stream = StreamOwned::new(ClientConnection::new(tls::config(client)?, host.into())?, socket);
            stream.conn.complete_io(&mut stream.sock)?;
            stream.sock.set_read_timeout(Some(timeout))?;
            Ok(Box::new(stream))
        };
        let stream = open().map_err(|error| Error::Link(format!("cannot connect to {address}: {error}")))?;
        // The user is root, without further groups. The last part is the owner of this connection's locks.
        let owner =
            encode().u32(NO_ROOT_SQUASH_PID.cast_unsigned()).raw(&[0; 28]).opaque(&Uuid::new_v4().as_bytes()[8..]);
        let credentials = encode().u32(AUTH_GLUSTERFS_V3).opaque(&owner.0).u64(0).0;
        Ok(Self { stream: Some(BufReader::new(stream)), address, credentials, calls: 0, has_timed_out: false })
    }

    pub(crate) fn call(&mut self, program: Program, procedure: u32, arguments: &[&[u8]]) -> Result<Reply> {
        self.calls = self.calls % (LAST_FRAGMENT - 1) + 1;
        let header = encode().u32(self.calls).u32(0).u32(2).u32(program.0).u32(program.1).u32(procedure);
        let header = header.raw(&self.credentials).0;
        let mut start = encode().length(header.len() + arguments.iter().map(|it| it.len()).sum::<usize>()).raw(&header);
        start.0[0] |= LAST_FRAGMENT.to_be_bytes()[0];
        let message = arguments.iter().fold(start, |message, part| message.raw(part));

        let mut reply = self.exchange(&message.0).map_err(|error| {
            (self.stream, self.has_timed_out) = (None, error.kind() == io::ErrorKind::WouldBlock);
            Error::Link(format!("lost the connection to {}: {error}", self.address))
        })?;
        if reply.skip(8)?.take(16)? != [0; 16] {
            let address = &self.address;
            return Err(Error::Link(format!("{address} has rejected procedure {procedure} of program {}", program.0)));
        }
        match (reply.i32()?.try_into(), reply.i32()?) {
            (Ok(result), _) => Ok((result, reply)),
            (Err(_), number @ 1..4096) => Err(Error::Refused(Errno::from_raw_os_error(number))),
            // glusterd gives no reason if it has no port for a brick.
            (Err(_), _) => Err(Error::Refused(Errno::NOTCONN)),
        }
    }

    fn exchange(&mut self, message: &[u8]) -> io::Result<Decoder> {
        let stream = self.stream.as_mut().ok_or(io::ErrorKind::NotConnected)?;
        let _on_its_way = REQUESTS.read();
        stream.get_mut().write_all(message)?;
        stream.get_mut().flush()?;
        let start = encode().u32(self.calls).u32(1).0;
        loop {
            // A server also sends notifications.
            let reply = receive(stream)?;
            if reply.starts_with(&start) {
                return Ok(Decoder::new(reply));
            }
        }
    }
}

fn receive(stream: &mut impl Read) -> io::Result<Vec<u8>> {
    let mut data = Vec::new();
    loop {
        let mut header = [0; 4];
        stream.read_exact(&mut header)?;
        let (header, start) = (u32::from_be_bytes(header), data.len());
        data.resize(start + (header & !LAST_FRAGMENT) as usize, 0);
        stream.read_exact(&mut data[start..])?;
        if header & LAST_FRAGMENT != 0 {
            return Ok(data);
        }
    }
}

/// Each thread of a process has connections of its own, so they share the answer.
fn address_of(client: &Translator) -> Option<IpAddr> {
    static KNOWN: Mutex<BTreeMap<String, IpAddr>> = Mutex::new(BTreeMap::new());
    let mut known = KNOWN.lock().unwrap_or_else(PoisonError::into_inner);
    if !known.contains_key(client.host()) {
        let database = if client.option("transport.address-family") == Some("inet6") { "ahostsv6" } else { "ahostsv4" };
        known.insert(client.host().to_owned(), *addresses_of(database, client.host()).first()?);
    }
    known.get(client.host()).copied()
}

fn connect(address: SocketAddr) -> io::Result<TcpStream> {
    let (family, any) = match address {
        SocketAddr::V4(_) => (AddressFamily::INET, IpAddr::from(Ipv4Addr::UNSPECIFIED)),
        SocketAddr::V6(_) => (AddressFamily::INET6, IpAddr::from(Ipv6Addr::UNSPECIFIED)),
    };
    let socket = net::socket_with(family, SocketType::STREAM, SocketFlags::CLOEXEC, None)?;
    // A server with `allow-insecure` off accepts only a privileged port.
    (701..1024).rev().any(|port| net::bind(&socket, &SocketAddr::new(any, port)).is_ok());
    // The service may be waiting for a lock of this process, so a lost link must end it within seconds.
    sockopt::set_socket_keepalive(&socket, true)?;
    sockopt::set_tcp_keepidle(&socket, Duration::from_secs(1))?;
    sockopt::set_tcp_keepintvl(&socket, Duration::from_secs(1))?;
    sockopt::set_tcp_user_timeout(&socket, 4000)?;
    // The kernel must not go on sending the requests of a process that was killed.
    sockopt::set_socket_linger(&socket, Some(Duration::ZERO))?;
    let stream = TcpStream::from(socket);
    stream.set_nodelay(true)?;
    stream.set_read_timeout(Some(LONGEST_ANSWER))?;
    stream.set_write_timeout(Some(LONGEST_ANSWER))?;
    net::connect(&stream, &address)?;
    Ok(stream)
}
