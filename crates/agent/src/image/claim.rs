//! Lets only one node mount an image. A second mount, even a read-only one, would destroy the file system.
//!
//! There are two guards. A lock on the bricks ends with its client, but a brick that restarts forgets it. A claim in the
//! header is never forgotten, but also outlasts a crash. Pacemaker fences a node before it starts the service elsewhere, so
//! only the service may override the claim of the service. A job has an attribute in Pacemaker for as long as it runs, and
//! its claim ends with that.

use std::fs::File;
use std::io::{self, PipeReader, PipeWriter};
use std::os::fd::OwnedFd;
use std::process::{Child, Command, Stdio};
use std::sync::LazyLock;
use std::thread;
use std::time::{Duration, Instant};

use rustix::event::{PollFd, PollFlags, poll};
use rustix::fs::{FlockOperation, OFlags, flock};
use rustix::io::{Errno, retry_on_intr};
use rustix::process::{PidfdFlags, Signal, pidfd_open};
use uuid::Uuid;

use super::places::Places;
use super::{PROGRAM, header};
use crate::error::{Outcome, Result, fail};
use crate::layout::header::{Claim, Claimant, Header};
use crate::system::commands::{Run, command};
use crate::system::processes::Process;
use crate::system::time::millis;
use crate::system::{files, units};

/// The exit code for this differs between the versions of Pacemaker.
const NO_SUCH_ATTRIBUTE: &str = "attribute does not exist";
/// It waits for the end of its input, which even a killed job closes.
const WITHDRAW: &str =
    r#"trap "" HUP INT TERM; read -r _; ! systemctl is-active --quiet pacemaker.service || "$@" --delete"#;
static TOKEN: LazyLock<String> = LazyLock::new(|| Uuid::new_v4().simple().to_string()[..16].to_owned());

#[derive(Clone, Copy)]
pub enum Holder<'a> {
    Service,
    Job(&'a JobAttribute),
    Hand,
}

/// Shows other nodes that this job runs. It is removed when the job ends.
pub struct JobAttribute {
    helper: Child,
    /// Its end also ends the thread that watches Pacemaker. That thread would not follow into the next mount namespace.
    lifeline: (PipeReader, PipeWriter),
}

impl JobAttribute {
    /// The helper that removes it must not keep the file system, so this comes first.
    pub fn prepare(places: &Places) -> Result<Self> {
        let lifeline = io::pipe()?;
        let mut helper = command!("sh", "-c", WITHDRAW, "sh", "attrd_updater");
        helper.args(job_attribute(places, &TOKEN)).stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null());
        Ok(Self { helper: helper.spawn().at("sh")?, lifeline })
    }

    /// Fails without Pacemaker.
    fn announce(&self, places: &Places) -> Result<()> {
        let pacemaker = units::main_process(units::PACEMAKER)?.ok_or(Errno::SRCH)?;
        let pacemaker = pidfd_open(pacemaker.pid()?, PidfdFlags::empty())?;
        let (places, lifeline) = (places.clone(), self.lifeline.0.try_clone()?);
        command!("attrd_updater").args(job_attribute(&places, &TOKEN)).args(["--update", "runs"]).run()?;
        thread::Builder::new().spawn(move || outlast_pacemaker(&places, &pacemaker, &lifeline))?;
        Ok(())
    }
}

impl Drop for JobAttribute {
    fn drop(&mut self) {
        // This closes the input first.
        _ = self.helper.wait();
    }
}

fn job_attribute(places: &Places, token: &str) -> [String; 3] {
    ["--private".to_owned(), "--name".to_owned(), format!("bricklayer-image-{}-{token}", places.volume)]
}

/// The attribute ends with Pacemaker. A job that cannot put a lasting claim in its place must end too.
fn outlast_pacemaker(places: &Places, pacemaker: &OwnedFd, lifeline: &PipeReader) {
    let mut events = [PollFd::new(pacemaker, PollFlags::IN), PollFd::new(lifeline, PollFlags::IN)];
    _ = retry_on_intr(|| poll(&mut events, None));
    if !events[1].revents().is_empty() {
        return;
    }
    let outcome = header::change(places, |header| {
        if let Some(claim) = header.claim.as_mut().filter(|it| it.kind == Claimant::Job && it.token == *TOKEN) {
            claim.kind = Claimant::Hand;
        }
    });
    if outcome.is_err() {
        _ = Process::own().signal(Signal::KILL);
    }
}

/// With this variable of an agent, Pacemaker 2.1.5 answers only for the local node (ClusterLabs/pacemaker#3027).
pub fn query_all_nodes(attribute: &[String]) -> Command {
    let mut query = command!("env", "--unset=OCF_RESKEY_CRM_meta_on_node", "attrd_updater");
    query.args(attribute).args(["--query", "--all"]);
    query
}

fn own_node() -> String {
    rustix::system::uname().nodename().to_string_lossy().into_owned()
}

/// Whether this is the claim of a job on another node, and Pacemaker does not show that the job has ended.
pub fn is_job_running(places: &Places, claim: Option<&Claim>) -> Result<bool> {
    let Some(claim) = claim.filter(|it| it.kind == Claimant::Job && it.node != own_node()) else { return Ok(false) };
    let query = query_all_nodes(&job_attribute(places, &claim.token)).finish(None)?;
    let has_answered = query.status.success() || query.stderr.contains(NO_SUCH_ATTRIBUTE);
    Ok(query.stdout.contains(r#"value="runs""#) || !has_answered || !has_quorum())
}

fn has_quorum() -> bool {
    command!("crm_node", "--quorum").run().is_ok_and(|it| it.trim() == "1")
}

/// The lock ends with the result.
pub fn lock_disk(places: &Places, limit: Duration) -> Result<File> {
    let (disk, began) = (files::open(places.disk(), OFlags::RDWR)?, Instant::now());
    let try_lock = || retry_on_intr(|| flock(&disk, FlockOperation::NonBlockingLockExclusive));
    while try_lock().at(places.disk()).unless(&[Errno::WOULDBLOCK])?.is_none() {
        if began.elapsed() >= limit {
            fail!(Busy: "the image on volume {} is mounted elsewhere", places.volume);
        }
        thread::sleep(millis(100));
    }
    Ok(disk)
}

/// The caller has the lock, and has made sure that the image is not attached on this node.
pub fn take(places: &Places, header: &mut Header, holder: Holder<'_>) -> Result<Claim> {
    let here = own_node();
    if let Some(claim) = header.claim.as_ref().filter(|it| it.node != here) {
        let may_override = match claim.kind {
            Claimant::Abandoned => true,
            Claimant::Job => !is_job_running(places, Some(claim))?,
            Claimant::Service => matches!(holder, Holder::Service),
            Claimant::Hand => false,
        };
        if !may_override {
            let (node, volume) = (&claim.node, &places.volume);
            fail!(Refused:
                "{node} has not unmounted the image on volume {volume}; if it is certain that {node} no longer has it \
                 mounted, run `{PROGRAM} release {volume}`"
            );
        }
    }
    let kind = match holder {
        Holder::Service => Claimant::Service,
        Holder::Job(attribute) if attribute.announce(places).is_ok() => Claimant::Job,
        // Without Pacemaker, no other node can see the job end, so its claim is like that of a manual mount.
        Holder::Job(_) | Holder::Hand => Claimant::Hand,
    };
    Ok(header.claim.insert(Claim { kind, node: here, token: TOKEN.clone() }).clone())
}

/// Anybody may override the result, and then treats the image as after a crash.
pub fn abandoned(claim: Claim) -> Claim {
    Claim { kind: Claimant::Abandoned, ..claim }
}
