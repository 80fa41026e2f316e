//! Identifies a run of bricklayer as the owner of its leases, and checks whether the owner of an old lease has ended.
//!
//! A run that was killed leaves its leases behind, and the next run would have to wait until they expire. On the
//! machine of the killed run, this module can tell that it has ended: the machine was not rebooted, the process
//! namespace is the same, and the process no longer exists.

use std::fs;

use rustix::io::Errno;
use rustix::process::{Pid, test_kill_process};

/// The ID under which this process holds leases: host name, boot ID, PID namespace, PID and the random number `run`.
pub(crate) fn owner(run: u64) -> String {
    format!("{}:{:08x}", process(std::process::id()), run & 0xffff_ffff)
}

/// Whether the lease holder `owner` was a process on this machine that has ended. If in doubt, returns `false`.
pub(crate) fn is_gone(owner: &str) -> bool {
    let Some((its_process, _)) = owner.rsplit_once(':') else { return false };
    let Some(id) = its_process.rsplit(':').next().and_then(|id| id.parse::<u32>().ok()) else { return false };
    process(id) == its_process && has_ended(id)
}

/// Whether the process no longer exists. This asks the kernel, because `/proc` may hide the processes of other users.
fn has_ended(id: u32) -> bool {
    let process = i32::try_from(id).ok().and_then(Pid::from_raw);
    process.is_some_and(|process| test_kill_process(process) == Err(Errno::SRCH))
}

/// A name for process `id` that no process has on another machine, after another boot or in another namespace.
fn process(id: u32) -> String {
    let read = |path: &str| fs::read_to_string(path).unwrap_or_default();
    let host = sanitize(&read("/proc/sys/kernel/hostname"), 63);
    let boot = sanitize(&read("/proc/sys/kernel/random/boot_id"), 8);
    let namespace = fs::read_link("/proc/self/ns/pid").unwrap_or_default();
    let namespace: String = namespace.to_string_lossy().chars().filter(char::is_ascii_digit).collect();
    format!("{host}:{boot}:{namespace}:{id}")
}

/// The first `max_len` characters of `text` that are letters, digits, `-` or `.`.
fn sanitize(text: &str, max_len: usize) -> String {
    text.chars().filter(|c| c.is_ascii_alphanumeric() || "-.".contains(*c)).take(max_len).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_owner_on_this_machine_whose_process_has_ended_is_gone() {
        assert!(!is_gone(&owner(1)), "this process");
        assert!(!is_gone(&format!("{}:{:08x}", process(1), 1)), "a process of another user");
        // Higher than any process id on Linux.
        let unused_id = 1 << 23;
        assert!(is_gone(&format!("{}:{:08x}", process(unused_id), 1)));
        let other_host = process(unused_id).replacen(':', "x:", 1);
        assert!(!is_gone(&format!("{other_host}:00000001")));
        assert!(!is_gone("") && !is_gone("somebody") && !is_gone("a:b:c:d"));
    }
}
