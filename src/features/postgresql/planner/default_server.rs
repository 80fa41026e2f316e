//! Keeps the packages from creating a default database, and makes sure that only Pacemaker starts servers.

use crate::desired::Spec;
use crate::features::postgresql::lookups;
use crate::features::postgresql::server::{self, CREATECLUSTER};
use crate::features::postgresql::state::Database;
use crate::model::{
    Cause, Condition, Difference, NodeName, Observed, Place, Sentence, Step, Subject, SubjectKind, SubjectState,
    UnknownReason, Verb,
};
use crate::observed::PlanContext;
use crate::observed::systemd_units::{self, Units};
use crate::plan::planner::Assessment;
use crate::tools::node::{self, Family, NodeFacts};
use crate::tools::systemd;

/// The unit of the PostgreSQL package. In the Debian family, it controls all databases; in the Red Hat family, there is
/// only one.
const POSTGRESQL: &str = "postgresql.service";
/// The pattern for the systemd units of individual `PostgreSQL` instances in the Debian family.
const POSTGRESQL_INSTANCES: &str = "postgresql@*.service";
pub(crate) const UNITS: &[&str] = &[POSTGRESQL, POSTGRESQL_INSTANCES];

/// The name prefix of the systemd units of `PostgreSQL` instances on Debian.
const INSTANCE: &str = "postgresql@";

/// The condition that installing `PostgreSQL` on `node` creates no default database, which would occupy the port.
fn creates_no_database(node: &NodeName) -> Condition {
    Subject::on(SubjectKind::File, CREATECLUSTER, node).is(SubjectState::Written)
}

/// The condition to meet before installing packages on a Debian database node: no default database gets created.
pub(crate) fn before_install(spec: &Spec, name: &NodeName, node: &NodeFacts) -> Option<Condition> {
    (node.family == Family::Debian && lookups::nodes(spec).contains(name)).then(|| creates_no_database(name))
}

/// The condition that `postgresql.service` is disabled on `node`, so that only Pacemaker starts `PostgreSQL`.
pub(super) fn unit_disabled(node: &NodeName) -> Condition {
    Subject::on(SubjectKind::Unit, POSTGRESQL, node).is(SubjectState::Off)
}

pub(super) fn assess(cx: &PlanContext<'_>, found: &mut Assessment) {
    for name in lookups::nodes(cx.spec) {
        let units = systemd_units::of_node(cx, name);
        let config = cx.query(name, &node::text_of(CREATECLUSTER));
        let seen = cx.node_facts(name);
        let Observed::Known(node) = seen else { continue };
        if node.family == Family::Debian {
            configure_packages(name, &config, found);
        }
        disable_unit(name, &node, &units, found);
    }
    for database in Database::all(cx) {
        database.nodes.iter().for_each(|node| check_version(&database, node, found));
    }
}

fn configure_packages(name: &NodeName, seen: &Observed<Option<String>>, found: &mut Assessment) {
    let text = match seen {
        Observed::Known(text) => text,
        Observed::Pending(_) | Observed::Unknown(UnknownReason::NotAsked) => return,
        Observed::Unknown(why) => return found.unknown(creates_no_database(name), why),
    };
    if text.as_deref().is_some_and(server::prevents_package_database) {
        return found.met(creates_no_database(name));
    }
    let summary = Sentence::new("disable the default database of PostgreSQL packages").on(name);
    let subject = Subject::on(SubjectKind::File, CREATECLUSTER, name);
    let step = Step::run(&subject, Verb::Set, summary, Place::On(name.clone()), server::prevent_package_database());
    found.add_step(step.because(Difference::new("create_main_cluster", "false")).provides(creates_no_database(name)));
}

fn disable_unit(name: &NodeName, node: &NodeFacts, units: &Units, found: &mut Assessment) {
    let units = match units {
        Observed::Known(units) => units,
        Observed::Pending(_) | Observed::Unknown(UnknownReason::NotAsked) => return,
        Observed::Unknown(why) => return found.unknown(unit_disabled(name), why),
    };
    let subject = Subject::on(SubjectKind::Unit, POSTGRESQL, name);
    let summary = Sentence::new(format!("disable {POSTGRESQL}")).on(name);
    let unit = units.get(POSTGRESQL).cloned().unwrap_or_default();
    // In the Debian family the unit of the package runs no database. Each database has its own unit.
    let is_database = |id: &str| id.starts_with(INSTANCE) || (id == POSTGRESQL && node.family != Family::Debian);
    let may_run = |unit: &systemd::Unit| unit.loaded && !["inactive", "failed"].contains(&unit.active_state.as_str());
    if let Some((id, running)) = units.iter().find(|(id, unit)| is_database(id) && may_run(unit)) {
        let because =
            format!("{id} on {name} is {} and serves a database that is not in the spec", running.active_state);
        let hint = format!("move that database to another machine, or stop it: `systemctl disable --now {id}`");
        let step = Step::blocked(&subject, Verb::Disable, summary, Cause::Refused, because, hint);
        return found.add_step(step.provides(unit_disabled(name)));
    }
    if !unit.active() && !unit.enabled {
        return found.met(unit_disabled(name));
    }
    let step = Step::run(&subject, Verb::Disable, summary, Place::On(name.clone()), systemd::disable_now(POSTGRESQL));
    let why = Difference::state("started by", "systemd", "Pacemaker only");
    found.add_step(step.because(why).provides(unit_disabled(name)));
}

/// Adds a blocked step if no `PostgreSQL` package is known for the node's distribution and the desired version.
fn check_version(database: &Database<'_>, name: &NodeName, found: &mut Assessment) {
    let seen = database.cx.node_facts(name);
    let Observed::Known(node) = seen else { return };
    if database.programs(name).is_some() {
        return;
    }
    let subject = Subject::on(SubjectKind::Database, database.name, name);
    let summary = format!("install PostgreSQL for service {} on {name}", database.name);
    let (because, hint) = match (node.family, database.desired.version) {
        (Family::Other, _) => (
            format!("bricklayer does not support PostgreSQL on {}", node.os),
            "use a distribution of the Debian or Red Hat family",
        ),
        (_, Some(version)) => (
            format!("bricklayer knows no package of PostgreSQL {version}"),
            "set `version` to a released major version, 10 or later",
        ),
        (_, None) => (
            format!("the default PostgreSQL version of {} is unknown", node.os),
            "set `version` to the number in the name of the package `postgresql-NN`",
        ),
    };
    found.add_step(Step::blocked(&subject, Verb::Version, summary, Cause::Refused, because, hint));
}
