//! Reads the metadata of fence agents (`AGENT -o metadata`), to check the parameters in the spec.

use std::collections::BTreeMap;

use crate::model::{Command, Output, Program, Query, ReadError, Script, script};
use crate::tools::{error_message, xml};

/// Prints the metadata of a fence agent.
const QUERY_AGENT: Script = script!("query-agent", "query-agent.sh");

/// The metadata of a fence agent.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Metadata {
    /// The parameters of the agent, and whether each one is required.
    pub parameters: BTreeMap<String, bool>,
}

#[must_use]
pub fn metadata(agent: &str) -> Query<Metadata> {
    Query { command: Command::reads(Program::Script(QUERY_AGENT), [agent]), read }
}

fn read(output: &Output) -> Result<Metadata, ReadError> {
    if !output.success() {
        return Err(ReadError::Refused(error_message(output)));
    }
    let document = xml::parse(&output.stdout).map_err(ReadError::Garbled)?;
    let all = document.descendants().filter(|node| node.has_tag_name("parameter"));
    let parameter = |node: roxmltree::Node<'_, '_>| {
        // If a required parameter was renamed, the metadata marks the deprecated name as required too.
        let required = node.attribute("required") == Some("1") && node.attribute("deprecated") != Some("1");
        Some((node.attribute("name")?.to_owned(), required))
    };
    Ok(Metadata { parameters: all.filter_map(parameter).collect() })
}
