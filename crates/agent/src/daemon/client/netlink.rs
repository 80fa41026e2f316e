//! Sends one request to the kernel (netlink(7)).

use rustix::net::{self, AddressFamily, Protocol, RecvFlags, SendFlags, SocketFlags, SocketType};

use crate::error::Result;

const HEADER_BYTES: usize = 16;
const REQUEST: u16 = 0x1;
const ERROR: u16 = 2;
const DONE: u16 = 3;

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Answers {
    One = 0,
    /// It only confirms the request.
    None = 0x4,
    All = 0x300,
}

/// Empty if `bytes` is too short.
pub fn field<const N: usize>(bytes: &[u8], at: usize) -> [u8; N] {
    bytes.get(at..).and_then(<[u8]>::first_chunk).copied().unwrap_or([0; N])
}

/// Returns the payload of each answer.
pub fn request(protocol: Protocol, kind: u16, answers: Answers, payload: &[u8]) -> Result<Vec<Vec<u8>>> {
    let socket = net::socket_with(AddressFamily::NETLINK, SocketType::RAW, SocketFlags::CLOEXEC, Some(protocol))?;
    let length = u32::try_from(HEADER_BYTES + payload.len()).unwrap_or_default();
    let header = [&length.to_ne_bytes()[..], &kind.to_ne_bytes(), &(REQUEST | answers as u16).to_ne_bytes(), &[0; 8]];
    net::send(&socket, &[&header.concat(), payload].concat(), SendFlags::empty())?;
    let (mut all, mut buffer) = (Vec::new(), vec![0; 1 << 15]);
    loop {
        let (length, _) = net::recv(&socket, &mut buffer[..], RecvFlags::empty())?;
        let mut rest = &buffer[..length];
        while let Some(payload) = rest.get(HEADER_BYTES..u32::from_ne_bytes(field(rest, 0)) as usize) {
            if matches!(u16::from_ne_bytes(field(rest, 4)), ERROR | DONE) {
                let number = -i32::from_ne_bytes(field(payload, 0));
                return if number > 0 { Err(std::io::Error::from_raw_os_error(number).into()) } else { Ok(all) };
            }
            all.push(payload.to_vec());
            rest = rest.get((HEADER_BYTES + payload.len()).next_multiple_of(4)..).unwrap_or_default();
        }
        if answers == Answers::One {
            return Ok(all);
        }
    }
}

/// Takes what follows the fixed part of a payload.
pub fn attribute(mut attributes: &[u8], wanted: u16) -> Option<&[u8]> {
    loop {
        let length = usize::from(u16::from_ne_bytes(field(attributes, 0)));
        let value = attributes.get(4..length)?;
        if u16::from_ne_bytes(field(attributes, 2)) == wanted {
            return Some(value);
        }
        attributes = attributes.get(length.next_multiple_of(4)..)?;
    }
}
