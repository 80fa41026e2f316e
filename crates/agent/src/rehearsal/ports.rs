//! Finds out whether a firewall of another node admits connections to a port on which nothing listens yet.

use std::io;
use std::net::SocketAddr;
use std::os::fd::OwnedFd;
use std::time::Duration;

use rustix::event::{PollFd, PollFlags, poll};
use rustix::io::Errno;
use rustix::net::sockopt::socket_error;
use rustix::net::{AddressFamily, RecvFlags, SocketFlags, SocketType, connect, recv, socket_with};

use crate::error::{Kind, Result};
use crate::system::time::{seconds, uptime};
use crate::system::{calls, say};

/// TCP repeats a lost request after a second.
const LIMIT: Duration = seconds(2);

/// Prints the targets that are blocked.
pub fn report(targets: &[&str]) -> Result<()> {
    let begin = |it: &&str| Ok(begin(it.parse().map_err(|error| Kind::Other.because(error))?).ok());
    let (sockets, deadline) = (targets.iter().map(begin).collect::<Result<Vec<_>>>()?, uptime() + LIMIT);
    for (target, socket) in targets.iter().zip(sockets) {
        if !socket.is_some_and(|it| is_reached(&it, deadline)) {
            say!("{target}");
        }
    }
    Ok(())
}

fn begin(target: SocketAddr) -> io::Result<OwnedFd> {
    let family = if target.is_ipv4() { AddressFamily::INET } else { AddressFamily::INET6 };
    let socket = socket_with(family, SocketType::STREAM, SocketFlags::NONBLOCK | SocketFlags::CLOEXEC, None)?;
    calls::keep_icmp_errors(&socket, target.is_ipv4())?;
    match connect(&socket, &target) {
        Ok(()) | Err(Errno::INPROGRESS) => Ok(socket),
        Err(errno) => Err(errno.into()),
    }
}

/// A node refuses an unused port with a reset, and a firewall usually with an ICMP message or with silence.
fn is_reached(socket: &OwnedFd, deadline: Duration) -> bool {
    let limit = deadline.saturating_sub(uptime()).try_into().ok();
    poll(&mut [PollFd::new(socket, PollFlags::OUT)], limit.as_ref()) == Ok(1)
        && matches!(socket_error(socket), Ok(Ok(()) | Err(Errno::CONNREFUSED | Errno::CONNRESET)))
        && recv(socket, &mut [0; 64], RecvFlags::ERRQUEUE).is_err()
}

#[cfg(test)]
mod tests {
    use std::net::TcpListener;

    use super::*;

    #[test]
    fn a_port_is_reached_with_and_without_a_listener() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let target = listener.local_addr().unwrap();
        assert!(is_reached(&begin(target).unwrap(), uptime() + LIMIT));
        drop(listener);
        assert!(is_reached(&begin(target).unwrap(), uptime() + LIMIT));
    }
}
