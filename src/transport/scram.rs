//! Hashes the passwords of `PostgreSQL` roles in the way that the server stores them: with SCRAM-SHA-256 (RFC 5802, RFC
//! 7677).
//!
//! The server accepts such a hash instead of the password, so the password never leaves this machine. The transport
//! creates the hash because only the transport reads secrets.

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use pbkdf2::hmac::{Hmac, KeyInit, Mac};
use pbkdf2::pbkdf2_hmac;
use sha2::{Digest, Sha256};

/// The default SCRAM iteration count of `PostgreSQL`.
const ITERATIONS: u32 = 4096;
/// The highest SCRAM iteration count accepted from a node. Without a limit, a node could keep this machine busy.
const MAX_ITERATIONS: u32 = 1_000_000;

/// Returns the hash of `password`. `stored` is the `ITERATIONS:SALT` of an existing hash to compare with. If it is
/// missing or invalid, the hash gets a new salt.
pub fn hash(password: &str, stored: Option<&str>) -> String {
    let (iterations, salt) = stored.and_then(parse).unwrap_or_else(|| (ITERATIONS, new_salt()));
    let mut salted = [0; 32];
    pbkdf2_hmac::<Sha256>(password.as_bytes(), &salt, iterations, &mut salted);
    let stored_key = Sha256::digest(hmac(&salted, "Client Key"));
    let server_key = hmac(&salted, "Server Key");
    let [salt, stored_key, server_key] =
        [&salt[..], &stored_key[..], &server_key[..]].map(|bytes| BASE64_STANDARD.encode(bytes));
    format!("SCRAM-SHA-256${iterations}:{salt}${stored_key}:{server_key}")
}

fn parse(stored: &str) -> Option<(u32, Vec<u8>)> {
    let (iterations, salt) = stored.split_once(':')?;
    let iterations = iterations.parse().ok().filter(|count| (1..=MAX_ITERATIONS).contains(count))?;
    Some((iterations, BASE64_STANDARD.decode(salt).ok()?))
}

fn new_salt() -> Vec<u8> {
    let mut salt = vec![0; 16];
    getrandom::fill(&mut salt).expect("up to 256 bytes never fail (getrandom(2))");
    salt
}

fn hmac(key: &[u8; 32], text: &str) -> [u8; 32] {
    let mut mac = Hmac::<Sha256>::new_from_slice(key).expect("HMAC takes keys of any length");
    mac.update(text.as_bytes());
    mac.finalize().into_bytes().into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_hash_is_the_same_as_in_postgresql() {
        // Created by PostgreSQL 15: `alter role app password 'hunter2'`.
        let stored = "SCRAM-SHA-256$4096:aGRUFMn+is0op0bhAz/ZIw==$GSMdL/JyRYjIK1M0xqcZidb7bCV0H7gl37zlWvXj8qU=:l/Ye8N2zt2CKaZgCj5Rhe8rLIO9plKPUufNYvezqoHs=";
        let salt = stored.split('$').nth(1);
        assert_eq!(hash("hunter2", salt), stored);
        assert_ne!(hash("hunter3", salt), stored);
    }

    #[test]
    fn a_hash_gets_a_new_salt_if_the_stored_one_is_missing_or_invalid() {
        let new = |stored| hash("hunter2", stored);
        assert_ne!(new(None), new(None));
        for invalid in ["4000000000:c2FsdA==", "0:c2FsdA==", "4096:?", "x"] {
            assert!(new(Some(invalid)).starts_with("SCRAM-SHA-256$4096:"), "{invalid}");
        }
    }
}
