//! Plans the `PostgreSQL` roles and databases in the spec, with their passwords, owners and readers. Never drops any,
//! and leaves those alone that were never in the spec. A role that has left the spec loses its login.

use crate::desired::conditions;
use crate::desired::resources::postgresql::{SqlDatabase, SqlRole, USER};
use crate::features::postgresql::server::{self, Catalog, PortOwner, ServerPrograms};
use crate::features::postgresql::state::Database;
use crate::model::{
    Cause, Command, Condition, Difference, Failure, Next, NodeName, Observed, Place, Risk, Sentence, ServiceName,
    SpecPath, SqlName, Step, Subject, SubjectKind, SubjectState, UnknownReason, Verb,
};
use crate::observed::pacemaker::PacemakerState;
use crate::plan::agent_secrets;
use crate::plan::planner::{Assessment, POLL};
use crate::tools::pacemaker::timeout;

/// Plans the roles and databases of one `PostgreSQL` server.
struct DatabaseServer<'a> {
    database: &'a Database<'a>,
    node: &'a NodeName,
    programs: &'a ServerPrograms,
    /// The server's existing roles and databases. `None` if it does not run yet.
    catalog: Option<&'a Catalog>,
}

/// Compares the spec with the roles and databases that a running server has.
pub(super) fn assess_running(
    database: &Database<'_>,
    node: &NodeName,
    programs: &ServerPrograms,
    catalog: &Catalog,
    found: &mut Assessment,
) {
    let server = DatabaseServer { database, node, programs, catalog: Some(catalog) };
    server.assess(found);
    // The saved copy of an omitted service has no roles.
    if !database.cx.spec.services[database.name].is_omitted {
        server.mark_roles(catalog, found);
        server.lock_former_roles(catalog, found);
    }
}

/// Plans provisional steps for the roles and databases of a new service whose server does not run yet. Only warns if
/// the service is meant to be stopped.
pub(super) fn assess(database: &Database<'_>, found: &mut Assessment) {
    let runs = |node: &&NodeName| database.server(node).is_some_and(|server| server.runs == PortOwner::Ours);
    if database.desired.roles.is_empty() || database.nodes.iter().any(runs) {
        return;
    }
    let pacemaker = match PacemakerState::observed(database.cx) {
        Observed::Known(pacemaker) => Some(pacemaker),
        Observed::Pending(_) => None,
        Observed::Unknown(_) => return,
    };
    let cib = pacemaker.as_ref().map(|pacemaker| &pacemaker.cib);
    let id = database.name.as_str();
    let is_configured = cib.is_some_and(|cib| cib.resource(id).is_some());
    let role = cib.and_then(|cib| cib.meta(id, "target-role")).or(is_configured.then_some("Started"));
    if !database.cx.spec.services[database.name].should_run(role) {
        found.findings.warn(
            SpecPath::of(["services", id]),
            "stopped-database",
            format!("the roles and databases of service {id} are not checked while it is stopped"),
            format!(
                "{enable}, then {apply}",
                enable = database.cx.suggest(Next::Enable(database.name)),
                apply = database.cx.suggest(Next::Apply)
            ),
        );
    } else if !is_configured
        && let Some((node, programs)) = database.nodes.iter().find_map(|node| Some((*node, database.programs(node)?)))
    {
        DatabaseServer { database, node, programs: &programs, catalog: None }.assess(found);
    } else if pacemaker.is_some_and(|pacemaker| has_just_started(database, &pacemaker)) {
        let summary = format!("the database of service {id} to report its roles");
        let wait = Step::wait(&Subject::new(SubjectKind::Role, id), Verb::Set, summary, POLL);
        found.add_step(wait.requires(conditions::pacemaker_configured(database.cx.spec)));
    }
}

/// Whether Pacemaker reports a service as started, although its node reported no server. Queries do not all run at the
/// same moment, so the server may have started in between. If it has crashed instead, Pacemaker notices that soon.
fn has_just_started(database: &Database<'_>, pacemaker: &PacemakerState) -> bool {
    let id = database.name.as_str();
    let monitor_timeout = |server| timeout(&pacemaker.cib.configuration, server, "monitor");
    let has_monitor = pacemaker.cib.resource(&database.resource_id()).and_then(monitor_timeout).is_some();
    let is_managed = !pacemaker.state.maintenance && pacemaker.state.group(id).all(|member| member.managed);
    let owner = database.nodes.iter().find(|node| pacemaker.state.owner(id) == Some(node.as_str()));
    let server = owner.and_then(|node| database.server(node));
    has_monitor && is_managed && server.is_some_and(|server| server.runs == PortOwner::Unavailable)
}

impl DatabaseServer<'_> {
    fn assess(&self, found: &mut Assessment) {
        for (name, role) in &self.database.desired.roles {
            self.role(name, role, found);
        }
        for (name, database) in &self.database.desired.databases {
            self.database(name, database, found);
            self.locale_and_extensions(name, database, found);
            self.readers(name, database, found);
        }
    }

    fn role(&self, name: &SqlName, SqlRole { password }: &SqlRole, found: &mut Assessment) {
        let (service, port) = (self.database.name, self.database.desired.port);
        let subject = subject(SubjectKind::Role, service, name);
        let stored = self.catalog.and_then(|catalog| catalog.roles.get(name.as_str()));
        let (summary, why) = if stored.is_some() {
            let why = Difference::changed("password", "outdated", format!("from {password}"));
            (Sentence::new(format!("change the password of role {name}")).of_service(service), why)
        } else {
            let why = Difference::new("password", format!("from {password}"));
            (Sentence::new(format!("create role {name}")).of_service(service), why)
        };
        let salt = stored.and_then(Option::as_deref);
        // This also checks the password of a role that does not exist, so that a missing secret is reported before
        // anything runs.
        match self.database.cx.query(self.node, &server::password(self.programs, port, name, password, salt)) {
            Observed::Known(same) if *same => return found.met(up_to_date(&subject)),
            Observed::Unknown(UnknownReason::NoAnswer(_, Failure::Secret(error))) => {
                return found
                    .add_step(agent_secrets::unreadable(&subject, &summary, &error).provides(up_to_date(&subject)));
            }
            Observed::Unknown(why) if stored.is_some() && why != UnknownReason::NotAsked => {
                let summary = format!("the database of service {service} to check the password of role {name}");
                return found.add_step(Step::wait(&subject, Verb::Set, summary, POLL).provides(up_to_date(&subject)));
            }
            _ => {}
        }
        let command = server::set_role_password(self.programs, port, name, password);
        let step = self.step(&subject, summary, command).because(why);
        // The server starts with its service, which needs Pacemaker's configuration.
        let is_running = self.catalog.is_some();
        let step =
            if is_running { step } else { step.requires(conditions::pacemaker_configured(self.database.cx.spec)) };
        found.add_step(if stored.is_some() {
            step.at_risk(Risk::Disruptive, format!("clients that log in as {name} need the new password"))
        } else {
            step
        });
    }

    /// A role that got its password from an earlier release or from a user lacks the mark.
    fn mark_roles(&self, catalog: &Catalog, found: &mut Assessment) {
        let Database { name: service, desired, .. } = self.database;
        let is_unmarked = |role: &&str| catalog.roles.contains_key(*role) && !catalog.managed.contains(*role);
        let roles: Vec<&str> = desired.roles.keys().map(SqlName::as_str).filter(is_unmarked).collect();
        if roles.is_empty() {
            return;
        }
        let subject = Subject::new(SubjectKind::Role, format!("{service}=managed"));
        let summary = Sentence::new("record which roles are in the spec").of_service(service);
        let step = self.step(&subject, summary, server::mark_roles(self.programs, desired.port, &roles));
        found.add_step(step.because(Difference::new("roles", roles.join(", "))));
    }

    fn lock_former_roles(&self, catalog: &Catalog, found: &mut Assessment) {
        let Database { name: service, desired, .. } = self.database;
        let marked = catalog.managed.iter().filter_map(|role| SqlName::new(role.as_str()).ok());
        for role in marked.filter(|role| !desired.roles.contains_key(role)) {
            let lost = if role.as_str() == USER { "password" } else { "login" };
            let summary = Sentence::new(format!("remove the {lost} of role {role}")).of_service(service);
            let command = server::lock_role(self.programs, desired.port, &role);
            let step = self.step(&subject(SubjectKind::Role, service, &role), summary, command);
            let impact = format!("clients that log in as {role} are locked out, unless you add it to `roles` again");
            found.add_step(
                step.because(Difference::ended(lost, "in the spec before")).at_risk(Risk::Disruptive, impact),
            );
        }
    }

    fn database(&self, name: &SqlName, desired @ SqlDatabase { owner, .. }: &SqlDatabase, found: &mut Assessment) {
        let (service, port) = (self.database.name, self.database.desired.port);
        let subject = subject(SubjectKind::SqlDatabase, service, name);
        let is = self.catalog.and_then(|catalog| catalog.databases.get(name.as_str()));
        let (summary, why) = match is {
            Some(is) if is == owner.as_str() => return,
            Some(is) => (
                Sentence::new(format!("change the owner of database {name}")).of_service(service),
                Difference::changed("owner", is, owner.as_str()),
            ),
            None => (
                Sentence::new(format!("create database {name}")).of_service(service),
                Difference::new("owner", owner.as_str()),
            ),
        };
        let command = server::set_database_owner(self.programs, port, name, desired);
        let step = self.step(&subject, summary, command).because(why);
        let step = step.requires(up_to_date(&self::subject(SubjectKind::Role, service, owner)));
        found.add_step(match is {
            Some(is) => step.at_risk(Risk::Disruptive, format!("{is} no longer owns database {name}")),
            None => step,
        });
    }

    fn locale_and_extensions(&self, name: &SqlName, desired: &SqlDatabase, found: &mut Assessment) {
        let (service, port) = (self.database.name, self.database.desired.port);
        let subject = subject(SubjectKind::SqlDatabase, service, name);
        let exists = self.catalog.is_some_and(|catalog| catalog.databases.contains_key(name.as_str()));
        let is_needed = exists && (desired.locale.is_some() || !desired.extensions.is_empty());
        let setup = match is_needed
            .then(|| self.database.cx.query(self.node, &server::database_setup(self.programs, port, name)))
        {
            None => None,
            Some(Observed::Known(setup)) => Some(setup),
            Some(Observed::Pending(_) | Observed::Unknown(UnknownReason::NotAsked)) => return,
            Some(Observed::Unknown(_)) => {
                let summary = format!("database {name} of service {service} to accept connections");
                return found.add_step(Step::wait(&subject, Verb::Answer, summary, POLL));
            }
        };
        if let Some((setup, locale)) =
            setup.as_ref().zip(desired.locale.as_ref()).filter(|(it, locale)| it.locale != **locale)
        {
            let summary = Sentence::new(format!("give database {name} the locale {locale}")).of_service(service);
            let because = format!("it was created with {}, and PostgreSQL cannot change that", setup.locale);
            let hint = "remove `locale`, or add a database with another name and copy the data with pg_dump";
            found.add_step(Step::blocked(&subject, Verb::Check, summary, Cause::Refused, because, hint));
        }
        let is_missing = |it: &&SqlName| setup.as_ref().is_none_or(|setup| !setup.extensions.contains(&it.to_string()));
        let Database { desired: server, nodes, cx, .. } = self.database;
        let on_node = |node| server.packages.iter().map(move |it| conditions::package_installed(node, it.as_str()));
        let packages = nodes.iter().copied().filter(|node| cx.answers(node)).flat_map(on_node);
        let mut first: Vec<Condition> = packages.chain((!exists).then(|| up_to_date(&subject))).collect();
        for extension in desired.extensions.iter().filter(is_missing) {
            let subject = extension_subject(service, name, extension);
            let summary = Sentence::new(format!("create extension {extension} in database {name}")).of_service(service);
            let step = self.step(&subject, summary, server::make_extension(self.programs, port, name, extension));
            found.add_step(
                first.into_iter().fold(step.because(Difference::new("extension", "created")), Step::requires),
            );
            // Two extensions can need the same third one.
            first = vec![up_to_date(&subject)];
        }
    }

    fn readers(&self, name: &SqlName, desired: &SqlDatabase, found: &mut Assessment) {
        let (service, port) = (self.database.name, self.database.desired.port);
        let subject = Subject::new(SubjectKind::SqlDatabase, format!("{service}.{name}=read"));
        let members = self.catalog.and_then(|catalog| catalog.readers.get(&server::reader_group(name)));
        let current: Vec<&str> = members.into_iter().flatten().map(String::as_str).collect();
        let wanted: Vec<&str> = desired.read.iter().map(SqlName::as_str).collect();
        let owner = self.catalog.and_then(|catalog| catalog.databases.get(name.as_str()));
        let list = |roles: &[&str]| (!roles.is_empty()).then(|| roles.join(", "));
        let why = if current != wanted {
            Difference::between("read", list(&current), list(&wanted))
        } else if wanted.is_empty() {
            return;
        } else if owner.is_none_or(|it| it != desired.owner.as_str()) {
            Difference::state("privileges", "outdated", "up to date")
        } else {
            match self.database.cx.query(self.node, &server::missing_grants(self.programs, port, name)) {
                Observed::Known(count) if *count > 0 => {
                    Difference::state("privileges", format!("{} missing", *count), "up to date")
                }
                Observed::Known(_) | Observed::Pending(_) | Observed::Unknown(UnknownReason::NotAsked) => return,
                Observed::Unknown(_) => {
                    let summary = format!("database {name} of service {service} to report its privileges");
                    return found.add_step(Step::wait(&subject, Verb::Answer, summary, POLL));
                }
            }
        };
        let is_new = |role: &&SqlName| self.catalog.is_none_or(|catalog| !catalog.roles.contains_key(role.as_str()));
        let mut first: Vec<Subject> =
            desired.read.iter().filter(is_new).map(|role| self::subject(SubjectKind::Role, service, role)).collect();
        // A former reader must not keep its right while a new owner waits for `--allow disruptive`.
        if owner.is_none() || current.iter().all(|role| wanted.contains(role)) {
            first.push(self::subject(SubjectKind::SqlDatabase, service, name));
            first.extend(desired.extensions.iter().map(|extension| extension_subject(service, name, extension)));
        }
        let summary = Sentence::new(format!("update the readers of database {name}")).of_service(service);
        let step = self.step(&subject, summary, server::set_readers(self.programs, port, name, &desired.read));
        let planned = first.iter().map(up_to_date).filter(|it| found.is_planned(it));
        found.add_step(planned.fold(step.because(why), Step::requires));
    }

    fn step(&self, subject: &Subject, summary: impl Into<Sentence>, command: Command) -> Step {
        let step =
            Step::run(subject, Verb::Set, summary, Place::On(self.node.clone()), command).provides(up_to_date(subject));
        step.provisional_if(self.catalog.is_none())
    }
}

fn subject(kind: SubjectKind, service: &ServiceName, name: &SqlName) -> Subject {
    Subject::new(kind, format!("{service}.{name}"))
}

fn extension_subject(service: &ServiceName, database: &SqlName, extension: &SqlName) -> Subject {
    Subject::new(SubjectKind::SqlDatabase, format!("{service}.{database}:{extension}"))
}

fn up_to_date(subject: &Subject) -> Condition {
    subject.is(SubjectState::UpToDate)
}
