//! Recognises the databases among the `ocf`, `systemd` and `lsb` resources.

use super::rules::services::{ServiceResource, all_resources};
use super::{Lsb, Ocf, Resource, Spec, Systemd};

/// The names of their resource agents, units and init scripts, without a version or an instance.
const WELL_KNOWN: &str = "cassandra clickhouse couchdb db2 elasticsearch etcd firebird galera ids influxdb mariadb mariadbd \
                          mongod mongodb mssql mysql mysqld neo4j opensearch oracle pgsql pgsqlms postgresql redis \
                          sapdatabase slapd sybasease valkey";

/// The resources beside a volume that are declared as databases, or that look like one.
pub(crate) fn other_databases(spec: &Spec) -> impl Iterator<Item = ServiceResource<'_>> {
    let is_database = |resource: &Resource| match resource {
        Resource::Ocf(Ocf { database, .. })
        | Resource::Systemd(Systemd { database, .. })
        | Resource::Lsb(Lsb { database, .. }) => database.unwrap_or_else(|| is_well_known(resource.settings().label())),
        _ => false,
    };
    all_resources(spec).filter(move |entry| is_database(entry.resource) && entry.service.volumes(spec).next().is_some())
}

fn is_well_known(name: &str) -> bool {
    let name = name.split('@').next().unwrap_or(name).to_ascii_lowercase();
    let is_suffix = |rest: &str| rest == "-server" || rest.chars().all(|c| c.is_ascii_digit() || "-.".contains(c));
    WELL_KNOWN.split(' ').any(|known| name.strip_prefix(known).is_some_and(is_suffix))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_database_is_recognised_with_a_version_or_an_instance_but_its_tools_are_not() {
        for name in ["mariadb", "mariadb@shop", "postgresql-16", "redis-server", "firebird3.0", "SAPDatabase", "db2"] {
            assert!(is_well_known(name), "{name}");
        }
        for name in ["mysql-proxy", "redis-sentinel", "mariadb.timer", "nginx"] {
            assert!(!is_well_known(name), "{name}");
        }
    }
}
