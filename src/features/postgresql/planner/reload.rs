//! Applies changed settings to a running `PostgreSQL` server, by a reload or by a restart that interrupts the service.

use super::roles;
use crate::desired::{conditions, pacemaker_ids};
use crate::features::postgresql::encryption::awaited_certificate;
use crate::features::postgresql::lookups::{access_file, settings_file};
use crate::features::postgresql::server::{self, ServerPrograms};
use crate::features::postgresql::state::{Database, settings_awaiting_restart};
use crate::model::{
    Cause, Condition, Difference, Hazard, Lane, Next, NodeName, Observed, Place, Risk, Sentence, Step, Subject,
    SubjectKind, SubjectState, UnknownReason, Verb,
};
use crate::observed::pacemaker::PacemakerState;
use crate::plan::pacemaker::context::RunningCluster;
use crate::plan::planner::{Assessment, POLL};
use crate::tools::pacemaker;

/// The server of a database on the node that runs it.
pub(super) struct RunningServer<'a> {
    pub(super) database: &'a Database<'a>,
    pub(super) node: &'a NodeName,
    pub(super) programs: &'a ServerPrograms,
    /// Whether the `PostgreSQL` configuration files are up to date, and the running server has loaded them.
    pub(super) is_current: bool,
}

impl RunningServer<'_> {
    /// Plans roles, a reload and a restart for a running `PostgreSQL` server, as needed. `changes` are the settings not
    /// yet written to its configuration file.
    pub(super) fn assess(&self, changes: &[Difference], found: &mut Assessment) {
        let catalog = match self.database.catalog(self.node, self.programs) {
            Observed::Known(catalog) => catalog,
            Observed::Pending(_) | Observed::Unknown(UnknownReason::NotAsked) => return,
            // A server that has just started may still recover.
            Observed::Unknown(_) => {
                let summary = format!("the database of service {} to accept connections", self.database.name);
                return found.add_step(Step::wait(&self.subject(), Verb::Answer, summary, POLL));
            }
        };
        roles::assess_running(self.database, self.node, self.programs, &catalog, found);
        if let Some(reason) = catalog.rejected.as_ref().filter(|_| changes.is_empty()) {
            return found.add_step(self.rejected_settings(reason));
        }
        if self.is_current {
            found.met(self.reloaded());
        } else {
            let certificate = awaited_certificate(self.node, found);
            found.add_step(certificate.into_iter().fold(self.reload(), Step::requires));
        }
        let settings = settings_awaiting_restart(&catalog, changes);
        if !settings.is_empty() {
            found.add_step(self.restart(settings));
        }
    }

    fn subject(&self) -> Subject {
        Subject::on(SubjectKind::Database, self.database.name, self.node)
    }

    fn reloaded(&self) -> Condition {
        self.subject().is(SubjectState::Reloaded)
    }

    fn rejected_settings(&self, reason: &str) -> Step {
        let summary = format!("reload the settings of service {}", self.database.name);
        let because = format!("PostgreSQL rejects its settings: {reason}");
        let hint = "correct `settings` in the spec: until then, the database keeps running but cannot start again";
        Step::blocked(&self.subject(), Verb::Reload, summary, Cause::Refused, because, hint)
    }

    fn reload(&self) -> Step {
        let summary = Sentence::new("reload the settings").of_service(self.database.name).on(self.node);
        let command = server::reload(self.programs, &self.database.desired.data_dir);
        Step::run(&self.subject(), Verb::Reload, summary, Place::On(self.node.clone()), command)
            .because(Difference::state("files", "not loaded", "loaded"))
            .requires(conditions::file_written(&settings_file(self.database.name), self.node))
            .requires(conditions::file_written(&access_file(self.database.name), self.node))
            .provides(self.reloaded())
    }

    /// The step that restarts `PostgreSQL` in place through Pacemaker, which would treat any other restart as a
    /// failure.
    fn restart(&self, settings: Vec<Difference>) -> Step {
        let (cx, name) = (self.database.cx, self.database.name);
        let service = &cx.spec.services[name];
        let summary = Sentence::new("restart the database").of_service(name).on(self.node);
        let pacemaker = PacemakerState::observed(cx);
        if pacemaker.known().is_some_and(|pacemaker| pacemaker.cib.is_frozen(name.as_str())) {
            let because = format!("service {name} is frozen");
            let hint = format!(
                "run {unfreeze}, then {apply}",
                unfreeze = self.database.cx.suggest(Next::Unfreeze(name)),
                apply = self.database.cx.suggest(Next::Apply)
            );
            let step = Step::blocked(&self.subject(), Verb::Restart, summary, Cause::Refused, because, hint);
            return Step { why: settings, ..step };
        }
        let database = self.database.resource_id();
        let members = pacemaker_ids::members(name, service).into_iter();
        let after: Vec<String> = members.skip_while(|id| *id != database).skip(1).collect();
        let cluster = pacemaker.known().map(|pacemaker| RunningCluster { cx, pacemaker });
        // The step waits for the state of Pacemaker, and is then planned again.
        let within = cluster
            .as_ref()
            .map(|it| it.restart_time(name, service.resources.len() - after.len() - 1))
            .unwrap_or_default();
        let impact = match after[..] {
            [] => format!("the database of service {name} is down for some seconds"),
            _ => format!("the database of service {name} is down for some seconds, together with {}", after.join(", ")),
        };
        let command = pacemaker::restart(&database, within);
        let step = Step::run(&self.subject(), Verb::Restart, summary, Place::On(self.node.clone()), command)
            .in_lane(Lane::Cib)
            .endangers(Hazard::Cluster)
            .at_risk(Risk::Disruptive, impact)
            .requires(self.reloaded())
            // A change of Pacemaker's configuration may restart it anyway.
            .requires(conditions::pacemaker_configured(cx.spec))
            .provisional_if(!self.is_current);
        let step = Step { why: settings, ..step };
        match cluster {
            Some(cluster) => cluster.interrupting_dependents(name, step),
            None => step,
        }
    }
}
