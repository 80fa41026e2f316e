//! Finds out whether a server would start on the node that has to take over its service.

use super::state::Database;
use crate::desired::resources::postgresql::settings_file;
use crate::observed::failover::takeover::{Gaps, Takeover};
use crate::tools::node;

pub(super) fn check_settings(Takeover { cx, name, to, .. }: &Takeover<'_>, gaps: &mut Gaps) {
    let Some(database) = Database::of_service(cx, name) else { return };
    let file = cx.query(to, &node::text_of(&settings_file(name)));
    let (Some(programs), Some(Some(text))) = (database.programs(to), file.known()) else { return };
    if let Some(Some(reason)) = gaps.need(&database.settings_error(to, &programs, text)) {
        gaps.on_node.push(format!("PostgreSQL rejects its settings on {to}: {reason}"));
    }
}
