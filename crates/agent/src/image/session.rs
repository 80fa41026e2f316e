//! Mounts an image for one job. The kernel undoes all of it however the job ends, and no other process sees it.
//!
//! Only the main thread may call these functions. A mount namespace belongs to a thread, and a client ends with the
//! thread that has started it.

use std::path::Path;
use std::process::Child;

use brick::volfile;

use super::check::check_before_use;
use super::claim::{Holder, JobAttribute};
use super::filesystem::{end_claim, mount_files, take_image};
use super::places::Places;
use super::server::{Guard, Server};
use super::{client, header, loop_device, outline};
use crate::error::{Kind, Outcome, Result};
use crate::system::commands::{Run, command};
use crate::system::time::{seconds, within};
use crate::system::{calls, files, mounts};

pub fn hide_mounts() -> Result<()> {
    calls::unshare_mounts()?;
    command!("mount", "--make-rslave", "/").run().map(drop)
}

fn with_client<T>(
    mount: &Path,
    volume: &str,
    graph: &Path,
    options: &[String],
    work: impl FnOnce() -> Result<T>,
) -> Result<T> {
    files::make_folder(mount)?;
    let log = format!("/var/log/glusterfs/image-{volume}.log");
    let mut glusterfs = command!("glusterfs", "--no-daemon", "--log-level=WARNING", format!("--log-file={log}"));
    glusterfs.arg(format!("--volfile={}", graph.display())).args(options).arg(mount);
    let mut client = calls::start_protected(calls::bind_to_parent(&mut glusterfs)).spawn().at("glusterfs")?;
    let outcome = if becomes_usable(&mut client, mount) {
        let outcome = work();
        client::await_clean_marks(mount);
        outcome
    } else {
        Err(Kind::Other.because(format_args!("volume {volume} cannot be mounted; see {log}")))
    };
    let unmounted = command!("umount", "--quiet", "--lazy", "--no-canonicalize", mount).call();
    client.kill()?;
    client.wait()?;
    unmounted.and(outcome)
}

fn becomes_usable(client: &mut Child, mount: &Path) -> bool {
    within(seconds(60), || !matches!(client.try_wait(), Ok(None)) || mounts::is_mounted(mount))
        && mount.join(".meta").exists()
}

pub fn with_sharded_volume<T>(places: &Places, work: impl FnOnce() -> Result<T>) -> Result<T> {
    files::make_folder(&places.run)?;
    let (graph, options) = (client::write_graph(places)?, client::OPTIONS.map(|it| format!("--{it}")));
    with_client(&places.sharded(), &places.volume, &graph, &options, work)
}

pub fn with_plain_volume<T>(places: &Places, work: impl FnOnce(&Path) -> Result<T>) -> Result<T> {
    let (plain, graph) = (places.run.join("plain"), volfile::path_of(&places.volume));
    with_client(&plain, &places.volume, &graph, &["--acl".to_owned()], || work(&plain))
}

/// Attaches the image.
///
/// No client or server may start during the work. If it were the last process with the file system, it would wait for
/// itself.
pub fn with_device<T>(places: &Places, work: impl FnOnce() -> Result<T>) -> Result<T> {
    let attribute = JobAttribute::prepare(places)?;
    let device = take_image(places, Holder::Job(&attribute), Guard::Locks)?;
    let outcome = hide_mounts().and_then(|()| work());
    let synced = device.sync_all().at(&places.device);
    // The device detaches itself.
    drop(device);
    loop_device::remove(places)?;
    Server::await_end(places);
    outcome.and_then(|result| synced.map(|()| result))
}

/// Passes the root of the file system. If the service has it mounted on this node, that mount is used.
pub fn with_files<T>(volume: &str, work: impl FnOnce(&Places, &Path) -> Result<T>) -> Result<T> {
    let service = Places::of_service(volume);
    if let Some(root) = service.mounted_root() {
        let result = work(&service, &root)?;
        outline::update(&service, &root)?;
        return Ok(result);
    }
    with_job(volume, work)
}

/// For work beside the files. Unlike for [`with_files`], the caller need not hide its mounts.
pub fn with_mount<T>(volume: &str, work: impl FnOnce(&Places) -> Result<T>) -> Result<T> {
    let service = Places::of_service(volume);
    if service.mounted_root().is_some() {
        return work(&service);
    }
    hide_mounts()?;
    with_job(volume, |places, _| work(places))
}

fn with_job<T>(volume: &str, work: impl FnOnce(&Places, &Path) -> Result<T>) -> Result<T> {
    let job = Places::of_job(volume);
    with_sharded_volume(&job, || with_device(&job, || with_own_mount(&job, work)))
}

fn with_own_mount<T>(places: &Places, work: impl FnOnce(&Places, &Path) -> Result<T>) -> Result<T> {
    let root = places.run.join("files");
    files::make_folder(&root)?;
    if header::read(places)?.needs_check {
        check_before_use(places, &root, false)?;
    }
    mount_files(places, &root, false)?;
    let outcome = work(places, &root).and_then(|result| {
        files::sync_file_system(&root)?;
        outline::update(places, &root)?;
        Ok(result)
    });
    places.unmount()?;
    end_claim(places, outcome.is_err())?;
    outcome
}
