//! The client with which `drill` writes to a database.

use super::server::USER;
use super::state::Database;
use crate::features::feature::DrillClient;
use crate::model::{NodeName, Script, script};

const DRILL_ROWS: Script =
    script!("drill-rows", "../../drill/scripts/client.sh", "scripts/sql.sh", "scripts/drill-rows.sh");

pub(super) fn client(database: &Database<'_>, node: &NodeName) -> Option<DrillClient> {
    let (port, data) = (database.desired.port.to_string(), database.desired.data_dir.to_string());
    Some(DrillClient {
        script: DRILL_ROWS,
        mount: database.mount()?.0.clone(),
        args: vec![USER.to_owned(), database.programs(node)?.bin, port, data],
        target: "rows to the schema bricklayer_drill of the database postgres".to_owned(),
        can_crash: true,
    })
}
