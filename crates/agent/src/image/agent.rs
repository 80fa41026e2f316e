//! The resource agent `ocf:bricklayer:image`.

use std::env;

use super::claim::Holder;
use super::exit_with;
use super::service::ServiceMount;
use crate::error::{Kind, Result};
use crate::system::{log, say};

const GENERIC_ERROR: u8 = 1;
const UNIMPLEMENTED: u8 = 3;

pub fn run(action: &str) -> Result<()> {
    let outcome = match action {
        "meta-data" => {
            say!("{}", include_str!("meta-data.xml").trim_end());
            Ok(())
        }
        "validate-all" => Ok(()),
        "start" => service_mount().start(Holder::Service, parameter("wsync") == "true"),
        "stop" => service_mount().stop(),
        "monitor" => service_mount().monitor(),
        _ => exit_with(UNIMPLEMENTED),
    };
    match outcome {
        // Pacemaker gives the other exit statuses of this program a meaning of its own.
        Err(error) if !matches!(error.kind, Kind::Reported(_)) => {
            log!("ocf-exit-reason:{error}");
            exit_with(GENERIC_ERROR)
        }
        other => other,
    }
}

fn parameter(name: &str) -> String {
    env::var_os(format!("OCF_RESKEY_{name}")).unwrap_or_default().to_string_lossy().into_owned()
}

fn service_mount() -> ServiceMount {
    let device = parameter("device");
    let volume = device.rsplit('/').next().unwrap_or_default();
    ServiceMount::new(volume, &parameter("directory"), &parameter("options"), parameter("lockstep") == "true")
}
