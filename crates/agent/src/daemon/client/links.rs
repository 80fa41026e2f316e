//! Judges the connections of the service's client to the bricks.

use std::net::{IpAddr, TcpStream};

use brick::GLUSTERD_PORT;
use lockstep::{Brick, Current, Facts, Link, Peer, Phase};

use super::Client;
use super::sockets::Socket;
use crate::daemon::setup::Addresses;
use crate::system::mounts;
use crate::system::time::seconds;

/// The connections of the last round.
#[derive(Default)]
pub struct Links(Vec<Socket>);

/// TCP repeats a packet three times in 1.5 s. A brick's process that hangs still acknowledges the packets.
fn is_silent(socket: &Socket) -> bool {
    let is_unanswered = socket.since_sent >= seconds(5) && socket.since_sent < socket.since_received;
    socket.backoff >= 3 || (is_unanswered && socket.since_received >= seconds(20))
}

/// A new client asks the peer's glusterd for the ports of its bricks.
fn accepts_clients(addresses: &[IpAddr]) -> bool {
    addresses.iter().any(|it| TcpStream::connect_timeout(&(*it, GLUSTERD_PORT).into(), seconds(1)).is_ok())
}

impl Links {
    /// Sets `link` and `peer_link`, which follow from the other facts too.
    pub fn read(&mut self, client: &Client, addresses: &Addresses, facts: &mut Facts) {
        [facts.link, facts.peer_link] = match facts.client {
            Phase::Mounted => self.judge(client, &addresses.own),
            Phase::Waiting if facts.peer != Peer::Member || !accepts_clients(&addresses.peer) => {
                [Link::Ok, Link::Closed]
            }
            _ => [Link::Ok; 2],
        };
        // A failing disk with the only current replica stays in use, so that a resync can copy from it.
        let is_unusable = |brick, other, has_only_replica: bool| match brick {
            Brick::Down => true,
            Brick::Full => other == Brick::Up,
            Brick::Failing => other == Brick::Up && !has_only_replica,
            Brick::Up => false,
        };
        if is_unusable(facts.brick, facts.peer_brick, facts.current == Current::Me) {
            facts.link = Link::Closed;
        }
        if facts.peer == Peer::Member && is_unusable(facts.peer_brick, facts.brick, facts.current == Current::Peer) {
            facts.peer_link = Link::Closed;
        }
    }

    fn judge(&mut self, client: &Client, own: &[IpAddr]) -> [Link; 2] {
        let is_to_brick = |it: &Socket| it.is_established && it.peer.port() != GLUSTERD_PORT;
        self.0 = self.0.iter().filter_map(Socket::read_again).filter(is_to_brick).collect();
        if self.0.len() != 2 * client.sets() || client.processes.len() != 1 {
            self.0 = client.sockets().into_iter().filter(is_to_brick).collect();
        }
        [true, false].map(|is_own| {
            let side: Vec<&Socket> = self.0.iter().filter(|it| own.contains(&it.peer.ip()) == is_own).collect();
            if side.iter().any(|it| is_silent(it)) {
                Link::Silent
            // After an unmount, the client closes its connections itself. That must not cost a replica.
            } else if side.len() < client.sets() && mounts::has_volume_at(&client.mount_point) {
                Link::Closed
            } else {
                Link::Ok
            }
        })
    }
}
