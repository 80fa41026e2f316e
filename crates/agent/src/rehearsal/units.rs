//! Has systemd load a unit, and then loads the programs of its start.

use std::path::{Path, PathBuf};

use super::{LIMIT, programs};
use crate::error::{Result, fail};
use crate::system::commands::{Run, command};

const PROPERTIES: &str = "Id,LoadState,Requires,User,DynamicUser,RootDirectory,RootImage,ExecStartPre,ExecStart";

struct Unit(String);

impl Unit {
    fn load(name: &str) -> Result<Self> {
        let unit = Self(command!("systemctl", "show", "--property", PROPERTIES, "--", name).run_within(LIMIT)?);
        match unit.value("LoadState") {
            "loaded" => Ok(unit),
            "not-found" => fail!("there is no unit {}", unit.value("Id")),
            state => fail!("systemd does not load {}: {state}", unit.value("Id")),
        }
    }

    fn values(&self, key: &str) -> impl Iterator<Item = &str> {
        self.0.lines().filter_map(move |it| it.strip_prefix(key)?.strip_prefix('='))
    }

    fn value(&self, key: &str) -> &str {
        self.values(key).next().unwrap_or_default()
    }

    /// Those whose failure would end the start. A command of the unit itself can create a later program in `/run`.
    fn programs(&self) -> Vec<&str> {
        if !self.value("RootDirectory").is_empty() || !self.value("RootImage").is_empty() {
            return Vec::new();
        }
        let commands = self.values("ExecStartPre").chain(self.values("ExecStart"));
        let needed = commands.filter(|it| !it.contains(" ; ignore_errors=yes ; "));
        let paths = needed.filter_map(|it| Some(it.strip_prefix("{ path=")?.split_once(" ; argv[]=")?.0));
        paths.filter(|it| !it.starts_with("/run/")).collect()
    }
}

pub fn load(name: &str, storage: &[PathBuf]) -> Result<()> {
    let unit = Unit::load(name)?;
    for needed in unit.value("Requires").split(' ').filter(|it| it.ends_with(".service") || it.ends_with(".socket")) {
        Unit::load(needed)?;
    }
    let user = unit.value("User");
    if user.contains(|it: char| !it.is_ascii_digit())
        && unit.value("DynamicUser") != "yes"
        && !command!("getent", "passwd", "--", user).finish(Some(LIMIT))?.status.success()
    {
        fail!("there is no user {user} for {}", unit.value("Id"));
    }
    unit.programs().into_iter().try_for_each(|it| programs::load(Path::new(it), storage))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_programs_that_a_start_depends_on_are_loaded() {
        let text = "ExecStartPre={ path=mkdir ; argv[]=mkdir -p /a ; ignore_errors=yes ; start_time=[n/a] }\n\
            ExecStartPre={ path=/opt/my app/prepare ; argv[]=/opt/my app/prepare ; ignore_errors=no ; start_time=[n/a] }\n\
            ExecStart={ path=podman ; argv[]=podman run ; ignore_errors=no ; start_time=[n/a] }\nRootDirectory=\n";
        assert_eq!(Unit(text.into()).programs(), ["/opt/my app/prepare", "podman"]);
        assert_eq!(Unit(text.replace("Directory=", "Directory=/jail")).programs(), [""; 0]);
    }
}
