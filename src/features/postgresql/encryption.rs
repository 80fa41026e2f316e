//! The settings with which a server uses its certificate from the key `tls`.

use std::collections::BTreeMap;

use crate::desired::resources::postgresql::Postgresql;
use crate::features::tls::database::{DatabaseTls, is_wanted};
use crate::features::tls::report::Purpose;
use crate::features::tls::steps;
use crate::model::{Condition, NodeName};
use crate::observed::PlanContext;
use crate::plan::planner::Assessment;

pub(crate) const FILE: &str = "/etc/bricklayer/tls/postgresql.pem";
const PURPOSE: Purpose = Purpose::Database { word: "postgresql", product: "PostgreSQL" };

impl DatabaseTls for Postgresql {
    fn certificate(&self) -> Purpose {
        PURPOSE
    }
}

/// Whether a `postgresql.conf` uses the certificate from bricklayer.
pub(crate) fn is_used_by(config: &str) -> bool {
    config.contains(FILE)
}

/// The settings to add to those of the spec. `current` is the `postgresql.conf` on the node.
pub(crate) fn settings(cx: &PlanContext<'_>, database: &Postgresql, current: Option<&str>) -> BTreeMap<String, String> {
    let is_on = is_wanted(cx) || (cx.spec.tls.is_none() && current.is_some_and(is_used_by));
    let files = [("ssl_cert_file", FILE), ("ssl_key_file", FILE)];
    let has_own_files = files.iter().any(|(name, _)| database.sets(name));
    let all = files.into_iter().filter(|_| !has_own_files).chain([("ssl", "on")]);
    all.filter(|(name, _)| is_on && !database.sets(name)).map(|(name, value)| (name.into(), value.into())).collect()
}

/// The file that a server has to read again once it has changed.
pub(crate) fn file(cx: &PlanContext<'_>) -> Option<String> {
    is_wanted(cx).then(|| FILE.to_owned())
}

/// The condition that `node` has its new certificate, if the plan has such a step.
pub(crate) fn awaited_certificate(node: &NodeName, found: &Assessment) -> Option<Condition> {
    Some(steps::issued(PURPOSE, node)).filter(|issued| found.is_planned(issued))
}
