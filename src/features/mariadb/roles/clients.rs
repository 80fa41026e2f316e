//! The clients with which `drill` and `bench` use the server.

use crate::bench::role::{BenchServer, DatabaseBench};
use crate::desired::database::DatabaseFiles;
use crate::desired::resources::{Mariadb, ResourceType};
use crate::drill::role::{DatabaseDrill, DrillClient};
use crate::model::{LoadTool, NodeName, Script, ServiceName, script};
use crate::observed::PlanContext;

const DRILL: Script = script!(
    "drill-mariadb",
    "../../../tools/mount/service-files.sh",
    "../../../drill/scripts/client.sh",
    "../scripts/server.sh",
    "../scripts/drill.sh"
);
const QUERY_BENCH: Script = script!(
    "query-bench-mariadb",
    "../scripts/server.sh",
    "../../../tools/mount/service-files.sh",
    "../../../bench/query-bench.sh",
    "../scripts/query-bench.sh"
);
const BENCH: Script =
    script!("bench-mariadb", "../scripts/server.sh", "../../../bench/measure.sh", "../scripts/bench.sh");

impl DatabaseDrill for Mariadb {
    fn client(&self, cx: &PlanContext<'_>, service: &ServiceName, _: &NodeName) -> Option<DrillClient> {
        Some(DrillClient {
            script: DRILL,
            mount: cx.spec.data_mount(&self.data_dir)?.0.clone(),
            args: vec![service.to_string(), self.unit(service)?],
            target: "rows to the database bricklayer_drill".to_owned(),
            can_crash: true,
        })
    }
}

impl DatabaseBench for Mariadb {
    fn server(&self, _: &PlanContext<'_>, service: &ServiceName, _: &NodeName) -> Option<BenchServer> {
        Some(BenchServer {
            query: QUERY_BENCH,
            script: BENCH,
            args: vec![self.user().to_owned(), service.to_string()],
            tool: LoadTool::Mariadb,
            cache_setting: "innodb_buffer_pool_size",
            // An image needs none.
            profile: ("", &[]),
        })
    }

    /// Each start fits the cache to its node.
    fn suggested_settings(&self, _: &PlanContext<'_>, _: &ServiceName) -> Option<String> {
        None
    }
}
