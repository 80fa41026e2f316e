//! Keeps the addresses of the two hosts. Those that were found last stay, because a name server may fail together with
//! the peer.

use std::net::IpAddr;
use std::path::Path;
use std::thread::{self, JoinHandle};
use std::time::SystemTime;

use super::setup::{Addresses, Setup};
use crate::notes::Notes;

#[derive(Default)]
pub struct Resolver {
    search: Option<JoinHandle<()>>,
    /// The version of `/etc/hosts` at the last search.
    hosts: Option<SystemTime>,
}

fn notes_of(setup: &Setup) -> [(String, String); 2] {
    [("own", &setup.host), ("peer", &setup.peer_host)].map(|(side, host)| (format!("{side}.{host}"), host.clone()))
}

fn known(notes: &Notes, setup: &Setup) -> Addresses {
    let read = |(note, _): (String, String)| notes.read(note).split(' ').flat_map(str::parse).collect::<Vec<IpAddr>>();
    let [own, peer] = notes_of(setup).map(read);
    Addresses { own, peer }
}

impl Resolver {
    /// Returns the known addresses, and asks for them again if `is_in_doubt`. It waits for a name server only if that has
    /// never answered.
    pub fn addresses(&mut self, notes: &Notes, setup: &Setup, is_in_doubt: bool) -> Addresses {
        let before = known(notes, setup);
        let is_incomplete = before.own.is_empty() || before.peer.is_empty();
        let hosts = Path::new("/etc/hosts").metadata().and_then(|it| it.modified()).ok();
        if (is_in_doubt || is_incomplete || hosts != self.hosts)
            && self.search.as_ref().is_none_or(JoinHandle::is_finished)
        {
            self.hosts = hosts;
            let (notes, hosts) = (notes.clone(), notes_of(setup));
            self.search = Some(thread::spawn(move || {
                for (note, host) in hosts {
                    let found: Vec<String> =
                        brick::addresses_of("ahosts", &host).iter().map(ToString::to_string).collect();
                    _ = (!found.is_empty()).then(|| notes.write(note, found.join(" ")));
                }
            }));
        }
        self.search.take_if(|_| is_incomplete).map(JoinHandle::join).map_or(before, |_| known(notes, setup))
    }
}
