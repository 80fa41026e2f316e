//! Recognises a database by the name of its program.

/// The names of the resource agents, units and init scripts, without a version or an instance.
const WELL_KNOWN: &str = "cassandra clickhouse couchdb db2 elasticsearch etcd firebird galera ids influxdb mariadb mariadbd \
                          mongod mongodb mssql mysql mysqld neo4j opensearch oracle pgsql pgsqlms postgresql redis \
                          sapdatabase slapd sybasease valkey";

pub(crate) fn is_well_known(name: &str) -> bool {
    let name = name.split('@').next().unwrap_or(name).to_ascii_lowercase();
    let is_suffix = |rest: &str| rest == "-server" || rest.chars().all(|c| c.is_ascii_digit() || "-.".contains(c));
    WELL_KNOWN.split(' ').any(|known| name.strip_prefix(known).is_some_and(is_suffix))
}

/// Where the package with this unit keeps its data.
pub(crate) fn package_directory(unit: &str) -> Option<&'static str> {
    Some(match unit.trim_end_matches(".service") {
        "mariadb" | "mysql" | "mysqld" => "/var/lib/mysql",
        "postgresql" => "/var/lib/postgresql",
        "redis" | "redis-server" => "/var/lib/redis",
        "valkey" | "valkey-server" => "/var/lib/valkey",
        "mongod" => "/var/lib/mongodb",
        "influxdb" => "/var/lib/influxdb",
        "etcd" => "/var/lib/etcd",
        "slapd" => "/var/lib/ldap",
        _ => return None,
    })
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
