//! The steps that convert a database: stop it, convert a copy on one node, and start whichever database is in place then.
//!
//! The first step leaves a hold in the CIB. It keeps the server stopped, and bans keep the mount on that node. From then
//! on, the hold defines the goal and not the spec, and no step needs `--allow`.

use std::collections::BTreeSet;
use std::time::Duration;

use super::obstacles::{self, known};
use super::placement::push;
use super::platform::{self, Platform, StoredDatabase};
use super::program;
use crate::desired::resources::postgresql::settings_file;
use crate::desired::{conditions, subjects};
use crate::features::postgresql::server::{self, ServerPrograms};
use crate::features::postgresql::state::{Database, data_on_bricks};
use crate::model::{
    Blocked, Cause, Condition, Difference, Lane, Next, NodeName, NodeQuery, Place, Risk, Role, Sentence, Step, Subject,
    SubjectState, Verb,
};
use crate::observed::gates;
use crate::observed::pacemaker::PacemakerState;
use crate::plan::planner::Assessment;
use crate::tools::mount;
use crate::tools::pacemaker::{self, DATABASE, Hold, HoldReason, MemberState, bans};
use crate::tools::xml::Element;

const POLL: Duration = Duration::from_secs(1);

pub(super) struct Conversion<'a> {
    pub(super) database: &'a Database<'a>,
    pub(super) pacemaker: &'a PacemakerState,
    pub(super) node: NodeName,
    pub(super) from: Platform,
    pub(super) to: Platform,
}

impl<'a> Conversion<'a> {
    pub(super) fn in_progress(database: &'a Database<'a>, pacemaker: &'a PacemakerState) -> Option<Self> {
        let mut words = Hold::find(&pacemaker.cib, database.name.as_str(), HoldReason::Conversion)?.detail.split(' ');
        let node = NodeName::new(words.next()?).ok()?;
        let mut platform = || Some(Platform { version: words.next()?.parse().ok()?, libc: words.next()?.to_owned() });
        Some(Self { database, pacemaker, node, from: platform()?, to: platform()? })
    }

    fn detail(&self) -> String {
        let Self { node, from, to, .. } = self;
        format!("{node} {} {} {} {}", from.version, from.libc, to.version, to.libc)
    }

    fn subject(&self) -> Subject {
        subjects::database(self.database.name)
    }

    fn is(&self, state: SubjectState) -> Condition {
        self.subject().is(state)
    }

    pub(super) fn begin(&self, found: &mut Assessment) {
        let Self { database: database @ Database { cx, name, .. }, pacemaker, node, from, to } = self;
        let others = database.nodes.iter().copied().filter(|other| *other != node).cloned().collect();
        let held = self.configuration(&others, |hold: Hold<'_>, live| hold.set(live));
        let summary = format!("stop the database of service {name} for its conversion on {node}");
        let mut step = push(database, pacemaker, (&self.subject(), Verb::Pause, summary), &held)
            .at_risk(Risk::Disruptive, Sentence::about(name).words("stays stopped until its database is converted"))
            .provides(self.is(SubjectState::Marked));
        if to.version != from.version {
            step = step.because(Difference::changed("PostgreSQL", from.version.to_string(), to.version.to_string()));
        }
        if to.libc != from.libc {
            step = step.because(Difference::changed("glibc", &from.libc, &to.libc));
        }
        if to.version < from.version {
            step = step.at_risk(Risk::Destructive, Sentence::about(name).words("loses all changes since its upgrade"));
        }
        step.requires.extend(self.requirements(found));
        if cx.intent.ran.contains(&step.id) {
            let because = "the conversion has lost its node, so the database was started again";
            return found.add_step(self.blocked(Blocked::new(Cause::Failed, because, "")));
        }
        found.add_step(step);
        found.add_step(self.await_mount().requires(self.is(SubjectState::Marked)));
        self.convert_later(found);
    }

    fn requirements(&self, found: &mut Assessment) -> Vec<Condition> {
        let Self { database: Database { cx, name, nodes, .. }, pacemaker, node, to, .. } = self;
        let mut all = vec![conditions::database_made(name), conditions::file_written(&settings_file(name), node)];
        for node in nodes {
            let facts = cx.node_facts(node);
            let Some(facts) = facts.known() else { continue };
            all.push(conditions::file_written(server::CONTROL_FILE, node));
            if platform::libc_of(facts).as_ref() == Some(&to.libc)
                && let Some(programs) = ServerPrograms::of(facts, Some(to.version))
            {
                all.extend(
                    Some(conditions::package_installed(node, programs.package)).filter(|it| found.is_planned(it)),
                );
            }
        }
        let service = &cx.spec.services[*name];
        // If the database is down, as after the loss of the last old node, the conversion is what brings it back.
        if platform::owner(cx, name).is_some() {
            all.extend(service.volumes(cx.spec).map(|(volume, _)| conditions::volume_healed(volume)));
        }
        if let Some(volume) = gates::volume_with_closed_gate(pacemaker, cx.spec, service, node.as_str()) {
            let wait = self.wait(Verb::Gate, format!("the replica of volume {volume} on {node} to be up to date"));
            found.add_step(wait.provides(self.is(SubjectState::Healed)));
            all.push(self.is(SubjectState::Healed));
        }
        all
    }

    pub(super) fn proceed(&self, found: &mut Assessment) {
        let is_there = self.pacemaker.state.member(self.node.as_str()).is_some_and(MemberState::takes_services);
        let planned = if is_there { self.proceed_on_node(found) } else { self.give_up(found) };
        if let Err(blocked) = planned {
            found.add_step(self.blocked(blocked).provides(conditions::database_made(self.database.name)));
        }
    }

    fn proceed_on_node(&self, found: &mut Assessment) -> Result<(), Blocked> {
        let Self { database: database @ Database { cx, name, desired, .. }, pacemaker, node, to, .. } = self;
        let query = program::report(name, Some(desired.data_dir.as_str()));
        let (mounts, report) = (cx.query(node, &mount::gluster_mounts()), cx.query(node, &query));
        let path = database.mount().map(|(mount, _)| mount.volume_path());
        let is_mounted = mounts
            .known()
            .is_some_and(|all| all.iter().any(|(at, _)| path.as_ref().is_some_and(|it| it.as_str() == at)));
        let server = database.resource_id();
        // Pacemaker would not start the server where it has refused the old database.
        if pacemaker.state.failures_of(name.as_str()).next().is_some() && !self.has_run(Verb::Cleanup) {
            found.add_step(self.clear_failures());
        } else if pacemaker.state.failures_of(name.as_str()).any(|it| it.task == "start") && !is_mounted {
            return self.give_up(found);
        } else if !is_mounted || pacemaker.state.group(name.as_str()).any(|it| it.id == server && it.active) {
            self.check_managed()?;
            found.add_step(self.await_mount());
        } else {
            let report = known(&report)?;
            let stored = report.version.zip(report.identifier.as_deref());
            let failed = report.failed.as_ref().filter(|(version, _)| *version == to.version);
            match (&report.running, stored, failed) {
                (Some(step), ..) => self.end_later(self.await_conversion(&format!(": {step}")), found),
                (_, Some((version, id)), _) if version == to.version && report.libc.as_ref() == Some(&to.libc) => {
                    found.add_step(self.end(to, Some(id)));
                }
                (_, Some((version, _)), Some(_)) if version == self.from.version => {
                    found.add_step(self.end(&self.from, None));
                }
                (_, _, Some((_, why))) if self.has_run(Verb::Change) => {
                    return Err(obstacles::failure(database, node, why));
                }
                _ => {
                    found.met(self.is(SubjectState::Paused));
                    self.convert_later(found);
                }
            }
            return Ok(());
        }
        self.convert_later(found);
        Ok(())
    }

    fn check_managed(&self) -> Result<(), Blocked> {
        let (Database { cx, name, .. }, cib) = (self.database, &self.pacemaker.cib);
        let next = match cib.meta(name.as_str(), "target-role") {
            _ if cib.is_frozen(name.as_str()) => Next::Unfreeze(name),
            Some(role) if role == Role::Stopped.word() => Next::Enable(name),
            _ => return Ok(()),
        };
        let because = format!("Pacemaker does not mount the volume of service {name}");
        Err(Blocked::new(Cause::Refused, because, format!("run {} first", cx.suggest(next))))
    }

    /// Ends the conversion without its node. Nothing changes the database once no node has its volume mounted.
    fn give_up(&self, found: &mut Assessment) -> Result<(), Blocked> {
        let Self { database: database @ Database { cx, name, .. }, node, from, to, .. } = self;
        if !self.pacemaker.state.is_group_stopped(name.as_str()) {
            self.end_later(self.wait(Verb::Stop, format!("service {name} to stop on {node}")), found);
            return Ok(());
        }
        let data = database.mount().and_then(|(it, below)| data_on_bricks(cx, it, below));
        let identifier = data.and_then(|data| data.dirs.into_iter().find_map(|(_, dir)| dir.identifier));
        let Some((stored, identifier)) = StoredDatabase::observed(cx, name).zip(identifier) else {
            let because = format!("{node} was lost while it put the converted database in place");
            let hint = format!("bring {node} back, and run {}", cx.suggest(Next::Apply));
            return Err(Blocked::new(Cause::Unknown, because, hint));
        };
        let is_converted = stored.platform.as_ref() == Some(to);
        found.add_step(if is_converted { self.end(to, Some(&identifier)) } else { self.end(from, None) });
        Ok(())
    }

    fn has_run(&self, verb: Verb) -> bool {
        self.database.cx.intent.ran.contains(&self.subject().step_id(verb))
    }

    fn clear_failures(&self) -> Step {
        let (name, place) = (self.database.name, Place::On(self.pacemaker.node.clone()));
        let summary = Sentence::new("clear the failures").of_service(name);
        let step = Step::run(&self.subject(), Verb::Cleanup, summary, place, pacemaker::cleanup(name.as_str()));
        Step { part_of: Some(self.await_mount().id), ..step.in_lane(Lane::Cib).provides(self.is(SubjectState::Paused)) }
    }

    fn wait(&self, verb: Verb, summary: String) -> Step {
        Step::wait(&self.subject(), verb, summary, POLL)
    }

    fn await_mount(&self) -> Step {
        let summary = format!("the database to stop, and {} to mount its volume", self.node);
        self.wait(Verb::Mount, summary).provides(self.is(SubjectState::Paused))
    }

    fn await_conversion(&self, detail: &str) -> Step {
        let Database { name, desired, .. } = self.database;
        let command = program::report(name, Some(desired.data_dir.as_str())).command;
        let wait = self.wait(Verb::Settle, format!("the conversion on {}{detail}", self.node));
        wait.polling(NodeQuery { node: self.node.clone(), command })
    }

    fn convert_later(&self, found: &mut Assessment) {
        let Self { database: Database { name, desired, .. }, node, to, .. } = self;
        let summary = format!("start to convert and reindex a copy for PostgreSQL {}", to.version);
        let command = program::convert(name, &desired.data_dir, to.version);
        let step =
            Step::run(&self.subject(), Verb::Change, Sentence::new(summary).on(node), Place::On(node.clone()), command);
        found.add_step(step.requires(self.is(SubjectState::Paused)).provides(self.is(SubjectState::Begun)));
        self.end_later(self.await_conversion("").requires(self.is(SubjectState::Begun)), found);
    }

    fn end_later(&self, wait: Step, found: &mut Assessment) {
        found.add_step(wait.provides(self.is(SubjectState::Finished)));
        found.add_step(self.end(&self.to, None).requires(self.is(SubjectState::Finished)).provisional_if(true));
    }

    /// Lets the service run on the nodes that are known to fit the database that it has now. The new path of `psql` is
    /// in the same transaction, because it would restart the server later.
    fn end(&self, now: &Platform, identifier: Option<&str>) -> Step {
        let Self { database: database @ Database { cx, name, desired, .. }, pacemaker, .. } = self;
        let programs = |node: &NodeName| {
            let facts = cx.node_facts(node);
            let facts = facts.known().filter(|facts| now.misfit(desired, node, facts).is_none())?;
            ServerPrograms::installed(facts, now.version)
        };
        let banned = database.nodes.iter().copied().filter(|node| programs(node).is_none()).cloned().collect();
        let mut released = self.configuration(&banned, |hold: Hold<'_>, live| hold.release(live));
        if let Some(identifier) = identifier {
            released = pacemaker::with_meta(&released, name.as_str(), &[(DATABASE, identifier)]);
        }
        if let Some(programs) = database.nodes.iter().find_map(|node| programs(node)) {
            set_psql(&mut released, &database.resource_id(), &format!("{}/psql", programs.bin));
        }
        let summary = format!("let service {name} start with PostgreSQL {}", now.version);
        let step = push(database, pacemaker, (&self.subject(), Verb::Resume, summary), &released);
        let has_begun = Self::in_progress(database, pacemaker).is_some();
        if has_begun { step.provides(conditions::database_made(name)) } else { step }
    }

    fn configuration(&self, banned: &BTreeSet<NodeName>, change: fn(Hold<'_>, &Element) -> Element) -> Element {
        let placed = bans::with_nodes(&self.pacemaker.cib.configuration, self.database.name, banned);
        let (member, detail) = (&self.database.resource_id(), &self.detail());
        change(Hold { member, reason: HoldReason::Conversion, detail }, &placed)
    }

    fn blocked(&self, blocked: Blocked) -> Step {
        blocked_step(self.database, &self.to, blocked)
    }
}

pub(super) fn blocked_step(Database { name, .. }: &Database<'_>, to: &Platform, blocked: Blocked) -> Step {
    let summary = format!("convert the database of service {name} to PostgreSQL {} with glibc {}", to.version, to.libc);
    blocked.step(&subjects::database(name), Verb::Check, summary)
}

fn set_psql(configuration: &mut Element, server: &str, path: &str) {
    let members = configuration.child_mut("resources").children.iter_mut().flat_map(|group| &mut group.children);
    let sets = members.filter(|member| member.id() == server).flat_map(|member| &mut member.children);
    for pair in sets.flat_map(|set| &mut set.children).filter(|pair| pair.get("name") == Some("psql")) {
        pair.attributes.insert("value".to_owned(), path.to_owned());
    }
}
