//! Reads and closes the TCP sockets of this node, as `ss` does (`sock_diag(7)`).

use std::net::{IpAddr, SocketAddr};
use std::path::PathBuf;
use std::time::Duration;

use brick::GLUSTERD_PORT;
use rustix::net::netlink::SOCK_DIAG;

use super::netlink::{self, Answers, field};
use crate::system::processes::Process;
use crate::system::time::millis;

const QUERY: u16 = 20;
const DESTROY: u16 = 21;
const IPV4: u8 = 2;
const IPV6: u8 = 10;
const TCP: u8 = 6;
const ESTABLISHED: u8 = 1;
/// All but the many that only wait for their end (`TIME_WAIT`).
const STATES: u32 = !(1 << 6);
const INFO_ATTRIBUTE: u16 = 2;
const GROUP_ATTRIBUTE: u16 = 21;

#[derive(Clone, Debug)]
pub struct Socket {
    family: u8,
    /// `struct inet_diag_sockid`
    id: [u8; 48],
    inode: u32,
    pub peer: SocketAddr,
    pub is_established: bool,
    /// The inode of its control group.
    pub group: Option<u64>,
    /// How often TCP has repeated its last packet.
    pub backoff: u8,
    pub since_sent: Duration,
    pub since_received: Duration,
}

fn request(kind: u16, answers: Answers, family: u8, id: &[u8; 48]) -> Vec<Socket> {
    let payload = [&[family, TCP, 1 << (INFO_ATTRIBUTE - 1), 0][..], &STATES.to_ne_bytes(), id].concat();
    netlink::request(SOCK_DIAG, kind, answers, &payload)
        .unwrap_or_default()
        .iter()
        .map(|it| Socket::parse(it))
        .collect()
}

pub fn all() -> Vec<Socket> {
    [IPV4, IPV6].into_iter().flat_map(|family| request(QUERY, Answers::All, family, &[0; 48])).collect()
}

/// Closes the connections that these bricks have accepted from these addresses.
pub fn close_accepted(bricks: &[Process], addresses: &[IpAddr]) {
    let open: Vec<PathBuf> =
        bricks.iter().flat_map(|brick| brick.descriptors().filter_map(|it| brick.target(it))).collect();
    let is_meant = |it: &&Socket| addresses.contains(&it.peer.ip()) && it.peer.port() != GLUSTERD_PORT;
    all()
        .iter()
        .filter(is_meant)
        .filter(|it| open.contains(&format!("socket:[{}]", it.inode).into()))
        .for_each(Socket::close);
}

impl Socket {
    /// Takes a `struct inet_diag_msg` with its attributes.
    fn parse(message: &[u8]) -> Self {
        let ([family, state], id) = (field(message, 0), field(message, 4));
        let address =
            if family == IPV4 { IpAddr::from(field::<4>(&id, 20)) } else { IpAddr::from(field::<16>(&id, 20)) };
        let attribute = |kind| netlink::attribute(message.get(72..)?, kind);
        // This is a `struct tcp_info`.
        let info = attribute(INFO_ATTRIBUTE).unwrap_or_default();
        let [since_sent, since_received] = [44, 52].map(|at| millis(u32::from_ne_bytes(field(info, at)).into()));
        Self {
            family,
            id,
            inode: u32::from_ne_bytes(field(message, 68)),
            peer: SocketAddr::new(address.to_canonical(), u16::from_be_bytes(field(&id, 2))),
            is_established: state == ESTABLISHED,
            group: attribute(GROUP_ATTRIBUTE).map(|it| u64::from_ne_bytes(field(it, 0))),
            backoff: field::<1>(info, 4)[0],
            since_sent,
            since_received,
        }
    }

    /// `None` if it is gone. This costs far less than a list of all sockets.
    pub fn read_again(&self) -> Option<Self> {
        request(QUERY, Answers::One, self.family, &self.id).pop()
    }

    pub fn close(&self) {
        request(DESTROY, Answers::None, self.family, &self.id);
    }
}

#[cfg(test)]
mod tests {
    use std::net::{TcpListener, TcpStream};

    use super::*;

    #[test]
    #[ignore = "needs a kernel with sock_diag"]
    fn a_connection_is_found_by_its_peer_and_is_not_established_after_its_end() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap();
        let stream = TcpStream::connect(address).unwrap();
        let socket = all().into_iter().find(|it| it.peer == address).unwrap();
        assert!(socket.group.is_some() && socket.read_again().is_some_and(|it| it.is_established && it.backoff == 0));
        drop(stream);
        assert!(!socket.read_again().is_some_and(|it| it.is_established));
    }
}
