//! The client with which `drill` writes to a database.

use crate::desired::resources::postgresql::Postgresql;
use crate::drill::role::{DatabaseDrill, DrillClient};
use crate::features::postgresql::server::USER;
use crate::features::postgresql::state::Database;
use crate::model::{NodeName, Script, ServiceName, script};
use crate::observed::PlanContext;

const DRILL_ROWS: Script = script!(
    "drill-rows",
    "../../../tools/mount/service-files.sh",
    "../../../drill/scripts/client.sh",
    "../scripts/sql.sh",
    "../scripts/drill-rows.sh"
);

impl DatabaseDrill for Postgresql {
    fn client(&self, cx: &PlanContext<'_>, service: &ServiceName, node: &NodeName) -> Option<DrillClient> {
        let database = Database::of_service(cx, service)?;
        let (port, data) = (self.port.to_string(), self.data_dir.to_string());
        Some(DrillClient {
            script: DRILL_ROWS,
            mount: database.mount()?.0.clone(),
            args: vec![USER.to_owned(), database.programs(node)?.bin, port, data],
            target: "rows to the schema bricklayer_drill of the database postgres".to_owned(),
            can_crash: true,
        })
    }
}
