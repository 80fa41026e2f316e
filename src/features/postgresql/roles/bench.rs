//! Measures a server with pgbench.

use crate::bench::role::{BenchServer, DatabaseBench};
use crate::desired::resources::postgresql::Postgresql;
use crate::features::postgresql::server::USER;
use crate::features::postgresql::state::Database;
use crate::model::{LoadTool, NodeName, Script, ServiceName, script};
use crate::observed::PlanContext;
use crate::tools::gluster_options;

const QUERY: Script = script!(
    "query-bench-database",
    "../scripts/sql.sh",
    "../../../tools/mount/service-files.sh",
    "../../../bench/query-bench.sh",
    "../scripts/query-bench.sh"
);
const MEASURE: Script = script!(
    "bench-database",
    "../scripts/sql.sh",
    "../scripts/unlogged.sh",
    "../../../bench/measure.sh",
    "../scripts/bench-database.sh"
);

impl DatabaseBench for Postgresql {
    fn server(&self, cx: &PlanContext<'_>, service: &ServiceName, node: &NodeName) -> Option<BenchServer> {
        let programs = Database::of_service(cx, service)?.programs(node)?;
        Some(BenchServer {
            query: QUERY,
            script: MEASURE,
            args: vec![USER.to_owned(), programs.bin, self.port.to_string()],
            tool: LoadTool::Pgbench,
            cache_setting: "shared_buffers",
            profile: ("postgresql", gluster_options::POSTGRESQL),
        })
    }

    fn suggested_settings(&self, cx: &PlanContext<'_>, service: &ServiceName) -> Option<String> {
        Database::of_service(cx, service)?.suggested_settings()
    }
}
