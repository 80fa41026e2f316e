//! Has the peer fenced, and finds out when that last happened.

use crate::error::Result;
use crate::system::commands::{Run, command, leave};
use crate::system::time::seconds;

/// It does not wait for the result.
pub fn fence(peer: &str) -> Result<()> {
    let property = |name: &str| {
        let value = command!("crm_attribute", "--name", name, "--query", "--quiet", "--default=unset")
            .run_within(seconds(3))?;
        Ok(value.trim().to_lowercase())
    };
    if let Some(method) = method(property)? {
        leave(command!("stonith_admin", method, peer, "--tag", "lockstep").spawn()?);
    }
    Ok(())
}

/// Whoever has turned Pacemaker's fencing off does not want this either.
pub fn method(property: impl Fn(&str) -> Result<String>) -> Result<Option<&'static str>> {
    let is_off = ["true", "on", "yes", "y", "1"].contains(&&*property("maintenance-mode")?)
        || ["false", "off", "no", "n", "0"].contains(&&*property("stonith-enabled")?);
    let stays_off = ["off", "poweroff"].contains(&&*property("stonith-action")?);
    Ok((!is_off).then_some(if stays_off { "--fence" } else { "--reboot" }))
}

/// In seconds since 1970. Versions of Pacemaker print it in different forms, all of which `date` reads.
pub fn last_fenced(peer: &str) -> Option<u64> {
    let text = command!("stonith_admin", "--last", peer).run_within(seconds(5)).ok()?;
    let time = text.split_once(" last fenced at: ")?.1.lines().next()?;
    command!("date", "--utc", "--date", time, "+%s").run_within(seconds(5)).ok()?.trim().parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::error::Kind;

    #[test]
    fn nobody_is_fenced_in_maintenance_mode_without_fencing_or_while_that_is_unknown() {
        for (set, value, expected) in [
            ("", "", Some("--reboot")),
            ("stonith-action", "off", Some("--fence")),
            ("maintenance-mode", "true", None),
            ("stonith-enabled", "false", None),
        ] {
            assert_eq!(method(|name| Ok(if name == set { value } else { "unset" }.to_owned())), Ok(expected));
        }
        assert!(method(|_| Err(Kind::Other.because("no answer"))).is_err());
    }
}
