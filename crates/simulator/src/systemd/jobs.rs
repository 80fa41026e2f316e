//! Runs systemd's jobs, which start, stop or restart a unit, and prints their errors.

use super::activation::start_unit;
use super::names::{COROSYNC, PACEMAKER, QDEVICE};
use super::state::Active;
use super::units::{UnitError, active, is_stale, load_state, setting, unit_text};
use crate::corosync::{self, qdevice};
use crate::fencing::sbd;
use crate::pacemaker::shutdown;
use crate::program::{failed, silent};
use crate::{NodeName, Output, World};

const CHANGED_ON_DISK: &str = "changed on disk. Run 'systemctl daemon-reload' to reload units.\n";

fn stop_unit(world: &mut World, at: &NodeName, unit: &str) -> Result<(), UnitError> {
    if load_state(world, at, unit) == "not-found" {
        return Err(UnitError::NotFound);
    }
    let path = unit_text(world, at, unit).and_then(|text| setting(text, "Where").map(str::to_owned));
    let node = world.node_mut(at);
    if let Some(path) = path {
        let busy = node.processes().any(|(brick, _)| node.mount_of(brick) == path);
        if busy {
            return Err(UnitError::JobFailed);
        }
        node.mounts.remove(&path);
    }
    match unit {
        "glusterd.service" => node.end_bricks(),
        PACEMAKER => shutdown::stop_pacemaker(world, at),
        COROSYNC => {
            // Pacemaker requires Corosync, so systemd stops it first.
            let _ = stop_unit(world, at, PACEMAKER);
            qdevice::end_qdevice(world, at, Active::Inactive);
            corosync::daemon::end_corosync(world, at, true);
            sbd::stop_with_corosync(world, at);
        }
        QDEVICE => qdevice::end_qdevice(world, at, Active::Inactive),
        _ => {}
    }
    let node = world.node_mut(at);
    if let Some(state) = node.units.get_mut(unit) {
        state.active = Active::Inactive;
    }
    Ok(())
}

/// Restarts a unit. With Corosync, this also restarts the quorum device daemon.
fn restart_unit(world: &mut World, at: &NodeName, unit: &str) -> Result<(), UnitError> {
    let restarts_qdevice = unit == COROSYNC && active(world, at, QDEVICE) == Active::Active;
    stop_unit(world, at, unit)?;
    start_unit(world, at, unit)?;
    if restarts_qdevice { start_unit(world, at, QDEVICE) } else { Ok(()) }
}

pub(crate) fn run_job(world: &mut World, at: &NodeName, verb: &str, unit: &str) -> Output {
    let mut stderr = String::new();
    if is_stale(world, at, unit) {
        stderr = format!("Warning: The unit file, source configuration file or drop-ins of {unit} {CHANGED_ON_DISK}");
    }
    let result = match verb {
        "start" => start_unit(world, at, unit),
        "stop" => stop_unit(world, at, unit),
        _ => restart_unit(world, at, unit),
    };
    match result {
        Ok(()) => Output { stderr, ..silent() },
        Err(UnitError::NotFound) => {
            let reason = if verb == "stop" { "not loaded" } else { "not found" };
            failed(5, format!("Failed to {verb} {unit}: Unit {unit} {reason}.\n"))
        }
        Err(UnitError::BadSetting) => {
            failed(1, format!("Failed to {verb} {unit}: Unit {unit} has a bad unit file setting.\n"))
        }
        Err(UnitError::JobFailed) if unit == PACEMAKER => {
            failed(1, "A dependency job for pacemaker.service failed. See 'journalctl -xe' for details.\n")
        }
        Err(UnitError::JobFailed) => failed(1, stderr + "Job failed. See \"journalctl -xe\" for details.\n"),
        Err(UnitError::ProcessFailed) => failed(
            1,
            format!(
                "Job for {unit} failed because the control process exited with error code.\nSee \"systemctl status \
                 {unit}\" and \"journalctl -xeu {unit}\" for details.\n"
            ),
        ),
    }
}
