//! Removes whole sets from a volume, after their files have moved to the other sets.
//!
//! glusterd reports such a task only to a query with its bricks. So an option of the volume names them from before the
//! task starts until it has ended. That also lets a later plan stop a task that the spec no longer asks for.

use std::collections::BTreeMap;
use std::time::Duration;

use super::route::{name, names};
use super::volume::{ChangingVolume, add, unused};
use crate::desired::Brick;
use crate::desired::migration::BrickOperation;
use crate::model::{
    Blocked, Cause, Command, Difference, Hazard, Next, Observed, Risk, Sentence, Step, SubjectState, UnknownReason,
    Verb,
};
use crate::observed::pool::unreachable_but_connected;
use crate::plan::planner::Assessment;
use crate::plan::volumes::needs_all_bricks;
use crate::tools::gluster::transfer::{self, REMOVING, Transfer, TransferPhase};
use crate::tools::gluster::{self, LAYOUT, LAYOUT_IS_DUE, NOTHING_OWNED};

const POLL: Duration = Duration::from_secs(2);

/// The bricks of the task that may exist.
fn marked(changing: &ChangingVolume<'_>) -> Vec<String> {
    transfer::removing(changing.there).iter().flat_map(|list| list.split(';')).map(str::to_owned).collect()
}

fn set(changing: &ChangingVolume<'_>, options: &[(&str, &str)]) -> Command {
    let options: BTreeMap<_, _> =
        options.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
    gluster::set(changing.name.as_str(), &options)
}

fn status(changing: &ChangingVolume<'_>, bricks: &[String]) -> Result<Transfer, UnknownReason> {
    let unavailable = |why: &str| UnknownReason::Unavailable(why.to_owned());
    // The query is a transaction of the pool, which an unreachable node would block.
    let node = changing.gluster.pool.connected.first().filter(|_| unreachable_but_connected(changing.cx).is_empty());
    let node = node.ok_or_else(|| unavailable("a node does not answer"))?;
    match changing.cx.query(node, &transfer::removal_status(changing.name.as_str(), bricks)) {
        Observed::Known(status) => Ok(*status),
        Observed::Pending(_) => Err(unavailable("glusterd is not running")),
        Observed::Unknown(why) => Err(why),
    }
}

/// Files may still be moving, so a database must stay stopped.
fn unknown(changing: &ChangingVolume<'_>, why: &UnknownReason) -> Step {
    let blocked = Blocked::new(Cause::Unknown, format!("it is not known whether files still move: {why}"), "");
    let step = blocked.step(&changing.subject(), Verb::Evacuate, format!("move files in volume {}", changing.name));
    step.endangers(Hazard::OpenFiles(changing.name.clone()))
}

fn stop(changing: &ChangingVolume<'_>, bricks: &[String], summary: &str) -> Step {
    let command = transfer::remove(changing.name.as_str(), bricks, "stop");
    let step = changing.step(Verb::Cancel, Sentence::new(summary).of_volume(changing.name), command);
    bricks.iter().map(|brick| Difference::state(brick, "being removed", "in use")).fold(step, Step::because)
}

/// `has_moved_files` says that the bricks stay, so that the directories have to be extended to them again.
fn unmark(changing: &ChangingVolume<'_>, has_moved_files: bool) -> Step {
    let options = [(REMOVING, NOTHING_OWNED), (LAYOUT, LAYOUT_IS_DUE)];
    let summary = Sentence::new("mark the removal of bricks").of_volume(changing.name).words("as ended");
    let command = set(changing, &options[..=usize::from(has_moved_files)]);
    changing.step(Verb::Unmark, summary, command).because(Difference::ended(REMOVING, "set"))
}

/// Ends a task that is complete, or whose bricks the spec no longer removes.
pub(super) fn end_obsolete(changing: &ChangingVolume<'_>, found: &mut Assessment) {
    let bricks = marked(changing);
    let next = changing.volume.migration.as_ref().and_then(|it| it.route.as_ref().ok()?.first());
    let is_wanted = matches!(next, Some(BrickOperation::Evacuate(wanted)) if is_marked(changing, wanted));
    if bricks.is_empty() || is_wanted {
        return;
    }
    let has_them = changing.there.bricks.iter().any(|it| bricks.contains(&format!("{}:{}", it.host, it.path)));
    let step = match has_them.then(|| status(changing, &bricks)) {
        None | Some(Ok(Transfer { phase: TransferPhase::NotBegun, .. })) => unmark(changing, has_them),
        Some(Ok(Transfer { phase: TransferPhase::Underway, .. })) => {
            stop(changing, &bricks, "cancel the removal of bricks").endangers(Hazard::OpenFiles(changing.name.clone()))
        }
        Some(Ok(_)) => stop(changing, &bricks, "cancel the removal of bricks"),
        Some(Err(why)) => unknown(changing, &why),
    };
    found.add_step(step);
}

pub(super) fn is_marked(changing: &ChangingVolume<'_>, bricks: &[Brick]) -> bool {
    marked(changing) == changing.gluster_names(bricks)
}

/// Adds all steps, and returns the index of the first one.
pub(super) fn begin(changing: &ChangingVolume<'_>, bricks: &[Brick], found: &mut Assessment) -> usize {
    Evacuation { changing, bricks, called: changing.gluster_names(bricks) }.mark(found)
}

/// Adds the steps that are left once the bricks are marked.
pub(super) fn continue_task(changing: &ChangingVolume<'_>, bricks: &[Brick], found: &mut Assessment) {
    let task = Evacuation { changing, bricks, called: changing.gluster_names(bricks) };
    found.met(changing.subject().is(SubjectState::Marked));
    match status(changing, &task.called) {
        Ok(Transfer { phase: TransferPhase::NotBegun, .. }) => task.start(found),
        Ok(Transfer { phase: TransferPhase::Underway, moved, .. }) => {
            found.met(changing.subject().is(SubjectState::Emptying));
            task.wait(moved, found);
        }
        Ok(status) => match task.why_incomplete(status) {
            Ok(None) => {
                found.met(changing.subject().is(SubjectState::Emptied));
                task.commit(found);
            }
            Ok(Some(because)) => found.add_step(task.repeat(because)),
            Err(why) => {
                let because = format!("it is not known whether they are empty: {why}");
                found.add_step(task.blocked(Blocked::new(Cause::Unknown, because, "")));
            }
        },
        Err(why) => found.add_step(unknown(changing, &why)),
    }
}

struct Evacuation<'a> {
    changing: &'a ChangingVolume<'a>,
    bricks: &'a [Brick],
    /// The names of the bricks in GlusterFS.
    called: Vec<String>,
}

/// Each of the steps below also adds those that follow it.
impl Evacuation<'_> {
    fn mark(&self, found: &mut Assessment) -> usize {
        let changing = self.changing;
        // glusterd runs one task of a volume at a time.
        let idle = changing.subject().is(SubjectState::Idle);
        let is_task = |step: &&mut Step| {
            step.subject == changing.subject()
                && matches!(
                    step.verb,
                    Verb::FixLayout | Verb::MarkLayout | Verb::Cancel | Verb::Unmark | Verb::Evacuate
                )
        };
        let tasks = found.steps.iter_mut().filter(is_task).map(|step| step.provides.push(idle.clone())).count();
        if tasks == 0 && changing.there.options.get(LAYOUT).is_none_or(|value| value != LAYOUT_IS_DUE) {
            found.met(idle.clone());
        }
        let (list, marked) = (self.called.join(";"), changing.subject().is(SubjectState::Marked));
        let summary = Sentence::new("mark the old bricks").of_volume(changing.name);
        let step = changing.step(Verb::Mark, summary, set(changing, &[(REMOVING, &list)]));
        let step = step.because(Difference::new(REMOVING, list)).at_risk(Risk::Destructive, "their removal begins");
        let index = add(step.requires(idle).provides(marked), found);
        // The steps that end an earlier task have the same ids.
        if self::marked(changing).is_empty() {
            self.start(found);
        }
        index
    }

    fn start(&self, found: &mut Assessment) {
        let (changing, volume) = (self.changing, self.changing.name);
        let summary = format!("move the files of {} to the other bricks", names(self.bricks));
        let step = changing
            .step(Verb::Evacuate, summary, transfer::remove(volume.as_str(), &self.called, "start"))
            .because(Difference::state("files", "on the old bricks", "on the remaining ones"))
            .endangers(Hazard::OpenFiles(volume.clone()))
            .requires(changing.subject().is(SubjectState::Marked))
            .provides(changing.subject().is(SubjectState::Emptying));
        found.add_step(needs_all_bricks(step, (volume, changing.volume), found));
        self.wait(0, found);
    }

    fn wait(&self, moved: u64, found: &mut Assessment) {
        let (subject, volume) = (self.changing.subject(), self.changing.name);
        let progress = if moved > 0 { format!(" ({moved} moved)") } else { String::new() };
        let summary = format!("the files to leave the old bricks of volume {volume}{progress}");
        let wait = Step::wait(&subject, Verb::End, summary, POLL).endangers(Hazard::OpenFiles(volume.clone()));
        found.add_step(wait.requires(subject.is(SubjectState::Emptying)).provides(subject.is(SubjectState::Emptied)));
        self.commit(found);
    }

    fn commit(&self, found: &mut Assessment) {
        let (changing, volume) = (self.changing, self.changing.name);
        let (summary, removed) = (Sentence::new("remove the empty bricks"), changing.subject().is(SubjectState::Gone));
        let command = transfer::remove(volume.as_str(), &self.called, "commit");
        let step = changing
            .step(Verb::Remove, summary.of_volume(volume), command)
            .at_risk(Risk::Destructive, unused(self.bricks))
            .endangers(Hazard::Clients(volume.clone()))
            .requires(changing.subject().is(SubjectState::Emptied))
            .provides(removed.clone());
        let step = needs_all_bricks(step, (volume, changing.volume), found);
        found.add_step(self.bricks.iter().map(|it| Difference::removed("brick", name(it))).fold(step, Step::because));
        found.add_step(unmark(changing, false).requires(removed));
    }

    /// The status omits a node that was down, and a client may have created a file behind the crawl. So the bricks
    /// themselves must show that they are empty.
    fn why_incomplete(&self, status: Transfer) -> Result<Option<String>, UnknownReason> {
        if status.phase == TransferPhase::Aborted {
            return Ok(Some("the move of the files was aborted".to_owned()));
        }
        if status.failed > 0 {
            return Ok(Some(format!(
                "{} files could not be moved, for example because they are in use",
                status.failed
            )));
        }
        let query = |brick: &Brick| self.changing.cx.query(&brick.node, &transfer::contents(&brick.path));
        let answers: Vec<_> = self.bricks.iter().map(query).collect();
        for (brick, answer) in self.bricks.iter().zip(answers) {
            match answer {
                Observed::Known(contents) if contents.files == 0 => {}
                Observed::Known(left) => return Ok(Some(format!("{} still has {} files", name(brick), left.files))),
                Observed::Pending(awaited) => return Err(UnknownReason::Unavailable(format!("not yet: {awaited}"))),
                Observed::Unknown(why) => return Err(why),
            }
        }
        Ok(None)
    }

    /// A task moves the remaining files only if it is stopped and started again. Each run that may remove the
    /// bricks does that once.
    fn repeat(&self, because: String) -> Step {
        let changing = self.changing;
        let again = stop(changing, &self.called, "prepare to move the remaining files");
        if !changing.cx.intent.ran.contains(&again.id) {
            return again.at_risk(Risk::Destructive, because).endangers(Hazard::OpenFiles(changing.name.clone()));
        }
        let hint = format!(
            "no file is lost; /var/log/glusterfs/{}-rebalance.log on their nodes has the reason. Stop the programs that \
             write to these files, or free space, then run {}",
            changing.name,
            changing.cx.suggest(Next::ApplyAllowing(&[Risk::Disruptive, Risk::Destructive]))
        );
        self.blocked(Blocked::new(Cause::Failed, because, hint))
    }

    fn blocked(&self, blocked: Blocked) -> Step {
        let summary = Sentence::new("remove the old bricks").of_volume(self.changing.name);
        blocked.step(&self.changing.subject(), Verb::Remove, summary)
    }
}
